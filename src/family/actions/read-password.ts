import { type HsmUserRef, type UserKey, userKey, userOfKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { type AdminPassword, passwordAt } from '../../rotation/admins/history.js'
import { readStoredAdmin } from '../../rotation/admins/stored-admins.js'
import {
  type ClusterPassword,
  findClusterPassword,
} from '../../rotation/passwords/cluster-passwords.js'
import { findRecords } from '../../rotation/record/record-store.js'
import { findPassword, type StoredPassword } from '../../store/copy-password.js'
import { findSharedSecret } from '../../store/shared-secret.js'
import type { Label } from '../../store/store.js'
import { OF_ADMINS } from '../inputs/admin-store.js'
import { clustersOf, declaredIn, requireOneUser, userKeysIn } from '../members.js'
import type { Context } from '../services/services.js'
import { requireSettings } from '../settings.js'
import { learnLost } from './lost.js'

/** Whose password to read. */
interface PasswordOwner {
  /**
   * If two users alternate, their secret has now one's password, now the other's. With this, the
   * other's is the error `NOT_IN_STORE`.
   */
  readonly owner?: HsmUserRef | undefined
}

/** Which of a user's passwords to read. */
export interface PasswordOptions extends PasswordOwner {
  /** The default is `current`. */
  readonly label?: Label | undefined
}

/** Which of the passwords that a cluster may have to read. */
export interface ClusterPasswordOptions extends PasswordOwner {
  readonly clusterId: ClusterId
  /** It's counted from 1, which is the default. */
  readonly candidate?: number | undefined
}

/** Reads a password of the family's one user, or of the one in use, from the store. */
export const readPassword = async (
  context: Context,
  options: PasswordOptions,
): Promise<StoredPassword> => {
  const { store, request } = await openSecret(context, options)
  const clusters = clustersOf(declaredIn(context.settings))
  const found = await findPassword(store, {
    ...request,
    label: options.label ?? 'current',
    clusters,
  })
  if (!found.isBeingReplaced) return found
  // After a rollback, the pending password may only await its removal. A damaged record can't tell.
  const records = await findRecords(store, [request.secret]).catch(() => [])
  return { ...found, isBeingReplaced: records.every(({ ending }) => ending === null) }
}

/** Reads the password that a cluster has, also if it's behind. */
export const readClusterPassword = async (
  context: Context,
  options: ClusterPasswordOptions,
): Promise<ClusterPassword> => {
  const { store, request } = await openSecret(context, options)
  const { clusterId, candidate = 1 } = options
  return findClusterPassword(store, { ...request, clusterId, candidate })
}

/** Which password of an admin to read. */
export interface AdminPasswordOptions {
  /** The default is the first admin. */
  readonly owner?: HsmUserRef | undefined
  /** When it was current. The default is now. */
  readonly at?: Date | undefined
}

/** Reads a password from the admins' store. `isBeingReplaced` says that HSMs may have a newer one. */
export const readAdminPassword = async (
  context: Context,
  { owner = context.settings.admins?.[0]?.value, at }: AdminPasswordOptions,
): Promise<AdminPassword & { readonly isBeingReplaced: boolean }> => {
  const { settings, services } = context
  requireSettings(settings, 'adminStore')
  const user = userKey({ ...requireOneUser({ users: owner ? [owner] : [] }), type: 'CO' })
  const use = { ...OF_ADMINS, users: [user], mayCreate: false, onlyReads: true }
  const store = await services.openStore(use)
  await learnLost(context, store, [user])
  const admin = await readStoredAdmin(store, user)
  const found = passwordAt(admin, at)
  return { ...found, isBeingReplaced: found.until === null && admin.open !== null }
}

const openSecret = async (context: Context, { owner }: PasswordOwner) => {
  const { settings, services } = context
  // In a family whose users alternate, its first user names the secret, whatever overrides it.
  const isPair = settings.alternate && settings.name !== undefined
  const users = userKeysIn(isPair ? declaredIn(settings) : settings)
  if (users.length > 1 && !settings.alternate) requireOneUser(settings)
  const store = await services.openStore({ users, mayCreate: false, onlyReads: true })
  const onlyStored = async (): Promise<UserKey> =>
    userKey(requireOneUser({ users: (await store.users()).map(userOfKey) }))
  const shared = users.length === 0 ? null : await findSharedSecret(store, users.slice(0, 1), users)
  const secret = shared?.user ?? users[0] ?? (await onlyStored())
  await learnLost(context, store, [secret])
  return { store, request: { secret, wanted: owner && userKey(owner) } }
}
