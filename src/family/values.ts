import { resolve } from 'node:path'
import * as z from 'zod'
import type { SignerForm } from '../approvals/signers.js'
import { isRoleArn } from '../aws/access.js'
import { checkEndpoint } from '../aws/endpoint.js'
import { parseRegion } from '../aws/regions.js'
import { type ClusterRef, readClusterRef } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import { type HsmUserRef, isUserName, readUserRef } from '../common/hsm-user.js'
import { isRotationId, type RegionName, type RotationId } from '../common/ids.js'
import { MAX_RESPONSE_TIMEOUT_MS } from '../common/owner.js'
import { type LockForm, parseLockForm } from '../locks/lock-form.js'
import { type NotifyForm, parseNotifyForm } from '../notifications/notify-form.js'
import {
  type NewPasswordForm,
  readNewPasswordForm,
  readSecretForm,
  type SecretForm,
} from '../secrets/secret-form.js'
import { rethrowOfAdmins } from '../store/of-admins.js'
import { parseStoreForm, type StoreForm } from '../store/store-form.js'

// The values of settings, from their text. A path is a path because its type says so: commands stay
// as they are, and run where lockstep does.

/** Where a text was written. */
export interface Place {
  /** Its key in `lockstep.yaml`, which is also the name of its flag. */
  readonly setting: string
  /** What its paths are relative to. Without it, they stay as they are. */
  readonly folder?: string | undefined
  /** What `{family}` stands for in the name of a secret. */
  readonly family?: string | undefined
  /** The Region of the source, if it's known. */
  readonly region?: string | undefined
}

/** @throws {LockstepError} with a problem that doesn't repeat the text */
export type Parser<Value> = (text: string, place: Place) => Value

/** A value for one cluster or, with null, for all that have none of their own. */
export interface ForCluster<Value> {
  readonly cluster: ClusterRef | null
  readonly value: Value
}

/** A value for one user or, with null, for all that have none of their own. */
export interface ForUser<Value> {
  readonly user: HsmUserRef | null
  readonly value: Value
}

/** An admin who can approve for a quorum. */
export interface ApproverForm {
  readonly name: string
  readonly signer: SignerForm
}

/** The file with the public key that a signer has registered on the HSMs. */
export interface ApproverKey {
  readonly name: string
  readonly path: string
}

/** Who signs the MFA tokens of a user. */
export interface UserSigner {
  readonly user: HsmUserRef
  readonly signer: SignerForm
}

/** The part before the first `=`, which is empty if there is none, and the rest. */
const splitAtEquals = (text: string): readonly [string, string] => {
  const at = text.indexOf('=')
  return [text.slice(0, Math.max(at, 0)), text.slice(at + 1)]
}

/** Reads `[CLUSTER=]VALUE`. Paths and commands may contain `=` too. */
export const forCluster =
  <Value>(parse: Parser<Value>): Parser<ForCluster<Value>> =>
  (text, place) => {
    const [scope, rest] = splitAtEquals(text)
    const cluster = readClusterRef(scope)
    return { cluster, value: parse(cluster === null ? text : rest, place) }
  }

/** Reads `[USER=]VALUE`. Paths and commands may contain `=` too. */
export const forUser =
  <Value>(parse: Parser<Value>): Parser<ForUser<Value>> =>
  (text, place) => {
    const [scope, rest] = splitAtEquals(text)
    const user = readUserRef(scope)
    return { user, value: parse(user === null ? text : rest, place) }
  }

/** Reads a path. `~/` is expanded when the file is opened. */
export const path: Parser<string> = (text, { folder }) =>
  folder === undefined || text.startsWith('~/') ? text : resolve(folder, text)

const inFolder = <Form extends NewPasswordForm | StoreForm>(form: Form, place: Place): Form => {
  if (form.kind !== 'file') return form
  if (/\{(family|user)\}/.test(form.path)) throw badPlaceholder(place)
  return { ...form, path: path(form.path, place) }
}

/** Completes the path or the name of one secret. A store fills in its own placeholders. */
const completed = <Form extends NewPasswordForm>(form: Form, place: Place): Form => {
  if (form.kind !== 'secretsmanager') return inFolder(form, place)
  const { id, key } = form
  // No secret has a brace in its name, and a job would find that out only when it's due.
  if (/\{(?!family\})/.test(id) || key?.includes('{user}')) throw badPlaceholder(place)
  const fill = (text: string) => text.replaceAll('{family}', (same) => place.family ?? same)
  return { ...form, id: fill(id), key: key && fill(key) }
}

const badPlaceholder = ({ setting }: Place) =>
  new LockstepError({ code: 'BAD_PLACEHOLDER', setting })

/** Reads `[[PROFILE:]REGION/]CLUSTER-ID`. */
export const cluster: Parser<ClusterRef> = (text, { setting }) => {
  const ref = readClusterRef(text)
  if (ref !== null) return ref
  const id = /(?:^|\/)cluster-(\w*)$/.exec(text)?.[1] ?? null
  throw new LockstepError({ code: 'BAD_CLUSTER_REFERENCE', setting, id })
}

/** Reads `CU:NAME`. */
export const user: Parser<HsmUserRef> = (text, { setting }) => {
  const ref = readUserRef(text)
  if (ref === null) throw new LockstepError({ code: 'USER_MALFORMED', setting })
  return ref
}

/** Reads the name of an admin. It may have its type, as in `CO:admin`. */
export const adminName: Parser<HsmUserRef> = (name, { setting }) => {
  const value = readUserRef(name.includes(':') ? name : `CO:${name}`)
  if (value?.type === 'CO' || value?.type === 'PCO') return value
  throw new LockstepError({ code: 'ADMIN_MALFORMED', setting })
}

