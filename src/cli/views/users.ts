// The screens of `users list` and `users verify`.

import { distinctBy, groupBy } from '../../core/collections.js'
import type { LockstepError } from '../../core/errors/errors.js'
import type { HsmUser } from '../../core/model/hsm-user.js'
import {
  canonicalUser,
  findUser,
  formatUser,
  summarizeUsers,
  userName,
} from '../../core/model/hsm-user.js'
import { formatList, pluralize, shortenList } from '../../core/text/format.js'
import type { Target } from '../../hsm/api/target.js'
import { formatTargetCount, hasSeveralHsms, isCluster } from '../../hsm/api/target.js'
import { isLocked, LOCKOUT_THRESHOLD, lacksUser, rowsByUser } from '../../hsm/users/listed-users.js'
import type { UserReport } from '../../users/list-users.js'
import type { LoginOutcome, UserVerification } from '../../users/verify-user.js'
import { isFailedLogin } from '../../users/verify-user.js'
import type { Block } from '../render/blocks.js'
import { Headline, paragraphs, problem, Table, warnings } from '../render/blocks.js'
import type { Text, Tone } from '../render/style.js'
import { joinText, paint } from '../render/style.js'
import { errorProblem } from './errors.js'
import { withoutRepeatedDetails } from './findings.js'
import { renderSteps } from './step.js'

/** The most users for which a listing names the HSMs that disagree. */
const MAX_DETAILS = 10

const OUTCOMES: Record<LoginOutcome, Text> = {
  accepted: 'accepted',
  refused: paint('failed', 'refused'),
  locked: paint('failed', 'not tried: locked'),
  missing: paint('failed', 'not tried: missing'),
  'no-answer': paint('unknown', 'no answer'),
}

/** What it means if CloudHSM CLI calls one of these attributes inconsistent. */
const INCONSISTENCIES = new Map([
  ['cluster-coverage', 'missing on some HSMs'],
  ['locked', 'locked on some HSMs'],
])

type Listings = UserReport['listings']

/**
 * Renders a row for each user and a column for each cluster. HSMs that disagree are named below.
 */
export function renderUsers(report: UserReport): Block[] {
  const { listings, errors, steps } = report
  const clusters = [...groupBy(listings, ({ clusterId }) => clusterId).values()]
  const sharesRegions = new Set(listings.map(({ region }) => region)).size < clusters.length
  const titles = clusters.map(([{ region, clusterId }]) => (sharesRegions ? clusterId : region))
  const cells = clusters.map(describeCluster)
  const users = rowsByUser(listings)
  const rows = users.map((userRows) => {
    const [user] = userRows
    const ids = [...new Set(userRows.flatMap(({ userId }) => userId ?? []))]
    return [
      user.name,
      user.type,
      ids.length > 1 ? paint('warning', 'differs') : ids.join(),
      ...cells.map((cluster) => cluster.get(canonicalUser(user)) ?? describeUser(undefined)),
    ]
  })
  const differing = new Set(report.differing)
  const details = users
    .filter(([user]) => differing.has(formatUser(user)))
    .slice(0, MAX_DETAILS)
    .flatMap(([user]) => [
      ...describeVariants(listings, user, (row) => (row?.userId ? `ID ${row.userId}` : null)),
      ...clusters.flatMap((cluster) =>
        describeVariants(cluster, user, (row) => String(describeUser(row))),
      ),
    ])
  return paragraphs(
    verdictOnUsers(report, rows.length),
    new Table(['User', 'Type', 'ID', ...titles], rows),
    [...renderErrors(errors), ...details],
    steps.length > 0
      ? renderSteps(...steps.flatMap((entry) => entry.steps))
      : 'Their passwords may still differ. To test one, run "users verify".',
  )
}

/** Renders a row for each target that `users verify` has tried, and the next step. */
export function renderVerification({
  user,
  logins,
  refusals,
  errors,
  next,
}: UserVerification): Block[] {
  const acceptedLogins = logins.filter(({ outcome }) => outcome === 'accepted')
  const targets = logins.map(({ target }) => target)
  const total = formatTargetCount(targets.map(({ id }) => id))
  let tone: Tone = errors.length > 0 ? 'unknown' : 'ok'
  if (logins.some(isFailedLogin)) tone = 'failed'
  const rows = logins.map(({ target, serverId, outcome, failedLogins }) => [
    target.region,
    formatHsmName(target.id, serverId),
    OUTCOMES[outcome],
    failedLogins ? describeFailedLogins(failedLogins) : '',
  ])
  const name = userName(user)
  const count = `${acceptedLogins.length} of ${total} accepted the password`
  const isSplit = tone === 'failed' && acceptedLogins.length > 0
  const wholeClusterWarning =
    'CloudHSM CLI logs in to a whole cluster, so one of its HSMs may still differ'
  return paragraphs(
    new Headline(tone, isSplit ? `${name} is out of sync: ${count}` : `${count} of ${name}`),
    [
      new Table(['Region', targetTitle(targets), 'Your password', 'Failed logins'], rows),
      ...distinctBy(
        refusals.flatMap(({ text }) => text.details),
        String,
      ),
    ],
    [...renderErrors(errors), ...warnings(targets.some(hasSeveralHsms) && wholeClusterWarning)],
    renderSteps(next),
  )
}

/** Returns the title of a column of targets. */
export function targetTitle(targets: readonly Target[]): string {
  return targets.some(isCluster) ? 'Cluster' : 'HSM'
}

