import { type AwsLocation, formatAccount } from '../aws/location.js'
import { groupBy } from '../common/group-by.js'
import { formatUsers } from '../common/hsm-user.js'
import type { Describe } from '../common/recorded-problems.js'
import { counted, cutShort, formatDuration, formatMinute, formatSecond } from '../common/text.js'
import type { Evidence } from '../rotation/history/evidence.js'
import { hasRun, type PasswordState, type RotationState } from '../rotation/history/state.js'
import type { Status } from '../rotation/history/status.js'
import type { Summary } from '../rotation/history/summary.js'
import type { Entry, Invocation } from '../rotation/journal/events.js'
import { changingUsers, formatRotation } from '../rotation/record/alternate.js'
import { exceptCold } from '../rotation/record/cold.js'
import { type Incident, incidentsOf } from './incidents.js'
import { journalWarningOf } from './journal-text.js'
import { eventsOf, millisecondsBetween, type RecordedRun, runsOf } from './runs.js'
import { type UserGroup, userGroupsOf } from './user-groups.js'

export type Fact = readonly [name: string, value: string]

/** One thing that the reader can do. `command` is ready to paste. */
export interface PageAdvice {
  readonly text: string
  readonly command: string | null
}

/** What the HTML and Markdown reports show. All of it is plain text. */
export interface Report {
  readonly summary: Summary
  readonly status: 'good' | 'rolled-back' | 'issues' | 'open'
  readonly isSimulator: boolean
  /**
   * What doesn't verify the journal, or what of it isn't shown. It comes before everything else.
   */
  readonly warning: string | null
  /** The outcome in one sentence. */
  readonly headline: string
  /** What the logins showed, and what stopped or was skipped. */
  readonly remarks: readonly string[]
  readonly next: readonly PageAdvice[]
  /** Says that the report is about the past, and how to see the present. */
  readonly present: PageAdvice
  readonly facts: readonly Fact[]
  /** Where the clusters, the store and the lock table are. */
  readonly locations: readonly Fact[]
  readonly userGroups: readonly UserGroup[]
  readonly runs: readonly RecordedRun[]
  readonly incidents: readonly Incident[]
  readonly evidence: Evidence
}

export const SIMULATOR_NOTICE = 'SIMULATOR: this rotation used a local endpoint instead of AWS.'

/** What the report needs from the command line's layer. */
interface ReportContext {
  readonly describe: Describe
  readonly next: Report['next']
  /** How to check the rotation's family. */
  readonly check: Report['present']
  /** Whether this command is pointed at a simulator. It counts only if there is no journal. */
  readonly isSimulator: boolean
}

/** The report of what `readStatus` has found. */
export const reportOf = ({ state, summary, evidence }: Status, context: ReportContext): Report => {
  const runs = runsOf(evidence.entries)
  const [headline, logins] =
    evidence.finding === 'modified'
      ? ['The journal of this rotation was modified.', "Don't rely on this report."]
      : verdictOf(summary, state)
  // Skipped HSMs have their own remarks.
  const problem = summary.problems.find(({ code }) => code !== 'HSMS_SKIPPED')
  const problems = problem === undefined ? [] : [`Problem: ${context.describe(problem)}`]
  const clusters = runs.flatMap(({ invocation }) => invocation.locations.clusters)
  return {
    summary,
    status: statusOf(summary, evidence),
    isSimulator:
      clusters.length === 0 ? context.isSimulator : clusters.some(({ isSimulator }) => isSimulator),
    warning: journalWarningOf(evidence),
    headline,
    remarks: [logins, ...doubtsOf(summary), ...problems, ...skipsOf(summary)],
    next: context.next,
    present: {
      text: `This report shows what was known on ${formatMinute(knownAt(summary, state, runs))}. ${context.check.text}`,
      command: context.check.command,
    },
    facts: factsOf(summary, runs, evidence.entries),
    locations: locationsOf(state),
    userGroups: userGroupsOf(summary),
    runs,
    incidents: incidentsOf(
      runsOf([...evidence.entries, ...pauseOf(state, evidence)]),
      context.describe,
    ),
    evidence,
  }
}

/** Of another host's run, the store has only the beginning. */
const knownAt = (
  { endedAt }: Summary,
  state: RotationState,
  runs: readonly RecordedRun[],
): string => {
  const { owner } = state.record
  if (endedAt !== null) return endedAt
  return hasRun(state, owner) ? (runs.at(-1)?.until ?? owner.since) : owner.since
}

/**
 * The line that ends a paused run follows its checkpoint, so the store supplies what only that line
 * has.
 */
