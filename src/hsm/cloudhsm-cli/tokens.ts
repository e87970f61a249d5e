import * as z from 'zod'
import { parseJson } from '../../common/errors.js'
import { type ApproverSignature, NotUnderstood, type UnsignedToken } from '../hsm-client.js'

const digest = z.string().regex(/^[A-Za-z0-9+/]{43}=$/, 'expected a SHA-256 digest in base64')

/** A quorum token: one digest for all HSMs. Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli-admin`. */
const QUORUM = z.looseObject({ approval_data: z.string(), token: digest, signatures: z.array(z.unknown()) })
/** MFA tokens: one for each HSM. Source: the same guide, `reference-mfa-cloudhsm-cli`. */
const MFA = z.looseObject({ tokens: z.array(z.looseObject({ unsigned: digest })).min(1) })

const documentOf = <T extends z.ZodType>(file: Uint8Array, schema: T): z.infer<T> | null =>
  schema.safeParse(parseJson(Buffer.from(file).toString('utf8'))).data ?? null

const bytesOf = (text: string): Buffer => Buffer.from(text, 'base64')
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')

/** @throws {NotUnderstood} */
export const readQuorumToken = (file: Uint8Array): UnsignedToken => {
  const document = documentOf(file, QUORUM)
  if (document === null) throw new NotUnderstood('the quorum token has an unknown form')
  return { file, digests: [{ hsmId: null, digest: bytesOf(document.token) }] }
}

export const signedQuorumToken = (file: Uint8Array, signatures: readonly ApproverSignature[]): string => {
  const signed = signatures.map(({ name, signature }) => ({
    username: name,
    role: 'admin',
    signature: textOf(signature),
  }))
  return JSON.stringify({ ...documentOf(file, QUORUM), signatures: signed }, null, 2)
}

/** @throws {NotUnderstood} */
export const readMfaToken = (file: Uint8Array): UnsignedToken => {
  const document = documentOf(file, MFA)
  if (document === null) throw new NotUnderstood('the MFA tokens have an unknown form')
  return { file, digests: document.tokens.map(({ unsigned }) => ({ hsmId: null, digest: bytesOf(unsigned) })) }
}

export const signedMfaToken = (file: Uint8Array, signatures: readonly Uint8Array[]): string => {
  const document = documentOf(file, MFA)
  const tokens = document?.tokens.map((token, at) => ({ ...token, signed: textOf(signatures[at] ?? new Uint8Array()) }))
  return JSON.stringify({ ...document, tokens }, null, 2)
}

const wrappedNumber = z.union([z.number(), z.looseObject({ value: z.number() }).transform(({ value }) => value)])
const LIST = z.looseObject({
  tokens: z.array(z.looseObject({ username: z.string(), service: z.string(), 'token-timeout-seconds': wrappedNumber })),
})

/**
 * Reads `quorum token-sign list`. Its numbers are plain on one page and wrapped in objects on another.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-qm-token-list`, `quorum-auth-chsm-cli-admin`.
 * @throws {NotUnderstood}
 */
export const parseTokenList = (data: unknown) => {
  const list = LIST.safeParse(data)
  if (!list.success) throw new NotUnderstood('"quorum token-sign list" has an unknown form')
  return list.data.tokens
}

const count = z.union([z.int().nonnegative(), z.string().regex(/^\d+$/).transform(Number)])
/** One page prints numbers, another objects around them. */
const VALUES = z.looseObject({
  user: z.union([count, z.looseObject({ value: count }).transform(({ value }) => value)]),
})

/**
 * How many admins must approve a change to users. 0 if the answer has no number.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-qm-token-list-qm`.
 */
export const parseQuorumValues = (data: unknown): number => VALUES.safeParse(data).data?.user ?? 0
