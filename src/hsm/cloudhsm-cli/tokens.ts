// CloudHSM CLI's formats for quorum and MFA: token files, and the answers of `quorum token-sign`.

import * as z from 'zod'
import { isUserName } from '../../core/model/hsm-user.js'
import type { ApproverSignature, UnsignedToken } from '../api/hsm-client.js'
import { digestSchema, fromBase64, parseTokenFile, toBase64 } from '../common/token-file.js'
import { countSchema, lenientArray } from './fields.js'

/**
 * A quorum token file, with one digest for all HSMs.
 * Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli-admin`.
 */
const quorumFileSchema = z.looseObject({ token: digestSchema })
/**
 * An MFA file, with one token for each HSM.
 * Source: AWS CloudHSM User Guide, `reference-mfa-cloudhsm-cli`.
 */
const mfaFileSchema = z.looseObject({
  tokens: z.array(z.looseObject({ unsigned: digestSchema })).min(1),
})

/**
 * Parses a quorum token file, and returns it with its one digest to sign.
 * @throws {UnexpectedOutputError}
 */
export function readCliQuorumToken(file: Uint8Array): UnsignedToken {
  const document = parseTokenFile(file, quorumFileSchema)
  return { file, digests: [fromBase64(document.token)] }
}

/** Returns a token file with the approvers' signatures. */
export function signedCliQuorumToken(
  file: Uint8Array,
  signatures: readonly ApproverSignature[],
): string {
  const entries = signatures.map(({ name, signature }) => ({
    username: name,
    role: 'admin',
    signature: toBase64(signature),
  }))
  return JSON.stringify({ ...parseTokenFile(file, quorumFileSchema), signatures: entries }, null, 2)
}

/**
 * Parses an MFA file, and returns it with the digest to sign for each HSM.
 * @throws {UnexpectedOutputError}
 */
export function readCliMfaToken(file: Uint8Array): UnsignedToken {
  const document = parseTokenFile(file, mfaFileSchema)
  return {
    file,
    digests: document.tokens.map(({ unsigned }) => fromBase64(unsigned)),
  }
}

/** Returns an MFA file with one signature for each of its tokens. */
export function signedCliMfaToken(file: Uint8Array, signatures: readonly Uint8Array[]): string {
  const document = parseTokenFile(file, mfaFileSchema)
  const tokens = document.tokens.map((token, index) => ({
    ...token,
    signed: toBase64(signatures[index]),
  }))
  return JSON.stringify({ ...document, tokens }, null, 2)
}

const listedTokenSchema = z.object({
  username: z.string().refine(isUserName),
  // Token files call this service `user-management`, so accept both names.
  service: z.enum(['user', 'user-management']),
  'token-timeout-seconds': countSchema.nullable().catch(null),
})
const tokenListSchema = z.object({ tokens: lenientArray(listedTokenSchema) })

/** An admin's open token for a change to users, as `quorum token-sign list` shows it. */
export type ListedToken = z.infer<typeof listedTokenSchema>

/**
 * Reads `quorum token-sign list`, without the tokens of other services, which have other fields.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-qm-token-list`, `quorum-auth-chsm-cli-admin`.
 * @returns null if it isn't a list of tokens
 */
export function parseTokenList(data: unknown): readonly ListedToken[] | null {
  return tokenListSchema.safeParse(data).data?.tokens ?? null
}

const quorumValuesSchema = z.looseObject({ user: countSchema.pipe(z.int().nonnegative()) })

/**
 * Returns how many admins must approve a change to users, or 0 if the answer has no number.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-qm-token-list-qm`.
 */
export function parseQuorumValues(data: unknown): number {
  return quorumValuesSchema.safeParse(data).data?.user ?? 0
}
