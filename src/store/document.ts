import * as z from 'zod'
import { LockstepError, parseJson } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import {
  clusterIdSchema,
  invalidField,
  listOf,
  opaqueIdSchema,
  rotationIdSchema,
  timeSchema,
  userKeySchema,
} from '../common/schemas.js'
import { Secret } from '../common/secret.js'
import { truncate } from '../common/text.js'
import { parseState, revealState } from './state.js'
import type { Labels, SecretState, Version } from './store.js'

/** All that a store document keeps for one user. The lists are newest first. */
interface UserSecret extends Labels {
  /** Versions that were previous once. */
  readonly retired: readonly Version[]
  readonly state: SecretState | null
  /** Earlier states, without their passwords. */
  readonly archived: readonly SecretState[]
}

/** Returns the same object if there's nothing to do, and null if the compare-and-set fails. */
export type Change = (secret: UserSecret) => UserSecret | null

const EMPTY_SECRET: UserSecret = {
  pending: null,
  current: null,
  previous: null,
  retired: [],
  state: null,
  archived: [],
}

/** A command that restores the previous password retires it, and has to work a second time. */
const MAX_RETIRED = 2
const MAX_ARCHIVED = 50

export const labelsOf = ({ pending, current, previous }: UserSecret): Labels => ({
  pending,
  current,
  previous,
})

export const findVersion = (secret: UserSecret, versionId: string): Version | null => {
  const versions = [secret.pending, secret.current, secret.previous, ...secret.retired]
  return versions.find((version) => version?.versionId === versionId) ?? null
}

export const findState = ({ state, archived }: UserSecret, versionId: string): SecretState | null =>
  [state, ...archived].find((known) => known?.versionId === versionId) ?? null

/** A pending version that's replaced or discarded is forgotten, unless it has another label. */
export const put =
  (label: 'pending' | 'current', version: Version, replaces: string | null): Change =>
  (secret) => {
    const holder = secret[label]?.versionId ?? null
    if (holder === version.versionId) return secret
    if (holder !== replaces) return null
    if (label === 'pending') return { ...secret, pending: version }
    const retired = secret.previous === null ? secret.retired : [secret.previous, ...secret.retired]
    return {
      ...secret,
      current: version,
      previous: secret.current,
      retired: retired.slice(0, MAX_RETIRED),
    }
  }

export const promote =
  (versionId: string, replaces: string | null): Change =>
  (secret) =>
    secret.pending?.versionId === versionId
      ? put('current', secret.pending, replaces)(secret)
      : null

export const revert =
  (versionId: string, replaces: string): Change =>
  (secret) => {
    const { current, previous } = secret
    if (current?.versionId === versionId) return secret
    const isUnchanged = previous?.versionId === versionId && current?.versionId === replaces
    return isUnchanged ? { ...secret, current: previous, previous: current } : null
  }

export const discard =
  (versionId: string): Change =>
  (secret) => {
    if (secret.pending === null) return secret
    return secret.pending.versionId === versionId ? { ...secret, pending: null } : null
  }

const withoutPasswords = ({ history: _, ...state }: SecretState) => ({ ...state, kept: [] })

export const putState =
  (state: SecretState, replaces: string | null): Change =>
  (secret) => {
    const holder = secret.state?.versionId ?? null
    if (holder === state.versionId) return secret
    if (holder !== replaces) return null
    const archived =
      secret.state === null ? secret.archived : [withoutPasswords(secret.state), ...secret.archived]
    return { ...secret, state, archived: archived.slice(0, MAX_ARCHIVED) }
  }

const FORMAT = 'lockstep-store/1'

/** The content of a file store or a command store. */
export class StoreDocument {
  /** By the user in lowercase. */
  readonly #secrets = new Map<string, readonly [UserKey, UserSecret]>()

  constructor(entries: Iterable<readonly [UserKey, UserSecret]> = []) {
    for (const [user, secret] of entries) this.set(user, secret)
  }

  get entries(): readonly (readonly [UserKey, UserSecret])[] {
    return [...this.#secrets.values()]
  }

  get(user: UserKey): UserSecret {
    return this.#secrets.get(user.toLowerCase())?.[1] ?? EMPTY_SECRET
  }

  set(user: UserKey, secret: UserSecret): void {
    this.#secrets.set(user.toLowerCase(), [user, secret])
  }
}

/** The fields of a version that aren't secret. */
export const metadataSchema = z.strictObject({
  versionId: opaqueIdSchema,
  user: userKeySchema.optional(),
  standby: userKeySchema.optional(),
  rotationId: rotationIdSchema.nullable(),
  clusters: listOf(clusterIdSchema),
  provider: z.enum(['aws', 'simulator']).optional(),
  createdAt: timeSchema,
  rotatedAt: timeSchema.optional(),
  /** It may be the ID of another tool's version. */
  restores: z.string().max(64).optional(),
  record: z.unknown().optional(),
})

const versionSchema = metadataSchema
  .extend({ password: z.string().nullable() })
  .transform(({ password, ...rest }) => ({
    ...rest,
    password: password === null ? null : new Secret(password),
  }))
  .transform((version) => version as Version)

const stateSchema = z
  .looseObject({ versionId: opaqueIdSchema })
  .transform((state) => parseState(state.versionId, state))

/** History that can't be read is dropped. */
const historyOf = <Item>(item: z.ZodType<Item>) =>
  z
    .array(z.unknown())
    .catch([])
    .transform((items) =>
      items.map((json) => item.safeParse(json).data).filter((known) => known !== undefined),
    )

const documentSchema = z.strictObject({
  format: z.literal(FORMAT),
  users: z.record(
    z.string().refine((user) => userKeySchema.safeParse(user).success),
    z.strictObject({
      pending: versionSchema.nullable(),
      current: versionSchema.nullable(),
      previous: versionSchema.nullable(),
      retired: historyOf(versionSchema),
      state: stateSchema.nullable().default(null),
      archived: historyOf(stateSchema),
    }),
  ),
})

/** One line of JSON that contains the passwords. */
export const formatDocument = (document: StoreDocument): string => {
  const users = document.entries.map(
    ([user, { pending, current, previous, retired, state, archived }]) => [
      user,
      {
        pending: reveal(pending),
        current: reveal(current),
        previous: reveal(previous),
        retired: retired.map(reveal),
        state: state && revealState(state),
        archived: archived.map(revealState),
      },
    ],
  )
  return JSON.stringify({ format: FORMAT, users: Object.fromEntries(users) })
}

const reveal = (version: Version | null) =>
  version && { ...version, password: version.password?.reveal() ?? null }

/** @throws {LockstepError} `STORE_MALFORMED` */
export const parseDocument = (text: string, description: string): StoreDocument => {
  const json = parseJson(text)
  const { data, error } = documentSchema.safeParse(json)
  if (data !== undefined) {
    return new StoreDocument(
      Object.entries(data.users).map(([user, secret]) => [user as UserKey, secret]),
    )
  }
  if ((json as { format?: unknown } | null)?.format !== FORMAT) {
    throw new LockstepError({ code: 'STORE_MALFORMED', reason: 'not-a-store', store: description })
  }
  throw new LockstepError({
    code: 'STORE_MALFORMED',
    reason: 'bad-field',
    store: description,
    field: truncate(invalidField(error), 80),
  })
}
