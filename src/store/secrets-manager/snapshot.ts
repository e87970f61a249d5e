import { LockstepError } from '../../common/errors.js'
import { sameName, type UserKey, userName } from '../../common/hsm-user.js'
import { Secret } from '../../common/secret.js'
import { isPossiblePassword } from '../../secrets/password.js'
import type { Labels, Version } from '../store.js'
import type { AwsSecret, Holders } from './aws-secret.js'
import { addsTo, findPinKey, replaceLogin, withLoginKeysOf } from './secret-text.js'
import { isJsonObject, type SecretValue, type Template } from './secret-value.js'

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
  readonly template: Template
  /** The users whose passwords it may have. */
  readonly users: readonly UserKey[]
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
    [value?.version?.user, value?.version?.standby].filter((name) => name !== undefined),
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

const isSameLogin = (a: SecretValue, b: SecretValue): boolean =>
  isSameUser(a.user ?? '', b.user ?? '') &&
  Boolean(b.version?.password && a.version?.password?.equals(b.version.password))

/** The labeled versions. A replica may lose one with its label, just after it has listed it. */
export const readValues = async (secret: AwsSecret) => {
  const values = await readLabeled(secret, await secret.recentHolders())
  const { holders, pending, current } = values
  const isLost = (holders.pending && !pending) || (holders.current && !current)
  return isLost ? readLabeled(secret, await secret.holders()) : values
}

