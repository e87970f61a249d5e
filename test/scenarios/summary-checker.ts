// Compares the summary of the history with the passwords that the HSMs have had.

import { groupBy } from '../../src/core/collections.js'
import { Skip } from '../../src/core/model/skip.js'
import { overdueAfterMs } from '../../src/family/regions/status.js'
import type { HistorySummary } from '../../src/status/history-summary.js'
import { skipping } from '../harness/skip.js'
import type { ChangeName } from '../world/changes.js'
import { journaledChange, readHistoryIn } from '../world/journal.js'
import { FIRST_PASSWORD } from '../world/layout.js'
import { BEGINNING } from '../world/virtual-time.js'
import { MAX_READ_LAG_MS, type World } from '../world/world.js'
import type { PasswordSpan } from './password-watcher.js'
import { Random } from './random.js'
import type { Scenario } from './scenario.js'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

/** The most by which two hosts' clocks differ, and a second for rounding. */
const CLOCK_ERROR_MS = 11_000

/**
 * Checks a summary after a scenario's faults. Its policy is so long that only doubt keeps it from saying
 * yes. If its longest use is no shorter than the real one, no shorter policy gets a wrong yes.
 * @returns a word for the verdict, for the statistics
 */
export async function checkSummary(scenario: Scenario): Promise<string[]> {
  const { world, passwords, checker, runs } = scenario
  if (checker.violation) return []
  passwords.observe()
  const summary = await readSummary(world, 1000 * DAY_MS)
  const rotations = countRotations(world, passwords.spans, -Infinity)
  if (summary.rotations > rotations)
    checker.fail('of the history', `it counts ${summary.rotations} of ${rotations} rotations`)
  if (summary.policy === 'kept-since') {
    const since = Math.min(Date.parse(summary.knownSince ?? '') + CLOCK_ERROR_MS, world.time.now())
    // Exception "given-as-new": lockstep can't know that a person has given the first password as the new one.
    const isFirstGiven = runs.some(({ next = [] }) =>
      next.some(({ password }) => password.equals(FIRST_PASSWORD)),
    )
    const vouchedFor = passwords.spans.filter(
      ({ from, until = Infinity }) => until > since && !(isFirstGiven && from === BEGINNING),
    )
    const realMs = Math.max(0, ...vouchedFor.map((span) => lengthOf(world, [span])))
    const saidMs = ((await readSummary(world, undefined, since)).longestUseSeconds ?? 0) * 1000
    if (saidMs < realMs - CLOCK_ERROR_MS)
      checker.fail('of the history', `a password has worked for ${realMs} ms, and not ${saidMs}`)
  }
  return [`${summary.policy} after faults`]
}

/**
 * Plays some months of rotations, rollbacks and skipped Regions, which the other checkers don't see. The
 * summary of that time must match the HSMs.
 * @returns a word for the verdict, for the statistics
 */
export async function playYear(scenario: Scenario, seed: number): Promise<string[]> {
  const { world, passwords, checker, log, editor } = scenario
  if (checker.violation) return []
  const random = new Random(`year of ${seed}`)
  editor.moveApplications()
  world.calls.latencyMs = () => 50
  world.signingMs = () => 0
  world.calls.onArrived = (call) => {
    log.addCall(call)
    passwords.observe()
  }
  // Two rotations replace the passwords of the faults, even those of alternating users.
  const isClean = (await runAfter(world, 1, 'rotate')) && (await runAfter(world, 1, 'rotate'))
  const since = world.time.now()
  const rollbacks = isClean ? await playRotations(world, random) : null
  if (rollbacks === null) return ['year not played']

  const everyMs = random.pick([30, 90]) * DAY_MS
  const summary = await readSummary(world, everyMs, since)
  const lives = [...groupBy(passwords.spans, ({ id }) => id).values()]
  const inUse = lives.filter((spans) => spans.some(({ until = Infinity }) => until > since))
  const longestMs = Math.max(...inUse.map((spans) => lengthOf(world, spans)))
  const rotations = countRotations(world, passwords.spans, since) - rollbacks
  const isKept = longestMs <= overdueAfterMs(everyMs) * (world.settings.alternate ? 2 : 1)
  const policy = isKept && !summary.isOverdue ? 'kept' : 'broken'
  const errorMs = Math.abs((summary.longestUseSeconds ?? 0) * 1000 - longestMs)
  if (summary.rotations !== rotations || summary.policy !== policy || errorMs > HOUR_MS) {
    const real = `${policy}, with ${rotations} rotations and ${longestMs} ms`
    checker.fail(
      'of the history',
      `the summary of a year that is ${real} is ${JSON.stringify(summary)}`,
    )
  }
  return [`${policy} in a year`]
}

/** Returns how many rotations it has rolled back, or null if a change hasn't ended as it should. */
async function playRotations(world: World, random: Random): Promise<number | null> {
  const running = [...new Set(world.hsms.all.map(({ region }) => region))]
  let rollbacks = 0
  for (let count = random.pick([1, 2, 4, 7]); count > 0; count--) {
    const sequel = random.pick([null, null, 'rollback', running.length > 1 && 'repair'] as const)
    const skip = skipping(...(sequel === 'repair' ? [random.pick(running)] : []))
    if (!(await runAfter(world, random.pick([5, 20, 29, 85]), 'rotate', skip))) return null
    if (sequel && !(await runAfter(world, random.pick([2, 10]), sequel))) return null
    if (sequel === 'rollback') rollbacks += 1
  }
  return rollbacks
}

/** Runs a change after some days, and tells whether it has done all that it was asked to. */
async function runAfter(
  world: World,
  days: number,
  name: ChangeName,
  skip = Skip.NOTHING,
): Promise<boolean> {
  // Some hours more keep every life well away from a policy's limit.
  await world.time.pass((days + 0.4) * DAY_MS)
  const process = await journaledChange(world, name, { skip })
  const { outcome } = (await process.result()) as { outcome: string }
  await world.time.pass(MAX_READ_LAG_MS)
  return outcome === (skip.regions.length > 0 ? 'partial' : 'done')
}

async function readSummary(
  world: World,
  everyMs: number | undefined,
  since?: number,
): Promise<HistorySummary> {
  const { settings } = world
  world.settings = { ...settings, everyMs }
  const { families } = await readHistoryIn(world, since === undefined ? {} : { since })
  world.settings = settings
  return families[0]?.summary as HistorySummary
}

/** Counts the passwords that were new after a time, and have reached every HSM. */
function countRotations(world: World, spans: readonly PasswordSpan[], since: number): number {
  const { alternate, users } = world.settings
  const lives = groupBy(
    spans.filter(({ user }) => alternate || user === users[0].name),
    ({ id }) => id,
  )
  return [...lives.values()].filter(
    (life) => life[0].from > since && life.some(({ wasEverywhere }) => wasEverywhere),
  ).length
}

/** Returns the milliseconds from the beginning of a password's first span to the end of its last. */
function lengthOf(world: World, spans: readonly PasswordSpan[]): number {
  return (spans.at(-1)?.until ?? world.time.now()) - (spans[0]?.from ?? 0)
}
