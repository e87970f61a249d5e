import { hasCode, LockstepError } from '../../common/errors.js'
import { sameName, sameUser, type UserKey, userName, userOfKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { type HeldLock, releaseOnError } from '../../locks/cluster-lock.js'
import type { FailedLogins } from '../../locks/failed-logins/failures.js'
import {
  certainOn,
  currentOf,
  openProblem,
  readStoredAdmins,
  type StoredAdmins,
} from '../../rotation/admins/stored-admins.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import { lastSetAt } from '../../rotation/record/skips.js'
import { storesOverlap } from '../../store/overlap.js'
import type { Store } from '../../store/store.js'
import { adminSecretsOf, declaredIn, userKeysIn } from '../members.js'
import type { Context, StoreUse } from '../services/services.js'
import { requireSettings, type Settings } from '../settings.js'

/** The locks of the clusters, and the counts of failed logins. */
export type Locking = Pick<RotationPorts, 'locks' | 'failedLogins'>

/** Who logs in to each cluster during one run. */
export interface AdminLogins extends Pick<RotationPorts, 'adminOf'> {
  readonly names: readonly string[]
  /** Returns what the run must use instead, so that `adminOf` is up to date once it has the lock. */
  follow(locking: Locking): Locking
}

/** The admins' store, and what it said when it was last read. */
export class AdminStore {
  private constructor(
    private readonly context: Context,
    readonly store: Store,
    public admins: StoredAdmins,
  ) {}

  /** @throws {LockstepError} as `requireAdmins`, and the problems of the store */
  static async open(context: Context, use: Omit<StoreUse, 'users'>): Promise<AdminStore> {
    const { settings, services } = context
    const users = requireAdmins(settings)
    const opened = await services.openStore({ ...use, ...OF_ADMINS, users })
    const store = await services.storeForChange(opened, users, 'admins')
    return new AdminStore(context, store, await readStoredAdmins(store, users))
  }

  /** Opens it only for reading. It returns null while the settings' passwords count instead. */
  static async find(context: Context, use: Partial<StoreUse> = {}): Promise<AdminStore | null> {
    if (context.settings.adminStore === undefined) return null
    try {
      const found = await AdminStore.open(context, { ...use, mayCreate: false, onlyReads: true })
      return currentOf(found.admins[0]) === null ? null : found
    } catch (error) {
      // The first rotation creates a file, but no secret.
      if (context.settings.adminStore.kind === 'file' && hasCode(error, 'STORE_MISSING'))
        return null
      throw error
    }
  }

  /** Reads both admins again. */
  async refresh(): Promise<StoredAdmins> {
    this.admins = await readStoredAdmins(
      this.store,
      this.admins.map(({ user }) => user),
    )
    return this.admins
  }

  /** An admin whose password on a cluster is certain, or null. */
  loginOn(clusterId: ClusterId, except?: UserKey) {
    // In a promoted replica, an open record may lack the last clusters that were written.
    const admins = this.admins.filter(({ user }) => user !== except)
    for (const admin of admins[0]?.open ? admins.toReversed() : admins) {
      const password = certainOn(admin, clusterId)
      if (password !== null) return { user: userOfKey(admin.user), password }
    }
    return null
  }

  /** The logins of a run. @param except the admin that the run changes */
  logins(clusterIds: readonly ClusterId[], except?: UserKey): AdminLogins {
    const names = clusterIds.map((clusterId) => this.loginOn(clusterId, except)?.user.name)
    return {
      names: [...new Set(names)].filter((name) => name !== undefined),
      follow: (locking) => this.follow(locking),
      adminOf: (clusterId) => {
        const login = this.loginOn(clusterId, except)
        if (login !== null) return login
        const needsFailback = this.context.services.lost.size > 0
        const open = except === undefined ? openProblem(this.admins, needsFailback) : null
        throw new LockstepError(open ?? { code: 'ADMINS_BEHIND', clusterId })
      },
    }
  }

  /** Implements `AdminLogins.follow`. A job may wait for the lock while the admins are rotated. */
  follow({ locks, failedLogins }: Locking): Locking {
    const refreshed = async (lock: HeldLock) => {
      await releaseOnError(lock, () => this.refresh())
      return lock
    }
    return {
      locks: {
        acquire: (...request) => locks.acquire(...request).then(refreshed),
        acquireForCheck: (clusterIds) => locks.acquireForCheck(clusterIds).then(refreshed),
      },
      failedLogins: this.sinceLastSet(failedLogins),
    }
  }

  /** Leaves out an admin's refused logins if any host has set its password there since. */
  sinceLastSet(failedLogins: FailedLogins): FailedLogins {
    return {
      ownRefusals: failedLogins.ownRefusals,
      update: (...change) => failedLogins.update(...change),
      read: async (user, target) => {
        const failures = await failedLogins.read(user, target)
        const admin = this.admins.find((known) => sameUser(userOfKey(known.user), user))
        const setAt = new Date(lastSetAt(admin?.ending ?? null, target.clusterId) ?? 0)
        const isOutdated = failures.refusedAt !== null && new Date(failures.refusedAt) < setAt
        // A time in the future would let every run try again.
        if (!isOutdated || setAt > this.context.services.clock.now()) return failures
        return { ...failures, refused: 0, refusedAt: null }
      },
    }
  }
}

/** How the admins' store is always opened. A claim there only puts that admin in doubt. */
export const OF_ADMINS = { of: 'admins', alternate: false, reportsClaims: true } as const

/**
 * Returns the first admin and the second.
 * @throws {LockstepError} `FLAG_MISSING`, `BAD_ADMINS`
 */
export const requireAdmins = (settings: Settings): readonly UserKey[] => {
  requireSettings(settings, 'admins', 'secondAdmin', 'adminStore')
  const { admins, secondAdmin, adminStore, store, name = '' } = settings
  const users = adminSecretsOf(settings)?.users ?? []
  const isAdmin = (user: UserKey) => users.some((own) => sameName(userName(own), userName(user)))
  const names = { family: name, users: [...users, ...userKeysIn(settings)] }
  const faults = [
    ['several-admins', admins.length !== 1 || admins[0]?.cluster !== null],
    ['same-admin', admins.some(({ value }) => sameUser(value, secondAdmin))],
    ['is-user', userKeysIn(settings).some(isAdmin)],
    ['same-store', store !== undefined && storesOverlap(store, adminStore, names)],
    ['one-secret', adminStore.kind === 'secretsmanager' && !adminStore.id.includes('{user}')],
  ] as const
  const [reason] = faults.find(([, applies]) => applies) ?? []
  if (reason !== undefined) throw new LockstepError({ code: 'BAD_ADMINS', reason })
  return users
}

/** The context of a rotation of this admin. */
export const asOnlyUser = (context: Context, user: UserKey): Context => {
  const own = { users: [userOfKey(user)], alternate: false, createMissing: true, bakeMs: 0 }
  const declared = { ...declaredIn(context.settings), ...own }
  return { ...context, settings: { ...context.settings, ...own, declared, newPasswords: [] } }
}
