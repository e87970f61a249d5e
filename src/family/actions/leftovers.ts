import { LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { Summary } from '../../rotation/history/summary.js'
import { findRecords } from '../../rotation/record/record-store.js'
import { quietAtOf } from '../../rotation/record/scope.js'
import { removeRecord } from '../../rotation/remove-record.js'
import type { Store } from '../../store/store.js'
import { declaredIn, userKeysIn } from '../members.js'
import type { Context } from '../services/services.js'

// What each action does about the record of a rotation that has ended.

/**
 * Removes the records once they may be removed.
 * @param onWait is told the end of a wait, in UTC and ISO 8601. Without it, nothing is waited for.
 * @throws {LockstepError} `INTERRUPTED`, or a problem of the store
 */
const remove = async (
  { settings, services: { clock }, host: { signal }, recovery }: Context,
  store: Store,
  users: readonly UserKey[],
  onWait?: (until: string) => void,
): Promise<void> => {
  // The action may name fewer users than the rotation had.
  const named = [...users, ...userKeysIn(declaredIn(settings))]
  for (const { record, ending } of await findRecords(store, users)) {
    if (ending === null) continue
    const quietAt = quietAtOf(ending.record, clock.now())
    const leftMs = quietAt - clock.now().getTime()
    if (leftMs > 0) {
      if (onWait === undefined) continue
      const until = new Date(quietAt).toISOString()
      await recovery?.beforeQuietWait?.(until)
      onWait(until)
      await clock.wait(quietAt - clock.now().getTime(), signal)
      if (signal?.aborted)
        throw new LockstepError({ code: 'INTERRUPTED', reason: 'before-changes' })
    }
    await removeRecord({ store, clock }, record, named)
  }
}

/**
 * Before a new record is written: waits until the last rotation can't overwrite a password.
 * @throws {LockstepError} `INTERRUPTED`, or a problem of the store
 */
export const makeWay = (context: Context, store: Store, users: readonly UserKey[]): Promise<void> =>
  remove(context, store, users, (until) => context.notify({ code: 'AWAITS_LAST_ROTATION', until }))

/**
 * After an action's work. What is left can be removed by any later action, so neither an interrupt
 * nor a problem changes the result.
 * @param summary the result, for a host to show before a wait. Without it, nothing is waited for.
 */
export const cleanUp = async (
  context: Context,
  store: Store,
  users: readonly UserKey[],
  summary?: Summary,
): Promise<void> => {
  // An admin's run is followed by others, which a late command with the same password can't harm.
  const onWait =
    summary && !summary.ofAdmin
      ? (until: string) => context.host.emit?.({ type: 'done', summary, until })
      : undefined
  await remove(context, store, users, onWait).catch((error) => {
    if (!(error instanceof LockstepError)) throw error
    if (error.code !== 'INTERRUPTED')
      context.notify({ code: 'RECORD_LEFT', problem: error.problem })
  })
}
