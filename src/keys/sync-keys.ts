// The `keys sync` command: finds the keys that a family's clusters lack, asks once, and copies them.

import { formatCluster } from '../clusters/cluster.js'
import {
  type Hint,
  hasCode,
  LockstepError,
  orError,
  throwIfInterrupted,
  waitForAll,
  withoutErrors,
} from '../common/errors.js'
import { formatUser, sameName, sameUser } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { rerunHints } from '../common/operator.js'
import type { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { includedRegions } from '../family/skip.js'
import {
  findMissingKeys,
  isPublic,
  type KeyListing,
  keysByCluster,
  type MissingKey,
  subtract,
} from '../regions/keys.js'
import { statusOf } from '../regions/read-status.js'
import type { RegionsByName } from '../regions/region.js'
import { findUnusable, isOwnedBy } from '../regions/share-keys.js'
import { emptySlots, loginFor } from '../regions/slots.js'
import { type OpenClusters, type OwnedCluster, withClusters } from './clusters.js'
import { KeyCopier, type KeyOutcome, type UnsharedKey } from './copy-keys.js'

/** What `keys sync` was asked to do. Each family takes those of the Regions that it has. */
export interface KeySyncRequest {
  /** The Regions to copy from. If it's empty, that is the source's Region. */
  readonly from: readonly RegionName[]
  /** The Regions to copy to. If it's empty, they are all that aren't skipped. */
  readonly to: readonly RegionName[]
  readonly dryRun: boolean
  /**
   * Shows the plans of all families, and returns whether to copy. It isn't called if there is
   * nothing to copy, and its answer is ignored in a dry run.
   */
  confirm(plans: readonly KeySync[]): Promise<boolean>
}

/** A family's plan or result. It contains no password. */
export interface KeySync {
  readonly family: string
  /**
   * `done` if the clusters have every key now, and `partial` if some are still missing. It's `failed`
   * if `error` came before the first copy, or is another run's lease, and `paused` after a signal.
   */
  readonly outcome: 'done' | 'partial' | 'paused' | 'failed' | 'declined' | 'planned'
  readonly error: LockstepError | null
  readonly simulated: boolean
  /** The Regions whose keys were compared. Both are empty if the family has none to copy from or to. */
  readonly from: readonly RegionName[]
  readonly to: readonly RegionName[]
  /** Every key that was missing, once for each cluster that lacked it, and then those to share. */
  readonly keys: readonly SyncedKey[]
  /** A sentence for each user whose keys couldn't be listed. */
  readonly unlisted: readonly string[]
  /** The one next step, in the form of an error's hints. */
  readonly next: readonly Hint[]
}

/** A key that a cluster lacked, or that had to be shared there. Clusters are written as `REGION/CLUSTER`. */
export interface SyncedKey {
  readonly label: string
  readonly keyClass: string
  readonly reference: string
  readonly owner: string | null
  readonly from: string
  readonly to: string
  /** Null for a copy. Otherwise the user to share it with, and `from` is the same as `to`. */
  readonly shareWith: string | null
  /** It's `planned` as long as no command was sent for it. */
  readonly result: KeyOutcome['result'] | 'planned' | 'held-back'
  /** Why lockstep has held it back, or the utility's words about a failure. */
  readonly reason: string | null
}

/** What listing a family's keys has shown. */
interface Plan extends Pick<KeySync, 'simulated' | 'from' | 'to' | 'unlisted'> {
  readonly family: OpenFamily
  readonly skip: Skip
  readonly allRegions: RegionsByName
  readonly missing: readonly MissingKey[]
  readonly unshared: readonly UnsharedKey[]
}

/**
 * Copies the keys that the families' users own to the running clusters that lack them. With
 * `alternate`, it also shares the idle user's keys with the applications' user. It needs no admin, and
 * deletes nothing.
 * @throws {LockstepError} `USAGE` if no family has a Region of `from` or `to`, or if it's skipped, and
 *   `INTERRUPTED` before any copy
 */
export async function syncKeys(families: Families, request: KeySyncRequest): Promise<KeySync[]> {
  families.requireIncluded([...request.from, ...request.to])
  const planned = await families.readEach((family, skip) => planSync(family, skip, request))
  throwIfInterrupted((families.opened[0] as OpenFamily).operator.signal)
  const plans = withoutErrors(planned.map(({ result }) => result))
  if (plans.length === planned.length && plans.every(({ from }) => from.length === 0))
    throw new LockstepError('USAGE', 'there are no two running clusters to copy between', [
      'In --from and --to, name Regions that have HSMs.',
    ])

  const toCopy = plans.filter(hasWork)
  const summaries = toCopy.map((plan) => summarize(plan, 'planned'))
  const isConfirmed = toCopy.length > 0 && (await request.confirm(summaries)) && !request.dryRun
  const results = new Map(plans.map((plan) => [plan, resultWithoutCopy(plan, request)]))
  if (isConfirmed)
    await families.changeEach(async (family) => {
      const plan = toCopy.find((one) => one.family === family)
      if (plan) results.set(plan, await carryOut(plan))
    })
  return planned.map(({ family, result }) =>
    result instanceof LockstepError ? unplanned(family, result) : (results.get(result) as KeySync),
  )
}

/** Tells whether a sync may have changed a cluster. */
export function hasSentKeys({ keys }: KeySync): boolean {
  return keys.some(({ result }) => result !== 'planned' && result !== 'held-back')
}

async function planSync(family: OpenFamily, skip: Skip, request: KeySyncRequest): Promise<Plan> {
  const { settings } = family
  const included = includedRegions(settings, skip)
  const named = request.from.length > 0 ? request.from : [settings.members[0].region]
  if (named.some((region) => skip.regions.includes(region)))
    throw new LockstepError('USAGE', "the source's Region is skipped, so name another in --from")
  const from = included.filter((region) => named.includes(region))
  const to = included.filter((region) => request.to.length === 0 || request.to.includes(region))
  const names = from.length > 0 && to.length > 0 ? [...new Set([...from, ...to])] : []

  return withClusters(family, names, skip, async (open) => {
    const { allRegions } = open
    const sources = open.clusters.filter(({ region }) => from.includes(region))
    const destinations = open.clusters.filter(
      (cluster) =>
        to.includes(cluster.region) &&
        sources.some((source) => source !== cluster || settings.alternate),
    )
    const involved = destinations.length > 0 ? [...new Set([...sources, ...destinations])] : []
    const listings = await waitForAll(involved.map((one) => listKeys(open, one))).catch((error) => {
      if (!hasCode(error, 'LOGIN_REFUSED')) throw error
      throw (error as LockstepError).withHints(...statusOf(family, allRegions, skip).next)
    })
    const listed = keysByCluster(settings, listings.flat())
    const origins = listed.filter(({ cluster }) => from.includes(cluster.region))
    const missing = listed
      .filter(({ cluster }) => to.includes(cluster.region))
      .flatMap((here) => findMissingKeys(origins, here))
    return {
      family,
      skip,
      allRegions,
      simulated: involved[0] !== undefined && (await family.aws.isSimulated(involved[0])),
      from: regionsOf(destinations.length > 0 ? sources : []),
      to: regionsOf(destinations),
      missing,
      unshared: destinations.flatMap((cluster) =>
        findUnshared(family, cluster, listings.flat(), missing),
      ),
      unlisted: involved.flatMap((cluster) => describeUnlisted(family, cluster)),
    }
  })
}

/** Lists a cluster's keys as each user. If only the idle user is refused, its keys are held back. */
async function listKeys(open: OpenClusters, cluster: OwnedCluster): Promise<KeyListing[]> {
  const listings: KeyListing[] = []
  for (const login of cluster.logins) {
    const { user } = login
    await open.requireStillIdle()
    const keys = await orError(open.guard.listKeys(cluster, login))
    if (!(keys instanceof LockstepError)) listings.push({ user, cluster, keys })
    else if (keys.code !== 'LOGIN_REFUSED' || loginFor([user], cluster.served)) throw keys
  }
  return listings
}

/**
 * Returns the idle user's keys that a cluster's applications can't use, including those that are
 * about to be copied there. The standby may have made them while it still had that user.
 */
function findUnshared(
  { settings }: OpenFamily,
  to: OwnedCluster,
  listings: readonly KeyListing[],
  missing: readonly MissingKey[],
): UnsharedKey[] {
  const [served] = to.served
  const own = listings.filter(({ cluster }) => cluster === to)
  const ofServed = own.find(({ user }) => served && sameUser(user, served.user))
  const ofIdle = own.find((listing) => listing !== ofServed)
  if (!settings.alternate || ofServed === undefined || ofIdle === undefined) return []
  const { user } = ofServed
  const copies = missing
    .filter((one) => one.to === to && one.obstacle === null)
    .map(({ key }) => key)
  const unshared = [
    ...findUnusable(subtract(ofIdle.keys, copies), ofServed.keys, user),
    ...copies.filter(
      (key) => !isPublic(key) && !key.users.some(({ name }) => sameName(name, user.name)),
    ),
  ]
  return unshared.filter((key) => isOwnedBy(key, ofIdle.user)).map((key) => ({ key, to, user }))
}

function describeUnlisted({ settings }: OpenFamily, cluster: OwnedCluster): string[] {
  return emptySlots(settings, cluster.logins)
    .filter(([user]) => user.type === 'CU')
    .map(
      (slot) =>
        `lockstep has no password of ${formatList(slot.map(formatUser), 'or')} on ${formatCluster(cluster)}, so it couldn't compare those keys`,
    )
}

function hasWork(plan: Plan): boolean {
  return copyable(plan).length > 0 || plan.unshared.length > 0
}

function copyable({ missing }: Plan): MissingKey[] {
  return missing.filter(({ obstacle }) => obstacle === null)
}

/** Reads the family again, since a rotation may have run while a person was reading the plan. */
async function carryOut(plan: Plan): Promise<KeySync> {
  const { family, skip } = plan
  const names = [...new Set([...plan.from, ...plan.to])]
  const done = await orError(
    withClusters(family, names, skip, async (open) => {
      const copier = new KeyCopier(family, open)
      await copier.copyAll(copyable(plan))
      await copier.shareAll(plan.unshared)
      return { copier, allRegions: open.allRegions }
    }),
  )
  if (done instanceof LockstepError)
    return { ...summarize(plan, 'failed'), error: done, next: done.hints }

  const { outcomes, errors } = done.copier
  const error = errors.find(({ code }) => code === 'IN_USE') ?? errors[0] ?? null
  const result = summarize(plan, 'partial', outcomes)
  if (
    error === null &&
    result.keys.every((key) => ['copied', 'shared', 'held-back'].includes(key.result))
  )
    return conclude({ ...plan, allRegions: done.allRegions }, result)
  const next = hasCode(error, 'LOGIN_REFUSED')
    ? statusOf(family, done.allRegions, skip).next
    : [...(error?.hints ?? []), ...rerunHints(family.operator, describeRerun(error))]
  return { ...result, outcome: outcomeAfter(error, outcomes.size), error, next }
}

function describeRerun(error: LockstepError | null): string {
  if (error?.code === 'IN_USE') return 'When the other run has ended, copy the remaining keys'
  if (error?.code === 'INTERRUPTED') return 'To copy the remaining keys'
  return 'When you have fixed that, copy the remaining keys'
}

/** @param sent for how many keys a command was sent */
function outcomeAfter(error: LockstepError | null, sent: number): KeySync['outcome'] {
  if (error !== null && (sent === 0 || error.code === 'IN_USE')) return 'failed'
  return error?.code === 'INTERRUPTED' ? 'paused' : 'partial'
}

function resultWithoutCopy(plan: Plan, { dryRun }: KeySyncRequest): KeySync {
  if (hasWork(plan)) return summarize(plan, dryRun ? 'planned' : 'declined')
  return conclude(plan, summarize(plan, 'partial'))
}

/** Completes the result of a sync that has copied all that it could. */
function conclude({ family, allRegions, skip, from, to }: Plan, result: KeySync): KeySync {
  if (result.unlisted.length > 0)
    return { ...result, next: statusOf(family, allRegions, skip).next }
  if (result.keys.some((key) => key.result === 'held-back')) {
    const advice =
      'Compare the keys that were held back in CloudHSM CLI, and copy those that you need as their owner.'
    return { ...result, next: [advice] }
  }
  const { next } = statusOf(family, allRegions, skip, { working: [...from, ...to], isAside: true })
  return { ...result, outcome: 'done', next }
}

function summarize(
  { family, simulated, from, to, missing, unshared, unlisted }: Plan,
  outcome: KeySync['outcome'],
  outcomes?: KeyCopier['outcomes'],
): KeySync {
  const keys = [...missing, ...unshared].map((one): SyncedKey => {
    const { label, keyClass, reference, owner } = one.key
    const isCopy = 'from' in one
    const obstacle = isCopy ? one.obstacle : null
    const { result = 'planned', words = null } = outcomes?.get(one) ?? {}
    return {
      label,
      keyClass,
      reference,
      owner,
      from: formatCluster(isCopy ? one.from : one.to),
      to: formatCluster(one.to),
      shareWith: isCopy ? null : one.user.name,
      result: obstacle ? 'held-back' : result,
      reason: obstacle ?? words,
    }
  })
  const { name } = family.settings
  return { family: name, outcome, error: null, simulated, from, to, keys, unlisted, next: [] }
}

function unplanned(family: string, error: LockstepError): KeySync {
  const nothing = { simulated: false, from: [], to: [], keys: [], unlisted: [] }
  return { family, outcome: 'failed', error, ...nothing, next: error.hints }
}

function regionsOf(clusters: readonly OwnedCluster[]): RegionName[] {
  return [...new Set(clusters.map(({ region }) => region))]
}
