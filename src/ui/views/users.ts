// The screens of `users list` and `users sync`.

import { hsmIdsOf } from '../../clusters/cluster.js'
import { distinctHints } from '../../common/errors.js'
import { canonicalUser, findUser, formatUser, type HsmUser } from '../../common/hsm-user.js'
import { groupBy } from '../../common/maps.js'
import { counted, shortenList } from '../../common/text.js'
import { rowsByUser } from '../../hsm/listed-users.js'
import { isCluster, type Target } from '../../hsm/target.js'
import { MAX_FIXES, type UserReport } from '../../users/list-users.js'
import { type SyncPlan, type SyncResult, writtenTargets } from '../../users/sync-user.js'
import { indented, type Line, marked } from '../lines.js'
import { joinText, marks, paint, type Text } from '../style.js'
import { columns, type Row, renderTable } from '../table.js'

type Listings = UserReport['listings']

/**
 * Renders a row for each user and a column for each cluster. HSMs that disagree are named below.
 */
export function renderUsers({ listings, differing, errors, next }: UserReport): Line[] {
  const clusters = [...groupBy(listings, ({ clusterId }) => clusterId).values()]
  const sharesRegions = new Set(listings.map(({ region }) => region)).size < clusters.length
  const titles = clusters.map(([{ region, clusterId }]) => (sharesRegions ? clusterId : region))
  const cells = clusters.map(describeCluster)
  const users = rowsByUser(listings).map(([user]) => user)
  const differs = new Set(differing)
  const rows = users.map((user) => [
    joinText([differs.has(formatUser(user)) ? marks().warning : ' ', formatUser(user)]),
    ...cells.map((cluster) => cluster.get(canonicalUser(user)) ?? describeUser(undefined)),
  ])
  const details = users
    .filter((user) => differs.has(formatUser(user)))
    .slice(0, MAX_FIXES)
    .flatMap((user) => clusters.flatMap((cluster) => variantRows(cluster, user)))
  return [
    paint(
      'heading',
      `${counted(rows.length, 'user')} on ${counted(hsmNames(listings).length, 'HSM')}`,
    ),
    ...columns(
      clusters.map((cluster) => [
        cluster[0].region,
        cluster[0].clusterId,
        counted(hsmNames(cluster).length, 'HSM'),
      ]),
    ),
    '',
    ...renderTable(['  USER', ...titles], rows),
    '',
    ...errors.flatMap(({ text }) => [
      marked('failed', `Not listed: ${text.headline}`),
      ...indented(text.details),
    ]),
    ...distinctHints(errors),
    verdictOn(differing, errors.length === 0),
    ...columns(details),
    ...next,
  ]
}

/** Renders what a sync will do to each HSM. */
export function renderSyncPlan(plan: SyncPlan): Line[] {
  const { command, user, from, to, account, simulated, notes } = plan
  const hasServerIds = Object.values(plan.serverIds).some((serverId) => serverId !== null)
  const actions = {
    create: 'create',
    overwrite: paint('warning', isCluster(from) ? 'create if missing; may overwrite' : 'overwrite'),
    keep: 'has the user already',
  }
  const hsms = hsmIdsOf(writtenTargets(to))
  const overwrites = to.some(({ action }) => action === 'overwrite')
  const warnings = overwrites
    ? ["The password that is overwritten is lost, and you can't roll back.", ...notes]
    : notes
  return [
    paint(
      'heading',
      `Copy ${formatUser(user)}, with its password, to ${counted(hsms.length, 'HSM')}`,
    ),
    ...columns([
      ...hsmRows(plan, from, 'source'),
      ...to.flatMap(({ target, action }) => hsmRows(plan, target, actions[action])),
    ]),
    '',
    ...columns([
      ['Command', command],
      ...(hasServerIds ? [['Server IDs', `as in ${plan.clientConfig}`]] : []),
      ['At the source', describeUser(user)],
      [
        'Account',
        joinText([...(simulated ? [paint('warning', 'SIMULATOR')] : []), account ?? 'not known']),
      ],
      ...warnings.map((note) => [paint('warning', 'Note'), note]),
    ]),
  ]
}

