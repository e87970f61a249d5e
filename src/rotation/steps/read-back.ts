import { stopAt } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { RegionName } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import type { Labels, ReadBack, Version, Wanted } from '../../store/store.js'
import { type OwningRun, stopIfInterrupted } from '../engine/run.js'
import { skippedRegions } from '../record/skips.js'
import { announceWait } from './waits.js'

// A password is stored only once each Region returns it. AWS promises no time for that.

const LIMIT_MS = 60_000
/** A shorter wait isn't worth a line on the screen. */
const QUIET_MS = 1_000
/** After this long, the store has given up its first request to a silent Region. */
const SILENT_MS = 8_000
const FIRST_PAUSE_MS = 50
const MAX_PAUSE_MS = 1_000

/** One secret, and what its copies should return. */
interface CopyQuestion extends Wanted {
  readonly user: UserKey
}

interface CopyAnswer extends ReadBack {
  readonly user: UserKey
  /** It's from a replica in a Region that has none of the rotation's clusters. */
  readonly isElsewhere: boolean
}

/**
 * A Region without a cluster can't be skipped, and lockstep's policy doesn't cover it. So a replica
 * there that can't be read is only a warning, unless AWS says that it has failed.
 */
const counts = ({ isElsewhere, problem, hasFailed }: CopyAnswer): boolean =>
  !isElsewhere || problem === null || hasFailed

/**
 * Waits until each replica has the password that the run is about to set. Only a new password is
 * worth a stop: a rollback and a repair set one that applications need already.
 * @throws {LockstepError} `REPLICA_BEHIND`, `INTERRUPTED`
 */
export const readBackBeforeChange = async (run: OwningRun): Promise<void> => {
  const { direction, repair, rotationId } = run.ownership.record
  const isNew = direction === 'forward' && !repair
  const questions = questionsOf(run, isNew ? 'pending' : 'any', (labels) => {
    if (isNew) return labels.pending
    const isPromoted = labels.current?.rotationId === rotationId
    return direction === 'back' && isPromoted ? labels.previous : labels.current
  })
  const silences = watchSilences(run)
  const answers = await awaitCopies(run, questions, [], silences.update).finally(silences.end)
  stopIfInterrupted(run)
  const lacking = answers.filter(({ hasPassword }) => !hasPassword)
  if (isNew) stopAt(lacking.filter(counts).map(problemOf))
  await report(run, 'stored', answers)
  run.lagging = lacking.map(({ ref }) => ref.region)
  run.did.readBack = true
}

/**
 * Waits until each Region serves the current password. The rotation ends in any case.
 * @returns whether all do
 */
export const readBackCurrent = async (run: OwningRun): Promise<boolean> => {
  const questions = questionsOf(run, 'current', ({ current }) => current)
  const answers = (await awaitCopies(run, questions, run.lagging)).filter(counts)
  await report(run, 'current', answers)
  return answers.every(({ hasPassword }) => hasPassword)
}

const questionsOf = (
  { labels, ownership }: OwningRun,
  label: Wanted['label'],
  choose: (labels: Labels) => Version | null,
): readonly CopyQuestion[] =>
  labels.flatMap((ofSecret, index) => {
    const version = choose(ofSecret)
    const user = ownership.record.users[index] as UserKey
    return version?.password ? [{ user, version, label }] : []
  })

/** Asks the replica in each Region that isn't skipped, once. */
const ask = async (
  { ports: { store }, ownership: { record } }: OwningRun,
  { user, ...wanted }: CopyQuestion,
): Promise<readonly CopyAnswer[]> => {
  const hasCluster = (region: string) => record.clusters.some((one) => one.region === region)
  const others = (store.replicaRegions?.(user) ?? []).filter((region) => !hasCluster(region))
  const skipped = skippedRegions(record)
  const own = record.clusters.map(({ region }) => region).filter((one) => !skipped.includes(one))
  const regions = new Set([...own, ...others])
  const answers = (await store.readBack?.(user, wanted, [...regions])) ?? []
  return answers.map((one) => ({ ...one, user, isElsewhere: others.includes(one.ref.region) }))
}

