import { LockstepError } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import {
  candidatesOn,
  currentOf,
  otherAdmin,
  type StoredAdmin,
} from '../../rotation/admins/stored-admins.js'
import type { KeptRows } from '../../rotation/record/behind.js'
import { clusterIdsOf } from '../../rotation/record/pending-record.js'
import { changingClusters } from '../../rotation/record/scope.js'
import { isClusterSkipped } from '../../rotation/record/skips.js'
import { isLost, learnLost, learnLostIfStored, refuseWhileLost } from '../actions/lost.js'
import type { RotateOptions } from '../actions/rotate.js'
import { askToStart, fetchConfiguredAdmins, type RotationResult } from '../actions/run.js'
import type { Preview } from '../host.js'
import { type AdminLogins, AdminStore } from '../inputs/admin-store.js'
import { clusterIdsIn, requireClusters } from '../members.js'
import type { Context } from '../services/services.js'
import {
  asPaused,
  changeAdmin,
  changeAdminState,
  continueAdmin,
  isTurnOver,
  openIn,
} from './admin-runs.js'

/** What holds for one rotation of the admins. `skip` is refused. */
export type AdminOptions = Omit<
  RotateOptions,
  'pauseBefore' | 'currentPasswords' | 'noRollback' | 'reviewed'
>

/**
 * Gives the second admin a new password through the first, then the first through the second. If
 * one of those rotations is open, it continues there. The result is that of its last rotation.
 * @throws {LockstepError} `BAD_ADMINS`, `ADMINS_UNFINISHED`, `ADMIN_RECORD_UNUSABLE`
 */
export const rotateAdmin = async (
  context: Context,
  options: AdminOptions,
): Promise<RotationResult> => {
  if (options.skip?.length) throw new LockstepError({ code: 'BAD_ADMINS', reason: 'skip' })
  requireClusters(context.settings)
  const stored = await AdminStore.open(context, { mayCreate: true, runsEngine: true })
  const [first, second] = stored.admins
  // A file of the admins has no note.
  await learnLost(context, stored.store, [first.user, second.user])
  await learnLostIfStored(context)
  refuseWhileLost(context)
  const [repaired] = openIn(context, stored, 'repair')
  if (repaired !== undefined && !options.discardPending)
    throw new LockstepError({ code: 'ADMINS_UNFINISHED', user: repaired.user, isRepair: true })

  const open = stored.admins.findLast((admin) => admin.open !== null)
  // Even if an earlier call has changed the second admin: it may be locked or leaked by now.
  const next = open ?? second
  const result =
    open === undefined || options.discardPending
      ? await askAndRotate(context, stored, options, next)
      : await continueAdmin(context, stored, options, open)
  if (next === first || result.summary.outcome !== 'completed') return result

  // A Region that lacks the second admin's password would have none for a failover.
  const isServed = result.summary.problems.every(({ code }) => code !== 'COPY_OUTDATED')
  if (!(await isTurnOver(stored, result)) || !isServed) return asPaused(result)
  return { ...(await rotateFirst(context, stored, options, first)), preview: result.preview }
}

/** @param before the first admin, as it was when the action began */
const rotateFirst = async (
  context: Context,
  stored: AdminStore,
  given: AdminOptions,
  before: StoredAdmin,
) => {
  const [first] = stored.admins
  const options = { ...given, discardPending: false }
  if (first.ending?.record.rotationId !== before.ending?.record.rotationId)
    throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
  if (first.open !== null) return continueAdmin(context, stored, options, first)
  const result = await changeAdmin(context, stored, options, { user: first.user, repair: false })
  return result.summary.outcome === 'refused' ? asPaused(result) : result
}