/**
 * Renders the result of a sync for each HSM. For an existing user it says only "success reported",
 * because the user is listed the same whether or not its password was copied.
 */
export function renderSyncResult({ plan, sent, error, next }: SyncResult): Line[] {
  const rows = plan.to.flatMap(({ target, action }) => {
    if (sent[target.id] === undefined) return hsmRows(plan, target, 'not sent')
    if (sent[target.id] === 'unknown')
      return hsmRows(plan, target, paint('unknown', 'password not known'))
    return hsmRows(plan, target, action === 'create' ? 'created' : 'success reported')
  })
  return [
    error === null
      ? marked('ok', `${plan.command} reported success for ${formatUser(plan.user)}`)
      : marked('failed', `${formatUser(plan.user)} wasn't copied to every HSM`),
    ...columns(rows),
    ...next,
  ]
}

function verdictOn({ length }: readonly string[], isComplete: boolean): Line {
  if (length === 0 && !isComplete)
    return marked('unknown', "The listed HSMs have the same users, but others weren't compared.")
  if (length === 0)
    return marked(
      'ok',
      'These HSMs list the same users. Their passwords may still differ: only a login can tell.',
    )
  const verdict = `Found ${counted(length, 'missing, locked or differing user')}.`
  return marked(
    'warning',
    length > MAX_FIXES ? `${verdict} Fix these ${MAX_FIXES}, and list again.` : verdict,
  )
}

/** Returns the table cell of each user of a cluster, keyed by `canonicalUser`. */
function describeCluster(cluster: Listings): Map<string, Text> {
  const cells = new Map<string, Text>()
  for (const rows of rowsByUser(cluster)) {
    const text = describeUser(rows[0])
    const agree =
      rows.length === cluster.length &&
      rows.every((row) => String(describeUser(row)) === String(text))
    cells.set(canonicalUser(rows[0]), agree ? text : paint('warning', 'HSMs differ'))
  }
  return cells
}

/**
 * Returns a row for each way in which a cluster's HSMs list a user, with the HSMs that list it so.
 * Returns no rows if all HSMs agree.
 */
function variantRows(cluster: Listings, user: HsmUser): Row[] {
  const variants = groupBy(cluster, ({ users }) => String(describeUser(findUser(users, user))))
  if (variants.size === 1) return []
  return [...variants.values()].map((alike) => [
    formatUser(user),
    alike[0].region,
    describeUser(findUser(alike[0].users, user)),
    shortenList(hsmNames(alike)),
  ])
}

/**
 * Describes a user for a table cell. CloudHSM CLI merges a cluster's HSMs into one row, so its rows
 * can say that an attribute is inconsistent, but not on which HSMs.
 */
function describeUser(row: HsmUser | undefined): Text {
  if (row === undefined) return paint('failed', 'missing')
  const words: Text[] = row.inconsistent.map((attribute) =>
    paint(
      'failed',
      attribute === 'cluster-coverage' ? 'missing on some HSMs' : `inconsistent: ${attribute}`,
    ),
  )
  if (row.userId !== null) words.push(`ID ${row.userId}`)
  if (row.loginFailureCount)
    words.push(paint('warning', counted(row.loginFailureCount, 'failed login')))
  if (row.locked && !row.inconsistent.includes('locked')) words.push(paint('failed', 'locked'))
  if (row.mfa) words.push('MFA')
  if (row.mofnPubKey) words.push('quorum key')
  return words.length > 0 ? joinText(words, ', ') : 'exists'
}

function hsmNames(listings: Listings): string[] {
  return listings.flatMap(({ hsmIds, serverId }) => hsmIds.map((id) => nameHsm(id, serverId)))
}

function hsmRows({ serverIds }: SyncPlan, target: Target, text: Text): Row[] {
  const { id, region, clusterId, hsms } = target
  return hsms.map(({ hsmId }) => [region, clusterId, nameHsm(hsmId, serverIds[id]), text])
}

function nameHsm(hsmId: string, serverId: number | null = null): string {
  return serverId === null ? hsmId : `${hsmId} (server ${serverId})`
}
