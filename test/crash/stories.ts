import { isDeepStrictEqual } from 'node:util'
import { endOf, falseClaims } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'
import { checkContinuation, checkInvariants, readPasswords } from './check-recovery.js'
import type { Sleeper, Stage } from './stage.js'
import type { Command } from './variants.js'

/** Runs one continuation, and counts it. */
type Judge = (name: string, check: () => Promise<string[]>) => Promise<void>

/** One way for a command to go wrong. It begins each point in the prepared state. */
interface Teller {
  /** @param trace the points that an undisturbed command passes */
  points(trace: readonly string[]): readonly string[]
  tell(stage: Stage, command: Command, point: string, judge: Judge): Promise<void>
}

const numbered = (trace: readonly string[], kind: 'store' | 'read') =>
  trace.filter((line) => line.startsWith(kind)).map((_, index) => `${kind} ${index + 1}`)

/** A start buffers its entries until the preflight ends, and writes them together. */
const journalLines = (trace: readonly string[]) => {
  const lines = trace.filter((line) => line.startsWith('line'))
  const first = lines.findIndex((line) => line.endsWith(' plan')) + 1
  return lines.map((_, index) => `${index + 1}`).filter((_, index) => index === 0 || index >= first)
}

const after = (point: string) => `after ${point}`
const around = (point: string) => [`before ${point}`, after(point)]

/** Host A is killed. Either host resumes or rolls back. */
const kill: Teller = {
  points: (trace) => [
    ...journalLines(trace).flatMap(around),
    'inside write',
    ...numbered(trace, 'store').map(after),
  ],
  async tell(stage, command, point, judge) {
    await judge('status', () => stage.kill(command, point).then(() => checkInvariants(stage)))
    const restore = await stage.snapshot()
    for (const next of ['resume', 'rollback'] as const) {
      for (const host of ['A', 'B'] as const) {
        await restore()
        await judge(`${next} on ${host}`, () => checkContinuation(stage, next, host))
      }
    }
  },
}

/** Host A sleeps. It wakes after host B has finished, has rolled back, or has only taken over. */
const sleep: Teller = {
  points: (trace) => [
    ...[...journalLines(trace), ...numbered(trace, 'read')].map(after),
    ...numbered(trace, 'store').flatMap(around),
  ],
  async tell(stage, command, point, judge) {
    const restore = await stage.snapshot()
    for (const next of ['rollback', 'resume', 'takeover'] as const) {
      await restore()
      let isOpen = false
      await judge(`${next} on B`, async () => {
        const sleeper = await stage.sleep(command, point)
        isOpen = (await readPasswords(stage)).isOpen
        return checkSleeper(stage, sleeper, isOpen, next)
      })
      // Without a record there is nothing to take over.
      if (!isOpen) return
    }
  },
}

const checkSleeper = async (
  stage: Stage,
  sleeper: Sleeper,
  isOpen: boolean,
  next: Command | 'takeover',
) => {
  const violations = await workMeanwhile(stage, next).catch((error: Error) => [error.message])

  const before = await hsmContents(stage)
  const { ended, writes } = await sleeper.wake()
  if (writes.length > 0) violations.push(`it wrote to the store: ${writes.join(', ')}`)
  if (!isDeepStrictEqual(await hsmContents(stage), before))
    violations.push('it changed an HSM, or a login failed')
  let allowed = isOpen ? /^5 / : /^(5 |4 refused ROTATION_IN_PROGRESS)/
  // Only the record was left to remove. That it's gone is all that it sees.
  if (sleeper.hasFinished) allowed = /^(5 |0 )/
  if (!allowed.test(endOf(ended))) violations.push(`it ended with ${endOf(ended)}`)
  if (isOpen && ended.json.outcome === 'refused') violations.push("it says that it hadn't begun")
  if (ended.exitCode !== 0) violations.push(...(await falseClaims(stage.site, ended)))
  return [...violations, ...(await checkInvariants(stage))]
}

const workMeanwhile = async (stage: Stage, next: Command | 'takeover'): Promise<string[]> => {
  if (next === 'resume' || next === 'rollback') return checkContinuation(stage, next, 'B')
  await stage.table?.expire()
  const end = endOf(await stage.run('resume', 'B', ['--pause-before=source']))
  return /^(4 paused PAUSE_REQUESTED|0 )/.test(end) ? [] : [`the takeover ended with ${end}`]
}

const hsmContents = async ({ site }: Stage) =>
  (await site.hsmStates({ counters: true })).map(({ users, operations }) => ({
    changes: operations?.change,
    failures: users.map(({ failures }) => failures),
  }))

const ROUNDS = 20
const OTHER_PASSWORD = 'TEST-other-1'

/**
 * Both hosts start, with different passwords. They get SIGCONT together, just before the first step
 * that can collide.
 */
const race: Teller = {
  points: () => Array.from({ length: ROUNDS }, (_, index) => `round ${index + 1}`),
  tell: (stage, command, _, judge) =>
    judge('one winner', async () => {
      const point = stage.table === null ? 'before 1' : 'before lock'
      const passwords = [NEW_PASSWORD, OTHER_PASSWORD]
      const a = await stage.sleep(command, point, 'A', 0)
      const b = await stage.sleep(command, point, 'B', 0, { NEW: OTHER_PASSWORD })
      const ends = (await Promise.all([a.wake(), b.wake()])).map(({ ended }) => endOf(ended))

      const loser =
        stage.table === null
          ? /^(5 refused TAKEN_OVER|4 refused ROTATION_IN_PROGRESS)$/
          : /^5 refused LOCKED$/
      const winner = ends.indexOf('0 completed')
      if (winner < 0 || !loser.test(ends[1 - winner] ?? ''))
        return [`they ended with ${ends.join(' and ')}`]
      return checkOnlyPassword(stage, passwords[winner])
    }),
}

const checkOnlyPassword = async (stage: Stage, winners: string | undefined): Promise<string[]> => {
  const violations: string[] = []
  for (const user of stage.variant.users) {
    const { current, pending } = await stage.stored(user)
    const holds = await stage.site.holds(user, current?.password?.reveal() ?? '')
    const isWinners = current?.password?.reveal() === winners && holds.every(Boolean)
    if (!isWinners || pending !== null)
      violations.push(`${user} doesn't have only the winner's password`)
  }
  return violations
}

export const TELLERS = { kill, sleep, race }
