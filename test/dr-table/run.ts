import { parseArgs } from 'node:util'
import { parseShare, shared } from '../helpers/share.js'
import { playRandom } from './random.js'
import { findPoints, type Point, play } from './row.js'
import { SCENES, VARIANTS } from './scenes.js'

// Kills `dr failover` and `dr failback` around each of their changes, and runs them again on another
// host.
//
//   npm run dr-table [-- --all] [--share K/N] [PATTERN [POINT]]
//   npm run dr-table -- --random N [--seed S]
//
//   --all         every point in every row, which takes several times as long
//   --share K/N   only every N-th point, from the K-th on
//   PATTERN       only the rows whose name matches it
//   POINT         only this point, for example "after 3", and all that happens in its story
//   --random N    N random drills instead, from seed S on. Of a single one, it shows all that happens

const { values, positionals } = parseArgs({
  options: {
    all: { type: 'boolean' },
    share: { type: 'string', default: '1/1' },
    random: { type: 'string', default: '0' },
    seed: { type: 'string', default: '1' },
  },
  allowPositionals: true,
})
const share = parseShare(values.share)
const [pattern = '', onlyPoint] = positionals
const print = (line: string) => process.stdout.write(`${line}\n`)

const seeds = Array.from(
  { length: Number(values.random) },
  (_, index) => Number(values.seed) + index,
)
const rows = Object.entries(VARIANTS)
  .flatMap(([aws, variant]) =>
    Object.entries(SCENES).map(([story, scene]) => ({ name: `${aws}: ${story}`, variant, scene })),
  )
  .filter(({ name }) => seeds.length === 0 && new RegExp(pattern).test(name))

// Most refusals of AWS are expected, and their stacks would take a tenth of the time.
if (onlyPoint === undefined && seeds.length !== 1) Error.stackTraceLimit = 0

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
for (const seed of shared(seeds, share)) {
  const { aws, violations, trace } = await playRandom(seed)
  if (seeds.length === 1) print(trace())
  total.points += 1
  if (violations.length === 0) continue
  total.failed += 1
  print(`FAILED --seed ${seed} (${aws}): ${violations.join('; ')}`)
}
const unit = seeds.length > 0 ? 'drills' : 'points'
const seconds = Math.round(process.cpuUsage().user / 1e6)
print(`${total.points} ${unit}, ${total.failed} failed, ${seconds} s of CPU`)
process.exitCode = total.failed === 0 && total.points > 0 ? 0 : 1
