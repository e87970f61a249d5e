import { formatAccount } from '../../aws/location.js'
import { chooseUtility, type UtilityName } from '../../clusters/choose-utility.js'
import { checkClones, otherClones } from '../../clusters/clone-verdict.js'
import {
  type Cluster,
  type ClusterRef,
  inRegion,
  isEmpty,
  requireDistinctAddresses,
} from '../../clusters/cluster.js'
import { type Discovery, findCluster } from '../../clusters/discovery/discovery.js'
import { unansweredIn } from '../../clusters/discovery/region-problems.js'
import { originNotices } from '../../clusters/discovery/unseen-origins.js'
import { findAccount, findLocations } from '../../clusters/open-aws.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { Problem } from '../../common/problems/problem.js'
import type { TargetProblem } from '../../common/problems/rotation.js'
import type { Target } from '../../hsm/target.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import { readListing } from '../../rotation/record/targets.js'
import { type ListedHsms, listUsers as readUsers, type UserLists } from '../../users/list.js'
import {
  refuseOpenRotation,
  syncUser as replicate,
  type SyncOutcome,
  type SyncPorts,
} from '../../users/sync.js'
import { chooseTargets, obstacleProblem } from '../../users/sync-plan.js'
import { coldIdsIn, declaredIn, requireClusters, requireOneUser, userKeysIn } from '../members.js'
import type { Context, Services } from '../services/services.js'
import { DEFAULTS, requireSettings } from '../settings.js'
import { learnLostIfStored, withoutLost } from './lost.js'
import { ask, begin, type RunOptions, readAdmins } from './run.js'

/** The users of each cluster or, with CMU, of each HSM. */
export interface UserListing extends UserLists {
  readonly utility: UtilityName
}

/** Lists the users of every HSM. It needs no login. */
export const listUsers = async (context: Context<Services>): Promise<UserListing> => {
  const hsms = await listHsms(context)
  return { ...(await readUsers(hsms)), utility: hsms.client.utility }
}

/** What holds for one replication. */
export interface SyncOptions extends Pick<RunOptions, 'confirmed' | 'dryRun' | 'retry'> {
  /** The HSM, cluster or server ID that has the user. */
  readonly from: string
  /** Where to replicate it. By default, that is everywhere. */
  readonly to?: readonly string[] | undefined
}

/** How a replication has ended. */
export interface SyncResult extends SyncOutcome {
  /** Why the plan leaves out destinations that should get the user, if it does. */
  readonly obstacle: Problem | null
  /** The AWS accounts of the clusters. It's empty if anything was written. */
  readonly accounts: readonly string[]
}

/** Replicates the family's one user, with its password, by `syncUser` or `user replicate`. */
export const syncUser = async (
  context: Context<Services>,
  options: SyncOptions,
): Promise<SyncResult> => {
  const { settings } = context
  requireSettings(settings, 'source', 'users')
  const user = requireOneUser(settings)
  const hsms = await listHsms(context)
  const chosen = chooseTargets({ from: options.from, to: options.to }, hsms)
  const ports = await openSyncPorts(context, options, hsms, [
    ...chosen.origins,
    ...chosen.destinations,
  ])
  const outcome = await replicate({ ...chosen, user }, options.dryRun ?? false, ports)
  // Only a plan that wasn't carried out shows them.
  const accounts = outcome.written.size === 0 ? await findAccounts(context, hsms.clusters) : []
  const obstacle = obstacleProblem(outcome.plan, options.to !== undefined)
  return { ...outcome, obstacle, accounts }
}

const openSyncPorts = async (
  context: Context<Services>,
  { confirmed, retry }: SyncOptions,
  { client, clusters: listed }: Hsms,
  targets: readonly Target[],
): Promise<SyncPorts> => {
  const { settings, host, services, notify } = context
  const all = requireClusters(settings)
  const isUsed = (id: string) => targets.some(({ clusterId }) => clusterId === id)
  const skip = all.map(({ clusterId }) => clusterId).filter((id) => !isUsed(id))
  const admins = await readAdmins(context, { clusters: all, skip, users: null })
  const { openApprovals, adminOf } = admins.ports
  const { locks, failedLogins } = admins.follow(await services.openLocks(client.utility))
  // These users' secrets may have a pending record.
  const users = userKeysIn(
    declaredIn(settings).users === undefined ? settings : declaredIn(settings),
  )
  const store = await openStoreIfAny(context, users)
  const gate = new LoginGate(failedLogins, {
    lockoutLimit: settings.lockoutLimit ?? DEFAULTS.lockoutLimit,
    retry: retry === true,
    now: services.clock.now,
    requireAuthority: (where) => store?.requireAuthority?.(users[0] as UserKey, where),
  })

  const { clock, journals, signal, describe } = begin(context)
  const approvals = openApprovals({
    rotationId: null,
    signal,
    ...(describe && { describe }),
    onEvent: async (event) =>
      host.emit?.({ type: 'signing', entry: { at: clock.now().toISOString(), event } }),
  })
  return {
    client,
    clock,
    locks,
    adminOf,
    signal,
    gate,
    approvals,
    refuseOpenRotation: (ids) => refuseOpenRotation(ids, { store, journals, users, notify }),
    confirm: async (plan) => {
      if (confirmed === true) return true
      host.emit?.({ type: 'sync-plan', plan, accounts: await findAccounts(context, listed) })
      return ask(context, { about: 'sync', plan })
    },
  }
}

