import { LockstepError } from '../../common/errors.js'
import { type UserKey, userName } from '../../common/hsm-user.js'
import type { StoreName, StoreNotice } from '../../common/problems/store.js'
import type { Secret } from '../../common/secret.js'
import { type AwsSecret, OWN_LABELS } from './aws-secret.js'
import { alignKeys, keysThatKeep, replaceLogin } from './secret-text.js'
import type { Snapshot } from './snapshot.js'

// What prevents a rotation, or makes one risky. Each secret has been described.

/** Source: AWS Secrets Manager User Guide, quotas. */
const MAX_LABELS = 20
const MAX_BYTES = 65_536

/** @throws {LockstepError} `STORE_UNWRITABLE` */
export const refuseReplicas = (secrets: readonly AwsSecret[], storeName: StoreName): void => {
  const first = secrets.find(({ primaryRegion }) => primaryRegion !== null)
  if (!first?.primaryRegion) return
  throw new LockstepError({
    code: 'STORE_UNWRITABLE',
    reason: 'replica',
    secret: first.ref,
    primaryRegion: first.primaryRegion,
    storeName,
  })
}

/** @throws {LockstepError} `FOREIGN_PENDING` */
export const refuseForeignPending = ({ secret, pending, holders }: Snapshot): void => {
  if (pending === null || pending.isOurs || holders.pending === holders.current) return
  throw new LockstepError({
    code: 'FOREIGN_PENDING',
    secret: secret.ref,
    versionId: pending.versionId,
  })
}

/** @throws {LockstepError} `STORE_UNWRITABLE`, `FOREIGN_PENDING` */
export const refuseOtherTools = (snapshot: Snapshot): void => {
  const { secret } = snapshot
  if (secret.details.RotationEnabled) {
    throw new LockstepError({
      code: 'STORE_UNWRITABLE',
      reason: 'rotation-enabled',
      secret: secret.ref,
    })
  }
  refuseForeignPending(snapshot)
  const foreign = Object.entries(secret.details.VersionIdsToStages ?? {})
    .flatMap(([versionId, labels]) => labels.map((label) => ({ label, versionId })))
    .filter(({ label }) => !OWN_LABELS.includes(label))
  const excess = foreign.slice(MAX_LABELS - OWN_LABELS.length)
  if (excess.length === 0) return
  throw new LockstepError({
    code: 'STORE_UNWRITABLE',
    reason: 'too-many-labels',
    secret: secret.ref,
    excess,
  })
}

/**
 * @param spareBytes how much the text must still be able to grow
 * @throws {LockstepError} `STORE_UNWRITABLE`
 */
export const refuseLargeValue = ({ secret }: Snapshot, text: string, spareBytes = 0): void => {
  if (Buffer.byteLength(text) + spareBytes <= MAX_BYTES) return
  throw new LockstepError({
    code: 'STORE_UNWRITABLE',
    reason: 'value-too-large',
    secret: secret.ref,
  })
}

/**
 * @param spareBytes how much the text must still be able to grow
 * @throws {LockstepError} `STORE_UNWRITABLE`
 */
export const refuseLargeState = (
  { secret, holders }: Snapshot,
  text: string,
  spareBytes = 0,
): void => {
  if (holders.state === null || Buffer.byteLength(text) + spareBytes <= MAX_BYTES) return
  throw new LockstepError({
    code: 'STORE_UNWRITABLE',
    reason: 'state-too-large',
    secret: secret.ref,
    versionId: holders.state,
  })
}

/**
 * The keys of AWSCURRENT that give applications another login than the current one, and the text in
 * which they agree. With a claim, it isn't known yet which login is right.
 */
export const alignedCurrent = ({ current, users, labels }: Snapshot) => {
  const text = current?.login && labels.claim === undefined ? current.text.reveal() : '{}'
  return alignKeys(text, users.map(userName))
}

/**
 * About the keys that won't have the new password after a rotation.
 * @param typed old passwords that replace the secret's before the rotation
 */
export const keyWarnings = (
  snapshot: Snapshot,
  typed: ReadonlyMap<UserKey, Secret> = new Map(),
): readonly StoreNotice[] => {
  const { template, users } = snapshot
  const secret = snapshot.secret.ref
  const text = template.text.reveal()
  const given = [...typed]
    .filter(([user]) => users.includes(user))
    .map(([user, password]) => ({ name: userName(user), password }))
  const [login] = given
  const aligned = login
    ? alignKeys(replaceLogin(text, template.logins, login), users.map(userName))
    : alignedCurrent(snapshot)
  // A PIN with a typo may contain the password, but a repair does correct it.
  const keeping = keysThatKeep(text, [...template.logins, ...given]).filter(
    (key) => !aligned.keys.includes(key),
  )
  const warnings = [
    { code: 'SECRET_KEYS_KEEP_PASSWORD', secret, keys: keeping },
    { code: 'SECRET_KEYS_DISAGREE', secret, keys: aligned.keys },
  ] as const
  return warnings.filter(({ keys }) => keys.length > 0)
}
