import stringWidth from 'fast-string-width'
import { groupBy } from '../../common/group-by.js'
import { adminType, type HsmUser, userKey } from '../../common/hsm-user.js'
import type { TargetProblem } from '../../common/problems/rotation.js'
import { counted, cutShort } from '../../common/text.js'
import { formatWhere, type Target, whereOf } from '../../hsm/target.js'
import { distinctUsers, isPartial } from '../../users/drift.js'
import type { UserList, UserLists } from '../../users/list.js'
import type { SyncOutcome } from '../../users/sync.js'
import type { SyncPlan } from '../../users/sync-plan.js'
import { columns, marks, paint, widthOf } from '../terminal/style.js'
import { renderTable } from '../terminal/table.js'

/** A target, and the last column of its line. */
interface TargetLine {
  readonly target: Target
  readonly text: string
}

/** The number of HSMs that these targets have. */
export const countHsms = (items: readonly { readonly target: Target }[]): number =>
  items.reduce((sum, { target }) => sum + target.hsms.length, 0)

const formatIds = (ids: readonly string[]): string => cutShort(ids, ', ', 1)

/** One line for each cluster. Its HSMs follow if they differ, or with `--verbose`. */
const targetRows = (lines: readonly TargetLine[], verbose: boolean) =>
  [...groupBy(lines, ({ target }) => target.clusterId).values()].flatMap((cluster) => {
    const { region, clusterId } = cluster[0].target
    const head = [region, clusterId, counted(countHsms(cluster), 'HSM')]
    const hsms = cluster.flatMap(({ target, text }) => target.hsms.map((hsm) => ({ ...hsm, text })))
    const groups = [...groupBy(hsms, ({ text }) => text)]
    const isAlike = groups.length === 1
    const details = verbose
      ? hsms.map(({ hsmId, eniIp, text }) => [hsmId, eniIp, isAlike ? '' : text])
      : groups.map(([text, alike]) => [formatIds(alike.map(({ hsmId }) => hsmId)), text])
    return [
      isAlike ? [...head, cluster[0].text] : head,
      ...(isAlike && !verbose ? [] : columns(details)),
    ]
  })

/** The clusters' lines, including those that listed no users. */
export const renderUserCounts = (
  { targets, lists, problems }: UserLists,
  verbose: boolean,
): readonly string[] => {
  const texts = new Map(lists.map((list) => [list.target.id, formatUserCount(list)]))
  const lines = targets.map((target) => ({
    target,
    text: texts.get(target.id) ?? formatUnchecked(target, problems),
  }))
  const unlisted = problems.filter(
    ({ where }) => !targets.some(({ clusterId }) => clusterId === where.clusterId),
  )
  const unlistedRows = [...groupBy(unlisted, ({ where }) => where.clusterId).values()].map(
    ([{ where }]) => {
      return [where.region, where.clusterId, '', paint('unknown', 'not checked')]
    },
  )
  return columns([...targetRows(lines, verbose), ...unlistedRows])
}

const formatUnchecked = ({ hsms }: Target, problems: readonly TargetProblem[]): string => {
  const silent = problems
    .flatMap(({ code, where }) =>
      code === 'HSM_UNREACHABLE' || code === 'HSM_NOT_RESPONDING' ? where.hsmIds : [],
    )
    .filter((id) => hsms.some(({ hsmId }) => hsmId === id)).length
  if (silent === hsms.length) return paint('unreachable', "doesn't answer")
  const some = paint('unreachable', `${silent} ${silent === 1 ? "doesn't" : "don't"} answer`)
  return `${paint('unknown', 'not checked')}${silent === 0 ? '' : `, ${some}`}`
}

/** For example `3 users`. */
const formatUserCount = ({ users }: UserList): string =>
  counted(new Set(users.map(({ name }) => name)).size, 'user')

/** A row for each user and a column for each cluster, or one column for all if those don't fit. */
export const renderUsers = (
  lists: readonly UserList[],
  width = widthOf(process.stdout),
): string => {
  const clusters = [...groupBy(lists, ({ target }) => target.clusterId).values()]
  const regions = clusters.map(([{ target }]) => target.region)
  const titles =
    new Set(regions).size === regions.length
      ? regions
      : clusters.map(([{ target }]) => target.clusterId)
  const rowsOf = (groups: readonly (readonly UserList[])[]) =>
    distinctUsers(lists).map((user) => [
      userKey(user),
      ...groups.map((group) => formatCell(group, user)),
    ])
  const table = renderTable(['USER', ...titles], rowsOf(clusters), Number.POSITIVE_INFINITY)
  const fits = table.split('\n').every((line) => stringWidth(line) <= width)
  return fits ? table : renderTable(['USER', 'STATUS'], rowsOf([lists]), width)
}

