import { allSettled } from '../../common/all-settled.js'
import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { isRotationError } from '../../common/recorded-problems.js'
import type { Secret } from '../../common/secret.js'
import { isPossiblePassword } from '../../secrets/password.js'
import { findSharedSecret } from '../../store/shared-secret.js'
import { isOfOtherClusters, type Labels, type Store, type Version } from '../../store/store.js'
import type { RotationPorts } from '../engine/ports.js'
import { otherUser, secretsOf, userOf } from '../record/alternate.js'
import { clusterIdsOf, firstUserOf, type PendingRecord } from '../record/pending-record.js'
import { findOpenRecords, readEndingOf, readRecordFor } from '../record/record-store.js'
import { isOldTested, keepAtStart, type Starting } from './keep-passwords.js'
import type { UserPasswords } from './user-passwords.js'

/** A password, or a version that the store still keeps. */
export type NewPassword = Secret | { readonly versionId: string }

interface Request {
  readonly users: readonly UserKey[]
  readonly clusters: readonly { readonly clusterId: ClusterId }[]
  readonly alternate: boolean
}

/** What the operator says about the passwords of a start. */
export interface Given {
  /** Whether it's a repair, which sets the store's current passwords. */
  readonly repair: boolean
  readonly newPasswords: ReadonlyMap<UserKey, NewPassword>
  /** From `currentPasswords`. They take precedence over the store's. */
  readonly typedPasswords: ReadonlyMap<UserKey, Secret>
  /**
   * Whether it may start without a known old password: by `noRollback`, if a person agrees, or
   * not.
   */
  readonly noRollback: 'accepted' | 'ask' | 'refused'
  /** The pending versions of its users are no obstacle, whatever they say. */
  readonly discardPending: boolean
  /** A dry run leaves the record of a rotation that has ended, and isn't stopped by it. */
  readonly dryRun: boolean
}

/**
 * Reads the store before a start.
 * @throws {LockstepError} `ROTATION_IN_PROGRESS`, `STORE_OF_OTHER_CLUSTERS`, `OTHER_USER_IN_USE`,
 * `PASSWORD_NOT_IN_STORE`, `STORED_PASSWORD_INVALID`, `NEW_PASSWORD_MISSING`, `RECORD_DAMAGED`,
 * `TAKEN_OVER`
 */
export const readPasswords = async (
  store: Store,
  record: Request,
  given: Given,
): Promise<readonly UserPasswords[]> => {
  const read = async (user: UserKey): Promise<UserPasswords> => {
    const labels = await store.read(user)
    if (!given.discardPending) await requireNoPending(store, user, labels, given.dryRun)
    requireSameClusters(record, user, labels)
    const sharing = record.alternate ? record.users : [user]
    const inUse = userOf(sharing, labels.current)
    if (!sharing.includes(inUse))
      throw new LockstepError({ code: 'OTHER_USER_IN_USE', user, inUse })
    if (given.repair)
      return { user, inUse, labels, ...resolveCurrent(inUse, labels, given, record) }
    const wanted = given.newPasswords.get(otherUser(sharing, inUse))
    const { next, restores } = await resolveNew(store, user, labels, wanted)
    const { old, typed } = resolveOld(inUse, labels, given, record)
    return { user, inUse, labels, old, typed, next, restores }
  }
  const passwords = Promise.all(secretsOf(record).map(read))
  // If several fail, the first of these counts.
  await allSettled([
    store.checkWritable(secretsOf(record)),
    requireFreeClusters(store, record),
    requireOwnSecrets(store, record),
    passwords,
  ])
  return passwords
}

const requireOwnSecrets = async (store: Store, record: Request): Promise<void> => {
  const shared = await findSharedSecret(store, secretsOf(record), record.users)
  if (shared !== null) throw new LockstepError({ code: 'OTHER_USER_IN_USE', ...shared })
}

