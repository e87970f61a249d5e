// Finds out whether a user that the run has had to copy or create has its keys. Keys belong to a
// user's ID, which a user that is created again may not get back.

import { distinctBy } from '../../core/collections.js'
import { LockstepError, Message } from '../../core/errors/errors.js'
import { formatCluster } from '../../core/model/cluster.js'
import type { HsmUserRef } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import { formatList, pluralize } from '../../core/text/format.js'
import { keysDetail, ONE_ID_REMEDY, reportSeveralIds } from '../../family/keys/key-findings.js'
import { isPublicKey, subtractKeys } from '../../family/keys/keys.js'
import { publishedCredentials } from '../../family/regions/region.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import { Findings, isAboutKeys } from '../../family/results/findings.js'
import { credentialFor } from '../../family/secrets/credentials.js'
import { keyHashOf } from '../../family/state/key-memory.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { readListings, type TokenKey } from '../../hsm/api/hsm-client.js'
import { hasSeveralIds, lacksUser } from '../../hsm/users/listed-users.js'
import type { RegionWithUsers } from '../model/change-context.js'
import { rulesOf } from '../model/change-rules.js'
import { regionNames } from '../plan/stages.js'
import type { Origin } from './created-users.js'
import { type RegionGoal, stopsWorkingRegion } from './goal.js'
import type { Run } from './run.js'

/** The origins of a user for which a failover lists keys, since that needs no other cluster. */
const SEEN_IN_OWN_CLUSTER: readonly (Origin | undefined)[] = ['copied', 'partly-created']

/** A cluster, with the password that a user has there now. */
interface ClusterLogin {
  readonly cluster: ActiveClusterWithState
  readonly credential: Credential
}

/** The private and secret keys that a user sees on a cluster. */
interface ClusterKeys extends ClusterLogin {
  readonly keys: readonly TokenKey[]
}

/**
 * Tells whether only a person may resume a run that has paused. The next run won't know that a user is
 * new, and would stop the remaining Regions without comparing its keys.
 */
export function needsPersonAfter(run: Run, pause: LockstepError | null): boolean {
  const remaining = run.stages.flat().filter(({ region }) => !run.progress.begun.has(region.name))
  const isInDoubt = pause?.code === 'KEYS_MISSING' || run.createdUsers.isAnyUnchecked
  return isInDoubt && regionsWaitingForKeys(run, remaining).length > 0
}

/**
 * Pauses before a stage stops a working Region, if a user that the run has added may lack keys. That
 * Region could be the only one whose applications have them.
 * @throws {LockstepError} `KEYS_MISSING`, or as `checkKeysOfNewUsers` does
 */
export async function requireKeysBeforeStop(run: Run, goals: readonly RegionGoal[]): Promise<void> {
  const { family, leases, sessions, createdUsers, progress } = run
  const toStop = regionsWaitingForKeys(run, goals)
  if (toStop.length === 0) return
  // A hook may have taken long. After a takeover, a login would count as failed.
  await leases.confirmForStage()
  const clusters = [...progress.ended, ...toStop].flatMap((goal) => goal.clusters)
  await sessions.closeBroken(clusters, family.clock, 'user')
  await checkKeysOfNewUsers(run, toStop)
  await checkUserIds(run, progress.ended)
  const finding = [...createdUsers.findings(), ...progress.findings].find(isAboutKeys)
  createdUsers.isAnyUnchecked = finding !== undefined
  if (finding === undefined) return
  const headline = `lockstep didn't stop ${formatList(regionNames(toStop))}, since applications in ${finding.region} may lack their keys`
  throw new LockstepError(
    'KEYS_MISSING',
    new Message(headline, ...finding.message.lines),
    finding.remedy,
  )
}

/**
 * Adds a finding for each user that the run has added to a cluster, and that lacks keys there. Other
 * rules cover CMU and most of a failover's users in `CreatedUsers`, and `alternate` in `shareKeysAgain`.
 * @param unchanged the Regions to compare with, besides those whose stages have ended
 * @throws {LockstepError} if a cluster doesn't answer, or refuses the password
 */
export async function checkKeysOfNewUsers(
  run: Run,
  unchanged: readonly RegionGoal[] = [],
): Promise<void> {
  const { family, kind, sessions, createdUsers, progress } = run
  if (!capabilitiesOf(sessions.client.utility).listsKeys || family.settings.alternate) return
  for (const user of family.settings.users) {
    const originIn = ({ cluster }: ClusterLogin) => createdUsers.originOf(cluster.clusterId, user)
    const logins = [
      ...progress.ended.flatMap((goal) => loginsIn(goal, user, goal.credentials)),
      ...unchanged.flatMap((goal) => loginsIn(goal, user, goal.published)),
    ].filter((login) => !rulesOf(kind).isFailover || SEEN_IN_OWN_CLUSTER.includes(originIn(login)))
    if (!logins.some(originIn)) continue
    const listings: ClusterKeys[] = []
    for (const login of logins) listings.push(await listKeys(run, login))
    for (const listing of listings.filter(originIn)) await reportMissingKeys(run, listing, listings)
  }
}

/**
 * Adds a finding for each user that has several IDs in a cluster of these Regions. It lists the users
 * again only where the plan has seen that, or has missed a user. A failover's own check does the same.
 * @throws {LockstepError} if a cluster doesn't answer
 */
