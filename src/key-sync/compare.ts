// Lists the keys of a sync's clusters, and finds those to copy or to share.

import { catchExpected, LockstepError, settleAll } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { formatCluster } from '../core/model/cluster.js'
import type { HsmUserRef } from '../core/model/hsm-user.js'
import { sameName } from '../core/model/hsm-user.js'
import type { Remedy } from '../core/steps/step.js'
import { formatList } from '../core/text/format.js'
import { sanitizeUntrusted } from '../core/text/printable.js'
import type { FamilyContext } from '../family/context/family.js'
import type { KeyGap, KeyListing, MissingKey, UnsharedKey } from '../family/keys/compare-keys.js'
import { compareKeys } from '../family/keys/compare-keys.js'
import { RESTORE_ALL } from '../family/keys/deleted-keys.js'
import { historyFinder } from '../family/keys/key-history.js'
import { isOwnedBy, isPublicKey } from '../family/keys/keys.js'
import { rememberKeys } from '../family/keys/remember-keys.js'
import { readableRegions } from '../family/regions/region.js'
import { Findings } from '../family/results/findings.js'
import { credentialFor, identitiesWithoutPassword } from '../family/secrets/credentials.js'
import type { FamilySettings } from '../family/settings/settings.js'
import type { TokenKey } from '../hsm/api/hsm-client.js'
import type { ClusterWithCredentials, KeySyncContext } from './clusters.js'

/** The Regions to copy from, and those to copy to. */
export interface KeySyncScope {
  readonly from: readonly RegionName[]
  readonly to: readonly RegionName[]
  /**
   * Whether `--yes` was given, so that no person confirms the plan. A key whose label exists at its
   * destination is then held back, and so is one that the source may have deleted.
   */
  readonly yes?: boolean | undefined
  /** The labels and references of the keys to leave out. */
  readonly except?: readonly string[] | undefined
  /** The labels and references of the keys to copy even if someone has deleted them, or `all`. */
  readonly restore?: readonly string[] | undefined
  /** Whether to leave the key memories as they are. */
  readonly dryRun?: boolean | undefined
}

/**
 * The result of listing and comparing the keys. `from` and `to` have only the Regions that had a
 * cluster to compare.
 */
export interface KeyComparison extends KeySyncScope {
  readonly listings: readonly KeyListing[]
  /** All gaps between those Regions, in whichever direction. */
  readonly gaps: readonly KeyGap[]
  /**
   * The keys that a Region of `from` has, and one of `to` lacks. Those without a blocker are
   * copied.
   */
  readonly missing: readonly MissingKey[]
  /** The keys to share, including those that must be copied first. */
  readonly unshared: readonly UnsharedKey[]
  /** A finding for each user whose keys couldn't be listed on a cluster, or one about CMU. */
  readonly listingFailures: Findings
}

/**
 * Lists the keys in the Regions of `from` and `to`, remembers them, and returns those to copy or to
 * share.
 * @throws {LockstepError} `LOGIN_REFUSED` if a cluster refuses its applications' user
 */