/** Shows the plan for this admin and any after it, asks, and rotates this one. */
const askAndRotate = async (
  context: Context,
  stored: AdminStore,
  options: AdminOptions,
  next: StoredAdmin,
) => {
  const { admins } = stored
  const [first] = admins
  const all = requireClusters(context.settings)
  const isEmpty = next !== first && currentOf(first) === null
  const logins = isEmpty ? await fetchConfiguredAdmins(context, { used: all, all }) : undefined

  const withAdmins = (preview: Preview): Preview => {
    const { plan } = preview
    const clusterIds = clusterIdsOf(plan).filter((id) => !isClusterSkipped(plan.skipped, id))
    const users = [...new Set([next.user, first.user])]
    const changes = users.map((user) => ({ user, by: otherAdmin(admins, user).user, clusterIds }))
    return { ...preview, admins: changes }
  }
  const consent = async (preview: Preview) => {
    const answer = await askToStart(context, withAdmins(preview), options)
    if (answer === true && logins !== undefined) await storeConfigured(context, stored, logins)
    return answer
  }
  await stored.store.checkWritable(admins.map(({ user }) => user))
  const work = { user: next.user, repair: false, logins, consent }
  const { summary, preview } = await changeAdmin(context, stored, options, work)
  return { summary, preview: preview && withAdmins(preview) }
}

/** Stores the settings' passwords, once every running cluster has accepted its own. */
const storeConfigured = async (context: Context, stored: AdminStore, { adminOf }: AdminLogins) => {
  const { uuid, clock } = context.services
  const [{ user, labels }] = await stored.refresh()
  const takenOver = new LockstepError({ code: 'TAKEN_OVER', owner: null })
  if (labels.current?.password) throw takenOver
  const clusters = clusterIdsIn(context.settings)
  const { password } = adminOf(clusters[0] as ClusterId)
  const change = (rows: KeptRows) => {
    for (const clusterId of clusters) {
      const own = adminOf(clusterId).password
      rows.forget(clusterId, user)
      if (!own.equals(password)) rows.keep(clusterId, user, [own])
    }
  }
  // The rows come first, because the settings no longer count once there is a current version.
  await changeAdminState(context, stored, user, { change })
  const createdAt = clock.now().toISOString()
  const version = { versionId: uuid(), password, rotationId: null, clusters, createdAt }
  if (!(await stored.store.put(user, 'current', version, labels.current?.versionId ?? null)))
    throw takenOver
}

/**
 * Whether a rotation of an admin is open, and can be continued. Any other record must not stop a
 * recovery, because only `rotateAdmin` replaces it, and that waits for the failback.
 */
export const isRotatingAdmin = async (context: Context): Promise<boolean> => {
  const found = await AdminStore.find(context)
  return found !== null && openIn(context, found, 'rotation').length > 0
}

/**
 * Finishes the open rotation of an admin without the skipped Regions. They are then behind, and the
 * other admin's password is still certain there. It begins no rotation of the other admin.
 * @returns null if none is open
 */
export const endAdminRotation = async (
  context: Context,
  options: Omit<AdminOptions, 'discardPending'>,
): Promise<RotationResult | null> => {
  if (!(await isRotatingAdmin(context))) return null
  const stored = await AdminStore.open(context, { mayCreate: false, runsEngine: true })
  let result: RotationResult | null = null
  // A promoted replica may lack the ending of the second admin's rotation, and so have two.
  for (const admin of openIn(context, stored, 'rotation')) {
    await doubtLostClusters(context, stored, admin)
    result = await continueAdmin(context, stored, options, admin)
    if (!(await isTurnOver(stored, result))) break
  }
  return result
}

/**
 * A promoted replica may have missed the record that noted a lost cluster as written. The failback
 * would then log in with the old password, instead of as the other admin.
 */
const doubtLostClusters = async (context: Context, stored: AdminStore, admin: StoredAdmin) => {
  const { user, open, labels } = admin
  if (open === null || open === 'damaged') return
  const clusterIds = changingClusters(open)
    .filter((cluster) => isLost(context, cluster))
    .map(({ clusterId }) => clusterId)
    .filter((id) => !open.written.includes(id) && stored.loginOn(id, user) !== null)
  const last = [labels.pending?.password ?? null]
  const change = (rows: KeptRows) => {
    for (const id of clusterIds) rows.keep(id, user, candidatesOn(admin, id), { last })
  }
  if (clusterIds.length > 0) await changeAdminState(context, stored, user, { change })
}
