import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import type { Labels } from '../store/store.js'
import { changingUsers, otherUser, secretsOf, userOf } from './alternate.js'
import { changeState, type KeptRows, labeledPasswords, type Subjects, usersIn } from './behind.js'
import type { UserPasswords } from './passwords.js'
import type { PendingRecord } from './pending-record.js'
import { allSettled, clusterIdsOf, type OwningRun, type Run } from './run.js'

// The four moments at which a password loses its label while an HSM may have it. See `behind.ts`.

/** The users and clusters of a record. @param leftOut clusters of the settings that it lacks */
export const subjectsOf = (record: PendingRecord, leftOut: readonly ClusterId[] = []): Subjects => ({
  users: record.users,
  alternate: record.alternate,
  clusterIds: [...clusterIdsOf(record), ...leftOut],
})

/** Changes the rows of one secret, in a run that owns the record. */
const changeRows = (run: OwningRun, secret: UserKey, change: (rows: KeptRows) => void): Promise<void> =>
  changeState(run.ports, subjectsOf(run.ownership.record, run.leftOut), secret, {
    change,
    guard: () => run.ownership.check(),
  })

/** Gives each of these clusters a row. It has the pending password if the rotation has written there. */
export const keepPending = (
  rows: KeptRows,
  record: PendingRecord,
  secret: UserKey,
  labels: Labels,
  on: readonly ClusterId[],
) => {
  const user = record.alternate?.to ?? secret
  const known = labeledPasswords(labels, usersIn(record, secret), user)
  const pending = labels.pending?.rotationId === record.rotationId ? [labels.pending.password] : []
  for (const clusterId of on) {
    // A cluster that was written to may also have been rolled back.
    const last = record.written.includes(clusterId) ? [...known, ...pending] : []
    rows.keep(clusterId, user, known, { first: record.accepted.includes(clusterId) ? pending : [], last })
  }
}

/** Before a rotation moves or removes a label at its end: what it hasn't verified is kept, and the rest forgotten. */
export const keepUnverified = async (run: OwningRun, isPromoted: boolean): Promise<void> => {
  const { record } = run.ownership
  const { direction, alternate, written, skipped } = record
  const unskipped = clusterIdsOf(record).filter((id) => !skipped.some(({ clusterId }) => clusterId === id))
  const unverified = subjectsOf(record, run.leftOut).clusterIds.filter((id) => !unskipped.includes(id))

  const change = (rows: KeptRows, secret: UserKey, labels: Labels) => {
    const user = alternate === null ? secret : (changingUsers(record)[0] as UserKey)
    const forget = (clusterIds: readonly ClusterId[]) => {
      for (const clusterId of clusterIds) rows.forget(clusterId, user)
    }
    if (direction === 'forward') {
      forget(unskipped)
      keepPending(rows, record, secret, labels, unverified)
    } else if (alternate === null) {
      forget(unskipped.filter((id) => written.includes(id)))
      keepPending(
        rows,
        record,
        secret,
        labels,
        unverified.filter((id) => written.includes(id)),
      )
    } else if (isPromoted) {
      // A switch back only swaps two labels.
      forget(unskipped)
    } else {
      // A switch that is canceled leaves the standby as it is.
      keepPending(rows, record, secret, labels, written)
    }
  }
  await allSettled(
    secretsOf(record).map((secret, index) =>
      changeRows(run, secret, (rows) => change(rows, secret, run.labels[index] as Labels)),
    ),
  )
  run.did.keptPasswords = true
}

/** Before `resume --new-password` replaces the pending password of a secret. */
export const keepReplaced = (run: OwningRun, secret: UserKey, labels: Labels): Promise<void> => {
  const { record } = run.ownership
  return changeRows(run, secret, (rows) => keepPending(rows, record, secret, labels, record.written))
}

type Starting = Pick<Run, 'ports' | 'lock'>

/** Changes the rows of one secret, in a start that has no record yet. */
const changeRowsAtStart = (run: Starting, record: PendingRecord, secret: UserKey, change: (rows: KeptRows) => void) =>
  changeState(run.ports, subjectsOf(record), secret, { change, guard: () => run.lock.assertHeld() })

/** Before `--current-password` becomes current. Only the HSMs that aren't skipped were seen to accept it. */
export const keepBeforeTyped = (run: Starting, record: PendingRecord, passwords: UserPasswords): Promise<void> => {
  const { user: secret, inUse, labels, old } = passwords
  const sharing = usersIn(record, secret)
  const standby = otherUser(sharing, inUse)
  return changeRowsAtStart(run, record, secret, (rows) => {
    for (const { clusterId } of labels.current?.password ? record.skipped : []) {
      rows.keep(clusterId, inUse, labeledPasswords(labels, sharing, inUse), { first: [old] })
    }
    if (standby === inUse || labels.previous === null || userOf(sharing, labels.previous) !== standby) return
    for (const clusterId of clusterIdsOf(record)) rows.keep(clusterId, standby, [labels.previous.password])
  })
}

/** Before `--discard-pending` removes a pending version. Its record isn't believed, so any cluster may have it. */
export const keepDiscarded = (run: Starting, record: PendingRecord, secret: UserKey, labels: Labels): Promise<void> => {
  const sharing = usersIn(record, secret)
  const last = [labels.pending?.password ?? null]
  return changeRowsAtStart(run, record, secret, (rows) => {
    for (const user of sharing) {
      const known = labeledPasswords(labels, sharing, user)
      for (const clusterId of clusterIdsOf(record)) rows.keep(clusterId, user, known, { last })
    }
  })
}
