import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import pLimit from 'p-limit'
import { parseShare, shared } from '../helpers/share.js'
import { whyNoNamespaces } from './hosts.js'
import { Stage } from './stage.js'
import { TELLERS } from './stories.js'
import { type Command, type Story, VARIANTS, type Variant } from './variants.js'

// Runs the real program on two hosts. One is killed, or sleeps, at each line of its journal and
// each write to the store. Then the rotation is reported, resumed and rolled back. Or both hosts
// start in the same instant.
//
//   npm run crash-table [-- --share K/N] [WORD [POINT]]
//
//   --share K/N   only every N-th point, from the K-th on
//   WORD          only the rows whose name contains it
//   POINT         only this point, for example "after store 3"

const { values, positionals } = parseArgs({
  options: { share: { type: 'string', default: '1/1' } },
  allowPositionals: true,
})
const share = parseShare(values.share)
const [word = '', onlyPoint] = positionals

const checkRow = async (stage: Stage, story: Story) => {
  const [kind, command] = story.split(' ') as [keyof typeof TELLERS, Command]
  const row = { name: `${stage.variant.name}: ${story}`, points: 0, checks: 0, failed: 0 }
  await stage.prepare(story)
  const restorePrepared = await stage.snapshot()
  const points = TELLERS[kind].points(await stage.trace(command))

  for (const point of onlyPoint === undefined ? shared(points, share) : [onlyPoint]) {
    await restorePrepared()
    row.points += 1
    await TELLERS[kind].tell(stage, command, point, async (name, check) => {
      const violations = await check().catch((error: Error) => [error.message])
      row.checks += 1
      if (violations.length === 0) return
      row.failed += 1
      process.stderr.write(`FAILED "${row.name}" "${point}", ${name}: ${violations.join('; ')}\n`)
    })
  }
  return row
}

const checkVariant = async (variant: Variant) => {
  // On one host, the host's own lock stops the second process.
  const canRun = (story: Story) =>
    whyNoNamespaces === null || (story.startsWith('kill') && !variant.lock)
  const stories = variant.stories.filter(
    (story) => canRun(story) && `${variant.name}: ${story}`.includes(word),
  )
  if (stories.length === 0) return []
  await using stage = await Stage.open(variant)
  const restore = await stage.snapshot()
  const rows = []
  for (const story of stories) {
    await restore()
    rows.push(await checkRow(stage, story))
  }
  return rows
}

if (whyNoNamespaces !== null) {
  process.stdout.write(
    `SKIPPED sleeps, races and --lock: can't make network namespaces: ${whyNoNamespaces}\n`,
  )
}
const startedAt = Date.now()
// A variant often waits for a process, so it uses less than a core.
const rows = (await pLimit(2 * availableParallelism()).map(VARIANTS, checkVariant)).flat()

const sum = (key: 'points' | 'checks' | 'failed') =>
  rows.reduce((total, row) => total + row[key], 0)
const total = { name: 'total', points: sum('points'), checks: sum('checks'), failed: sum('failed') }
for (const [name, ...counts] of [
  ['', 'points', 'checks', 'failed'],
  ...[...rows, total].map(Object.values),
]) {
  process.stdout.write(
    `${name.padEnd(48)}${counts.map((count) => `${count}`.padStart(9)).join('')}\n`,
  )
}
process.stdout.write(`${Math.round((Date.now() - startedAt) / 1000)} s\n`)
process.exit(total.failed === 0 && total.points > 0 ? 0 : 1)
