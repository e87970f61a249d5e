// With `alternate`, a repair or failback sets only the user that applications get. So a cluster that
// was left out of the other user's rotation keeps that user's replaced password, which may have
// leaked. lockstep reports that, and leaves the cure to a rotation. It doesn't set the stored
// password, because that one may have leaked too.

import { Message } from '../../core/errors/errors.js'
import { type Cluster, formatCluster, hsmIdsOf } from '../../core/model/cluster.js'
import { canonicalUser, type HsmUserRef } from '../../core/model/hsm-user.js'
import type { Finding } from '../results/findings.js'
import { credentialFor, credentialsOf, verifiedCredentials } from '../secrets/credentials.js'
import type { FamilySettings } from '../settings/settings.js'
import type { Decision, RegionState } from '../state/document.js'
import { desiredGeneration, generationById, type History, hasCredential } from '../state/history.js'
import { historyOf, publishedCredentials, type Region } from './region.js'

/**
 * Returns a finding for each running cluster that has missed the last rotation of the inactive user.
 * It goes by the states alone. A cold cluster gets that user's password when it starts.
 */
export function findMissedRotations(
  settings: FamilySettings,
  regions: readonly Region[],
): Finding[] {
  if (!settings.alternate) return []
  const history = historyOf(regions)
  const active = credentialsOf(settings, desiredGeneration(history))
  const inactiveUser = settings.users.find((user) => !credentialFor([user], active))
  if (inactiveUser === undefined) return []

  return regions.flatMap((region) => {
    // A Region whose applications still get this user needs a resume or a repair first.
    const isInUse = credentialFor([inactiveUser], publishedCredentials(settings, region))
    if (isInUse) return []
    const { document } = region.state
    return region.clusters
      .filter(({ hsms }) => hsms.length > 0)
      .filter((cluster) => hasMissedRotation(settings, history, document, cluster, inactiveUser))
      .map((cluster) => missedRotationFinding(cluster, inactiveUser))
  })
}

/** Tells whether a cluster may have a password of this user that a rotation has replaced. */
function hasMissedRotation(
  settings: FamilySettings,
  history: History,
  state: RegionState,
  cluster: Cluster,
  user: HsmUserRef,
): boolean {
  const decisions = history.decisions.filter(
    ({ generation }) => generationById(history, generation)?.passwords[canonicalUser(user)],
  )
  const rotation = decisions.findLast(
    (decision) => decision.kind === 'rotate' && !wasCalledOff(history, decision, cluster),
  )
  if (rotation === undefined) return false
  const laterDecisions = decisions.slice(decisions.indexOf(rotation) + 1)

  const verified = verifiedCredentials(settings, state, cluster.clusterId)
  const credential = credentialFor([user], verified)
  if (credential)
    return ![rotation, ...laterDecisions].some(({ generation }) =>
      hasCredential(generationById(history, generation), credential),
    )
  // A cluster that is new, or has just started, needs a repair, which sets both users there.
  if (verified.length === 0) return false
  // A later change that failed leaves the password unknown, but doesn't bring an older one back.
  return rotation.endedAt === undefined || laterDecisions.length === 0
}

/**
 * Tells whether a rotation was meant to include a cluster, and was rolled back. If it hadn't got
 * there by then, as after a failed canary, the cluster hasn't missed it.
 */
function wasCalledOff({ decisions }: History, rotation: Decision, cluster: Cluster): boolean {
  const places = [cluster.region, ...hsmIdsOf([cluster])]
  if (places.some((place) => rotation.skipped?.includes(place))) return false
  const laterDecisions = decisions.slice(decisions.indexOf(rotation) + 1)
  return laterDecisions.some(({ generation }) => generation === rotation.previous)
}

function missedRotationFinding(cluster: Cluster, { name }: HsmUserRef): Finding {
  return {
    code: 'BEHIND',
    severity: 'error',
    region: cluster.region,
    message: new Message(
      `${formatCluster(cluster)} has missed a rotation of ${name}`,
      `So a password that was replaced elsewhere may still work there. Rotate once no application logs in as ${name}, which is the inactive user.`,
    ),
    remedy: null,
    needs: 'inactive-password',
  }
}