/** A secret whose password was set on none of the rotation's clusters is another family's. */
const requireSameClusters = (record: Request, user: UserKey, { current }: Labels): void => {
  const own = clusterIdsOf(record)
  if (current === null || own.length === 0 || !isOfOtherClusters(current, own)) return
  throw new LockstepError({ code: 'STORE_OF_OTHER_CLUSTERS', user, clusters: current.clusters })
}

const resolveOld = (
  inUse: UserKey,
  { current }: Labels,
  given: Given,
  record: Request,
): Pick<UserPasswords, 'old' | 'typed'> => {
  const stored = current?.password ?? null
  const typed = given.typedPasswords.get(inUse)
  if (typed !== undefined) return { old: typed, typed: !stored?.equals(typed) }
  if (stored === null || isPossiblePassword(stored)) return { old: stored, typed: false }
  if (given.noRollback === 'accepted') return { old: null, typed: false }
  throw invalidCurrent(inUse, record)
}

/** A repair sets the store's password. Only if that has none, it takes the typed one. */
const resolveCurrent = (user: UserKey, { current }: Labels, given: Given, record: Request) => {
  const stored = current?.password ?? null
  const password = given.typedPasswords.get(user) ?? stored
  if (password === null)
    throw new LockstepError({ code: 'PASSWORD_NOT_IN_STORE', user, version: 'current' })
  if (stored !== null && !isPossiblePassword(stored)) throw invalidCurrent(user, record)
  if (stored !== null && !stored.equals(password))
    throw new LockstepError({ code: 'STORE_HAS_OTHER_PASSWORD', user })
  return { old: password, next: password, typed: stored === null, restores: null }
}

const invalidCurrent = (user: UserKey, { alternate }: Request) =>
  new LockstepError({
    code: 'STORED_PASSWORD_INVALID',
    user,
    label: 'current',
    canDoWithout: !alternate,
  })

const inProgress = (other: PendingRecord | null, user: UserKey) =>
  new LockstepError({
    code: 'ROTATION_IN_PROGRESS',
    rotationId: other?.rotationId ?? null,
    user,
    ...(other?.repair && { isRepair: true }),
  })

/**
 * Rotations of other users count too, as far as the store can list them. One whose record is
 * damaged can't continue, so it's no obstacle.
 */
const requireFreeClusters = async (
  store: Store,
  record: Pick<Request, 'users' | 'clusters'>,
): Promise<void> => {
  const rotatedClusters = clusterIdsOf(record)
  const others = (await store.users()).filter(
    (other) => !record.users.some((user) => sameName(user, other)),
  )
  const read = (user: UserKey) =>
    findOpenRecords(store, [user]).catch((error) => {
      if (isRotationError(error)) return []
      throw error
    })
  const isOfOthers = ({ users }: PendingRecord) =>
    others.some((other) => sameName(other, users[0] ?? ''))
  const records = (await Promise.all(others.map(read))).flat().filter(isOfOthers)
  const open = records.find((other) =>
    clusterIdsOf(other).some((id) => rotatedClusters.includes(id)),
  )
  if (open !== undefined) throw inProgress(open, firstUserOf(open))
}

/** A pending version whose record was removed is no obstacle. One that another tool added is. */
const requireNoPending = async (
  store: Store,
  user: UserKey,
  { pending, current }: Labels,
  ignoresEnded = false,
): Promise<void> => {
  const other = await readRecordFor(store, user, pending)
  if (other !== null && (await readEndingOf(store, other)) !== null) {
    if (ignoresEnded) return
    // It has ended since this start made way.
    throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
  }
  const isForeign =
    pending !== null && pending.rotationId === null && pending.versionId !== current?.versionId
  if (other !== null || (isForeign && pending.password !== null)) throw inProgress(other, user)
}

