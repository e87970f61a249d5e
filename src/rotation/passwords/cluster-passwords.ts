import { refusal } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { Secret } from '../../common/secret.js'
import { counted } from '../../common/text.js'
import type { Store } from '../../store/store.js'
import { KeptRows, labeledPasswords } from '../record/behind.js'
import { recordFor } from '../record/record-store.js'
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

/**
 * Finds a password that one cluster may have, as far as the store knows. It logs in nowhere.
 * @returns also how many candidates there are, and whether this one is the current password
 * @throws {OperatorError} `NOT_IN_STORE`
 * @throws {LockstepError} `RECORD_DAMAGED`
 */
export const findClusterPassword = async (
  store: Store,
  { secret, wanted, clusterId, candidate }: ClusterRequest,
) => {
  const labels = await store.read(secret)
  const { current, pending } = labels
  const [state, record] = await Promise.all([
    store.readState(secret),
    recordFor(store, secret, pending),
  ])
  const rows = new KeptRows(state?.kept ?? [], '')
  if (record !== null && current?.rotationId !== record.rotationId)
    keepPending(rows, record, secret, labels, [clusterId])

  const inUse = current?.user ?? secret
  const sharing = current?.standby === undefined ? [inUse] : [inUse, current.standby]
  const orphan = record === null && sharing.length === 1 ? orphanIn(labels) : []
  if (orphan.length > 0 && pending?.clusters.includes(clusterId)) {
    rows.keep(clusterId, inUse, labeledPasswords(labels, sharing, inUse), { last: orphan })
  }
  // The user that applications have left keeps its password on a cluster that missed the switch.
  const hasRow = rows.passwordsOf(clusterId, inUse) !== undefined
  // A former standby has only its rows.
  const known = new Set([
    ...sharing,
    ...(wanted && rows.passwordsOf(clusterId, wanted) ? [wanted] : []),
  ])
  const isWanted = (user: UserKey) =>
    wanted === undefined ? hasRow || user === inUse : sameName(user, wanted)
  const users = [...known].filter(isWanted)
  // A version without a user's name is the first user's.
  const firstUserFirst = [secret, ...sharing.filter((user) => !sameName(user, secret))]
  const candidates = users.flatMap((user) =>
    (rows.passwordsOf(clusterId, user) ?? labeledPasswords(labels, firstUserFirst, user))
      .filter((password): password is Secret => password !== null)
      .map((password) => ({ user, password })),
  )

  const isListed =
    hasRow ||
    current === null ||
    current.clusters.length === 0 ||
    current.clusters.includes(clusterId)
  const unknown = (...advice: string[]) =>
    refusal(
      'NOT_IN_STORE',
      `the store doesn't know the password of ${wanted ?? inUse} on ${clusterId}`,
      advice,
    )
  if (state?.kept === null) throw unknown("Its list of the clusters that are behind can't be read.")
  if (!isListed) throw unknown('No rotation has had that cluster. Check --cluster.')
  if (candidates.length === 0)
    throw unknown('The cluster was skipped, and its old password was never stored.')
  const found = candidates[candidate - 1]
  if (found === undefined) {
    throw refusal(
      'NOT_IN_STORE',
      `the store has only ${counted(candidates.length, 'password')} for ${clusterId}`,
      [{ text: 'To copy the likeliest', flags: { candidate: false } }],
    )
  }
  const isCurrent = found.user === inUse && current?.password?.equals(found.password) === true
  return { ...found, candidates: candidates.length, isCurrent }
}