/** A family has no store file before its first rotation. */
const openStoreIfAny = async ({ settings, services }: Context, users: readonly UserKey[]) => {
  if (settings.store === undefined) return null
  return services.openStore({ users, mayCreate: false }).catch((error: unknown) => {
    if (hasCode(error, 'STORE_MISSING')) return null
    throw error
  })
}

const findAccounts = async (
  { settings, services }: Context<Services>,
  listed: readonly Cluster[],
) => {
  const aws = await services.openAws(requireClusters(settings))
  const known = await Promise.all(
    listed.map(async (cluster) => ({ ...cluster, account: await findAccount(aws, cluster) })),
  )
  const locations = await findLocations(aws, known, { secret: null, lock: null })
  return [...new Set(locations.clusters.map(formatAccount))]
}

interface Hsms extends ListedHsms {
  readonly clusters: readonly Cluster[]
}

/** Reads AWS's list of the family's clusters. One that can't be used doesn't hide the others. */
const listHsms = async (context: Context<Services>): Promise<Hsms> => {
  const { settings, services, notify } = context
  const all = requireClusters(settings)
  await learnLostIfStored(context)
  const refs = withoutLost(context, all)
  const discovery = await services.discover(refs)
  const found = refs.map((ref) => silenceOf(discovery, ref) ?? findCluster(discovery, ref))
  const clusters = found.filter((answer) => 'hsms' in answer)
  requireDistinctAddresses(clusters)
  checkClones(discovery, clusters, 'warn').forEach(notify)
  originNotices(discovery, all).forEach(notify)
  for (const { clusterId, region } of otherClones(discovery, refs)) {
    notify({ code: 'CLONE_NOT_INCLUDED', clusterId, region })
  }
  const { utility } = chooseUtility(settings.utility ?? DEFAULTS.utility, clusters)
  const cold = clusters.filter((one) => coldIdsIn(settings).includes(one.clusterId) && isEmpty(one))
  for (const cluster of cold) notify({ code: 'CLUSTER_COLD', cluster: inRegion(cluster) })
  const listings = clusters
    .filter((cluster) => !cold.includes(cluster))
    .map((cluster) => usableTargets(cluster, utility))
  const targets = listings.flatMap((listing) => listing.targets)
  const silent = found.filter((answer) => 'code' in answer)
  const problems = [...silent, ...listings.flatMap((listing) => listing.problems)]
  const [first, ...others] = problems
  if (targets.length === 0 && first !== undefined) throw new LockstepError(first, { others })
  return { client: await services.openClient(utility), clusters, targets, problems }
}

/** It's null unless the cluster is missing because its Region didn't answer. */
const silenceOf = (
  discovery: Discovery,
  { region, clusterId }: ClusterRef,
): TargetProblem | null => {
  const [gap] = unansweredIn(discovery, region)
  const isListed = discovery.clusters.some((cluster) => cluster.clusterId === clusterId)
  if (isListed || region === undefined || gap === undefined) return null
  const where = { region, clusterId, hsmIds: [] }
  return { code: 'REGION_NOT_RESPONDING', where, detail: '', failure: gap.failure }
}

const usableTargets = (cluster: Cluster, utility: UtilityName) => {
  const { region, clusterId } = cluster
  const known = { ...cluster, account: null, hsmIds: [] }
  const listing = { ...cluster, kind: 'listed' as const }
  const { targets, unusable } = readListing(utility, known, listing, { skipped: [], inUse: [] })
  const problems = unusable.map(
    ({ hsmIds, ...facts }): TargetProblem => ({ ...facts, where: { region, clusterId, hsmIds } }),
  )
  if (targets?.length === 0 && problems.length === 0) {
    const state = cluster.state === 'ACTIVE' ? 'without HSMs' : cluster.state
    problems.push({ code: 'CLUSTER_NOT_ACTIVE', where: { region, clusterId, hsmIds: [] }, state })
  }
  return { targets: targets ?? [], problems }
}
