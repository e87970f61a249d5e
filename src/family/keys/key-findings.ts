// The findings about gaps in a family's keys, which several commands show.

import { groupBy } from '../../core/collections.js'
import { Listing, Message } from '../../core/errors/errors.js'
import { formatCluster } from '../../core/model/cluster.js'
import type { Credential } from '../../core/model/password.js'
import { pluralize } from '../../core/text/format.js'
import type { TokenKey, UserListing } from '../../hsm/api/hsm-client.js'
import { hasSeveralIds } from '../../hsm/users/listed-users.js'
import { noKeysError } from '../logins/login.js'
import type { Findings } from '../results/findings.js'
import type { ClusterSettings } from '../settings/settings.js'
import {
  type DifferentKey,
  isDeleted,
  type KeyGap,
  type MissingKey,
  type UnsharedKey,
} from './compare-keys.js'
import { formatKey } from './keys.js'

/**
 * The remedy for keys that have disappeared from a cluster. They may have been retired, or lost by
 * mistake or with an HSM, and lockstep can't tell which. People who aren't sure follow this step, so it
 * neither destroys the last copies nor brings a leaked key back.
 */
export const GONE_KEYS_REMEDY =
  'Find out why those keys are gone, and leave their last copies alone until you know. If they were retired on purpose, see "Retire a key" in docs/keys.md.'

/** The remedy for keys that lockstep won't copy. Like `GONE_KEYS_REMEDY`, it changes no key on a guess. */
export const COPY_BY_HAND_REMEDY =
  'Compare the keys in CloudHSM CLI, and leave their last copies alone until you know why they differ. Copy those that you need, as their owner. For any that were retired on purpose, see "Retire a key" in docs/keys.md.'

/** The remedy for a user whose ID differs between the HSMs of a cluster. */
export const ONE_ID_REMEDY =
  'Give the user one ID: see "A re-created user may lose its keys" in docs/troubleshooting.md.'

/** The sentence that follows a remedy which needs the keys' owner. */
const IF_OWNER_WAS_CREATED =
  'If their owner was created again, see "A re-created user may lose its keys" in docs/troubleshooting.md.'

/** The remedy for keys that lockstep can't share. */
export const SHARE_BY_HAND_REMEDY = `Share them in CloudHSM CLI, as their owner. ${IF_OWNER_WAS_CREATED}`

/** The remedy for keys whose copy an HSM has refused. */
export const CHECK_KEY_USERS_REMEDY = `If the HSM's message doesn't say why, check with "users list" that every HSM has the key's owner and shared users. ${IF_OWNER_WAS_CREATED}`

/**
 * Adds one finding for each group of gaps that differ only in their key. Deleted keys are left to
 * `reportDeletedKeys`.
 */
export function reportKeyGaps(findings: Findings, gaps: readonly KeyGap[]): void {
  const otherGaps = gaps.filter((gap) => !isDeleted(gap))
  for (const group of groupBy(otherGaps, gapGroupId).values()) {
    const [gap] = group
    const keys = group.flatMap((member) => ('key' in member ? member.key : []))
    if (gap.kind === 'missing') reportMissing(findings, gap, keys)
    else if (gap.kind === 'unshared') reportUnshared(findings, gap, keys)
    else if (gap.kind === 'partial') reportPartial(findings, gap, keys)
    else if (gap.kind === 'keyless') findings.addError(noKeysError(gap.user.name, gap.to), 'error')
    else reportDifferent(findings, gap, keys)
  }
}

/**
 * Adds a finding for each of these crypto users that has several IDs on a cluster's HSMs, and tells
 * whether there is one. Keys belong to one ID, so the user lacks them on the other HSMs.
 */
