// The advice after a failover. The Regions that work have the traffic now, so it names another
// change only if a failover can't help.

import { isColdOutside } from '../family/regions/status.js'
import {
  credentialsOf,
  hasAllCredentials,
  verifiedCredentials,
} from '../family/secrets/credentials.js'
import { desiredGeneration } from '../family/state/history.js'
import { type Advice, type FailoverAction, remedyThen } from './advice.js'
import {
  adviceForDrift,
  adviceForInactiveUser,
  adviseRepair,
  adviseRotation,
  adviseTypingCurrent,
  canRotate,
  usersWithoutPassword,
} from './change-advice.js'
import { adviceForColdCluster, adviseFailback } from './during-outage.js'
import type { AdviceInputs, FailoverFacts } from './facts.js'

/**
 * Advises how to complete a failover, or else the failback. Returns null if the failover is done
 * and no outage is recorded.
 */
export function adviceAfterFailover(inputs: AdviceInputs, failover: FailoverFacts): Advice | null {
  if (!failover.isDone) return adviseCompletingFailover(inputs, failover)
  return inputs.status.outage && (adviceForColdCluster(inputs) ?? adviseFailback(inputs))
}

function adviseCompletingFailover(inputs: AdviceInputs, failover: FailoverFacts): Advice {
  const { family, skip, unreachable, blockerRemedy } = inputs
  const { rerunFlags, startable } = failover
  if (new Set([...skip.regions, ...unreachable]).size === family.settings.regions.length)
    return { action: { type: 'none' }, reason: 'no-region-left' }

  const lost = [...new Set([...rerunFlags.lost, ...unreachable])]
  const start = rerunFlags.start.filter((name) => !lost.includes(name))
  const startsLastRegion = start.length > 0 && isColdOutside(inputs.status, [...lost, ...start])
  const action: FailoverAction = {
    type: 'dr failover',
    ...rerunFlags,
    lost,
    start,
    startsLastRegion,
  }
  if (unreachable.length > 0)
    return { action, reason: { type: 'if-also-lost', names: unreachable } }
  if (startable.length > 0) return { action, reason: { type: 'cold', names: startable } }

  const failOverAgain: Advice = { action, reason: 'failover-unfinished' }
  // After a signal, the Regions weren't read again, so a repair may have cured what they showed.
  if (family.io.signal.aborted) return failOverAgain
  return (
    adviceForDrift(inputs) ??
    adviceForUnknownPassword(inputs, failover) ??
    adviceForInactiveUser(inputs) ??
    adviceForUserWithoutKeys(inputs, failover) ??
    remedyThen(blockerRemedy, failOverAgain)
  )
}

/** Advises the repair that gives lockstep a user's password, which another failover wouldn't do. */
function adviceForUnknownPassword(inputs: AdviceInputs, failover: FailoverFacts): Advice | null {
  const { family, regions, history, blockerRemedy } = inputs
  const { settings } = family
  const [unknownUser] = usersWithoutPassword(inputs)
  const stored = credentialsOf(settings, desiredGeneration(history))
  // Nobody has to type a password that is in the state but not in its secret, or the other way round.
  if (unknownUser === undefined && stored.length > 0 && !blockerRemedy) {
    const hasEmptySecret = regions.some(({ secrets }) =>
      secrets.some(({ credential }) => !credential),
    )
    if ((failover.lacksPassword && hasEmptySecret) || !hasAllCredentials(settings, stored))
      return adviseRepair(inputs)
  }
  if (!failover.lacksPassword) return null
  // An emptied state lacks the password, but a repair finds it in a secret or in another state.
  if (unknownUser === undefined && inputs.refusing.length === 0) return adviseRepair(inputs)
  return adviseTypingCurrent(inputs, unknownUser ?? settings.users[0], 'password-unknown')
}

/**
 * Advises how to get keys for a user who can log in but lacks some. The other alternating user
 * probably owns them, and lockstep can share them if it has that user's password.
 */
function adviceForUserWithoutKeys(
  inputs: AdviceInputs,
  { newUserRemedy }: FailoverFacts,
): Advice | null {
  const { family, regions, skip, status, isAnyBroken } = inputs
  const hasUnshared = inputs.requiredChanges.some(({ needs }) => needs === 'keys')
  const keyless = status.regions
    .filter(
      ({ condition, clusters }) =>
        condition === 'without-keys' ||
        (hasUnshared && condition === 'works' && clusters.some(({ role }) => role === 'cold')),
    )
    .map(({ region }) => region)
  if (keyless.length === 0 || isAnyBroken) return null
  // With only one user, the keys can come from nowhere but the lost Region. The same goes for a new
  // user, who already has those that the other one could share.
  if (!family.settings.alternate || newUserRemedy)
    return remedyThen(newUserRemedy, adviceForColdCluster(inputs) ?? adviseFailback(inputs))
  const hasBothPasswords = regions
    .filter(({ name }) => keyless.includes(name))
    .every(({ clusters, state }) =>
      clusters.every(
        ({ clusterId }) =>
          verifiedCredentials(family.settings, state.document, clusterId).length > 1,
      ),
    )
  if (hasBothPasswords) {
    return {
      action: { type: 'keys sync', from: keyless, to: keyless, skip: skip.flagValues },
      reason: 'keys-unshared',
    }
  }
  return canRotate(inputs) ? adviseRotation(inputs, 'other-user-owns-keys') : null
}