const pauseOf = ({ record }: RotationState, { finding, entries }: Evidence): readonly Entry[] => {
  const lastRun = runsOf(entries).at(-1)
  const isCovered = finding === 'intact' || finding === 'partly-covered'
  if (!isCovered || lastRun === undefined || record.held === null) return []
  const known = eventsOf(lastRun.entries, 'problem').map(({ problem }) => problem.code)
  const problems = record.held.problems.filter(({ code }) => !known.includes(code))
  return [{ at: lastRun.until, event: { type: 'stopped', problems } }]
}

const statusOf = (
  { outcome, problems, journalOnly }: Summary,
  { finding }: Evidence,
): Report['status'] => {
  if (finding === 'modified') return 'open'
  if (outcome !== 'completed' && outcome !== 'rolled-back') return 'open'
  if (problems.length > 0 || journalOnly || finding === 'run-missing') return 'issues'
  return outcome === 'completed' ? 'good' : outcome
}

const countHsms = ({ clusters }: Summary): number =>
  clusters.reduce((sum, { hsms }) => sum + hsms, 0)

/** An HSM counts only if the journal shows one of these states for every user on it. */
const countIn = (summary: Summary, ...states: PasswordState[]): number => {
  const others = summary.hsmUsers.filter(({ state }) => !states.includes(state))
  return countHsms(summary) - new Set(others.flatMap(({ hsmIds }) => hsmIds)).size
}

/** A cluster has no HSMs in the journal if its Region never answered. */
const formatHsms = (summary: Summary): string => {
  const hasUnknown = exceptCold(summary.clusters, summary.cold).some(({ hsms }) => hsms === 0)
  return counted(countHsms(summary), hasUnknown ? 'known HSM' : 'HSM')
}

const passwordOf = ({ repair }: Summary): string =>
  repair ? "store's current password" : 'new password'

/** There, a login took the place of a write, and one HSM can accept it for the whole cluster. */
const acceptingClusters = ({ hsmUsers }: Summary): readonly string[] => [
  ...new Set(hsmUsers.filter(({ clusterOnly }) => clusterOnly).map(({ clusterId }) => clusterId)),
]

/** The outcome and its evidence, each in one sentence. */
const verdictOf = (summary: Summary, state: RotationState): readonly [string, string] => {
  const { outcome, skipped, repair } = summary
  if (outcome === 'refused' || outcome === 'planned') {
    return [`The ${formatRotation(summary)} didn't start.`, 'It changed no HSM.']
  }
  const total = countHsms(summary)
  const isOnEveryHsm = countIn(summary, 'new') === total && acceptingClusters(summary).length === 0
  if (outcome !== 'completed' || !isOnEveryHsm || skipped.length > 0) {
    return [describeOutcome(summary), describeLogins(summary, state)]
  }
  const users = formatUsers(changingUsers(summary))
  const everywhere = total === 1 ? 'the only HSM' : `all ${formatHsms(summary)}`
  const target = state.record.utility === 'cmu' ? 'HSM' : clusterNoun(summary)
  return [
    repair
      ? `The store's current password of ${users} was set on ${everywhere}.`
      : `The password of ${users} was changed on ${everywhere}.`,
    `A login with the ${passwordOf(summary)} succeeded on each ${target}.`,
  ]
}

const clusterNoun = ({ cold }: Summary): string => (cold.length > 0 ? 'running cluster' : 'cluster')

const describeOutcome = (summary: Summary): string => {
  const { outcome, direction, skipped, problems } = summary
  const rotation = formatRotation(summary)
  if (outcome === 'rolled-back')
    return `The ${rotation} was ${summary.repair ? 'canceled' : 'rolled back'}.`
  if (outcome === 'completed') {
    return `The ${rotation} ${skipped.length > 0 ? 'completed with skipped HSMs' : 'completed'}.`
  }
  const subject =
    direction === 'back' && !summary.repair
      ? `rollback of ${formatUsers(changingUsers(summary))}`
      : rotation
  // Another host's process may have been killed.
  if (problems[0]?.code === 'OWNER_MAY_BE_RUNNING') return `The ${subject} isn't finished.`
  return `The ${subject} is ${outcome}.`
}

const describeLogins = (summary: Summary, state: RotationState): string => {
  const { owner } = state.record
  if (!hasRun(state, owner)) return describeOtherHost(summary, state)
  const isForward = summary.direction === 'forward' || summary.repair
  const password = isForward ? passwordOf(summary) : 'old password'
  const accepting = acceptingClusters(summary)
  if (accepting.length > 0) {
    return `${cutShort(accepting)} accepted a login with the ${password}. That speaks for the cluster, not for each of its HSMs.`
  }
  const hsms = formatHsms(summary)
  if (isForward) return `The ${password} was verified on ${countIn(summary, 'new')} of ${hsms}.`
  const restored = countIn(summary, 'old', 'unchanged')
  const check = restored === countIn(summary, 'old') ? 'verified' : 'verified or never changed'
  return `The old password was ${check} on ${restored} of ${hsms}.`
}