export async function compareInScope(
  family: FamilyContext,
  context: KeySyncContext,
  { from, to, yes, except, restore = [], dryRun }: KeySyncScope,
): Promise<KeyComparison> {
  const { settings, keyMemories } = family
  const listingFailures = new Findings(null)
  const emptyComparison = {
    from: [],
    to: [],
    listings: [],
    gaps: [],
    missing: [],
    unshared: [],
    listingFailures,
  }
  if (!context.hasKeyCommands) {
    if (context.clusters.length > 1)
      listingFailures.add(
        'unknown',
        'NOT_CHECKED',
        'CMU has no commands for keys',
        'Compare them yourself.',
      )
    return emptyComparison
  }
  const sources = context.clusters.filter(({ region }) => from.includes(region))
  const destinations = context.clusters.filter((cluster) => {
    const mayShare = settings.alternate && cluster.credentials.length > 1
    return to.includes(cluster.region) && sources.some((source) => source !== cluster || mayShare)
  })
  if (destinations.length === 0) return emptyComparison

  // The sources come first, so that a gap's `from` is a source whenever a source has the key.
  const clusters = [...new Set([...sources, ...destinations])]
  // A Region that the sync leaves out may know of a deletion too.
  const memories = await settleAll(
    readableRegions(context.allRegions).map(({ state }) => keyMemories.read(state)),
  )
  const listingsByCluster = await settleAll(
    clusters.map((cluster) => listKeys(settings, context, cluster, listingFailures)),
  )
  const listings = listingsByCluster.flat()
  const remembered = await rememberKeys(family, memories, listings, {
    command: 'sync',
    from,
    dryRun,
  })
  const isRestored = (key: TokenKey): boolean =>
    (restore.includes(RESTORE_ALL) || isNamed(key, restore)) && !isNamed(key, except)
  const gaps = compareKeys(settings, listings, historyFinder(listings, remembered, isRestored)).map(
    (gap) =>
      gap.kind === 'missing' && isNamed(gap.key, except)
        ? { ...gap, blocker: 'you have used --except' }
        : gap,
  )
  const destinationGaps = gaps.filter((gap) => to.includes(gap.to.region))
  const missing = destinationGaps
    .filter((gap) => gap.kind === 'missing')
    .filter((gap) => from.includes(gap.from.region))
    .map((gap) => (yes ? holdBackDuplicateLabel(holdBackUnproven(gap)) : gap))
  const unshared = [
    ...destinationGaps
      .filter((gap) => gap.kind === 'unshared')
      .filter((gap) => gap.sharedBy === 'sync' && !isNamed(gap.key, except)),
    ...missing.flatMap((gap) => sharesNeededAfterCopy(gap, listings)),
  ]
  return {
    from: regionsOfClusters(sources),
    to: regionsOfClusters(destinations),
    except,
    restore,
    listings,
    gaps,
    missing,
    unshared,
    listingFailures,
  }
}

/** Tells whether a value of `--except` or `--restore` is this key's label or reference. */
export function isNamed(
  { label, reference }: Pick<TokenKey, 'label' | 'reference'>,
  values: readonly string[] = [],
): boolean {
  return values.includes(label) || values.includes(reference)
}

/** Returns the values of `--except` that name a key of this family. */
export function knownExceptValues(comparison: KeyComparison): string[] {
  const { except = [] } = comparison
  const unknown = unknownKeyNames([comparison], except)
  return except.filter((value) => !unknown.includes(value))
}

/** Returns the values of `--except` or `--restore` that name no key of any of these families. */
export function unknownKeyNames(
  comparisons: readonly KeyComparison[],
  values: readonly string[] = [],
): string[] {
  const keys = comparisons.flatMap(({ listings }) => listings).flatMap((listing) => listing.keys)
  return values.filter((value) => !keys.some((key) => isNamed(key, [value])))
}

/** Returns a warning for each value of `--restore` that names no key, and so brings none back. */
export function describeUnknownRestores(
  comparisons: readonly KeyComparison[],
  restore: readonly string[] = [],
): string[] {
  return unknownKeyNames(comparisons, restore)
    .filter((value) => value !== RESTORE_ALL)
    .map(
      (value) =>
        `--restore "${sanitizeUntrusted(value)}" names no key of the compared clusters. Look for a typo, and for a Region that you have left out. Otherwise recover the key from a backup that has it.`,
    )
}

/** Throws if a value of `--except` names no key, since a typo would copy the key that was meant. */
export function requireExceptedExist(
  comparisons: readonly KeyComparison[],
  except: readonly string[] = [],
): void {
  if (unknownKeyNames(comparisons, except).length === 0) return
  throw new LockstepError(
    'USAGE',
    'a value of --except is neither the label nor the reference of a key',
  )
}

/**
 * Returns the latest comparison without the copies and shares that the confirmed one didn't have,
 * since no person has seen those.
 */
