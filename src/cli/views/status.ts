import { formatMinute } from '../../common/text.js'
import { type RotationStatus, unverifiedNotice } from '../../family/actions/status.js'
import type { Settings } from '../../family/settings.js'
import { journalFieldsOf } from '../../report/journal-text.js'
import { hasRun } from '../../rotation/history/state.js'
import { formatNotice } from '../catalog/catalog.js'
import { type CommandLine, formatCommand } from '../command-line.js'

/** What `rotate status` says first: why the store doesn't confirm all of the journal. */
export const renderDoubts = (status: RotationStatus, settings: Settings, line: CommandLine) => {
  const { summary, evidence, storeCompared } = status
  const notice = unverifiedNotice(status)
  const doubts = notice === null ? [] : [formatNotice(notice, line)]
  if (evidence.finding === 'partly-covered' || evidence.finding === 'run-missing') {
    doubts.push(`Warning: ${journalFieldsOf(evidence).journalWarning}`)
  }
  if (storeCompared || summary.outcome === 'running') return doubts
  const text = "The store wasn't read, so only this host's journal says this. To check"
  if (settings.store === undefined) return [...doubts, `${text}, add --store.`]
  return [...doubts, `${text}:\n  ${formatCommand(line, 'rotate status')}`]
}

/** What it says last, if the host that ran the rotation knows more. */
export const renderOtherHost = ({ state, summary }: RotationStatus): readonly string[] => {
  const { owner } = state.record
  const hasUnknown = summary.hsmUsers.some((row) => row.state === 'unknown')
  if (hasRun(state, owner) || summary.endedAt !== null || !hasUnknown) return []
  return [`The journal on ${owner.host} has the logins. If that host is up, run status there.`]
}

/** Who ran an open rotation last and when, and what its locks say about that process. */
export const describeLastRun = (status: RotationStatus, settings: Settings): readonly string[] => {
  const { summary, state, holdsLocks } = status
  if (summary.endedAt !== null) return []
  const { user, host, since } = state.record.owner
  if (summary.problems[0]?.code !== 'OWNER_MAY_BE_RUNNING') {
    return [`Its last run began on ${formatMinute(since)}, by ${user} on ${host}.`]
  }
  if (holdsLocks) return ["It didn't pause. Its lease hasn't expired, but a lease outlives a kill."]
  if (holdsLocks === null) {
    return ["It didn't pause. Its locks can't be read, so it may be running or killed."]
  }
  if (!settings.lock) {
    return ["It didn't pause. Without --lock, this host can't see whether it was killed."]
  }
  return ["It didn't pause, and isn't seen to hold a lock. It was most likely killed."]
}