/** Reads `[CLUSTER=]NAME`. */
export const admin: Parser<ForCluster<HsmUserRef>> = (text, place) => {
  const [scope, name] = splitAtEquals(text)
  const value = adminName(name, place)
  return { cluster: text.includes('=') ? cluster(scope, place) : null, value }
}

/** Reads where a secret comes from. */
export const secret: Parser<SecretForm> = (text, place) => {
  const form = readSecretForm(text)
  if (form === null) throw new LockstepError({ code: 'LITERAL_SECRET', setting: place.setting })
  return completed(form, place)
}

/** Reads where a new password comes from. */
export const newPassword: Parser<NewPasswordForm> = (text, place) => {
  const form = readNewPasswordForm(text)
  if (form === null) throw new LockstepError({ code: 'LITERAL_SECRET', setting: place.setting })
  return completed(form, place)
}

/** Reads `file:PATH`, `secretsmanager:ID` or `command:CMD`. */
export const store: Parser<StoreForm> = (text, place) => inFolder(parseStoreForm(text), place)

/** Reads the admins' store. */
export const adminStore: Parser<StoreForm> = (...value) => {
  try {
    return store(...value)
  } catch (error) {
    return rethrowOfAdmins(error)
  }
}

/** Reads `dir:DIR` or `command:CMD`. */
export const signer: Parser<SignerForm> = (text, place) => {
  const [, kind, value = ''] = /^(dir|command):(.*\S.*)$/s.exec(text) ?? []
  if (kind === 'dir') return { kind, value: path(value, place) }
  if (kind === 'command') return { kind, value }
  throw new LockstepError({ code: 'SIGNER_MALFORMED', setting: place.setting })
}

/** Reads `NAME=SIGNER`. */
export const approver: Parser<ApproverForm> = (text, place) => {
  const [typed, rest] = splitAtEquals(text)
  const name = typed.replace(/^CO:/, '')
  if (isUserName(name)) return { name, signer: signer(rest, place) }
  throw new LockstepError({ code: 'SIGNER_MALFORMED', setting: place.setting })
}

/** Reads `USER=SIGNER`. */
export const userSigner: Parser<UserSigner> = (text, place) => {
  const [scope, rest] = splitAtEquals(text)
  if (scope === '') throw new LockstepError({ code: 'SIGNER_MALFORMED', setting: place.setting })
  return { signer: signer(rest, place), user: user(scope, place) }
}

/** Reads `NAME=FILE`. */
export const approverKey: Parser<ApproverKey> = (text, place) => {
  const [typed, file] = splitAtEquals(text)
  const name = readUserRef(typed)?.name ?? typed
  if (isUserName(name) && file !== '') return { name, path: path(file, place) }
  throw new LockstepError({ code: 'KEY_MALFORMED', setting: place.setting })
}

/** Reads a receiver of notifications. An empty text turns off the family's. */
export const receiver: Parser<NotifyForm | null> = (text, place) => {
  if (text === '') return null
  const form = parseNotifyForm(text)
  if (form.kind !== 'webhook' || form.url instanceof URL) return form
  return { ...form, url: completed(form.url, place) }
}

/** Reads a lock table. An empty text turns off the family's. */
export const lock: Parser<LockForm | null> = (text, { region }) =>
  text === '' ? null : parseLockForm(text, region)

/** Reads an endpoint's URL. An empty text turns off the family's. */
export const endpoint: Parser<string | null> = (text) => checkEndpoint(text) ?? null

/** Reads the name of a Region. */
export const region: Parser<RegionName> = (text, { setting }) => parseRegion(text, { setting })

/** Reads the name of an AWS profile. */
export const profile: Parser<string> = (text, { setting }) => {
  if (text.trim() === '') throw new LockstepError({ code: 'BAD_PROFILE', setting })
  return text
}

/** Reads the ARN of an IAM role. */
export const roleArn: Parser<string> = (text, { setting }) => {
  if (!isRoleArn(text)) throw new LockstepError({ code: 'BAD_ROLE_ARN', setting })
  return text
}

/** Reads the name of an IAM role, which may begin with its path. */
export const roleName: Parser<string> = (text, { setting }) => {
  if (/^[\w+=,.@-]+(\/[\w+=,.@-]+)*$/.test(text)) return text
  throw new LockstepError({ code: 'BAD_ROLE_NAME', setting })
}

/** Reads the ID of a rotation. */
export const rotationId: Parser<RotationId> = (text, { setting }) => {
  if (!isRotationId(text)) throw new LockstepError({ code: 'ROTATION_MALFORMED', setting })
  return text
}

const UNIT_MS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** Reads `90s`, `10m`, `1h` or `90d` as milliseconds. A bare number is seconds. */
export const time: Parser<number> = (text, { setting }) => {
  const [, count, unit = 's'] = /^(\d{1,6})([smhd])?$/.exec(text) ?? []
  if (count === undefined) throw new LockstepError({ code: 'BAD_TIME', reason: 'form', setting })
  return Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS]
}

/** Reads a time from a second to an hour. */
export const responseTimeout: Parser<number> = (text, place) => {
  const ms = time(text, place)
  if (ms > 0 && ms <= MAX_RESPONSE_TIMEOUT_MS) return ms
  throw new LockstepError({ code: 'BAD_TIME', reason: 'response-timeout', setting: place.setting })
}

/** Reads a time in ISO 8601, or a day as its beginning in UTC. */
export const date = (text: string): Date => {
  if (z.union([z.iso.date(), z.iso.datetime({ offset: true })]).safeParse(text).success)
    return new Date(text)
  throw new LockstepError({ code: 'BAD_DATE' })
}