export function reportSeveralIds(
  findings: Findings,
  cluster: ClusterSettings,
  listings: readonly UserListing[],
  credentials: readonly Credential[],
): boolean {
  const split = credentials.filter(
    ({ user }) => user.type === 'CU' && hasSeveralIds(listings, user),
  )
  for (const { user } of split) {
    const message = new Message(
      `${user.name} has different IDs on the HSMs of ${formatCluster(cluster)}`,
      'Keys belong to one ID, so applications find them on only some HSMs.',
    )
    findings.add('error', 'KEYS_MISSING', message, ONE_ID_REMEDY)
  }
  return split.length > 0
}

/** Returns the line of a message that names these keys. */
export function keysDetail(keys: readonly TokenKey[]): Listing {
  return new Listing('Keys', keys.map(formatKey))
}

/** Returns a text that is the same for gaps that one sentence can describe. */
export function gapGroupId(gap: KeyGap): string {
  const place = `${gap.kind} ${gap.to.clusterId}`
  if (gap.kind === 'missing')
    return `${place} ${gap.from.clusterId} ${gap.blocker} ${gap.isCertain} ${gap.repeatsLabel} ${gap.history}`
  if ('difference' in gap) return `${place} ${gap.difference}`
  return gap.kind === 'unshared' ? `${place} ${gap.user.name} ${gap.sharedBy}` : place
}

function reportMissing(findings: Findings, gap: MissingKey, keys: readonly TokenKey[]): void {
  const { from, to, blocker, isCertain } = gap
  const message = new Message(
    `${formatCluster(to)} ${isCertain ? 'lacks' : 'may lack'} ${pluralize(keys.length, 'key')} of ${formatCluster(from)}`,
    keysDetail(keys),
    blocker !== null && `lockstep won't copy them: ${blocker}.`,
    blocker === null &&
      gap.repeatsLabel &&
      "Their labels wouldn't be unique there, so a sync with --yes holds them back.",
    gap.history === 'unproven' &&
      "lockstep can't tell whether they are new, or were deleted on the source.",
  )
  if (!isCertain) findings.add('unknown', 'KEYS_UNKNOWN', message, COPY_BY_HAND_REMEDY)
  else if (blocker !== null) findings.add('error', 'KEYS_MISSING', message, COPY_BY_HAND_REMEDY)
  else findings.add('error', 'KEYS_MISSING', message, { needs: 'keys', from: from.region })
}

function reportUnshared(findings: Findings, gap: UnsharedKey, keys: readonly TokenKey[]): void {
  const { to, user, sharedBy } = gap
  const message = new Message(
    `${user.name} can't use ${pluralize(keys.length, 'key')} on ${formatCluster(to)}`,
    keysDetail(keys),
  )
  if (sharedBy === 'rotation')
    findings.note(
      'KEYS_MISSING',
      message.withDetails('The next rotation shares those that the other user owns.'),
    )
  else if (sharedBy === 'sync')
    findings.add('error', 'KEYS_MISSING', message, { needs: 'keys', from: to.region })
  else findings.add('error', 'KEYS_MISSING', message, SHARE_BY_HAND_REMEDY)
}

function reportDifferent(findings: Findings, gap: DifferentKey, keys: readonly TokenKey[]): void {
  const headline = `the ${gap.kind} of ${pluralize(keys.length, 'key')} differ on ${formatCluster(gap.to)}`
  const message = new Message(headline, keysDetail(keys), gap.difference)
  const remedy = 'Make the keys the same everywhere, with "key set-attribute" in CloudHSM CLI.'
  if (gap.kind === 'shares') findings.note('KEYS_DIFFER', message)
  else findings.add('error', 'KEYS_DIFFER', message, remedy)
}

function reportPartial(findings: Findings, { to }: KeyGap, keys: readonly TokenKey[]): void {
  const headline = `some HSMs of ${formatCluster(to)} lack ${pluralize(keys.length, 'key')} that its other HSMs have`
  findings.add(
    'error',
    'KEYS_MISSING',
    new Message(headline, keysDetail(keys)),
    `AWS synchronizes the keys of a cluster, so check again later. If they stay missing, they may be shared on only some HSMs. Then share them in CloudHSM CLI, as their owner. ${IF_OWNER_WAS_CREATED}`,
  )
}
