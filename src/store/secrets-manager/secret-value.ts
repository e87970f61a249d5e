import * as z from 'zod'
import { parseJson } from '../../common/errors.js'
import { type UserKey, userName } from '../../common/hsm-user.js'
import { listOf, regionSchema, userKeySchema } from '../../common/schemas.js'
import { Secret } from '../../common/secret.js'
import { metadataSchema } from '../document.js'
import { parseState, revealState } from '../state.js'
import type { SecretState, Version } from '../store.js'

/** What lockstep notes about the secret when it writes a version. */
interface Context {
  /** The version that was current. */
  readonly base?: string | undefined
  /** The Regions of the replicas. */
  readonly replicas?: readonly string[] | undefined
}

export interface SecretValue extends Context {
  readonly versionId: string
  readonly text: Secret
  /** By AWS's clock. */
  readonly storedAt: string
  readonly isEmpty?: boolean
  /** Null if the value has no `username`. It's taken for a crypto user unless lockstep wrote it. */
  readonly user: UserKey | null
  /** Null if another tool wrote it without a username and a password. */
  readonly version: Version | null
  readonly isOurs: boolean
  /** Keys of other tools, which new versions keep. */
  readonly otherKeys: object
}

const valueSchema = z.looseObject({ username: z.string() })
const ownFieldsSchema = metadataSchema.extend({
  user: userKeySchema,
  base: z.string().max(64).optional(),
  replicas: listOf(regionSchema).optional(),
})

/** The key `lockstep` is a string, because some consumers accept no nested JSON. */
export const formatValue = (
  user: UserKey,
  { password, ...metadata }: Version,
  otherKeys: object = {},
  context: Context = {},
): string =>
  JSON.stringify({
    username: userName(metadata.user ?? user),
    password: password?.reveal(),
    ...otherKeys,
    lockstep: JSON.stringify({ user, ...metadata, ...context }),
  })

/** @param createdAt UTC, ISO 8601 */
export const parseValue = (versionId: string, text: string, createdAt: string): SecretValue => {
  const { data } = valueSchema.safeParse(parseJson(text))
  const common = { versionId, text: new Secret(text), storedAt: createdAt, isOurs: false }
  if (data === undefined)
    return { ...common, user: null, version: null, otherKeys: {}, isEmpty: text.trim() === '{}' }
  const { username, password: plain, lockstep, ...otherKeys } = data
  const password = typeof plain === 'string' && plain !== '' ? new Secret(plain) : null
  const ownFields = ownFieldsSchema.safeParse(
    typeof lockstep === 'string' ? parseJson(lockstep) : null,
  ).data
  // A tool that edits a secret copies our key into its own version.
  if (ownFields?.versionId === versionId) {
    const { user, base, replicas, ...others } = ownFields
    const metadata = others.standby === undefined ? others : { ...others, user }
    const version = { ...metadata, password } as Version
    return { ...common, user, version, isOurs: true, otherKeys, base, replicas }
  }
  const version = password && { versionId, password, rotationId: null, clusters: [], createdAt }
  return { ...common, user: `CU:${username}` as UserKey, version, otherKeys }
}

/**
 * It has no `username` and no `password`, so that an application that reads it by mistake can't log
 * in.
 */
export const formatState = (state: SecretState): string =>
  JSON.stringify({ lockstepState: revealState(state) })

/** @param value null if it can't be read */
export const stateIn = (versionId: string, value: SecretValue | null): SecretState => {
  const json = parseJson(value?.text.reveal() ?? '') as { lockstepState?: unknown } | null
  return parseState(versionId, json?.lockstepState)
}
