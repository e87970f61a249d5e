import { groupBy } from '../common/group-by.js'
import type { ClusterId, HsmId } from '../common/ids.js'
import type { Problem } from '../common/problems/problem.js'
import type { Describe } from '../common/recorded-problems.js'
import { formatWhere, type Where } from '../hsm/target.js'
import type { Entry, EventOf, RotationEvent } from '../rotation/journal/events.js'
import { eventsOf, type RecordedRun } from './runs.js'

/** A pause, an error, or a change that lockstep didn't make. Times are UTC, ISO 8601. */
export interface Incident {
  readonly at: string
  readonly text: string
  /** The later login that resolved it. */
  resolution?: { readonly at: string; readonly text: string }
}

/** Oldest first. */
export const incidentsOf = (
  runs: readonly RecordedRun[],
  describe: Describe,
): readonly Incident[] => {
  const entries = runs.flatMap((run) => run.entries)
  const isRepair = runs.some(({ record }) => record.repair)
  const events = eventsOf(entries, 'write', 'answer', 'login').map((event) => ({
    ...event,
    isRepair,
  }))
  const histories = groupBy(events, ({ user, where }) => `${user} ${where.clusterId}`)
  return [
    ...[...histories.values()].flatMap(passwordIncidents),
    ...hsmChanges(entries),
    ...runs.flatMap((run) => runIncidents(run, runs, describe)),
  ].sort((first, second) => first.at.localeCompare(second.at))
}

type PasswordEvent = EventOf<'write' | 'answer' | 'login'> & {
  readonly at: string
  readonly isRepair: boolean
}

/** In a repair, the old password and the new one are the same. */
const nameOf = ({ password, isRepair }: PasswordEvent & { type: 'login' }): string =>
  isRepair ? 'current' : password

/** @param history of one user on one cluster */
const passwordIncidents = (history: readonly PasswordEvent[]): readonly Incident[] => {
  const byHsm = groupBy(history, ({ where }) => where.hsmIds[0])
  return history.flatMap((event) => {
    const sameTarget = byHsm.get(event.where.hsmIds[0]) ?? history
    const index = sameTarget.indexOf(event)
    const text = describeEvent(event, sameTarget.slice(0, index), sameTarget[index + 1])
    if (text === null) return []
    const later = history
      .slice(history.indexOf(event) + 1)
      .filter(({ where }) => covers(where, event.where))
    return [{ at: event.at, text, ...resolutionIn(later) }]
  })
}

const covers = (outer: Where, inner: Where): boolean =>
  inner.hsmIds.every((hsmId) => outer.hsmIds.includes(hsmId))

const isAccepted = (event: PasswordEvent): event is PasswordEvent & { type: 'login' } =>
  event.type === 'login' && event.result === 'accepted'

const describeEvent = (
  event: PasswordEvent,
  before: readonly PasswordEvent[],
  next?: PasswordEvent,
): string | null => {
  const where = formatWhere(event.where)
  if (event.type === 'write') {
    return next?.type === 'answer'
      ? null
      : `The journal has no result for a password change of ${event.user} on ${where}.`
  }
  if (event.type === 'answer') {
    const { answer } = event
    if (answer.kind === 'done') return null
    const result = { refused: 'was refused', failed: 'failed', unknown: 'got no clear answer' }[
      answer.kind
    ]
    return `A password change of ${event.user} on ${where} ${result}: ${answer.text}`
  }
  if (event.result === 'accepted') return null
  const login = `A login of ${event.user} to ${where}${event.password === 'admin' ? '' : ` with the ${nameOf(event)} password`}`
  if (event.result === 'unknown') return `${login} got no clear answer.`
  const last = before.at(-1)
  const hadWorked = last !== undefined && isAccepted(last) && last.password === event.password
  return hadWorked && event.password !== 'admin'
    ? `${login} failed, after one had succeeded. The password may have been changed outside lockstep.`
    : `${login} failed.`
}

const resolutionIn = (later: readonly PasswordEvent[]): Pick<Incident, 'resolution'> => {
  const login = later.find(isAccepted)
  if (login === undefined) return {}
  const wasSet = later
    .slice(0, later.indexOf(login))
    .some((event) => event.type === 'answer' && event.answer.kind === 'done')
  const text = wasSet
    ? `The ${nameOf(login)} password was set, and a login succeeded.`
    : `A login${login.password === 'admin' ? '' : ` with the ${nameOf(login)} password`} succeeded.`
  return { resolution: { at: login.at, text } }
}

const hsmChanges = (entries: readonly Entry[]): readonly Incident[] => {
  const known = new Map<ClusterId, readonly HsmId[]>()
  return eventsOf(entries, 'targets').flatMap(({ at, clusters }) =>
    clusters.flatMap(({ clusterId, region, hsmIds }) => {
      // The list is also empty if AWS didn't answer.
      if (hsmIds.length === 0) return []
      const before = known.get(clusterId) ?? hsmIds
      known.set(clusterId, hsmIds)
      const changed = (verb: string, from: readonly HsmId[], without: readonly HsmId[]) =>
        from
          .filter((id) => !without.includes(id))
          .map((id) => ({ at, text: `${id} was ${verb} ${clusterId} (${region}).` }))
      return [...changed('added to', hsmIds, before), ...changed('deleted from', before, hsmIds)]
    }),
  )
}

const formatProblem = (problem: Problem, describe: Describe): string =>
  problem.code === 'PAUSE_REQUESTED'
    ? 'The operator paused the rotation with --pause-before.'
    : `Problem: ${describe(problem)}`

const textsOf = (event: RotationEvent, describe: Describe): readonly string[] => {
  switch (event.type) {
    case 'problem':
      return [formatProblem(event.problem, describe)]
    case 'stopped':
      return event.problems.map((problem) => formatProblem(problem, describe))
    case 'listed':
      return event.locked.map((user) => `${user} was locked on ${formatWhere(event.where)}.`)
    case 'signature-rejected':
      return [`The signature of ${event.by} was rejected: ${event.detail}`]
    case 'copy':
      if (event.hasPassword) return []
      return [`The secret of ${event.user} in ${event.region} didn't return the password.`]
    case 'store':
      return event.action === 'replaced' ? [`The new password of ${event.user} was replaced.`] : []
    default:
      return []
  }
}

const runIncidents = (
  run: RecordedRun,
  runs: readonly RecordedRun[],
  describe: Describe,
): readonly Incident[] => {
  // By text, because a run lists a problem again when it stops, and lists the users of a target
  // more than once.
  const incidents = new Map<string, Incident>()
  const add = (at: string, text: string) => {
    if (!incidents.has(text)) incidents.set(text, { at, text })
  }

  const previous = run.record.owner
  if (!runs.some(({ owner }) => owner.runId === previous.runId)) {
    add(
      run.from,
      `${previous.user} on ${previous.host} ran this rotation before. That run isn't in this journal.`,
    )
  }
  for (const { at, event } of run.entries) {
    for (const text of textsOf(event, describe)) add(at, text)
  }
  if (run !== runs.at(-1) && run.entries.at(-1)?.event.type !== 'stopped') {
    const { pid, host } = run.owner
    add(run.until, `Process ${pid} on ${host} didn't record its end. It may have been killed.`)
  }
  return [...incidents.values()]
}