/** Names the replicas that don't answer at all, since their Regions can still be skipped. */
const watchSilences = ({ ports }: OwningRun) => {
  let ends: (() => void)[] = []
  const update = (awaited: readonly CopyAnswer[], waitedMs: number) => {
    const silent = waitedMs < SILENT_MS ? [] : awaited.filter(isUnanswered)
    // These end last, so that a silence that goes on stays the same one.
    const earlier = ends
    ends = silent.map(({ ref }) =>
      ports.onSilence({ kind: 'replica', region: ref.region as RegionName }, LIMIT_MS - waitedMs),
    )
    for (const end of earlier) end()
  }
  return { update, end: () => update([], 0) }
}

const isUnanswered = ({ problem }: CopyAnswer): boolean =>
  problem?.code === 'STORE_UNREADABLE' &&
  problem.reason === 'no-access' &&
  problem.failure.kind === 'unreachable'

/**
 * @param lagging the Regions that have had their time already, and are asked only once
 * @param onWaiting is called before each pause
 */
const awaitCopies = async (
  run: OwningRun,
  questions: readonly CopyQuestion[],
  lagging: readonly string[],
  onWaiting?: (awaited: readonly CopyAnswer[], waitedMs: number) => void,
): Promise<readonly CopyAnswer[]> => {
  const { clock, signal } = run.ports
  const isAwaited = (answer: CopyAnswer) =>
    counts(answer) &&
    !answer.hasPassword &&
    answer.mayChange &&
    !lagging.includes(answer.ref.region)

  const startedAt = clock.now().getTime()
  const bySecret = new Map<CopyQuestion, readonly CopyAnswer[]>()
  const askAgain = async (question: CopyQuestion) => {
    // An interrupt ends any question but the first, and then the last answers count.
    const isFirst = !bySecret.has(question)
    const answers = await ask(run, isFirst ? question : { ...question, signal })
    if (isFirst || !signal.aborted) bySecret.set(question, answers)
  }
  let open = questions
  let isAnnounced = false
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
    await Promise.all(open.map(askAgain))
    open = open.filter((question) => bySecret.get(question)?.some(isAwaited))
    // Before the guard, so that a slow primary doesn't use up a replica's last chance.
    const waitedMs = clock.now().getTime() - startedAt
    // After another host's rollback, no Region will ever have this password.
    if (open.length > 0) await run.ownership.guard()
    if (open.length === 0 || waitedMs >= LIMIT_MS || signal.aborted)
      return questions.flatMap((question) => bySecret.get(question) ?? [])
    if (waitedMs >= QUIET_MS && !isAnnounced) {
      isAnnounced = true
      await announceWait(run, 'replica', startedAt + LIMIT_MS)
    }
    onWaiting?.([...bySecret.values()].flat().filter(isAwaited), waitedMs)
    await clock.wait(pauseMs, signal)
  }
}

const problemOf = ({ ref, hasFailed, problem }: CopyAnswer): Problem => {
  if (problem?.code === 'COPY_DETACHED') return problem
  if (hasFailed) return { code: 'REPLICA_BEHIND', reason: 'failed', replica: ref }
  if (problem?.code === 'STORE_UNREADABLE')
    return { code: 'REPLICA_BEHIND', reason: 'unreadable', replica: ref, cause: problem }
  return { code: 'REPLICA_BEHIND', reason: 'late', replica: ref }
}

const report = async (
  { recorder }: OwningRun,
  label: 'stored' | 'current',
  answers: readonly CopyAnswer[],
): Promise<void> => {
  const emit = ({ user, ref, hasPassword, hasFailed }: CopyAnswer) => {
    const region = ref.region as RegionName
    return recorder.emit({ type: 'copy', user, region, label, hasPassword, hasFailed })
  }
  await Promise.all(answers.map(emit))
}
