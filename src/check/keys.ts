// The findings of `check --keys`.

import { formatCluster } from '../clusters/cluster.js'
import { Listing, Message } from '../common/errors.js'
import { formatUser, sameUser } from '../common/hsm-user.js'
import { groupBy } from '../common/maps.js'
import { counted } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import type { TokenKey } from '../hsm/hsm-client.js'
import {
  type ClusterKeys,
  findMissingKeys,
  formatKey,
  type KeyListing,
  keysByCluster,
  type MissingKey,
} from '../regions/keys.js'
import { publishedCredentials } from '../regions/region.js'
import { findUnusable, isOwnedBy } from '../regions/share-keys.js'
import { credentialFor } from '../regions/slots.js'
import type { RegionHealth } from './region-health.js'

/**
 * Adds findings for keys that a cluster lacks, that only some of its HSMs have, or that aren't shared
 * with a user who needs them.
 */
export function checkKeys(family: OpenFamily, checked: readonly RegionHealth[]): void {
  const listings = checked.flatMap((health) => health.keys)
  const clusters = keysByCluster(family.settings, listings)
  for (const health of checked) {
    for (const here of clusters.filter(({ cluster }) => cluster.region === health.name)) {
      const missing = findMissingKeys(clusters, here).filter(({ isCertain }) => isCertain)
      reportMissing(health, missing)
      reportUnproved(health, here, missing)
      reportUnshared(health, here, listings)
    }
  }
}

function reportMissing({ findings }: RegionHealth, missing: readonly MissingKey[]): void {
  const groups = groupBy(missing, ({ from, blocker }) => `${from.clusterId} ${blocker}`)
  for (const alike of groups.values()) {
    const [{ from, to, blocker }] = alike
    const message = new Message(
      `${formatCluster(to)} lacks ${counted(alike.length, 'key')} of ${formatCluster(from)}`,
      listed(alike.map(({ key }) => key)),
      blocker !== null && `lockstep won't copy them: ${blocker}.`,
    )
    const instruction =
      'Compare the keys in CloudHSM CLI, and copy those that you need as their owner.'
    findings.add(
      'error',
      'KEYS_MISSING',
      message,
      blocker === null ? { needs: 'keys', from: from.region } : { instruction },
    )
  }
}

function reportUnproved(
  { findings }: RegionHealth,
  { cluster, own }: ClusterKeys,
  missing: readonly MissingKey[],
): void {
  const reported = new Set(missing.map(({ key }) => key.identity))
  const partial = own.filter((key) => !key.isOnEveryHsm && !reported.has(key.identity))
  if (partial.length > 0) {
    const headline = `only some HSMs of ${formatCluster(cluster)} have ${counted(partial.length, 'key')}`
    findings.add(
      'error',
      'KEYS_MISSING',
      new Message(headline, listed(partial)),
      'AWS synchronizes the keys of a cluster, so check again later. If they stay missing, they may be shared on only some HSMs. Then share them in CloudHSM CLI, as their owner.',
    )
  }
  const unproved = own.filter(({ hasCheckValue }) => !hasCheckValue)
  if (unproved.length > 0) {
    const headline = 'keys without a check value were compared only by name'
    findings.note('NOT_CHECKED', new Message(headline, listed(unproved)))
  }
}

/**
 * Reports the keys of a cluster that a user doesn't see. An alternating user needs all of them, and
 * any other user needs those that it sees on another cluster.
 */
function reportUnshared(health: RegionHealth, here: ClusterKeys, all: readonly KeyListing[]): void {
  const {
    family: { settings },
    region,
    findings,
  } = health
  const published = region ? publishedCredentials(settings, region) : []
  for (const { user, cluster, keys } of all.filter((listing) => listing.cluster === here.cluster)) {
    const elsewhere = all
      .filter((other) => sameUser(other.user, user))
      .flatMap((other) => other.keys)
    const needed = new Set(elsewhere.map(({ identity }) => identity))
    // A key that only some HSMs have is reported as that.
    const unshared = findUnusable(here.own, keys, user).filter(
      (key) => key.isOnEveryHsm && (settings.alternate || needed.has(key.identity)),
    )
    if (unshared.length === 0) continue
    const headline = `${formatUser(user)} can't use ${counted(unshared.length, 'key')} on ${formatCluster(cluster)}`
    const message = new Message(headline, listed(unshared))
    if (!credentialFor([user], published)) {
      const detail = "The next rotation shares them, but a rollback doesn't."
      findings.note('KEYS_MISSING', message.withDetails(detail))
    } else if (
      settings.alternate &&
      unshared.some((key) => here.users.some((one) => isOwnedBy(key, one)))
    ) {
      findings.add('error', 'KEYS_MISSING', message, { needs: 'keys', from: health.name })
    } else
      findings.add('error', 'KEYS_MISSING', message, 'Share them in CloudHSM CLI, as their owner.')
  }
}

function listed(keys: readonly TokenKey[]): Listing {
  return new Listing('Keys', keys.map(formatKey))
}
