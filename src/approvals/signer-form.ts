import { type ClusterRef, readClusterRef } from '../clusters/cluster.js'
import { type OperatorError, usageError } from '../common/errors.js'
import { type HsmUserRef, parseUserRef } from '../common/hsm-user.js'
import { hideRest } from '../common/text.js'

/** SIGNER: `dir:DIR` or `command:CMD`. */
export interface SignerForm {
  readonly kind: 'dir' | 'command'
  readonly value: string
}

/** `[CLUSTER=]SIGNER`. */
interface ClusterSigner {
  /** Null for every cluster. */
  readonly cluster: ClusterRef | null
  readonly signer: SignerForm
}

const NAME = /^\w{1,31}$/

/** `[CLUSTER=]NAME=SIGNER`. @throws {OperatorError} `SIGNER_MALFORMED` (exit 2) */
export const parseApprover = (text: string): ClusterSigner & { readonly name: string } => {
  const [cluster, rest] = splitCluster(text)
  const [typedName, value] = splitAtEquals(rest)
  const name = typedName.replace(/^(?:CO|admin):/, '')
  const signer = readSigner(value)
  if (NAME.test(name) && signer !== null) return { cluster, name, signer }
  throw malformed('--approver', text, 'NAME=SIGNER', 'alice=')
}

/** @throws {OperatorError} `SIGNER_MALFORMED` (exit 2) */
export const parseAdminMfa = (text: string): ClusterSigner => {
  const [cluster, rest] = splitCluster(text)
  const signer = readSigner(rest)
  if (signer !== null) return { cluster, signer }
  throw malformed('--admin-mfa', text, 'SIGNER', '')
}

/** `USER=SIGNER`. @throws {OperatorError} `SIGNER_MALFORMED`, `USER_MALFORMED` (exit 2) */
export const parseUserMfa = (
  text: string,
): { readonly user: HsmUserRef; readonly signer: SignerForm } => {
  const [user, value] = splitAtEquals(text)
  const signer = readSigner(value)
  if (user !== '' && signer !== null) return { user: parseUserRef(user), signer }
  throw malformed('--user-mfa', text, 'USER=SIGNER', 'CU:app_crypto=')
}

/** `NAME=FILE`. @throws {OperatorError} `KEY_MALFORMED` (exit 2) */
export const parseApproverKey = (
  text: string,
): { readonly name: string; readonly path: string } => {
  const [typedName, path] = splitAtEquals(text)
  const name = typedName.replace(/^\w+:/, '')
  if (NAME.test(name) && path !== '') return { name, path }
  throw usageError('KEY_MALFORMED', `--approver-key "${hideRest(text)}" isn't NAME=FILE`, [
    'Name the signer and their public key, for example alice=alice.pem.',
  ])
}

const readSigner = (text: string): SignerForm | null => {
  const [, kind, value = ''] = /^(dir|command):(.*\S.*)$/s.exec(text) ?? []
  return kind === 'dir' || kind === 'command' ? { kind, value } : null
}

const splitAtEquals = (text: string): readonly [string, string] => {
  const at = text.indexOf('=')
  return [text.slice(0, Math.max(at, 0)), text.slice(at + 1)]
}

const splitCluster = (text: string): readonly [ClusterRef | null, string] => {
  const [first, rest] = splitAtEquals(text)
  const cluster = readClusterRef(first)
  return cluster === null ? [null, text] : [cluster, rest]
}

const malformed = (flag: string, text: string, form: string, prefix: string): OperatorError =>
  usageError('SIGNER_MALFORMED', `${flag} "${hideRest(text)}" isn't ${form}`, [
    `SIGNER is dir:DIR for a person, or command:CMD for a program. For example, write ${prefix}dir:/media/stick.`,
  ])
