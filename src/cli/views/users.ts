import { groupBy } from '../../common/group-by.js'
import { adminType, type HsmUser, userKey } from '../../common/hsm-user.js'
import { counted, cutShort } from '../../common/text.js'
import { renderTable } from '../../host/terminal/table.js'
import type { Target } from '../../hsm/target.js'
import { distinctUsers, findName } from '../../users/drift.js'
import type { UserList } from '../../users/list.js'
import type { SyncOutcome } from '../../users/sync.js'
import type { SyncPlan } from '../../users/sync-plan.js'
import type { Verdict } from '../../users/verify.js'

const BY_CLUSTER = 'CloudHSM CLI reports by cluster. A difference may affect only one of its HSMs.'

/** A row for each user and a column for each cluster. A cell names the HSMs that differ from most of the others. */
export const renderUsers = (lists: readonly UserList[]): string => {
  const clusters = groupBy(lists, ({ target }) => target.clusterId)
  const rows = distinctUsers(lists).map((user) => {
    const describeOn = ({ users }: UserList) => describe(findName(users, user.name), user)
    const cells = [...clusters.values()].map((cluster) =>
      [...groupBy(cluster, describeOn)]
        .sort(([, one], [, other]) => other.length - one.length)
        .map(([text, same], index) =>
          index === 0 ? text : `${text} on ${cutShort(same.map(({ target }) => target.id))}`,
        )
        .join('; '),
    )
    return [userKey(user), ...cells]
  })
  const isByCluster = lists.some(({ target }) => target.hsms.length > 1)
  return [renderTable(['USER', ...clusters.keys()], rows), ...(isByCluster ? [BY_CLUSTER] : [])].join('\n')
}

const describe = (row: HsmUser | undefined, user: HsmUser): string => {
  if (row === undefined) return 'missing'
  const words = [
    row.userId === null ? 'exists' : `ID ${row.userId}`,
    adminType(row.type) !== adminType(user.type) && `as ${row.type}`,
    row.loginFailureCount && counted(row.loginFailureCount, 'failed login'),
    row.locked && 'locked',
    row.mfa && 'MFA',
    row.mofnPubKey && 'quorum key',
    ...row.inconsistent.map((attribute) => `${attribute} inconsistent`),
  ]
  return words.filter(Boolean).join(', ')
}

/** A line for each cluster, or several if its HSMs differ. */
export const renderTargets = (rows: readonly { target: Target; text: string }[]): readonly string[] => {
  const width = Math.max(...rows.map(({ target }) => target.region.length))
  return [...groupBy(rows, ({ target }) => target.clusterId).values()].flatMap((cluster) =>
    [...groupBy(cluster, ({ text }) => text)].map(([text, same]) => {
      const { region, clusterId } = same[0].target
      const hsmIds = same.flatMap(({ target }) => target.hsms.map(({ hsmId }) => hsmId))
      const isAlike = same.length === cluster.length && hsmIds.length > 1
      return `  ${region.padEnd(width)}  ${clusterId}  ${isAlike ? counted(hsmIds.length, 'HSM') : cutShort(hsmIds)}  ${text}`
    }),
  )
}

export const renderVerdicts = (verdicts: readonly Verdict[]): readonly string[] =>
  renderTargets(
    verdicts.map(({ target, result, reason }) => {
      const some = target.hsms.length > 1 ? ' on one or more' : ''
      const texts = {
        accepted: 'login succeeded',
        refused: `login failed${some}`,
        missing: `user is missing${some}`,
        'not-checked': `not checked: ${reason}`,
      }
      return { target, text: texts[result] }
    }),
  )

export const renderSyncPlan = ({ user, from, to }: SyncPlan): string => {
  const rows = to.map(({ target, exists, obstacle }) => ({
    target,
    text: obstacle === null ? (exists ? 'overwrite' : 'create') : 'leave unchanged',
  }))
  return [`Replicate ${userKey(user)}, with its password, from ${from.id}:`, ...renderTargets(rows)].join('\n')
}

export const renderSyncOutcome = ({ plan, written }: SyncOutcome): string => {
  const rows = plan.to.map(({ target }) => ({ target, text: written.get(target.id) ?? 'unchanged' }))
  return [`${userKey(plan.user)}, from ${plan.from.id}:`, ...renderTargets(rows)].join('\n')
}
