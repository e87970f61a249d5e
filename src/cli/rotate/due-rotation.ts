import type { ClusterRef } from '../../clusters/cluster.js'
import { usageError } from '../../common/errors.js'
import { parseUserRef } from '../../common/hsm-user.js'
import { requirePreparedStateFolder } from '../../host/folders.js'
import { heldBack, readDue, type Schedule } from '../../rotation/due.js'
import type { RotationState } from '../../rotation/history/state.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import { type Behind, behindProblem } from '../../rotation/record/behind.js'
import { requireFit } from '../../rotation/record/scope.js'
import { errorOf } from '../advice/advise.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'
import type { ErrorReport } from '../error-report.js'
import { readLock } from '../inputs/locks.js'
import { openStore } from '../inputs/open-store.js'
import { readNewPasswords } from '../inputs/passwords.js'
import { scheduleOf, scopeOf } from '../inputs/rotation-filter.js'
import { storeForChange } from '../inputs/store-for-change.js'
import { type FlagValues, requireFlags } from '../options/flags.js'
import { formatTime } from '../progress/notices.js'
import type { Run } from '../progress/with-progress.js'

type Flags = FlagValues<'rotate start'>

/**
 * The JSON of a run that had nothing to do. It has the keys of a rotation, so that a script needs
 * no second case.
 */
export type NotDue = ReturnType<typeof notDue>

const notDue = ({ line }: Run, schedule: Schedule, { changedAt, dueAt, behind }: Due) => ({
  schemaVersion: 1,
  rotationId: null,
  family: line.family,
  users: schedule.users,
  alternate: null,
  direction: null,
  repeat: false,
  outcome: 'not-due' as const,
  step: null,
  startedAt: null,
  endedAt: null,
  changedAt,
  dueAt,
  clusters: [],
  hsmUsers: [],
  skipped: [],
  behind,
  rollback: { possible: null, reason: 'not-checked' },
  error: errorIfBehind(behind, schedule, line),
})

type Due = Awaited<ReturnType<typeof readDue>>

const errorIfBehind = (
  behind: readonly Behind[],
  schedule: Schedule,
  line: CommandLine,
): ErrorReport | null => {
  const problem = behindProblem(behind, schedule)
  if (problem === null) return null
  const { code, message, next } = errorOf(problem, line)
  return { code, message, next }
}

/**
 * `rotate start --due`: resumes an open rotation, starts one that is due, or only reads the store.
 */
export const runDue = async (
  flags: Flags,
  run: Run,
  familyClusters: readonly ClusterRef[],
  everyMs: number | null,
): Promise<RotationState | NotDue> => {
  const { family } = run.line
  if (everyMs === null) throw withoutEvery(run)
  checkFlags(flags)
  if (readLock(flags) === null) requirePreparedStateFolder()

  const schedule = scheduleOf(flags, everyMs)
  const use = { family, users: schedule.users, mayCreate: true, note: run.listeners.note }
  const store = await storeForChange(await openStore(flags, use), flags, use.users)
  let due = await readDue(store, schedule, new Date())
  let state: RotationState | null = null
  if (due.open !== null) {
    const named = scopeOf(flags, family === null ? null : { name: family, settings: {} })
    const scope = { ...named, clusters: [...named.clusters, ...familyClusters] }
    requireFit(due.open, scope, new Date())
    const held = await heldBack(store, due.open, new Date())
    if (held !== null) {
      const until = held.until && `${formatTime(held.until)}, because it has tried so often`
      run.listeners.note(
        `--due leaves this rotation as it is until ${until ?? 'an operator continues it'}.`,
      )
      run.listeners.notifyOnlyAtEnd()
    }
    const { runResume } = await import('./resume-rotation.js')
    state = await runResume(flags, run, { command: 'resume', record: due.open, scope, store })
  } else if (due.isDue) {
    const { runStart } = await import('./start-rotation.js')
    state = await runStart(flags, run, familyClusters, { store, schedule })
  } else await store.checkPending?.(secretsOf(schedule))

  const problem = state?.stopped?.problems[0]
  // Another run may have done the work before this one had the lock.
  const cameLate = problem?.code === 'TAKEN_OVER' && state?.runs.at(-1)?.owner.pid !== process.pid
  if (cameLate) due = await readDue(store, schedule, new Date())
  if (state !== null && (due.isDue || due.open !== null)) return state
  return notDue(run, schedule, due)
}

const withoutEvery = ({ line }: Run) =>
  line.family === null
    ? usageError('FLAG_MISSING', '--due needs a family', [
        {
          text: 'Name one that has "every". To see them',
          command: formatCommand(line, 'families list'),
        },
      ])
    : usageError('FLAG_MISSING', `--due needs "every", and family ${line.family} has none`, [
        'Add how old its passwords may get to lockstep.yaml, for example "every: 90d".',
      ])

/** A job that can't rotate fails on its first day, not when the password is due. */
const checkFlags = (flags: Flags): void => {
  requireFlags(flags, 'source', 'user', 'admin', 'new-password', 'store')
  const byHand = (['retry', 'discard-pending'] as const).find((flag) => flags[flag])
  if (byHand !== undefined) {
    throw usageError('USAGE', `--${byHand} can't be used with --due`, [
      `A job that repeats it would ${byHand === 'retry' ? 'lock the admin or the user' : 'discard every paused rotation'}.`,
      { text: 'Run it once by hand', flags: { due: false } },
    ])
  }
  const forms = [...readNewPasswords(flags['new-password'], flags.user.map(parseUserRef)).values()]
  if (!forms.some(({ kind }) => kind === 'current' || kind === 'store')) return
  throw usageError('USAGE', '--due needs a new password, not one that the store has', [
    { text: 'To set that password once', flags: { due: false } },
  ])
}