/** Without the journal of the last run, only the ending tells of logins. */
const describeOtherHost = (summary: Summary, { record }: RotationState): string => {
  const { outcome, endedAt, skipped } = summary
  const ranIt = `${record.owner.user} on ${record.owner.host} ran it last`
  if (endedAt === null) return `${ranIt}. For the logins, write a report on that host.`
  if (summary.repair && outcome !== 'completed') return `${ranIt}.`
  const logins =
    outcome === 'completed'
      ? `each ${clusterNoun(summary)} had accepted a login with the ${passwordOf(summary)}`
      : 'each changed cluster had accepted a login with the old password'
  const except = skipped.length > 0 ? ', apart from what was skipped' : ''
  return `By ${formatMinute(endedAt)}, ${logins}${except}. ${ranIt}.`
}

const doubtsOf = ({ unconfirmed }: Summary): readonly string[] =>
  unconfirmed === null
    ? []
    : ['Not confirmed yet: an earlier command may change a password after its login.']

const skipsOf = ({ skipped, cold, originsLeftOut = [] }: Summary): readonly string[] => [
  ...skipped.map(
    ({ clusterId, hsmId }) => `Skipped: ${hsmId === null ? clusterId : `${hsmId} of ${clusterId}`}`,
  ),
  ...originsLeftOut.map(
    ({ clusterId, region, account }) =>
      `Not included: ${clusterId} (${region}, account ${account ?? 'unknown'}), which one of these clusters was cloned from. lockstep didn't see whether it still exists.`,
  ),
  ...cold.map(
    (clusterId) => `Cold: ${clusterId} had no HSMs. Its backup keeps the passwords that it had.`,
  ),
]

const distinct = (values: readonly (string | null)[]): string =>
  [...new Set(values)].filter((value) => value !== null).join(', ')

/** Omits the facts that have no value. */
export const knownFacts = (facts: Readonly<Record<string, string>>): readonly Fact[] =>
  Object.entries(facts).filter(([, value]) => value !== '')

/** For example `changePswd (1 time), syncUser 6 1 (4 times)`. */
const commandsOf = (entries: readonly Entry[]): string => {
  const byCommand = groupBy(eventsOf(entries, 'write'), ({ command }) => command)
  return cutShort(
    [...byCommand].map(([command, { length }]) => `${command} (${counted(length, 'time')})`),
  )
}

const factsOf = (
  summary: Summary,
  runs: readonly RecordedRun[],
  entries: readonly Entry[],
): readonly Fact[] => {
  const { family, startedAt, endedAt, clusters } = summary
  const failedLogins = eventsOf(entries, 'login').filter(({ result }) => result === 'refused')
  return knownFacts({
    Family: family ?? '',
    'Alternating users':
      summary.alternate === null ? '' : `${summary.alternate.from} to ${summary.alternate.to}`,
    'Shared keys': distinct(
      eventsOf(entries, 'keys').map(({ count, where }) => `${count} on ${where.clusterId}`),
    ),
    Started: `${formatSecond(startedAt)} UTC`,
    Ended: endedAt === null ? '' : `${formatSecond(endedAt)} UTC`,
    Duration: endedAt === null ? '' : formatDuration(millisecondsBetween(startedAt, endedAt)),
    HSMs: `${countHsms(summary)} in ${counted(clusters.filter(({ hsms }) => hsms > 0).length, 'cluster')}`,
    "AWS's commands": commandsOf(entries),
    'Failed logins': runs.length === 0 ? '' : String(failedLogins.length),
    'Run by': distinct(runs.map(({ owner }) => `${owner.user} on ${owner.host}`)),
    'Approved by': distinct(eventsOf(entries, 'signed').map(({ by }) => by)),
    Ticket: distinct(runs.map(({ invocation }) => invocation.ticket)),
    Reason: distinct(runs.map(({ invocation }) => invocation.reason)),
  })
}

/** Lists what any run used. Without a journal, only the record's accounts are known. */
const locationsOf = ({ runs, record }: RotationState): readonly Fact[] => {
  const invocations = runs.map(({ invocation }) => invocation)
  const used = invocations.flatMap(({ locations }) => locations.clusters)
  const clusters =
    used.length > 0
      ? used
      : record.clusters.map((known) => ({ ...known, roleArn: null, isSimulator: false }))
  const withAccount = (name: string, location: AwsLocation) =>
    `${name}, account ${formatAccount(location)}`
  const storeOf = ({ store: name, locations: { store } }: Invocation) =>
    store === null ? name : withAccount(`${name} in ${store.region}`, store)
  return knownFacts({
    'AWS account of the clusters': distinct(clusters.map(formatAccount)),
    'Password store': distinct(invocations.map(storeOf)),
    'Lock table': distinct(
      invocations.map(({ locations: { lock } }) => (lock ? withAccount(lock.table, lock) : 'none')),
    ),
  })
}