function renderErrors(errors: readonly LockstepError[]): Block[] {
  return withoutRepeatedDetails(errors.map((error) => errorProblem(error, error.remedy)))
}

function verdictOnUsers(
  { listings, differing, errors, steps }: UserReport,
  count: number,
): Headline {
  const users = pluralize(count, 'user')
  if (steps.length > 0) {
    const verb = steps.length === 1 ? 'is' : 'are'
    const problems = summarizeProblems(
      listings,
      steps.map(({ user }) => user),
    )
    return new Headline('failed', `${steps.length} of ${users} ${verb} out of sync: ${problems}`)
  }
  if (differing.length > 0)
    return new Headline('warning', `The HSMs list ${summarizeUsers(differing)} differently`)
  const text = `Found the same ${users} on ${pluralize(hsmNames(listings).length, 'HSM')}`
  return errors.length > 0
    ? new Headline('unknown', `${text}, but couldn't list the others`)
    : new Headline('ok', text)
}

/**
 * Says why these users can't log in everywhere, as in "app_batch is missing" or "2 missing, 1
 * locked". A user can be missing on one HSM, and locked on another.
 * @param names such as `CU:app_batch`
 */
function summarizeProblems(listings: Listings, names: readonly string[]): string {
  const problems: string[] = []
  for (const rows of rowsByUser(listings)) {
    if (!names.includes(formatUser(rows[0]))) continue
    if (listings.some(({ users }) => lacksUser(users, rows[0]))) problems.push('missing')
    const lockedRow = rows.find(isLocked)
    if (lockedRow) problems.push(describeLock(lockedRow))
  }
  if (names.length === 1) return `${summarizeUsers(names)} is ${formatList(problems)}`
  return [...groupBy(problems, String)].map(([word, { length }]) => `${length} ${word}`).join(', ')
}

/** Describes a lock. CMU shows only the number of failed logins, from which lockstep infers it. */
function describeLock({ locked }: HsmUser): string {
  return locked ? 'locked' : 'probably locked'
}

/** Returns the table cell of each user of a cluster, keyed by `canonicalUser`. */
function describeCluster(cluster: Listings): Map<string, Text> {
  const cells = new Map<string, Text>()
  for (const rows of rowsByUser(cluster)) {
    const text = describeUser(rows[0])
    const agree =
      rows.length === cluster.length &&
      rows.every((row) => String(describeUser(row)) === String(text))
    cells.set(canonicalUser(rows[0]), agree ? text : describeDifference(rows, cluster.length))
  }
  return cells
}

/** Says in a cell what is worst about a user on whom a cluster's HSMs disagree. */
function describeDifference(rows: readonly HsmUser[], hsmCount: number): Text {
  const lockedCount = rows.filter(isLocked).length
  if (rows.length < hsmCount)
    return paint('failed', `missing on ${hsmCount - rows.length} of ${hsmCount}`)
  if (lockedCount > 0) return paint('failed', `probably locked on ${lockedCount} of ${hsmCount}`)
  return paint(
    'warning',
    rows.some((row) => row.loginFailureCount) ? 'failed logins' : 'HSMs differ',
  )
}

/**
 * Returns a warning for each way in which the HSMs list a user, other than "ok". There are none if
 * the HSMs agree.
 * @param describe returns null for an HSM that doesn't count
 */
function describeVariants(
  listings: Listings,
  user: HsmUser,
  describe: (row: HsmUser | undefined) => string | null,
): Block[] {
  const variants = [...groupBy(listings, ({ users }) => describe(findUser(users, user)))].filter(
    ([text]) => text !== null,
  )
  return variants
    .filter(([text]) => variants.length > 1 && text !== 'ok')
    .map(([text, group]) =>
      problem('warning', `${user.name}: ${text} on ${shortenList(hsmNames(group))}`),
    )
}

/**
 * Describes a user for a table cell. CloudHSM CLI merges a cluster's HSMs into one row, so its rows
 * can say that an attribute is inconsistent, but not on which HSMs.
 */
export function describeUser(row: HsmUser | undefined): Text {
  if (row === undefined) return paint('failed', 'missing')
  const words: Text[] = row.inconsistent.map((attribute) =>
    paint('failed', INCONSISTENCIES.get(attribute) ?? `HSMs differ in ${attribute}`),
  )
  if (isLocked(row) && !row.inconsistent.includes('locked'))
    words.push(paint('failed', describeLock(row)))
  else if (row.loginFailureCount)
    words.push(paint('warning', pluralize(row.loginFailureCount, 'failed login')))
  if (row.mfa) words.push('MFA')
  if (row.mofnPubKey) words.push('quorum key')
  return words.length > 0 ? joinText(words, ', ') : 'ok'
}

function hsmNames(listings: Listings): string[] {
  return listings.flatMap(({ hsmIds, serverId }) => hsmIds.map((id) => formatHsmName(id, serverId)))
}

/** Adds an HSM's server ID to its name, if it has one. */
export function formatHsmName(hsmId: string, serverId: number | null = null): string {
  return serverId === null ? hsmId : `${hsmId} (server ${serverId})`
}

/** Says how many logins have failed, and how many lock the user, unless it's past that. */
function describeFailedLogins(count: number): string {
  return count > LOCKOUT_THRESHOLD ? String(count) : `${count} of about ${LOCKOUT_THRESHOLD}`
}
