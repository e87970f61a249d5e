// What an admin's login needs to know about its command and its cluster.

import type { Io } from '../../core/io/io.js'
import { hsmIdsOf } from '../../core/model/cluster.js'
import type { HsmUserRef } from '../../core/model/hsm-user.js'
import { Skip } from '../../core/model/skip.js'
import type { Target } from '../../hsm/api/target.js'
import { chooseUtility } from '../../hsm/client-config/installation.js'
import type { AdminCluster, AdminPasswords } from '../context/admin-passwords.js'
import type { FamilyContext } from '../context/family.js'
import type { StoredState } from '../state/stored-state.js'
import type { CommandScope } from './user-steps.js'

/** The command for which an admin logs in. */
export interface AdminScope extends CommandScope {
  readonly io: Io
  readonly adminPasswords: AdminPasswords
  /** The family's `adminContext`, or null if this login doesn't use `admin-state`. */
  readonly adminContext: FamilyContext | null
  /** Whether `--retry` allows one more try of a password that an earlier run saw refused. */
  readonly retry: boolean
  /** Runs before each of the admin's logins, and can prevent it by throwing. */
  beforeLogin?(target: Target, admin: HsmUserRef): Promise<void>
}

/** A cluster on which an admin logs in. It needn't belong to a family. */
export interface AdminLoginCluster extends AdminCluster {
  readonly targets: readonly Target[]
  /** The state that the run works on, if any. For `rotate admin`, that is `admin-state`. */
  readonly state: StoredState | null
}

/**
 * Returns the scope for an admin's login on one cluster of a family. Its `skip` has what the run
 * leaves out, so that suggested commands skip the same: the Regions whose clusters weren't listed,
 * and the cluster's HSMs that aren't in `targets`.
 */
export function adminScopeOf(
  family: FamilyContext,
  { clusterId, targets }: AdminLoginCluster,
  retry = false,
): AdminScope {
  const { settings, io, adminPasswords, adminContext } = family
  const listedClusters = family.seenClusters()
  const regions = new Set(settings.members.map(({ region }) => region))
  const matchingClusters = listedClusters.filter((cluster) => cluster.clusterId === clusterId)
  const skip = new Skip(
    [...regions].filter((region) => !listedClusters.some((cluster) => cluster.region === region)),
    hsmIdsOf(matchingClusters).filter((hsmId) => !hsmIdsOf(targets).includes(hsmId)),
  )
  const utility = chooseUtility(settings, matchingClusters)
  const command = family.command.bind(family)
  return { family, io, adminPasswords, adminContext, retry, utility, skip, command }
}
