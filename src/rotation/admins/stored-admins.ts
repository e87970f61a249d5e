import { hasCode } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import type { Secret } from '../../common/secret.js'
import { isPossiblePassword } from '../../secrets/password.js'
import { isOfOtherClusters, type Labels, type SecretState, type Store } from '../../store/store.js'
import type { Ending, PendingRecord } from '../record/pending-record.js'
import { findOpenRecords, readLastEnding } from '../record/record-store.js'
import { lastSetAt } from '../record/skips.js'

// What the admins' store says about each cluster. A run changes one admin, and only through the
// other one's certain password. So wherever it stops, each cluster still has a certain one.

/** The secret of one admin. */
export interface StoredAdmin {
  readonly user: UserKey
  readonly labels: Labels
  readonly state: SecretState | null
  readonly ending: Ending | null
  /** Its rotation or repair that hasn't ended. */
  readonly open: PendingRecord | 'damaged' | null
}

/** Both admins. Commands log in as the first one wherever its password is certain. */
export type StoredAdmins = readonly [first: StoredAdmin, second: StoredAdmin]

/** Reads the secret of one admin. */
export const readStoredAdmin = async (store: Store, user: UserKey): Promise<StoredAdmin> => {
  // The record comes first: a run that ends meanwhile has then moved its labels.
  const [open = null] = await findOpenRecords(store, [user]).catch((error: unknown) => {
    if (hasCode(error, 'RECORD_DAMAGED')) return ['damaged'] as const
    throw error
  })
  const labels = await store.read(user)
  const [state, ending] = await Promise.all([store.readState(user), readLastEnding(store, user)])
  return { user, labels, state, ending, open }
}

/** Reads both admins, without reusing an earlier answer. */
export const readStoredAdmins = (store: Store, users: readonly UserKey[]) => {
  store.forgetReads?.()
  const read = (index: number) => readStoredAdmin(store, users[index] as UserKey)
  return Promise.all([read(0), read(1)])
}

/** The admin who changes this one. */
export const otherAdmin = ([first, second]: StoredAdmins, user: UserKey): StoredAdmin =>
  user === first.user ? second : first

/** It's null until the store has a password for the admin. */
export const currentOf = ({ labels }: StoredAdmin): Secret | null =>
  labels.current?.password ?? null

const rowOf = ({ user, state }: StoredAdmin, clusterId: ClusterId) =>
  state?.kept?.find((row) => row.clusterId === clusterId && sameName(row.user, user))

/** Whether a cluster has joined the family since the admin was set. It may be from any backup. */
export const isNewTo = (admin: StoredAdmin, clusterId: ClusterId): boolean => {
  const { current } = admin.labels
  if (current === null || !isOfOtherClusters(current, [clusterId])) return false
  return rowOf(admin, clusterId) === undefined && lastSetAt(admin.ending, clusterId) === undefined
}

/** The passwords that an admin may have on a cluster. Null is one that lockstep doesn't know. */
export const candidatesOn = (admin: StoredAdmin, clusterId: ClusterId) => {
  const { labels, state, open } = admin
  const isKnown = state?.kept !== null && !isNewTo(admin, clusterId)
  const row = rowOf(admin, clusterId)
  const mayHavePending = open === 'damaged' || open?.written.includes(clusterId)
  const { claim } = labels
  // A newer row knows more than a claim. Otherwise nothing could help if both admins have one.
  const isClaimOutdated = claim && row && Date.parse(row.since) > Date.parse(claim.createdAt)
  return [
    ...(row?.passwords ?? [isKnown ? currentOf(admin) : null]),
    ...(mayHavePending ? [labels.pending?.password ?? null] : []),
    ...(claim?.password && !isClaimOutdated ? [claim.password] : []),
  ]
}

/** The only password that an admin can have on a cluster, or null if it's in doubt. */
export const certainOn = (admin: StoredAdmin, clusterId: ClusterId): Secret | null => {
  const [password, ...others] = candidatesOn(admin, clusterId)
  if (!password || !isPossiblePassword(password)) return null
  return others.every((other) => other?.equals(password)) ? password : null
}

/** Whether a cluster may lack the admin's current password. */
export const isBehindOn = (admin: StoredAdmin, clusterId: ClusterId): boolean => {
  const current = currentOf(admin)
  if (current === null) return false
  return Boolean(admin.labels.claim?.password) || !certainOn(admin, clusterId)?.equals(current)
}

/** Whether the second admin was rotated, and the first one not since. IDs sort by time. */
export const isHalfway = ([first, second]: StoredAdmins): boolean =>
  (second.labels.current?.rotationId ?? '') > (first.labels.current?.rotationId ?? '')

/** The problem that says so, if a record of either admin is open. */
export const openProblem = (admins: StoredAdmins, needsFailback: boolean): Problem | null => {
  for (const { user, open } of admins) {
    if (open === 'damaged') return { code: 'ADMIN_RECORD_UNUSABLE', user, needsFailback }
    if (open !== null)
      return { code: 'ADMINS_UNFINISHED', user, isRepair: open.repair, needsFailback }
  }
  return null
}
