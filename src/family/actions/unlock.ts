import { LockstepError } from '../../common/errors.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import { forceUnlock as removeLocks } from '../../locks/force-unlock.js'
import { readJournalState } from '../../rotation/history/status.js'
import { clusterIdsOf } from '../../rotation/record/pending-record.js'
import { clusterIdsIn } from '../members.js'
import type { Context, Services } from '../services/services.js'
import { learnLostIfStored } from './lost.js'
import { ask } from './run.js'

/** Whose locks to remove. */
export interface UnlockOptions {
  /** By default, it's any rotation of the family's clusters. */
  readonly rotationId?: RotationId | undefined
  /** Says in advance that the process which has the locks has stopped. */
  readonly confirmed?: boolean | undefined
}

/** Removes what a killed rotation left in the lock table, and returns those clusters. */
export const forceUnlock = async (
  context: Context<Services>,
  { rotationId, confirmed }: UnlockOptions,
): Promise<readonly ClusterId[]> => {
  const { settings, services } = context
  let clusterIds = clusterIdsIn(settings)
  if (clusterIds.length === 0 && rotationId !== undefined) {
    const state = await readJournalState(services.journals, rotationId)
    clusterIds = state === null ? [] : clusterIdsOf(state.record)
  }
  if (clusterIds.length === 0 && (settings.lock || rotationId === undefined)) {
    throw new LockstepError({ code: 'FLAG_MISSING', reason: 'settings', settings: ['source'] })
  }
  // This leaves out a table that is lost with its Region.
  if (settings.lock) await learnLostIfStored(context)
  await services.hasLockTable()
  return removeLocks(services.lockFinder, {
    rotationId: rotationId ?? null,
    clusterIds,
    confirm: async (lock) => (await ask(context, { about: 'unlock', ...lock }, confirmed)) === true,
  })
}