export function narrowToConfirmed(confirmed: KeyComparison, latest: KeyComparison): KeyComparison {
  const copies = new Map(confirmed.missing.map((gap) => [gapIdOf(gap), gap]))
  const shares = new Set(confirmed.unshared.map(gapIdOf))
  return {
    ...latest,
    missing: latest.missing.flatMap((gap) => {
      const confirmedGap = copies.get(gapIdOf(gap))
      if (confirmedGap === undefined) return []
      const narrowedGap = { ...gap, blocker: gap.blocker ?? confirmedGap.blocker }
      return confirmedGap.repeatsLabel ? narrowedGap : holdBackDuplicateLabel(narrowedGap)
    }),
    unshared: latest.unshared.filter((gap) => shares.has(gapIdOf(gap))),
  }
}

/**
 * Adds a blocker to a copy whose label exists at its destination. Applications find keys by label,
 * so only a person may let a cluster have a label twice.
 */
function holdBackDuplicateLabel(gap: MissingKey): MissingKey {
  if (gap.blocker !== null || !gap.repeatsLabel) return gap
  return { ...gap, blocker: "the label wouldn't be unique there, which a person must confirm" }
}

/** Adds a blocker to the copy of a key that the source may have deleted. */
function holdBackUnproven(gap: MissingKey): MissingKey {
  if (gap.blocker !== null || gap.history !== 'unproven') return gap
  return {
    ...gap,
    blocker: 'the source may have deleted the key, so a person must confirm its copy',
  }
}

/** Returns a text that identifies a key on a cluster, from one comparison to the next. */
export function gapIdOf({ key, to }: Pick<MissingKey, 'key' | 'to'>): string {
  return `${to.clusterId} ${key.reference} ${key.identity}`
}

/**
 * Lists a cluster's keys as each user, and adds to `listingFailures` whose keys it can't see. An inactive
 * alternating user without a password isn't named, since it may never have been used.
 */
async function listKeys(
  settings: FamilySettings,
  context: KeySyncContext,
  cluster: ClusterWithCredentials,
  listingFailures: Findings,
): Promise<KeyListing[]> {
  function addUnlisted(users: readonly HsmUserRef[], remedy: Remedy): void {
    const message = `lockstep has no working password of ${formatList(
      users.map(({ name }) => name),
      'or',
    )} on ${formatCluster(cluster)}, so it couldn't compare those keys`
    listingFailures.add('unknown', 'NOT_CHECKED', message, remedy)
  }

  const listings: KeyListing[] = []
  for (const credential of cluster.credentials) {
    const { user } = credential
    const isInactive = settings.alternate && !credentialFor([user], cluster.published)
    const keys = await catchExpected(context.guard.listKeys(cluster, credential))
    if (!(keys instanceof LockstepError)) listings.push({ user, isInactive, cluster, keys })
    else if (keys.code !== 'LOGIN_REFUSED' || !isInactive) throw keys
    else addUnlisted([user], { needs: 'inactive-password' })
  }
  for (const users of identitiesWithoutPassword(settings, cluster.credentials))
    if (users[0].type === 'CU') addUnlisted(users, { needs: 'repair' })
  return listings
}

/**
 * Returns the gap that a copy will open, if the inactive user owns the key and hasn't shared it.
 * The standby may have made such keys while its applications still had that user.
 */
function sharesNeededAfterCopy(
  { key, to, blocker }: MissingKey,
  listings: readonly KeyListing[],
): UnsharedKey[] {
  const user = listings.find(({ cluster, isInactive }) => cluster === to && !isInactive)?.user
  const isInactiveOwner = listings.some(
    (listing) => listing.cluster === to && listing.isInactive && isOwnedBy(key, listing.user),
  )
  if (blocker !== null || user === undefined || !isInactiveOwner || isPublicKey(key)) return []
  if (key.users.some(({ name }) => sameName(name, user.name))) return []
  return [{ kind: 'unshared', key, to, user, sharedBy: 'sync' }]
}

function regionsOfClusters(clusters: readonly ClusterWithCredentials[]): RegionName[] {
  return [...new Set(clusters.map(({ region }) => region))]
}
