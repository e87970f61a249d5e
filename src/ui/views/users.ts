// The screens of `users list` and `users verify`.

import { stepLines } from '../../advice/step.js'
import type { LockstepError } from '../../common/errors.js'
import { canonicalUser, findUser, formatUser, type HsmUser } from '../../common/hsm-user.js'
import { groupBy } from '../../common/maps.js'
import { counted, shortenList } from '../../common/text.js'
import { isLocked, rowsByUser } from '../../hsm/listed-users.js'
import { hasSeveralHsms, isCluster } from '../../hsm/target.js'
import type { UserReport } from '../../users/list-users.js'
import { isWrong, type LoginOutcome, type Verification } from '../../users/verify-user.js'
import { indented, type Line, marked } from '../lines.js'
import { joinText, marks, paint, type Text, type Tone } from '../style.js'
import { columns, type Row, renderTable } from '../table.js'
import { renderRemedies } from './step.js'

/** The most users for which a listing names the HSMs that disagree. */
const MAX_DETAILS = 10

const OUTCOMES: Record<LoginOutcome, Text> = {
  accepted: 'accepted',
  refused: paint('failed', 'refused'),
  locked: paint('failed', 'locked'),
  missing: paint('failed', 'missing'),
  'no-answer': paint('unknown', 'no answer'),
}

type Listings = UserReport['listings']

/**
 * Renders a row for each user and a column for each cluster. HSMs that disagree are named below.
 */
export function renderUsers(report: UserReport): Line[] {
  const { listings, differing, errors, steps } = report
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
    .slice(0, MAX_DETAILS)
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
    ...renderErrors(errors, 'Not listed'),
    verdictOnUsers(report),
    ...columns(details),
    ...steps.flatMap((one) => [
      '',
      paint('heading', one.user),
      ...one.steps.flatMap((step) => stepLines(step)),
    ]),
  ]
}

/** Renders a line for each target that `users verify` has tried, and the next step. */
export function renderVerification({ user, logins, refusals, errors, next }: Verification): Line[] {
  const accepting = logins.filter(({ outcome }) => outcome === 'accepted')
  const clusters = logins.filter(({ target }) => isCluster(target))
  const total = counted(logins.length, clusters.length > 0 ? 'cluster' : 'HSM')
  let tone: Tone = errors.length > 0 ? 'unknown' : 'ok'
  if (logins.some(isWrong)) tone = 'failed'
  const words = refusals.flatMap(({ text }) => text.details)
  const wholeCluster =
    "CloudHSM CLI logs in to a whole cluster, so its answer may not speak for each of the cluster's HSMs."
  return [
    marked(tone, `${accepting.length} of ${total} accepted the password of ${user}`),
    ...columns(logins.map(({ target, outcome }) => [target.region, target.id, OUTCOMES[outcome]])),
    ...new Map(words.map((line) => [String(line), line])).values(),
    ...renderErrors(errors, 'Not verified'),
    ...(clusters.some(({ target }) => hasSeveralHsms(target)) ? [wholeCluster] : []),
    ...stepLines(next),
  ]
}

function renderErrors(errors: readonly LockstepError[], label: string): Line[] {
  return [
    ...errors.flatMap(({ text }) => [
      marked('failed', `${label}: ${text.headline}`),
      ...indented(text.details),
    ]),
    ...renderRemedies(errors),
  ]
}

function verdictOnUsers({ differing, errors, steps }: UserReport): Line {
  const passwords = 'Only "users verify" can tell whether passwords differ.'
  if (differing.length === 0 && errors.length > 0)
    return marked('unknown', "The listed HSMs have the same users, but others weren't compared.")
  if (differing.length === 0) return marked('ok', `These HSMs list the same users. ${passwords}`)
  const found = `Found ${counted(differing.length, 'missing, locked or differing user')}.`
  return marked('warning', steps.length > 0 ? found : `${found} ${passwords}`)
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
export function describeUser(row: HsmUser | undefined): Text {
  if (row === undefined) return paint('failed', 'missing')
  const words: Text[] = row.inconsistent.map((attribute) =>
    paint(
      'failed',
      attribute === 'cluster-coverage' ? 'missing on some HSMs' : `inconsistent: ${attribute}`,
    ),
  )
  if (row.userId !== null) words.push(`ID ${row.userId}`)
  if (isLocked(row) && !row.inconsistent.includes('locked')) words.push(paint('failed', 'locked'))
  else if (row.loginFailureCount)
    words.push(paint('warning', counted(row.loginFailureCount, 'failed login')))
  if (row.mfa) words.push('MFA')
  if (row.mofnPubKey) words.push('quorum key')
  return words.length > 0 ? joinText(words, ', ') : 'exists'
}

function hsmNames(listings: Listings): string[] {
  return listings.flatMap(({ hsmIds, serverId }) => hsmIds.map((id) => nameHsm(id, serverId)))
}

/** Adds an HSM's server ID to its name, if it has one. */
export function nameHsm(hsmId: string, serverId: number | null = null): string {
  return serverId === null ? hsmId : `${hsmId} (server ${serverId})`
}
