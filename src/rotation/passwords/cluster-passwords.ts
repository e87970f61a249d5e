import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Secret } from '../../common/secret.js'
import type { Credentials } from '../../store/copy-password.js'
import { isOfOtherClusters, type Labels, type Store } from '../../store/store.js'
import { KeptRows, labeledPasswords } from '../record/behind.js'
import { readEndingOf, readRecordFor } from '../record/record-store.js'
import { keepPending, orphanIn } from './keep-passwords.js'

interface ClusterRequest {
  /** Whose secret to read. */
  readonly secret: UserKey
  /** Whose password it has to be. If two users alternate, the secret has both. */
  readonly wanted?: UserKey | undefined
  readonly clusterId: ClusterId
  /** Which of the passwords that the cluster may have, from 1. The first is the likeliest. */
  readonly candidate: number
}

/** A password that a cluster may have. */
export interface ClusterPassword extends Credentials {
  /** How many passwords the cluster may have. */
  readonly candidates: number
  /** Whether this one is the store's current password. */
  readonly isCurrent: boolean
}

/**
 * Finds a password that one cluster may have, as far as the store knows. It logs in nowhere.
 * @throws {LockstepError} `NOT_IN_STORE`
 * @throws {LockstepError} `RECORD_DAMAGED`
 */
export const findClusterPassword = async (
  store: Store,
  request: ClusterRequest,
): Promise<ClusterPassword> => {
  const { secret, wanted, clusterId, candidate } = request
  const labels = await store.read(secret)
  const { current, pending } = labels
  const [state, record] = await Promise.all([
    store.readState(secret),
    readRecordFor(store, secret, pending),
  ])
  const rows = new KeptRows(state?.kept ?? [], '')
  if (record === null) keepOrphan(rows, labels, request)
  else if (current?.rotationId !== record.rotationId && !(await readEndingOf(store, record))) {
    keepPending(rows, record, secret, labels, [clusterId])
  }

  const { inUse } = usersOfSecret(secret, labels)
  const hasRow = rows.passwordsOf(clusterId, inUse) !== undefined
  const candidates = candidatesOf(rows, labels, request)
  const isListed = hasRow || current === null || !isOfOtherClusters(current, [clusterId])
  const unknown = (reason: 'list-unreadable' | 'never-rotated' | 'never-stored') =>
    new LockstepError({ code: 'NOT_IN_STORE', reason, user: wanted ?? inUse, clusterId })
  if (state?.kept === null) throw unknown('list-unreadable')
  if (!isListed) throw unknown('never-rotated')
  if (candidates.length === 0) throw unknown('never-stored')
  const found = candidates[candidate - 1]
  if (found === undefined) {
    throw new LockstepError({
      code: 'NOT_IN_STORE',
      reason: 'no-candidate',
      clusterId,
      count: candidates.length,
    })
  }
  const isCurrent = found.user === inUse && current?.password?.equals(found.password) === true
  return { ...found, candidates: candidates.length, isCurrent }
}

const usersOfSecret = (secret: UserKey, { current }: Labels) => {
  const inUse = current?.user ?? secret
  return { inUse, sharing: current?.standby === undefined ? [inUse] : [inUse, current.standby] }
}

/** A cluster may have a pending password whose rotation has lost its record. */
const keepOrphan = (
  rows: KeptRows,
  labels: Labels,
  { secret, clusterId }: ClusterRequest,
): void => {
  const { inUse, sharing } = usersOfSecret(secret, labels)
  const orphan = sharing.length === 1 ? orphanIn(labels) : []
  if (orphan.length > 0 && labels.pending?.clusters.includes(clusterId)) {
    rows.keep(clusterId, inUse, labeledPasswords(labels, sharing, inUse), { last: orphan })
  }
}

/** The passwords that the cluster may have, the likeliest first. */
const candidatesOf = (
  rows: KeptRows,
  labels: Labels,
  { secret, wanted, clusterId }: ClusterRequest,
) => {
  const { inUse, sharing } = usersOfSecret(secret, labels)
  const hasRow = (user: UserKey) => rows.passwordsOf(clusterId, user) !== undefined
  const known = new Set(sharing)
  // A former standby has only its rows.
  if (wanted !== undefined && hasRow(wanted)) known.add(wanted)

  const isWanted = (user: UserKey) => {
    if (wanted !== undefined) return sameName(user, wanted)
    // The user that applications have left keeps its password on a cluster that missed the switch.
    return user === inUse || hasRow(inUse)
  }
  // A version without a user's name is the first user's.
  const firstUserFirst = [secret, ...sharing.filter((user) => !sameName(user, secret))]
  return [...known]
    .filter(isWanted)
    .flatMap((user) =>
      (rows.passwordsOf(clusterId, user) ?? labeledPasswords(labels, firstUserFirst, user))
        .filter((password): password is Secret => password !== null)
        .map((password) => ({ user, password })),
    )
}
