// The signer's side of approvals: `lockstep approve` signs the requests that a run left in a
// folder.
import type { KeyObject } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { getOrCreate } from '../../core/collections.js'
import { LockstepError } from '../../core/errors/errors.js'
import type { Io } from '../../core/io/io.js'
import { fileError, writeFileAtomically } from '../../core/os/files.js'
import { sha256 } from '../../core/sha256.js'
import { parseJson } from '../../core/text/json.js'
import { tryOrNull } from '../../core/try-or-null.js'
import * as cli from '../cloudhsm-cli/tokens.js'
import * as cmu from '../cmu/tokens.js'
import {
  readUntrustedFile,
  requestPathsOf,
  type SigningRequest,
  signingRequestSchema,
} from './request-files.js'
import { readPrivateKey, signDigest } from './rsa.js'

/** CloudHSM CLI's token for a change to users. Older releases don't name the service. */
const userTokenSchema = z.object({
  service: z.literal('user-management').optional(),
  approval_data: z.base64(),
})

/** A person who signs. `key` is the path of a private key. */
export interface Approver {
  readonly name: string
  readonly key: string
  /** Shows a request, and returns whether to sign it. */
  confirm(request: SigningRequest): Promise<boolean>
}

/**
 * Shows an approver each of their open requests in a folder, and signs those that they confirm.
 * @returns the paths of the signature files
 * @throws {LockstepError} `FILE_UNUSABLE` for a wrong folder, key or token, or if nothing is open
 */
export async function approveRequests(
  folder: string,
  approver: Approver,
  io: Io,
): Promise<string[]> {
  const keys = new Map<string, Promise<KeyObject>>()
  const signaturePaths: string[] = []
  for (const request of await readRequests(folder, approver.name)) {
    const paths = requestPathsOf(folder, approver.name, request)
    const digests = digestsOf(request)
    if (digests === null) {
      throw new LockstepError(
        'FILE_UNUSABLE',
        `the token in ${paths.request} doesn't match the request`,
        "Don't sign it. Tell the person who runs lockstep, and delete the file.",
      )
    }
    const { publicKey } = request
    const key = await getOrCreate(keys, publicKey, () =>
      readPrivateKey(approver.key, publicKey, io),
    )
    if (!(await approver.confirm(request))) continue
    const lines = digests.map((digest) => `${signDigest(key, digest).toString('base64')}\n`)
    await writeFileAtomically(paths.signature, lines.join(''))
    signaturePaths.push(paths.signature)
  }
  return signaturePaths
}

/**
 * Reads an approver's open requests. A run that was killed leaves its requests behind, so they are
 * still offered until they expire.
 */
async function readRequests(folder: string, name: string) {
  const files = await readdir(folder).catch((error) => {
    throw fileError(error, 'read', folder)
  })
  const requests = []
  for (const file of files.filter((fileName) => fileName.startsWith(`${name.toLowerCase()}-`))) {
    const text = await readUntrustedFile(join(folder, file))
    const { data } = signingRequestSchema.safeParse(parseJson(text ?? ''))
    if (data && Date.parse(data.expiresAt) > Date.now()) requests.push(data)
  }
  if (requests.length > 0) return requests
  throw new LockstepError(
    'FILE_UNUSABLE',
    `${folder} has no open signing request for ${name}`,
    'The request may have expired, or enough other approvers have already signed.',
  )
}

/**
 * Returns the digests to sign, or null if the token isn't of the kind that the request claims. A
 * quorum token's digest is computed here instead of being read from the file, so that a forged
 * request can't get an arbitrary digest signed as a quorum token.
 */
function digestsOf({ kind, token }: SigningRequest): readonly Uint8Array[] | null {
  const file = Buffer.from(token, 'base64')
  if (kind === 'mfa')
    return (
      tryOrNull(() => cli.readCliMfaToken(file).digests) ??
      tryOrNull(() => cmu.readCmuMfaToken(file).digests)
    )
  const { data } = userTokenSchema.safeParse(parseJson(file.toString()))
  // CloudHSM CLI wraps the token's binary records in JSON. CMU's file is just the records.
  const records = data ? Buffer.from(data.approval_data, 'base64') : file
  return mayBeUserRecords(records) ? [sha256(records)] : null
}

/**
 * Tells whether bytes could be the records of a quorum token for a change to users. AWS doesn't
 * document the format, so this rejects only text (which has no zero byte) and records that name
 * another service. In AWS's sample, a record begins with two bytes for the number 1, followed by
 * two bytes for the service.
 */
function mayBeUserRecords(records: Buffer): boolean {
  if (records.length < 4 || !records.includes(0)) return false
  if (records.readUInt16BE(0) !== 1) return true
  return Object.values<number>(cmu.QUORUM_SERVICES).includes(records.readUInt16BE(2))
}
