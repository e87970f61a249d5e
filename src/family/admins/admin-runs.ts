import { hasCode, LockstepError } from '../../common/errors.js'
import { findUser, type UserKey, userOfKey } from '../../common/hsm-user.js'
import { historyOf } from '../../rotation/admins/history.js'
import {
  otherAdmin,
  type StoredAdmin,
  type StoredAdmins,
} from '../../rotation/admins/stored-admins.js'
import type { TargetState } from '../../rotation/engine/target-states.js'
import { summarize } from '../../rotation/history/summary.js'
import { changeState, type StateChange } from '../../rotation/record/behind.js'
import { clusterIdsOf, type PendingRecord } from '../../rotation/record/pending-record.js'
import { requireFit } from '../../rotation/record/scope.js'
import { hasMfa, hasQuorumKey } from '../../rotation/steps/eligibility.js'
import { continueOrCancel, takeOverRotation } from '../actions/resume.js'
import { type RotateOptions, startWith, type Work } from '../actions/rotate.js'
import { type RotationResult, type RunOptions, resultOf } from '../actions/run.js'
import type { AdminStore } from '../inputs/admin-store.js'
import { asOnlyUser } from '../inputs/admin-store.js'
import { clusterIdsIn, scopeOf } from '../members.js'
import type { Context } from '../services/services.js'

// An admin is changed by an ordinary rotation or repair, in which it's the family's only user.

/** A new rotation or repair of one admin. Without `consent`, it was given before. */
interface AdminWork extends Pick<Work, 'repair' | 'logins' | 'consent'> {
  readonly user: UserKey
}

/** Starts a change of one admin through the other. */
export const changeAdmin = async (
  context: Context,
  stored: AdminStore,
  options: RotateOptions,
  { user, repair, logins, consent }: AdminWork,
): Promise<RotationResult> => {
  const planned = stored.admins
  const by = otherAdmin(planned, user).user
  const announce = () => context.notify({ code: 'CHANGING_ADMIN', user, by, isRepair: repair })
  if (consent === undefined) announce()
  const work: Work = {
    repair,
    ofAdmin: true,
    store: stored.store,
    logins: logins ?? stored.logins(clusterIdsIn(context.settings), user),
    forms: {
      next: new Map(repair ? [] : [[user, { kind: 'generate' }]]),
      current: new Map(),
      fallback: new Map(),
    },
    checkMore: async (targets) => refuseKeys(planned, targets),
    consent: async (preview) => {
      const answer = consent === undefined || (await consent(preview))
      if (answer !== true) return answer
      const now = await requireUnchanged(stored, planned)
      // Backups need the password that is about to lose its label.
      const history = historyOf(otherAdmin(now, by))
      await changeAdminState(context, stored, user, { history })
      if (consent !== undefined) announce()
      return true
    },
  }
  const own = { ...options, noRollback: true }
  return resultOf(await startWith(asOnlyUser(context, user), own, work))
}

/**
 * Without a lock table, two hosts could otherwise change both admins at once.
 * @throws {LockstepError} `TAKEN_OVER` if a run has begun or ended since that reading
 */
export const requireUnchanged = async (stored: AdminStore, before: StoredAdmins) => {
  const runsOf = (admins: StoredAdmins) =>
    JSON.stringify(admins.map(({ open, ending }) => [open, ending?.record.rotationId]))
  const now = await stored.refresh()
  if (runsOf(now) === runsOf(before)) return now
  throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
}

const refuseKeys = (admins: StoredAdmins, targets: readonly TargetState[]): void => {
  for (const { target, inspection } of targets) {
    for (const { user } of admins) {
      const row = findUser(inspection?.users ?? [], userOfKey(user))
      if (row === undefined || !(hasMfa(row) || hasQuorumKey(row))) continue
      const key = hasMfa(row) ? 'mfa' : 'quorum'
      throw new LockstepError({ code: 'ADMIN_HAS_KEY', user, clusterId: target.clusterId, key })
    }
  }
}

/** Changes the state of an admin's secret, unless a run has begun or ended since `stored` was read. */
export const changeAdminState = (
  { settings, services: { uuid, clock } }: Context,
  stored: AdminStore,
  user: UserKey,
  change: Pick<StateChange, 'change' | 'history'>,
): Promise<void> => {
  const { store, admins } = stored
  const guard = () => requireUnchanged(stored, admins)
  // An earlier run of this action may have left its own write guard.
  store.guardWrites?.(async () => {})
  const subjects = { users: [user], clusterIds: clusterIdsIn(settings) }
  return changeState({ store, uuid, clock }, subjects, user, { ...change, guard })
}

/**
 * Continues the open rotation or repair of one admin.
 * @throws {LockstepError} `ADMIN_RECORD_UNUSABLE`
 */
export const continueAdmin = async (
  family: Context,
  stored: AdminStore,
  options: RunOptions,
  admin: StoredAdmin,
): Promise<RotationResult> => {
  const { user } = admin
  const context = asOnlyUser(family, user)
  const record = usableRecordOf(family, admin)
  if (record === null) throw new LockstepError({ code: 'ADMIN_RECORD_UNUSABLE', user })
  const scope = scopeOf(context.settings)
  await context.services.adopt(record, scope)
  const by = otherAdmin(stored.admins, user).user
  if (!options.dryRun) context.notify({ code: 'CHANGING_ADMIN', user, by, isRepair: record.repair })
  const adminLogins = stored.logins(clusterIdsOf(record), user)
  return continueOrCancel({ command: 'resume', repair: record.repair }, async (command) => {
    const rotation = { command, record, scope, store: stored.store, adminLogins }
    return { summary: summarize(await takeOverRotation(context, options, rotation)), preview: null }
  })
}

const usableRecordOf = (family: Context, { user, open }: StoredAdmin): PendingRecord | null => {
  const { settings, services } = asOnlyUser(family, user)
  if (open === 'damaged' || !open?.ofAdmin) return null
  try {
    requireFit(open, scopeOf(settings), services.clock.now())
    return open
  } catch (error) {
    if (hasCode(error, 'RECORD_DOES_NOT_FIT', 'RECORD_DAMAGED')) return null
    throw error
  }
}

/** The admins whose open record is of this kind. The second comes first, as it's changed first. */
export const openIn = (
  context: Context,
  { admins }: AdminStore,
  kind: 'rotation' | 'repair' | 'unusable',
): readonly StoredAdmin[] => {
  const kindOf = (admin: StoredAdmin) => {
    const record = usableRecordOf(context, admin)
    if (record === null) return 'unusable'
    return record.repair ? 'repair' : 'rotation'
  }
  return admins.filter((admin) => admin.open !== null && kindOf(admin) === kind).reverse()
}

/** Whether a run has ended, so that the other admin's turn may come. */
export const isTurnOver = async (stored: AdminStore, { summary }: RotationResult) => {
  if (summary.outcome !== 'completed' && summary.outcome !== 'rolled-back') return false
  return (await stored.refresh()).every(({ user, open }) => user !== summary.users[0] || !open)
}

/** The result of a run that has stopped its action, after an earlier one has changed HSMs. */
export const asPaused = ({ summary, preview }: RotationResult): RotationResult => ({
  preview,
  summary: { ...summary, outcome: 'paused', endedAt: null },
})
