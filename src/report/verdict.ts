import { formatUsers } from '../common/hsm-user.js'
import { counted } from '../common/text.js'
import type { PendingRecord } from '../rotation/pending-record.js'
import type { PasswordState } from '../rotation/state.js'
import type { Summary } from '../rotation/summary.js'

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
