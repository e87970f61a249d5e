import { LockstepError } from '../../common/errors.js'
import { override } from '../../common/override.js'
import type { Secret } from '../../common/secret.js'
import type { Store } from '../../store/store.js'
import { requireUsers } from '../actions/plan.js'
import { clustersOf } from '../members.js'
import type { Context, RotationServices, StoreUse } from '../services/services.js'
import { requireSettings, type Settings } from '../settings.js'

/** @throws {LockstepError} `FLAG_MISSING`, `REGIONS_NOT_NAMED` */
export const requireRecoverable = (settings: Settings): void => {
  requireSettings(settings, 'source', 'users', 'admins', 'store')
  requireUsers(settings)
  if (clustersOf(settings).some(({ region }) => region === undefined))
    throw new LockstepError({ code: 'REGIONS_NOT_NAMED' })
}

/**
 * The context of a recovery's actions.
 * @throws {LockstepError} `FLAG_MISSING`, `REGIONS_NOT_NAMED`
 */
export const recoveryContext = (context: Context): Context => {
  const { settings, services } = context
  requireRecoverable(settings)

  // Otherwise `retry` would let each action repeat a login that has failed in the one before.
  const ownRefusals = new Set<string>()
  const openLocks: RotationServices['openLocks'] = async (utility) => {
    const { locks, failedLogins } = await services.openLocks(utility)
    // A host in the lost Region may have a lease, with or without a record.
    const acquire: typeof locks.acquire = (ids, rotationId) =>
      locks.acquire(ids, rotationId, async () => 'break')
    return {
      failedLogins: override(failedLogins, { ownRefusals }),
      locks: override(locks, { acquire }),
    }
  }
  return {
    ...context,
    settings: { ...settings, bakeMs: 0 },
    // No scheduler repeats a recovery's check.
    services: override(services, {
      ...askingOnce(services),
      openLocks,
      requireLastingState: () => undefined,
    }),
    recovery: {},
  }
}

/** Each action would ask again for the admin's password, and for the key of a file. */
const askingOnce = (
  services: RotationServices,
): Pick<RotationServices, 'secrets' | 'openStore'> => {
  const fetched = new Map<string, Secret>()
  const documents = new Map<StoreUse['of'], Store>()
  return {
    secrets: {
      async resolve(form, purpose) {
        const key = JSON.stringify([form, purpose])
        const secret = fetched.get(key) ?? (await services.secrets.resolve(form, purpose))
        fetched.set(key, secret)
        return secret
      },
    },
    async openStore(use) {
      // The store's own warning would advise the repair that is about to run.
      const store =
        documents.get(use.of) ?? (await services.openStore({ ...use, reportsClaims: true }))
      // A store in Secrets Manager stays with the primary that it has found.
      if (store.copiesOf === undefined) documents.set(use.of, store)
      return store
    },
  }
}
