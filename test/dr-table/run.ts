import { parseArgs } from 'node:util'
import { parseShare, shared } from '../helpers/share.js'
import { findPoints, type Point, play } from './row.js'
import { SCENES, VARIANTS } from './scenes.js'

// Kills `dr failover` and `dr failback` around each of their changes, and runs them again on another
// host.
//
//   npm run dr-table [-- --all] [--share K/N] [PATTERN [POINT]]
//
//   --all         every point in every row, which takes several times as long
//   --share K/N   only every N-th point, from the K-th on
//   PATTERN       only the rows whose name matches it
//   POINT         only this point, for example "after 3", and all that happens in its story

const { values, positionals } = parseArgs({
  options: { all: { type: 'boolean' }, share: { type: 'string', default: '1/1' } },
  allowPositionals: true,
})
const share = parseShare(values.share)
const [pattern = '', onlyPoint] = positionals
const print = (line: string) => process.stdout.write(`${line}\n`)

const rows = Object.entries(VARIANTS)
  .flatMap(([aws, variant]) =>
    Object.entries(SCENES).map(([story, scene]) => ({ name: `${aws}: ${story}`, variant, scene })),
  )
  .filter(({ name }) => new RegExp(pattern).test(name))

// Most refusals of AWS are expected, and their stacks would take a tenth of the time.
if (onlyPoint === undefined) Error.stackTraceLimit = 0

/** A switch changes only what the calls for replication do, and four secrets are slow. */
const isUsual = ({ name, scene, variant }: (typeof rows)[number], { what }: Point): boolean => {
  if (name.startsWith('default:') || what === '') return true
  if (scene.isLarge) return /Replica.* hsm\/app/.test(what)
  return variant.delay !== undefined || /Replica|LOCKSTEP_STATE/.test(what)
}

const total = { points: 0, failed: 0 }
for (const row of rows) {
  const { name, variant, scene } = row
  const all = await findPoints(scene, variant)
  const chosen = all.filter((point) => values.all || isUsual(row, point))
  const points = onlyPoint ? all.filter((point) => point.name === onlyPoint) : shared(chosen, share)
  for (const point of points) {
    const { violations, trace } = await play(scene, variant, point.killer)
    if (onlyPoint) print(trace())
    if (violations.length === 0) continue
    total.failed += 1
    print(`FAILED "${name}" "${point.name}" (${point.what}): ${violations.join('; ')}`)
  }
  total.points += points.length
  print(`${name.padEnd(64)}${points.length} points`)
}
const seconds = Math.round(process.cpuUsage().user / 1e6)
print(`${total.points} points, ${total.failed} failed, ${seconds} s of CPU`)
process.exitCode = total.failed === 0 && total.points > 0 ? 0 : 1
