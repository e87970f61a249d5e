// `admin-state` is the separate state in which `rotate admin` keeps the two admins' passwords.
// Other commands read it to find out how to log in as an admin.

import {
  catchExpected,
  LockstepError,
  Message,
  throwIfInterrupted,
  withoutErrors,
} from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Credential } from '../../core/model/password.js'
import type { Secret } from '../../core/text/secret.js'
import type { AdminCluster, AdminCredential } from '../context/admin-passwords.js'
import type { FamilyContext } from '../context/family.js'
import { verifiedCredentials } from '../secrets/credentials.js'
import type { RegionState } from '../state/document.js'
import type { StoredState } from '../state/stored-state.js'
import type { AdminLoginCluster, AdminScope } from './admin-scope.js'

/** Where a command gets the admins' passwords from. A `FamilyContext` has both. */
type AdminSources = Pick<AdminScope, 'adminContext' | 'adminPasswords'>

/**
 * Returns `family.adminContext`, the family as `rotate admin` sees it.
 * @throws {LockstepError} `SETTINGS_INVALID` unless the family has `admin-state`
 */
export function requireAdmins({ adminContext, settings }: FamilyContext): FamilyContext {
  if (adminContext) return adminContext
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
  { family, adminContext, adminPasswords }: AdminScope,
  cluster: AdminLoginCluster,
): Promise<StoredState | null> {
  if (adminContext === null) return null
  // `rotate admin` works on this state, and has its lease.
  if (adminContext === family) return cluster.state
  try {
    const state = await adminContext.states.readEvenIfDamaged(cluster.region)
    await state.requireWritable()
    return state.damage ? null : state
  } catch (error) {
    if (!(error instanceof LockstepError) || adminContext.states.isForeign(cluster.region))
      throw error
    if (adminPasswords.hasFlagFor(cluster.clusterId)) return null
    throw error.appendRemedy(
      `To make a change without admin-state, add --admin-password ${cluster.clusterId}=prompt.`,
    )
  }
}

/**
 * Reads `admin-state` in these Regions, whose clusters must have been listed. Returns the states that
 * could be read, and the first error. A family without `admin-state` has neither.
 * @throws {LockstepError} `INTERRUPTED`
 */
export async function readAdminDocuments(
  { adminContext, io }: FamilyContext,
  regions: readonly RegionName[],
): Promise<{ documents: RegionState[]; error: LockstepError | null }> {
  if (adminContext === null) return { documents: [], error: null }
  const states = await Promise.all(
    regions.map((region) => catchExpected(adminContext.states.read(region))),
  )
  throwIfInterrupted(io.signal)
  return {
    documents: withoutErrors(states).map(({ document }) => document),
    error: states.find((state) => state instanceof LockstepError) ?? null,
  }
}

/**
 * Yields the credentials to try on a cluster, the most trusted first:
 * 1. the password that `--admin-password` gives for this particular cluster
 * 2. the passwords that `admin-state` records for the cluster
 * 3. `admin-password`, which is read or prompted for only if the caller gets that far
 */
export async function* adminCredentials(
  { adminContext, adminPasswords }: AdminSources,
  cluster: AdminCluster,
  adminState: StoredState | null,
): AsyncGenerator<AdminCredential> {
  const { admin: user, clusterId } = cluster
  const isTyped = adminPasswords.isTyped(cluster)
  if (adminPasswords.hasFlagFor(clusterId))
    yield { user, password: await adminPasswords.read(cluster), isTyped }
  if (adminContext && adminState) {
    for (const credential of verifiedCredentials(
      adminContext.settings,
      adminState.document,
      clusterId,
    ))
      yield { ...credential, isTyped: false }
  }
  yield { user, password: await adminPasswords.read(cluster), isTyped }
}

/** Returns the most trusted of `adminCredentials`, without trying it. */
export async function firstAdminCredential(
  sources: AdminSources,
  cluster: AdminCluster,
  adminState: StoredState | null,
): Promise<Credential> {
  const { value } = await adminCredentials(sources, cluster, adminState).next()
  return value
}

/**
 * Returns the first admin password to try on a cluster, followed by every password in
 * `admin-state`.
 */
export async function readAdminPasswords(
  sources: AdminSources,
  cluster: AdminCluster,
  adminState: StoredState | null,
): Promise<Secret[]> {
  const { password } = await firstAdminCredential(sources, cluster, adminState)
  const generations = adminState?.document.generations ?? []
  return [password, ...generations.flatMap(({ passwords }) => Object.values(passwords))]
}

/**
 * Checks that none of the users' passwords is an admin's. The prompts follow each other, so it's
 * easy to type the admin's password for a user. The state or the user's applications would then
 * have that password.
 * @throws {LockstepError} `PASSWORD_UNUSABLE`
 */
export function requireNoAdminPassword(
  credentials: readonly Credential[],
  adminPasswords: readonly Secret[],
): void {
  const mistaken = credentials.find(({ password }) =>
    adminPasswords.some((adminPassword) => adminPassword.equals(password)),
  )
  if (mistaken === undefined) return
  throw new LockstepError(
    'PASSWORD_UNUSABLE',
    `you gave the admin's password for ${mistaken.user.name}`,
    "Run this again with the user's own password. If the two really are the same, rotate without giving the current one.",
  )
}
