import { parseResource } from '../aws/access.js'
import type { ClusterRef } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import { type HsmUserRef, type UserKey, userKey } from '../common/hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../common/ids.js'
import type { Schedule } from '../rotation/due.js'
import type { RotationFilter } from '../rotation/history/history.js'
import type { Scope } from '../rotation/record/scope.js'
import type { NewPasswordForm } from '../secrets/secret-form.js'
import type { StoreForm } from '../store/store-form.js'
import { requireSettings, type Settings } from './settings.js'

// The clusters, users and secrets that settings name.

/** The source, then the destinations, then the cold clones. */
export const clustersOf = ({
  source,
  destinations = [],
  cold = [],
}: Settings): readonly ClusterRef[] => [
  ...(source === undefined ? [] : [source]),
  ...destinations,
  ...cold,
]

/** The clusters that are cold whenever AWS lists them without HSMs. */
export const coldIdsIn = (settings: Settings): readonly ClusterId[] =>
  [settings, declaredIn(settings)].flatMap(({ cold = [] }) =>
    cold.map(({ clusterId }) => clusterId),
  )

/** The Regions that the settings give the clusters, the stores and the lock table. */
export const regionsUsedBy = (settings: Settings): readonly RegionName[] => {
  const { store, adminStore, lock } = settings
  const secrets = [store, adminStore].map((form) =>
    form?.kind === 'secretsmanager' ? parseResource(form.id) : null,
  )
  const all = [...clustersOf(settings), ...secrets, lock].flatMap((place) => place?.region ?? [])
  return [...new Set(all)] as RegionName[]
}

/** The IDs of `clustersOf`. */
export const clusterIdsIn = (settings: Settings): readonly ClusterId[] =>
  clustersOf(settings).map(({ clusterId }) => clusterId)

/** The family's Regions, as far as they are known without asking AWS. */
export const regionsIn = (settings: Settings): readonly string[] => {
  const clusters = [settings, declaredIn(settings)].flatMap(clustersOf)
  const named = clusters.map(({ region }) => region).filter((region) => region !== undefined)
  return [...new Set([...named, ...(settings.regions ?? [])])]
}

/** The users, as they are written in every output. */
export const userKeysIn = ({ users = [] }: Settings): readonly UserKey[] => users.map(userKey)

/** Where the admins' passwords are kept, and whose: the first admin's, then the second's. */
export const adminSecretsOf = ({
  adminStore: store,
  admins = [],
  secondAdmin,
}: Settings): { store: StoreForm; users: readonly UserKey[] } | null => {
  const first = admins[0]?.value
  if (store === undefined || first === undefined || secondAdmin === undefined) return null
  return { store, users: [first, secondAdmin].map(({ name }) => userKey({ type: 'CO', name })) }
}

/** The family's own settings, without overrides. They're empty if there is no family. */
export const declaredIn = (settings: Settings): Settings =>
  settings.name === undefined ? {} : (settings.declared ?? settings)

/**
 * The same as `clustersOf`, for an action that needs clusters.
 * @throws {LockstepError} `FLAG_MISSING`, `DUPLICATE_CLUSTER`
 */
export const requireClusters = (settings: Settings): readonly ClusterRef[] => {
  requireSettings(settings, 'source')
  const ids = clusterIdsIn(settings)
  const clusterId = ids.find((id, index) => ids.indexOf(id) < index)
  if (clusterId !== undefined) throw new LockstepError({ code: 'DUPLICATE_CLUSTER', clusterId })
  return clustersOf(settings)
}

/**
 * For an action on one user.
 * @throws {LockstepError} `FLAG_MISSING` unless there is exactly one
 */
export const requireOneUser = ({ users = [] }: Pick<Settings, 'users'>): HsmUserRef => {
  const [user] = users
  if (user === undefined) {
    throw new LockstepError({ code: 'FLAG_MISSING', reason: 'settings', settings: ['user'] })
  }
  if (users.length === 1) return user
  throw new LockstepError({ code: 'FLAG_MISSING', reason: 'one-user', users: users.map(userKey) })
}

/** Selects the family's rotations. Two families may have the same clusters and different users. */
export const filterOf = (settings: Settings, rotationId?: RotationId): RotationFilter => ({
  rotationId: rotationId ?? null,
  clusterIds: clusterIdsIn(settings),
  users: userKeysIn(settings),
})

/** The family, as far as it matters for when it's due. */
export const scheduleOf = (settings: Settings): Schedule => ({
  users: userKeysIn(settings),
  alternate: settings.alternate ?? false,
  clusterIds: clusterIdsIn(settings),
  everyMs: settings.everyMs ?? null,
})

/**
 * What a rotation in the store may change. Overrides replace a family's users and clusters for a
 * new rotation, but may also pick one of the family's own.
 */
export const scopeOf = (settings: Settings): Scope => {
  const both = [settings, declaredIn(settings)]
  return {
    family: settings.name ?? null,
    users: [...new Set(both.flatMap(userKeysIn))],
    clusters: [...new Set(both.flatMap(clustersOf))],
    alternate: settings.alternate ?? false,
  }
}

/** The variables that secrets come from. No program that lockstep starts may inherit them. */
export const secretVariablesOf = (settings: Settings): readonly string[] => {
  const { adminPasswords = [], newPasswords = [], currentPasswords = [], notify = [] } = settings
  const urls = notify.filter((form) => form.kind === 'webhook').map(({ url }) => url)
  const forms: readonly (NewPasswordForm | URL | undefined)[] = [
    ...[...adminPasswords, ...newPasswords, ...currentPasswords].map(({ value }) => value),
    ...urls,
    settings.storePassphrase,
    settings.storeIdentity,
    settings.notifySecret,
  ]
  const named = forms
    .filter((form) => form !== undefined && 'kind' in form)
    .filter((form) => form.kind === 'env')
  return [
    ...named.map(({ name }) => name),
    ...(settings.declared === undefined ? [] : secretVariablesOf(settings.declared)),
    PASSPHRASE_VARIABLE,
    // AWS's utility and libraries log in with these. An application that a hook starts would try an
    // outdated password.
    ...Object.keys(process.env).filter((name) => name.endsWith('CLOUDHSM_PIN')),
  ]
}

/** It has the passphrase of a file store itself, not where that comes from. */
export const PASSPHRASE_VARIABLE = 'LOCKSTEP_STORE_PASSPHRASE'
