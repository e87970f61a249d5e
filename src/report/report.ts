import { formatUsers } from '../common/hsm-user.js'
import type { RotationId } from '../common/ids.js'
import { counted, formatDuration } from '../common/text.js'
import type { Entry } from '../rotation/events.js'
import type { Checkpoint, Journals } from '../rotation/journal/journal.js'
import type { PendingRecord } from '../rotation/pending-record.js'
import type { PasswordState, RotationState } from '../rotation/state.js'
import type { Status } from '../rotation/status.js'
import type { Summary } from '../rotation/summary.js'
import { type DescribeProblem, type Incident, incidentsOf } from './incidents.js'
import { eventsOf, formatClock, formatTime, millisecondsBetween, type Run, runsOf } from './runs.js'
import { type UserGroup, userGroupsOf } from './user-groups.js'

export type Fact = readonly [name: string, value: string]

/** What the HTML and Markdown reports show. All of it is plain text. */
export interface Report {
  readonly summary: Summary
  readonly status: 'good' | 'issues' | 'open'
  readonly verdict: string
  readonly remarks: readonly string[]
  readonly next: readonly { readonly text: string; readonly command: string | null }[]
  readonly facts: readonly Fact[]
  readonly userGroups: readonly UserGroup[]
  readonly runs: readonly Run[]
  readonly incidents: readonly Incident[]
  /** Null if this machine has no journal of the rotation. */
  readonly checkpoint: Checkpoint | null
  readonly journalCheck: string
}

export interface JournalContent {
  readonly entries: readonly Entry[]
  readonly checkpoint: Checkpoint | null
}

/** The words of the advice table. */
export interface Advice {
  readonly describe: DescribeProblem
  readonly next: Report['next']
}

const JOURNAL_CHECKS = {
  intact: 'The journal matches the checkpoint in the store.',
  modified: "The journal was modified: it doesn't match the checkpoint in the store.",
  'not-checked': "The journal wasn't compared with a checkpoint in the store.",
} as const

export const readJournal = async (journals: Journals, rotationId: RotationId): Promise<JournalContent> => {
  const entries: Entry[] = []
  let checkpoint: Checkpoint | null = null
  await journals.read(rotationId, (entry, reached) => {
    entries.push(entry)
    checkpoint = reached
  })
  return { entries, checkpoint }
}

export const reportOf = (status: Status, journal: JournalContent, { describe, next }: Advice): Report => {
  const { state, summary, journalCheck } = status
  const runs = runsOf(journal.entries)
  const hasEnded = summary.outcome === 'completed' || summary.outcome === 'rolled-back'
  // Skipped HSMs have remarks of their own, with the reasons.
  const problems = summary.problems.filter(({ code }) => code !== 'HSMS_SKIPPED')
  const isModified = journalCheck === 'modified'
  return {
    summary,
    status: !hasEnded || isModified ? 'open' : summary.problems.length > 0 ? 'issues' : 'good',
    verdict: isModified
      ? "The journal of this rotation was modified. Don't rely on this report."
      : verdictOf(summary, state.record),
    remarks: [...problems.slice(0, 1).map(describe), ...skipsOf(summary), ...otherMachineOf(state)],
    next,
    facts: factsOf(summary, runs, journal),
    userGroups: userGroupsOf(summary.hsmUsers),
    runs,
    incidents: incidentsOf(runs, describe),
    checkpoint: journal.checkpoint,
    journalCheck: JOURNAL_CHECKS[journalCheck],
  }
}

const skipsOf = ({ skipped }: Summary): readonly string[] =>
  skipped.map(({ clusterId, hsmId, reason }) => {
    const name = hsmId === null ? clusterId : `${hsmId} of ${clusterId}`
    return `Skipped: ${name}${reason === null ? '' : `. Reason: ${reason}`}`
  })

const otherMachineOf = ({ runs, record: { owner } }: RotationState): readonly string[] =>
  runs.some((run) => run.owner.runId === owner.runId)
    ? []
    : [`The last run was by ${owner.user} on ${owner.host}. It isn't in this journal, so write a report there too.`]

const factsOf = (summary: Summary, runs: readonly Run[], { entries }: JournalContent): readonly Fact[] => {
  const { family, startedAt, endedAt, users, clusters } = summary
  const distinct = (pick: (run: Run) => string | readonly string[] | null) =>
    [...new Set(runs.flatMap((run) => pick(run) ?? []))].join(', ')
  const failedLogins = eventsOf(entries, 'login').filter(({ result }) => result === 'refused')
  const facts: readonly Fact[] = [
    ['Family', family ?? ''],
    ['Started', formatTime(startedAt)],
    ['Ended', endedAt === null ? '' : formatClock(endedAt, startedAt)],
    ['Took', endedAt === null ? '' : formatDuration(millisecondsBetween(startedAt, endedAt))],
    ['Users', users.length.toLocaleString('en-US')],
    ['HSMs', `${countHsms(summary)} in ${counted(clusters.length, 'cluster')}`],
    ['Failed logins', runs.length === 0 ? '' : String(failedLogins.length)],
    ['Run by', distinct(({ owner }) => `${owner.user} on ${owner.host}`)],
    ['Approved by', distinct((run) => eventsOf(run.entries, 'signed').map(({ by }) => by))],
    ['Ticket', distinct(({ invocation }) => invocation.ticket)],
    ['Reason', distinct(({ invocation }) => invocation.reason)],
  ]
  return facts.filter(([, value]) => value !== '')
}

export const countHsms = ({ clusters }: Summary): number => clusters.reduce((sum, { hsms }) => sum + hsms, 0)

/** How the rotation went. It counts an HSM only if the journal shows the same for every user on it. */
export const verdictOf = (summary: Summary, { utility, repeat }: PendingRecord): string => {
  const { outcome, direction, skipped, hsmUsers } = summary
  const users = formatUsers(summary.users)
  const total = countHsms(summary)
  const count = (...states: PasswordState[]) =>
    total - new Set(hsmUsers.flatMap(({ state, hsmIds }) => (states.includes(state) ? [] : hsmIds))).size
  // A cluster has no HSMs in the journal if its Region never answered.
  const hsms = counted(total, summary.clusters.some((cluster) => cluster.hsms === 0) ? 'known HSM' : 'HSM')

  if (outcome === 'refused' || outcome === 'planned') return `The rotation of ${users} didn't start. It changed no HSM.`
  if (outcome === 'completed' && count('new') === total && skipped.length === 0) {
    const everywhere = total === 1 ? 'the only HSM' : `all ${hsms}`
    const login = `A login to each ${utility === 'cmu' ? 'HSM' : 'cluster'} succeeded.`
    return repeat
      ? `The store's current password of ${users} is on ${everywhere}. ${login}`
      : `The password of ${users} was changed on ${everywhere}. ${login}`
  }

  const progress =
    direction === 'forward'
      ? `The new password is verified on ${count('new')} of ${hsms}.`
      : `The old password is verified or unchanged on ${count('old', 'unchanged')} of ${hsms}.`
  if (outcome === 'rolled-back') return `The rotation of ${users} was rolled back. ${progress}`
  if (outcome === 'completed') {
    return `The rotation of ${users} completed${skipped.length > 0 ? ' with skipped HSMs' : ''}. ${progress}`
  }
  return `The ${direction === 'forward' ? 'rotation' : 'rollback'} of ${users} is ${outcome}. ${progress}`
}