/** What most targets list, followed by the exceptions with their IDs. */
const formatCell = (lists: readonly UserList[], user: HsmUser): string => {
  const groups = [...groupBy(lists, (list) => formatUser(list.findName(user.name), user))]
  groups.sort(([, first], [, second]) => second.length - first.length)
  const isUsual = (alike: readonly UserList[]) => alike.length > (groups[1]?.[1].length ?? 0)
  const idsOf = (alike: readonly UserList[]) => formatIds(alike.map(({ target }) => target.id))
  return groups
    .map(([text, alike]) => (isUsual(alike) ? text : `${text} (${idsOf(alike)})`))
    .join('; ')
}

/** CloudHSM CLI merges a cluster's HSMs into one row, and doesn't show which of them differ. */
const formatUser = (row: HsmUser | undefined, user: HsmUser): string => {
  if (row === undefined) return paint('failed', 'missing')
  const where = (key: string) => (row.inconsistent.includes(key) ? ' on some HSMs' : '')
  const words = [
    row.userId !== null && `ID ${row.userId}`,
    isPartial(row) && paint('failed', 'missing on some HSMs'),
    (where('role') || adminType(row.type) !== adminType(user.type)) &&
      paint('failed', `another role${where('role')}`),
    row.loginFailureCount && paint('warning', counted(row.loginFailureCount, 'failed login')),
    row.locked && paint('failed', `locked${where('locked')}`),
    row.mfa && `MFA${where('mfa')}`,
    row.mofnPubKey && `quorum key${where('quorum')}`,
  ]
  return words.filter(Boolean).join(', ') || 'exists'
}

/** @param formatTarget the text for a destination without an obstacle */
const syncLines = (
  plan: SyncPlan,
  formatTarget: (to: SyncPlan['to'][number]) => string,
  verbose: boolean,
) => {
  const to = plan.to.map((to) => ({
    ...to,
    text: to.obstacle === null ? formatTarget(to) : paint('old', 'unchanged'),
  }))
  return [
    ...columns(targetRows([{ target: plan.from, text: 'source' }, ...to], verbose)),
    ...plan.servers.map(
      ({ serverId, target }) =>
        `Server ${serverId} of the merged config is ${formatWhere(whereOf(target))}`,
    ),
  ]
}

/** What `users sync` will do, to read before you confirm it. */
export const renderSyncPlan = (
  plan: SyncPlan,
  accounts: readonly string[],
  verbose: boolean,
): readonly string[] => {
  const hsms = counted(countHsms(plan.to.filter(({ obstacle }) => obstacle === null)), 'HSM')
  return [
    `${userKey(plan.user)} will be replicated, with its password, to ${hsms}`,
    ...syncLines(
      plan,
      ({ exists }) => (exists ? paint('warning', 'will be overwritten') : 'will be created'),
      verbose,
    ),
    `Command  ${plan.command}${plan.user.userId === null ? '' : `, for user ID ${plan.user.userId}`}`,
    `Account  ${accounts.join(', ')}`,
  ]
}

/** What `users sync` has done. */
export const renderSyncOutcome = (
  { plan, written, commands }: SyncOutcome,
  isDone: boolean,
  verbose: boolean,
) => {
  const hsms = countHsms(plan.to.filter(({ target }) => written.get(target.id) === 'replicated'))
  // Its config has only the HSMs that take part, so the IDs can differ from the merged config's.
  const ids = plan.command === 'syncUser' ? " (server IDs of lockstep's own session)" : ''
  const formatResult = ({ target, exists }: SyncPlan['to'][number]) => {
    const result = written.get(target.id)
    if (result === undefined) return paint('old', 'unchanged')
    if (result === 'unknown') return paint('unknown', 'result not known')
    // The list showed whether the user was there, but no login has shown its password.
    return paint('new', `replicated ${exists ? 'over the existing user' : 'as a new user'}`)
  }
  return [
    isDone
      ? `${marks().ok} ${userKey(plan.user)} was replicated to ${counted(hsms, 'HSM')}`
      : `${marks().failed} The replication of ${userKey(plan.user)} is incomplete`,
    ...syncLines(plan, formatResult, verbose),
    `Sent ${cutShort([...commands])}${ids}`,
  ]
}
