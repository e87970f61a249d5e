import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import pLimit from 'p-limit'
import { parseShare, shared } from '../helpers/share.js'
import { CONTINUATIONS, checkContinuation, checkInvariants } from './check-recovery.js'
import { requireEnd, Stage } from './stage.js'
import { type Command, VARIANTS, type Variant } from './variants.js'

// Kills the real program before and after each line of its journal, then resumes and rolls back on two machines.
//
//   npm run crash-table [-- --share K/N] [WORD]
//
//   --share K/N   only every N-th kill, from the K-th on
//   WORD          only the rows whose name contains it

const { values, positionals } = parseArgs({
  options: { share: { type: 'string', default: '1/1' } },
  allowPositionals: true,
})
const share = parseShare(values.share)
const [word = ''] = positionals

/** Runs the command once, and lists the points at which it can be killed. */
const killPoints = async (stage: Stage, command: Command): Promise<string[]> => {
  const earlier = (await stage.events()).length
  requireEnd(await stage.run(command, 'A'), '0')
  const events = (await stage.events()).slice(earlier)
  // A start buffers its entries until the preflight ends, and writes them together.
  const first = events.findIndex(({ type }) => type === 'plan') + 1
  const lines = events.map((_, index) => index + 1).filter((line) => line === 1 || line > first)
  return [...lines.flatMap((line) => [`before ${line}`, `after ${line}`]), 'inside write']
}

const checkRow = async (name: string, variant: Variant, command: Command) => {
  const stage = await Stage.open(variant)
  await using _site = stage.site
  const row = { name, kills: 0, continued: 0, failed: 0 }
  const note = async (what: string, check: Promise<string[]>) => {
    const violations = await check.catch((error: Error) => [error.message])
    if (violations.length > 0) process.stderr.write(`FAILED ${name} ${what}: ${violations.join('; ')}\n`)
    if (violations.length > 0) row.failed += 1
  }

  await stage.prepare(command)
  const restorePrepared = await stage.snapshot()
  for (const point of shared(await killPoints(stage, command), share)) {
    await restorePrepared()
    await note(
      point,
      stage.kill(command, point).then(() => checkInvariants(stage)),
    )
    row.kills += 1
    const restoreKilled = await stage.snapshot()
    for (const [next, machine] of CONTINUATIONS) {
      await restoreKilled()
      await note(`${point}, then ${next} on ${machine}`, checkContinuation(stage, next, machine))
      row.continued += 1
    }
  }
  return row
}

const startedAt = Date.now()
// A row often waits for a process, so it uses less than a core.
const limit = pLimit(2 * availableParallelism())
const rows = await Promise.all(
  VARIANTS.flatMap((variant) => variant.killed.map((command) => ({ variant, command })))
    .map((run) => ({ ...run, name: `${run.variant.name}: ${run.command}` }))
    .filter(({ name }) => name.includes(word))
    .map(({ name, variant, command }) => limit(checkRow, name, variant, command)),
)

const sum = (key: 'kills' | 'continued' | 'failed') => rows.reduce((total, row) => total + row[key], 0)
const total = { name: 'total', kills: sum('kills'), continued: sum('continued'), failed: sum('failed') }
for (const [name, ...counts] of [['', 'kills', 'continued', 'failed'], ...[...rows, total].map(Object.values)]) {
  process.stdout.write(`${name.padEnd(40)}${counts.map((count) => `${count}`.padStart(11)).join('')}\n`)
}
process.stdout.write(`${Math.round((Date.now() - startedAt) / 1000)} s\n`)
process.exit(total.failed === 0 && total.kills > 0 ? 0 : 1)
