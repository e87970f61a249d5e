// The findings of `check --keys`.

import { formatCluster } from '../clusters/cluster.js'
import { Listing, Message } from '../common/errors.js'
import { formatUser, sameUser } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { groupBy } from '../common/maps.js'
import { counted } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import type { TokenKey } from '../hsm/hsm-client.js'
import {
  type ClusterKeys,
  findMissingKeys,
  formatKey,
  isPublic,
  isUsable,
  type KeyListing,
  keysByCluster,
  type MissingKey,
  subtract,
} from '../regions/keys.js'
import { servedLogins } from '../regions/region.js'
import type { RegionHealth } from './region-health.js'

/**
 * Adds findings for keys that a cluster lacks, that only some of its HSMs have, or that aren't shared
 * with a user who needs them.
 * @returns the Regions from which `keys sync` could copy a missing key
 */
export function checkKeys(family: OpenFamily, checked: readonly RegionHealth[]): RegionName[] {
  const listings = checked.flatMap((health) => health.keys)
  const clusters = keysByCluster(family.settings, listings)
  const sources = new Set<RegionName>()
  for (const health of checked) {
    for (const here of clusters.filter(({ cluster }) => cluster.region === health.name)) {
      const missing = findMissingKeys(clusters, here).filter(({ isCertain }) => isCertain)
      reportMissing(health, missing)
      for (const { from, obstacle } of missing) if (obstacle === null) sources.add(from.region)
      reportUnproved(health, here, missing)
      for (const listing of health.keys.filter(({ cluster }) => cluster === here.cluster))
        reportUnshared(health, listing, here, listings)
    }
  }
  return [...sources]
}

/** A key that can be copied gets no advice of its own, since `keys sync` is a next step. */
function reportMissing({ findings }: RegionHealth, missing: readonly MissingKey[]): void {
  const groups = groupBy(missing, ({ from, obstacle }) => `${from.clusterId} ${obstacle}`)
  for (const alike of groups.values()) {
    const [{ from, to, obstacle }] = alike
    const message = new Message(
      `${formatCluster(to)} lacks ${counted(alike.length, 'key')} of ${formatCluster(from)}`,
      listed(alike.map(({ key }) => key)),
      obstacle !== null && `lockstep won't copy them: ${obstacle}.`,
    )
    const advice = 'Compare the keys in CloudHSM CLI, and copy those that you need as their owner.'
    findings.add('error', 'KEYS_MISSING', message, obstacle === null ? [] : [advice])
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
    findings.add('error', 'KEYS_MISSING', new Message(headline, listed(partial)), [
      'AWS synchronizes the keys of a cluster, so check again later.',
    ])
  }
  const unproved = own.filter(({ hasCheckValue }) => !hasCheckValue)
  if (unproved.length > 0) {
    const headline = 'keys without a check value were compared only by name'
    findings.add('note', 'NOT_CHECKED', new Message(headline, listed(unproved)))
  }
}

/**
 * Reports the keys of a cluster that one user doesn't see. An alternating user needs all of them, and
 * any other user needs those that it sees on another cluster.
 */
function reportUnshared(
  { family: { settings }, region, findings }: RegionHealth,
  { user, cluster, keys }: KeyListing,
  here: ClusterKeys,
  all: readonly KeyListing[],
): void {
  const elsewhere = all.filter((other) => sameUser(other.user, user)).flatMap((other) => other.keys)
  const needed = new Set(elsewhere.map(({ identity }) => identity))
  const usable = keys.filter((key) => isUsable(key, user))
  // A key that only some HSMs have has a finding of its own.
  const unshared = subtract(here.own, usable).filter(
    (key) => key.isOnEveryHsm && !isPublic(key) && (settings.alternate || needed.has(key.identity)),
  )
  if (unshared.length === 0) return
  const headline = `${counted(unshared.length, 'key')} on ${formatCluster(cluster)} must still be shared with ${formatUser(user)}`
  const message = new Message(headline, listed(unshared))
  if (region && servedLogins(settings, region).some((login) => sameUser(login.user, user))) {
    const advice = "Applications can't use them. Share them in CloudHSM CLI, as their owner."
    findings.add('error', 'KEYS_MISSING', message, [advice])
  } else {
    const detail = "The next rotation shares them, but a rollback doesn't."
    findings.add('note', 'KEYS_MISSING', message.withDetails(detail))
  }
}

function listed(keys: readonly TokenKey[]): Listing {
  return new Listing('Keys', keys.map(formatKey))
}