export async function checkUserIds(
  { family, kind, sessions, progress }: Run,
  regions: readonly RegionWithUsers[],
): Promise<void> {
  if (rulesOf(kind).isFailover) return
  for (const listed of regions) {
    const { region, listings } = listed
    const goal = progress.ended.find((ended) => ended.region === region)
    const credentials = goal?.credentials ?? publishedCredentials(family.settings, region)
    const findings = new Findings(region.name)
    for (const cluster of (goal ?? listed).clusters.filter(({ targets }) => targets.length > 1)) {
      const planned = listings.filter(({ target }) => target.clusterId === cluster.clusterId)
      const isSuspect = credentials.some(
        ({ user }) =>
          hasSeveralIds(planned, user) || planned.some(({ users }) => lacksUser(users, user)),
      )
      if (!isSuspect) continue
      const latest = await sessions
        .get('user', cluster.targets)
        .then((session) => readListings(session, cluster.targets))
        .catch((error) => {
          progress.lastLoginError.set(region.name, error)
          throw error
        })
      reportSeveralIds(findings, cluster, latest, credentials)
    }
    progress.findings.push(...findings.all)
  }
}

/**
 * Returns the working Regions among these that must not stop while a user that the run has added lacks
 * keys. A failback waits for keys by itself, and `alternate` stops no Region that works.
 */
function regionsWaitingForKeys(run: Run, goals: readonly RegionGoal[]): RegionGoal[] {
  if (run.createdUsers.isEmpty || run.kind.rejoin || run.family.settings.alternate) return []
  return goals.filter(stopsWorkingRegion)
}

function loginsIn(
  { clusters }: RegionGoal,
  user: HsmUserRef,
  credentials: readonly Credential[],
): ClusterLogin[] {
  const credential = credentialFor([user], credentials)
  return credential ? clusters.map((cluster) => ({ cluster, credential })) : []
}

/** Lists a user's keys. A listing that fails counts as a failed probe. */
async function listKeys({ writer, progress }: Run, login: ClusterLogin): Promise<ClusterKeys> {
  const keys = await writer.listKeys(login.cluster, login.credential).catch((error) => {
    progress.lastLoginError.set(login.cluster.region, error)
    throw error
  })
  return { ...login, keys: keys.filter((key) => !isPublicKey(key)) }
}

/** Adds a finding if an added user lacks keys that it has on a clone, or on the cluster's other HSMs. */
async function reportMissingKeys(
  run: Run,
  { cluster, credential: { user }, keys }: ClusterKeys,
  listings: readonly ClusterKeys[],
): Promise<void> {
  const { kind, createdUsers, progress } = run
  const origin = createdUsers.originOf(cluster.clusterId, user)
  // Such a user has kept its ID, so any keys that it lacks were never synced.
  if (origin === 'copied' && keys.length > 0) {
    createdUsers.forget(cluster.clusterId, user)
    return
  }
  const where = formatCluster(cluster)
  const findings = new Findings(cluster.region)
  const onSomeHsms = keys.filter(({ isOnEveryHsm }) => !isOnEveryHsm)
  const onClones = listings.flatMap((clone) => subtractKeys(clone.keys, keys))
  const missing = await withoutDeletedKeys(
    run,
    distinctBy(onClones, ({ identity }) => identity),
  )
  // The key memory expects only a standby's user that has no key at all to be new. A failback's own
  // sync has decided on each key.
  const mayCountAsDeleted =
    origin === 'created' && !kind.rejoin && (cluster.role === 'source' || keys.length > 0)
  if (onSomeHsms.length > 0) {
    const message = new Message(
      `${user.name} lacks ${pluralize(onSomeHsms.length, 'key')} on some HSMs of ${where}`,
      keysDetail(onSomeHsms),
      'lockstep had to create the user there, and it may have got another ID.',
    )
    findings.add('error', 'KEYS_MISSING', message, ONE_ID_REMEDY)
  } else if (origin !== 'partly-created' && missing.length > 0) {
    const message = new Message(
      `${user.name} lacks ${pluralize(missing.length, 'key')} on ${where}`,
      keysDetail(missing),
      'That cluster lacked the user before this run.',
      mayCountAsDeleted && 'So a sync may take these keys for deleted ones, and needs --restore.',
    )
    if (mayCountAsDeleted) progress.keysToRestore.push(...missing.map(({ reference }) => reference))
    findings.add('error', 'KEYS_MISSING', message, { needs: 'keys' })
  }
  progress.findings.push(...findings.all)
}

/** Leaves out the keys whose deletion a Region's key memory has stored, since nobody misses those. */
async function withoutDeletedKeys({ family, regions }: Run, keys: TokenKey[]): Promise<TokenKey[]> {
  if (keys.length === 0) return keys
  const stored = await Promise.all(
    regions.map(({ region }) => family.keyMemories.read(region.state)),
  )
  const deleted = new Set(
    stored.flatMap(({ memory }) => [
      ...memory.deleted,
      ...memory.deletedElsewhere.flatMap((elsewhere) => elsewhere.keys),
    ]),
  )
  return keys.filter((key) => !deleted.has(keyHashOf(key)))
}
