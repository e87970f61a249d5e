import * as z from 'zod'
import { parseJson, tryOrNull } from '../common/errors.js'
import { sha256 } from '../common/sha256.js'
import * as cli from '../hsm/cloudhsm-cli/tokens.js'
import * as cmu from '../hsm/cmu/tokens.js'
import type { SigningRequest } from './signing-request.js'

/** What CloudHSM CLI writes for a change to users. Older releases don't name the service. */
const USER_TOKEN = z.object({
  service: z.literal('user-management').optional(),
  approval_data: z.base64(),
})

/**
 * The digests of a token file, if it's of the kind that a request names.
 * @returns null for a token of another kind, or for another service than the management of users
 */
export const digestsOfKind = (
  kind: SigningRequest['kind'],
  file: Buffer,
): readonly Uint8Array[] | null => {
  const token = kind === 'mfa' ? readMfaToken(file) : readQuorumToken(file)
  return token?.digests.map(({ digest }) => digest) ?? null
}

const readMfaToken = (file: Buffer) => {
  if (tryOrNull(() => cli.readQuorumToken(file)) !== null) return null
  return tryOrNull(() => cli.readMfaToken(file)) ?? tryOrNull(() => cmu.readMfaToken(file))
}

/**
 * The digest is computed from the HSMs' records, so that another one can't be dressed up as a
 * quorum token.
 */
const readQuorumToken = (file: Buffer) => {
  const document = parseJson(file.toString())
  // Of the four kinds, only CMU's quorum token isn't JSON.
  if (document === null) return mayBeUserRecords(file) ? cmu.readQuorumToken(file) : null
  const { data } = USER_TOKEN.safeParse(document)
  const token = tryOrNull(() => cli.readQuorumToken(file))
  if (data === undefined || token === null) return null
  const records = Buffer.from(data.approval_data, 'base64')
  const isOfRecords = token.digests.every(({ digest }) => sha256(records).equals(digest))
  return isOfRecords && mayBeUserRecords(records) ? token : null
}

/**
 * AWS doesn't document the HSMs' records, so this refuses only what can't be one. They are binary,
 * whereas a text has no zero byte. In AWS's sample, a record begins with two bytes for the number 1
 * and two for the service.
 */
const mayBeUserRecords = (records: Buffer): boolean => {
  if (records.length < 4 || !records.includes(0)) return false
  if (records.readUInt16BE(0) !== 1) return true
  const service = records.readUInt16BE(2)
  return service === cmu.SERVICE.change || service === cmu.SERVICE.replicate
}