const resolveNew = async (
  store: Store,
  user: UserKey,
  { current }: Labels,
  wanted: NewPassword | undefined,
) => {
  if (wanted === undefined) throw new LockstepError({ code: 'NEW_PASSWORD_MISSING', user })
  if (!('versionId' in wanted)) return { next: wanted, restores: null }

  const restores = wanted.versionId
  // If the version was restored already, the store may have dropped it since.
  const version = current?.restores === restores ? current : await store.find(user, restores)
  if (!version?.password)
    throw new LockstepError({ code: 'PASSWORD_NOT_IN_STORE', user, version: restores })
  if (!isPossiblePassword(version.password)) {
    const label = version === current ? 'current' : 'previous'
    throw new LockstepError({ code: 'STORED_PASSWORD_INVALID', user, label })
  }
  return { next: version.password, restores }
}

/** @param user of two that alternate, the one whose password it is */
export const newVersion = (
  { uuid, clock }: Pick<RotationPorts, 'uuid' | 'clock'>,
  record: PendingRecord,
  password: Secret,
  user = record.alternate?.to,
): Version => ({
  versionId: uuid(),
  password,
  ...(user && { user, standby: otherUser(record.users, user) }),
  rotationId: record.rotationId,
  clusters: clusterIdsOf(record),
  createdAt: clock.now().toISOString(),
})

/**
 * Returns the current version: the one that preflight tested, or the typed password, which any
 * start may have stored.
 * @throws {LockstepError} `ROTATION_IN_PROGRESS`, `TAKEN_OVER` if another host has rotated
 *   meanwhile, or a claim has come or gone. The HSMs may have changed with it.
 */
export const readAsTested = async (
  store: Store,
  { user, labels: tested, old, typed }: UserPasswords,
) => {
  const labels = await store.read(user)
  await requireNoPending(store, user, labels)
  const { current, claim } = labels
  const isTyped = typed && current?.rotationId === null && current.password?.equals(old as Secret)
  const isSameClaim = claim?.password?.reveal() === tested.claim?.password?.reveal()
  if (isTyped || (current?.versionId === tested.current?.versionId && isSameClaim)) return current
  throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
}

/** When lockstep last rotated a password: UTC, ISO 8601. Undefined if it never has. */
const lastRotationOf = (current: Version | null): string | undefined =>
  current?.rotationId ? current.createdAt : current?.rotatedAt

/**
 * Makes sure that the store's current passwords are the ones that preflight tested, because a
 * rollback sets those.
 * @throws {LockstepError} `ROTATION_IN_PROGRESS`, `TAKEN_OVER` if another host has rotated
 *   meanwhile
 */
export const storeTypedPasswords = async (
  run: Starting,
  record: PendingRecord,
  passwords: readonly UserPasswords[],
  guard: () => Promise<void>,
): Promise<void> => {
  const { ports } = run
  const { store } = ports
  const confirm = async (known: UserPasswords): Promise<void> => {
    const { user, old } = known
    const current = await readAsTested(store, known)
    await keepAtStart(run, record, known)
    const fillsStore = record.repair && !known.labels.current?.password
    if (!known.typed || old === null || !(fillsStore || isOldTested(record, known))) return
    // Another start has stored the same one.
    if (current?.versionId !== known.labels.current?.versionId) return

    const rotatedAt = known.claim === 'accepted' ? lastRotationOf(current) : undefined
    const typed = {
      ...newVersion(ports, record, old, record.alternate?.from),
      rotationId: null,
      ...(rotatedAt !== undefined && { rotatedAt }),
    }
    // The compare-and-set doesn't see a rotation that has begun while this process slept.
    await guard()
    if (await store.put(user, 'current', typed, current?.versionId ?? null)) return
    // Two starts could each store one user's password, and both give up. Only the record decides
    // between them.
    if ((await readAsTested(store, known))?.password?.equals(old)) return
    throw new LockstepError({ code: 'TAKEN_OVER', owner: null })
  }
  await requireFreeClusters(store, record)
  await allSettled(passwords.map(confirm))
}