const readLabeled = async (secret: AwsSecret, holders: Holders) => {
  const backup = holders.promoted === holders.ours ? null : holders.promoted
  const [pending, current, previous] = await Promise.all([
    secret.value(holders.pending ?? backup),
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

type Values = Awaited<ReturnType<typeof readValues>>

/** An earlier owner's promotion may land after the next one has marked its own version. */
const isLatePromotion = ({ holders, pending }: Values, current: SecretValue): boolean => {
  const isPromoting = holders.promoted !== null && holders.promoted !== holders.ours
  if (!isPromoting || !pending?.isOurs || !current.isOurs) return false
  return (
    current.version?.rotationId === pending.version?.rotationId && isSameLogin(current, pending)
  )
}

/** Whether lockstep has put AWSCURRENT where it is. */
const isAsLeft = (values: Values, current: SecretValue): boolean => {
  const { holders, pending } = values
  if (isLatePromotion(values, current)) return true
  const ownIds = [holders.ours, holders.promoted, pending?.isOurs ? pending.versionId : null]
  if (current.version !== null && ownIds.includes(current.versionId)) return true
  // A version without a record was never pending. It gets LOCKSTEP_CURRENT after AWSCURRENT.
  const wasPutAsCurrent = current.isOurs && current.version?.record === undefined
  return wasPutAsCurrent && current.base === holders.ours
}

/** The version that would be AWSCURRENT without other tools, as far as lockstep has noted it. */
const findOurs = async (secret: AwsSecret, { holders, pending }: Values) => {
  // Without AWSPENDING, the pending version was current until another tool wrote.
  const ofRotation = holders.pending === null ? pending : await secret.findInHistory(pending?.base)
  if (ofRotation?.version) return ofRotation
  const labeled = holders.ours === null ? null : await secret.valueIfDecryptable(holders.ours)
  return labeled?.version ? labeled : null
}

/** The version that counts as current, as far as the HSMs are concerned. */
const findLastGood = async (secret: AwsSecret, values: Values): Promise<SecretValue | null> => {
  const { current, previous } = values
  if (current === null || isAsLeft(values, current)) return current
  const ours = await findOurs(secret, values)
  if (ours !== null) return ours
  if (current.isOurs || !previous?.version) return current
  // LOCKSTEP_CURRENT is missing. If lockstep never wrote the secret, any password counts.
  const keepsPrevious =
    previous.isOurs || current.version === null || isSameLogin(current, previous)
  return keepsPrevious ? previous : current
}

/**
 * If the last two versions have a password that lockstep didn't write, any number of edits may have
 * come before them. A tool that edits the secret every day would keep that password young for good,
 * so it counts as being as old as the secret.
 */
const withCautiousAge = (secret: AwsSecret, values: Values, lastGood: SecretValue | null) => {
  if (!lastGood?.version || lastGood.isOurs) return lastGood
  const lastTwo = [values.current, values.previous]
  if (!lastTwo.every((value) => value !== null && isSameLogin(value, lastGood))) return lastGood
  const createdAt = secret.details.CreatedDate?.toISOString() ?? lastGood.storedAt
  return { ...lastGood, version: { ...lastGood.version, createdAt } }
}

/** The version that was current before the last good one. */
const findOlder = async (secret: AwsSecret, values: Values, lastGood: SecretValue | null) => {
  const { current, previous } = values
  if (lastGood === null) return previous
  // When AWSCURRENT leaves a claim, AWSPREVIOUS moves there. A run may end before it corrects that.
  const isFormerClaim =
    previous !== null &&
    !previous.isOurs &&
    (previous.storedAt > lastGood.storedAt ||
      (lastGood.base !== undefined && lastGood.base !== previous.versionId))
  if (lastGood.versionId === current?.versionId && !isFormerClaim) return previous
  return secret.findInHistory(lastGood.base)
}

/** Nothing but its login counts, even if it's an earlier version of lockstep's. */
const claimOf = (value: SecretValue, user: UserKey, users: readonly UserKey[]): Version => {
  const owner = users.find((known) => isSameUser(known, value.user ?? ''))
  return {
    versionId: value.versionId,
    password: owner === undefined ? null : (value.version?.password ?? null),
    ...(owner !== undefined && owner !== user && { user: owner }),
    rotationId: null,
    clusters: [],
    createdAt: value.storedAt,
  }
}

/**
 * New versions start from AWSCURRENT, since other tools edit their keys there. But a claim may
 * have lost keys that applications log in with, such as `pin`.
 */
const templateOf = (
  current: SecretValue | null,
  lastGood: SecretValue | null,
  users: readonly UserKey[],
): Template => {
  const logins = [current, lastGood].flatMap((value) =>
    value?.login && !isOtherUser(value, users) ? [value.login] : [],
  )
  if (!lastGood?.login) return { text: new Secret('{}'), logins }
  if (!current?.login || isOtherUser(current, users)) return { text: lastGood.text, logins }
  if (current === lastGood || isSameLogin(current, lastGood)) return { text: current.text, logins }
  const { login } = lastGood
  const comparable = ({ text }: SecretValue) => replaceLogin(text.reveal(), logins, login, '')
  if (!addsTo(comparable(current), comparable(lastGood))) return { text: lastGood.text, logins }
  const text = withLoginKeysOf(current.text.reveal(), lastGood.text.reveal())
  return { text: new Secret(text), logins }
}

/** What a version without a login contains, as far as that decides how to convert it. */
const contentOf = ({ text }: SecretValue, user: UserKey) => {
  if (isJsonObject(text)) return 'json'
  const line = text.reveal().replace(/\n$/, '')
  const [name = '', ...rest] = line.split(':')
  const isPin = rest.length > 0 && isSameUser(name, user)
  const password = new Secret(isPin ? rest.join(':') : line)
  // JSON with a mistake in it can be as short as a password.
  if (/^\s*[{["]/.test(line) || !isPossiblePassword(password)) return 'other'
  return isPin ? 'pin' : 'password'
}

/** A conversion adds the key `password`, so the text mustn't have one for something else. */
const pinKeyOf = ({ text, isBinary }: SecretValue, user: UserKey): string | null => {
  if (isBinary || !isJsonObject(text) || /"(username|password)"/.test(text.reveal())) return null
  return findPinKey(text.reveal(), userName(user)) ?? null
}

/** @throws {LockstepError} `STORE_OTHER_USER`, `STORE_MALFORMED` */
export const readSnapshot = async (
  secret: AwsSecret,
  user: UserKey,
  sharing: readonly UserKey[],
): Promise<Snapshot> => {
  const values = await readValues(secret)
  const { holders, pending, current } = values
  const lastGood = withCautiousAge(secret, values, await findLastGood(secret, values))
  const older = await findOlder(secret, values, lastGood)
  const users = usersOf(user, sharing, [pending, lastGood, older])
  const named = [lastGood, pending, older].find((value) => value?.user)
  if (named && isOtherUser(named, users)) {
    throw new LockstepError({ code: 'STORE_OTHER_USER', secret: secret.ref, user })
  }
  // It may be an unrelated secret, which a rotation would overwrite.
  if (current !== null && !current.isEmpty && !named) {
    throw new LockstepError({
      code: 'STORE_MALFORMED',
      reason: 'no-login',
      secret: secret.ref,
      user,
      isBinary: current.isBinary,
      content: contentOf(current, user),
      pinKey: pinKeyOf(current, user),
    })
  }
  const ofUser = (value: SecretValue | null) =>
    value && !isOtherUser(value, users) ? versionFor(user, value) : null
  const isClaimed =
    current !== null &&
    lastGood !== null &&
    current.versionId !== lastGood.versionId &&
    !isSameLogin(current, lastGood)
  return {
    secret,
    user,
    holders,
    labels: {
      pending: pending?.isOurs ? pending.version : null,
      current: ofUser(lastGood),
      previous: ofUser(older),
      ...(isClaimed && { claim: claimOf(current, user, users) }),
    },
    pending,
    current,
    template: templateOf(current, lastGood, users),
    users,
    replicas: [pending, lastGood, older].find((value) => value?.isOurs)?.replicas ?? [],
  }
}
