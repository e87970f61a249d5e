// `admin-state` is the separate state in which `rotate admin` keeps the two admins' passwords.
// Other commands read it to find out how to log in as an admin.
import { LockstepError, Message } from '../../common/errors.js'
import { canonicalUser, type HsmUserRef } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Credential } from '../../common/password.js'
import type { Secret } from '../../common/secret.js'
import type { AdminCluster } from '../../family/admin-passwords.js'
import type { OpenFamily } from '../../family/family.js'
import { type RegionState, userRecord } from '../../state/document.js'
import { generationById } from '../../state/history.js'
import type { StoredState } from '../../state/stored-state.js'
import { readState } from '../region.js'

/**
 * A cluster with the state that the run works on. For `rotate admin`, that state is `admin-state`.
 */
export interface ClusterWithState extends AdminCluster {
  readonly state: StoredState | null
}

/** An admin's login. A typed password may be tried even if an earlier run saw it refused. */
export interface AdminCredential extends Credential {
  readonly isTyped?: boolean
}

/**
 * Returns `family.admins`, the family as `rotate admin` sees it.
 * @throws {LockstepError} `SETTINGS_INVALID` unless the family has `admin-state`
 */
export function requireAdmins({ admins, settings }: OpenFamily): OpenFamily {
  if (admins) return admins
  throw new LockstepError(
    'SETTINGS_INVALID',
    new Message(
      `${settings.name} has no second-admin and admin-state`,
      `Two admins change each other's passwords, which lockstep keeps in a state of their own.`,
    ),
    `In lockstep.yaml, add "second-admin: admin2" and "admin-state: ${settings.state.kind}:hsm-admin/${settings.name}/state".`,
  )
}

/**
 * Reads a Region's `admin-state` before an admin's login, and checks that a refusal could be
 * written to it. Call this again for each login: a run that changes users has no lease on
 * `admin-state`, so `rotate admin` may be changing it at the same time.
 * @returns null if the family has no `admin-state`. To avoid blocking a failover, also null if the
 *   state is damaged, or if it can't be used and `--admin-password` names this cluster.
 */
export async function readAdminState(
  family: OpenFamily,
  cluster: ClusterWithState,
): Promise<StoredState | null> {
  if (family.admins === null) return null
  if (family.settings.stateName === 'admin-state') return cluster.state
  try {
    const state = await readState(family.admins, cluster.region)
    await state.requireWritable()
    return state.damage ? null : state
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    if (family.adminPasswords.wasGiven(cluster.clusterId)) return null
    throw error.withRemedy(
      `To make a change without admin-state, add --admin-password ${cluster.clusterId}=prompt.`,
    )
  }
}

/**
 * Yields the admin logins to try on a cluster, the most trusted first:
 * 1. the password that `--admin-password` gives for this particular cluster
 * 2. the passwords that `admin-state` records for the cluster
 * 3. `admin-password`, which is read or prompted for only if the caller gets that far
 */
export async function* adminCredentials(
  family: OpenFamily,
  cluster: AdminCluster,
  adminState: StoredState | null,
): AsyncGenerator<AdminCredential> {
  const { admin: user, clusterId } = cluster
  const { admins } = family
  const isTyped = family.adminPasswords.isTyped(cluster)
  if (family.adminPasswords.wasGiven(clusterId))
    yield { user, password: await family.adminPasswords.read(cluster), isTyped }
  if (admins && adminState)
    yield* knownCredentials(adminState.document, clusterId, admins.settings.users)
  yield { user, password: await family.adminPasswords.read(cluster), isTyped }
}

/** Returns the logins that a state records for these admins on a cluster. */
function knownCredentials(
  state: RegionState,
  clusterId: ClusterId,
  admins: readonly HsmUserRef[],
): Credential[] {
  return admins.flatMap((user) => {
    const { generation } = userRecord(state, clusterId, user)
    const password = generationById(state, generation)?.passwords[canonicalUser(user)]
    return password === undefined ? [] : [{ user, password }]
  })
}

/** Returns the most trusted of `adminCredentials`, without trying it. */
export async function firstAdminCredential(
  family: OpenFamily,
  cluster: AdminCluster,
  adminState: StoredState | null,
): Promise<Credential> {
  const { value } = await adminCredentials(family, cluster, adminState).next()
  return value
}

/**
 * Returns the first admin password to try on a cluster, followed by every password in
 * `admin-state`.
 */
export async function readAdminPasswords(
  family: OpenFamily,
  cluster: AdminCluster,
  adminState: StoredState | null,
): Promise<Secret[]> {
  const { password } = await firstAdminCredential(family, cluster, adminState)
  const generations = adminState?.document.generations ?? []
  return [password, ...generations.flatMap(({ passwords }) => Object.values(passwords))]
}
