import { LockstepError } from '../../common/errors.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import {
  type FailureFiles,
  failureKey,
  isClear,
  sameFailures,
} from '../failed-logins/failure-files.js'
import {
  type CountedTarget,
  type FailedLogins,
  type Failures,
  NO_FAILURES,
} from '../failed-logins/failures.js'
import type { LockItem } from './lock-item.js'
import type { LockTable } from './lock-table.js'

type Counted = LockItem['failedLogins']

/**
 * Each attempt fails only if another update succeeded, and a cluster has at most a few dozen at
 * once.
 */
const MAX_ATTEMPTS = 100

/**
 * Failed logins in the lock table, in the item of their cluster. The files get a copy for commands
 * without `lock`.
 */
export const sharedFailures = (
  table: Pick<LockTable, 'name' | 'get' | 'setFailedLogins'>,
  files: FailureFiles,
): FailedLogins => {
  /** Saves a read before each update. A write succeeds only if the table still has this text. */
  const lastSeen = new Map<ClusterId, Counted>()

  const fetch = async (clusterId: ClusterId): Promise<Counted> => {
    const counted = (await table.get(clusterId))?.failedLogins ?? null
    lastSeen.set(clusterId, counted)
    return counted
  }

  /**
   * If the table once had the file's count and has less now, a login from another host has
   * succeeded since.
   */
  const merge = async (
    user: HsmUserRef,
    target: CountedTarget,
    shared = NO_FAILURES,
  ): Promise<Failures> => {
    if (files.sharedIn(user, target) === table.name) return shared
    const own = await files.read(user, target)
    return {
      ...(own.refused > shared.refused ? own : shared),
      unanswered: Math.max(own.unanswered, shared.unanswered),
    }
  }

  /** Returns null if the table no longer has what was `seen`. */
  const tryUpdate = async (
    user: HsmUserRef,
    target: CountedTarget,
    change: (failures: Failures) => Failures,
    seen: Counted,
  ): Promise<Failures | null> => {
    const key = failureKey(user, target)
    const { [key]: before = NO_FAILURES, ...others } = seen?.counts ?? {}
    const after = change(await merge(user, target, before))
    if (sameFailures(before, after)) return after
    const counts = isClear(after) ? others : { ...others, [key]: after }
    const text = JSON.stringify(counts)
    if (!(await table.setFailedLogins(target.clusterId, text, seen?.text ?? null))) return null
    lastSeen.set(target.clusterId, { text, counts })
    return after
  }

  const updateTable = async (
    user: HsmUserRef,
    target: CountedTarget,
    change: (failures: Failures) => Failures,
  ) => {
    const { clusterId } = target
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
      let seen = lastSeen.get(clusterId)
      if (seen === undefined || attempt > 1) seen = await fetch(clusterId)
      const after = await tryUpdate(user, target, change, seen)
      if (after !== null) return after
    }
    throw new LockstepError({
      code: 'LOCKED',
      reason: 'keeps-changing',
      clusterId,
      table: table.name,
    })
  }

  return {
    read: async (user, target) =>
      merge(user, target, (await fetch(target.clusterId))?.counts[failureKey(user, target)]),
    async update(user, target, change) {
      const after = await updateTable(user, target, change).catch(async (error: unknown) => {
        await files.update(user, target, change)
        throw error
      })
      await files.update(user, target, () => after, table.name)
    },
  }
}
