import type { GetSecretValueResponse } from '@aws-sdk/client-secrets-manager'
import * as z from 'zod'
import { parseJson } from '../../common/errors.js'
import { type UserKey, userName } from '../../common/hsm-user.js'
import { listOf, regionSchema, userKeySchema } from '../../common/schemas.js'
import { Secret } from '../../common/secret.js'
import { metadataSchema } from '../document.js'
import { parseState, revealState } from '../state.js'
import type { SecretState, Version } from '../store.js'
import { blankMark, readLogin, replaceLogin, type SecretLogin } from './secret-text.js'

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
  readonly isEmpty: boolean
  /** It's a `SecretBinary`, and `text` is what that contains. */
  readonly isBinary: boolean
  /** Null unless it's a JSON object that names a user. */
  readonly login: SecretLogin | null
  /** The user of the login. It's taken for a crypto user unless lockstep wrote it. */
  readonly user: UserKey | null
  /** Null if another tool wrote it without a user and a password. */
  readonly version: Version | null
  readonly isOurs: boolean
}

/** The text that new versions are made from, so that they keep the keys of other tools. */
export interface Template {
  readonly text: Secret
  /** The logins whose passwords follow. */
  readonly logins: readonly SecretLogin[]
}

const objectSchema = z.looseObject({})
const ownFieldsSchema = metadataSchema.extend({
  user: userKeySchema,
  base: z.string().max(64).optional(),
  replicas: listOf(regionSchema).optional(),
})

/** Whether a text is a JSON object. */
export const isJsonObject = (text: Secret): boolean =>
  objectSchema.safeParse(parseJson(blankMark(text.reveal()))).success

/** The login that a version of this user's secret has. */
export const loginOf = (user: UserKey, version: Version): SecretLogin => ({
  name: userName(version.user ?? user),
  password: version.password,
})

/** The key `lockstep` is a string, because some consumers accept no nested JSON. */
export const formatValue = (
  user: UserKey,
  version: Version,
  { text, logins }: Template,
  context: Context,
): string => {
  const { password: _, ...metadata } = version
  const ownFields = JSON.stringify({ user, ...metadata, ...context })
  return replaceLogin(text.reveal(), logins, loginOf(user, version), ownFields)
}

/** Reads a version as AWS returns it, whoever wrote it. */
export const parseValue = (versionId: string, answer: GetSecretValueResponse): SecretValue => {
  const { SecretString, SecretBinary, CreatedDate = new Date(0) } = answer
  const text = SecretString ?? new TextDecoder().decode(SecretBinary)
  const createdAt = CreatedDate.toISOString()
  const json = objectSchema.safeParse(parseJson(blankMark(SecretString ?? ''))).data
  const login = json === undefined ? null : readLogin(text)
  const common = {
    versionId,
    text: new Secret(text),
    storedAt: createdAt,
    isEmpty: json !== undefined && Object.keys(json).length === 0,
    isBinary: SecretString === undefined,
    login,
    isOurs: false,
  }
  if (login === null) return { ...common, user: null, version: null }

  const { name, password } = login
  const lockstep = json?.['lockstep']
  const ownFields = ownFieldsSchema.safeParse(
    typeof lockstep === 'string' ? parseJson(lockstep) : null,
  ).data
  // A tool that edits a secret copies our key into its own version.
  if (ownFields?.versionId === versionId) {
    const { user, base, replicas, ...others } = ownFields
    const metadata = others.standby === undefined ? others : { ...others, user }
    const version = { ...metadata, password } as Version
    return { ...common, user, version, isOurs: true, base, replicas }
  }
  const version = password && { versionId, password, rotationId: null, clusters: [], createdAt }
  return { ...common, user: `CU:${name}` as UserKey, version }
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
