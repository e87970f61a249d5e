import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey, userName } from '../../common/hsm-user.js'
import type { Labels, Version } from '../store.js'
import type { AwsSecret, Holders } from './aws-secret.js'
import type { SecretValue } from './secret-value.js'

/**
 * One reading of a user's secret. `labels` is what callers see, and `holders` what AWS has. They
 * differ if another tool has written to the secret.
 */
export interface Snapshot {
  readonly secret: AwsSecret
  readonly user: UserKey
  readonly holders: Holders
  readonly labels: Labels
  /** The versions that AWSPENDING and AWSCURRENT name. */
  readonly pending: SecretValue | null
  readonly current: SecretValue | null
  readonly otherKeys: object
  /** The Regions that had a replica when lockstep last wrote. */
  readonly replicas: readonly string[]
}

const isSameUser = (a: string, b: string): boolean => sameName(userName(a), userName(b))

/** The users whose passwords may be in a user's secret. Versions name the two that alternate. */
export const usersOf = (
  user: UserKey,
  sharing: readonly UserKey[],
  values: readonly (SecretValue | null)[],
) => {
  const pairs = values.map((value) =>
    [value?.version?.user ?? [], value?.version?.standby ?? []].flat(),
  )
  return [
    user,
    ...sharing,
    ...pairs.filter((pair) => pair.some((other) => isSameUser(other, user))).flat(),
  ]
}

export const isOtherUser = ({ user }: SecretValue, users: readonly UserKey[]): boolean =>
  user !== null && !users.some((other) => isSameUser(user, other))

/** The version as the secret of this user has it. It says so if the password is another user's. */
const versionFor = (user: UserKey, value: SecretValue | null): Version | null => {
  if (!value?.user || isSameUser(value.user, user)) return value?.version ?? null
  // Even without a password, it says which user is in use.
  const { versionId, storedAt: createdAt } = value
  return {
    versionId,
    password: null,
    rotationId: null,
    clusters: [],
    createdAt,
    ...value.version,
    user: value.user,
  }
}

export const isSameLogin = (a: SecretValue, b: SecretValue): boolean =>
  isSameUser(a.user ?? '', b.user ?? '') &&
  Boolean(b.version?.password && a.version?.password?.equals(b.version.password))

export const valuesOf = async (secret: AwsSecret) => {
  const holders = await secret.holders()
  const [pending, current, previous] = await Promise.all([
    secret.value(holders.pending ?? holders.promoted),
    secret.value(holders.current),
    secret.value(holders.previous),
  ])
  // Another tool's version is pending only if it has AWS's label.
  return {
    holders,
    pending: holders.pending !== null || pending?.isOurs ? pending : null,
    current,
    previous,
  }
}

/** The current and the previous version, as far as the HSMs are concerned. */
const lastGoodOf = async (secret: AwsSecret, values: Awaited<ReturnType<typeof valuesOf>>) => {
  const { holders, pending, current, previous } = values
  const asLabeled = [current, previous] as const
  if (current === null || current.isOurs) return asLabeled
  // Without AWSPENDING, the pending version was current until another tool wrote.
  const tested = holders.pending === null ? pending : await secret.find(pending?.base)
  const replaced = tested ?? (await secret.findInHistory(current.copiedFrom)) ?? previous
  if (
    replaced === null ||
    replaced.versionId === current.versionId ||
    replaced.storedAt > current.storedAt
  ) {
    return asLabeled
  }
  // During a rotation, only what preflight has tested counts, because a rollback sets it.
  if (tested?.version || current.version === null || isSameLogin(current, replaced)) {
    return [replaced, await secret.findInHistory(replaced.base)] as const
  }
  // It may be right: a person can change the HSMs too. The next preflight tests it.
  const ours = replaced.isOurs && {
    clusters: replaced.version?.clusters ?? [],
    overwrites: replaced.versionId,
  }
  return [{ ...current, version: { ...current.version, ...ours } }, previous] as const
}

/** @throws {LockstepError} `STORE_OTHER_USER`, `STORE_MALFORMED` */
export const snapshotOf = async (
  secret: AwsSecret,
  user: UserKey,
  sharing: readonly UserKey[],
): Promise<Snapshot> => {
  const values = await valuesOf(secret)
  const { holders, pending, current } = values
  const [lastGood, older] = await lastGoodOf(secret, values)
  const users = usersOf(user, sharing, [pending, lastGood, older])
  const named = [pending?.isOurs ? pending : current, lastGood, pending, older].find(
    (value) => value?.user,
  )
  if (named && isOtherUser(named, users)) {
    throw new LockstepError({ code: 'STORE_OTHER_USER', secret: secret.ref, user })
  }
  // It may be an unrelated secret, which a rotation would overwrite.
  if (current !== null && !current.isEmpty && !named) {
    throw new LockstepError({
      code: 'STORE_MALFORMED',
      reason: 'no-username',
      secret: secret.ref,
      user,
    })
  }
  const ofUser = (value: SecretValue | null) =>
    value && !isOtherUser(value, users) ? versionFor(user, value) : null
  return {
    secret,
    user,
    holders,
    labels: {
      pending: pending?.isOurs ? pending.version : null,
      current: ofUser(lastGood),
      previous: ofUser(older),
    },
    pending,
    current,
    otherKeys: (current?.user ? current : lastGood)?.otherKeys ?? {},
    replicas: [pending, lastGood, older].find((value) => value?.isOurs)?.replicas ?? [],
  }
}
