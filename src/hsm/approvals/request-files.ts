// The files through which a person signs. The request is NAME-CODE.json, and the answer is
// NAME-CODE.sig, with one base64 signature on each line. Other people can write to the folder, so
// neither file is trusted.
import { constants, open } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { errnoOf } from '../../core/os/files.js'
import { sha256Hex } from '../../core/sha256.js'

const MAX_FILE_BYTES = 65_536

/**
 * The content of a request file. `token` is the utility's own token file in base64, and `publicKey`
 * is the signer's key.
 */
export const signingRequestSchema = z.object({
  kind: z.enum(['quorum', 'mfa']),
  purpose: z.string(),
  expiresAt: z.iso.datetime(),
  token: z.base64(),
  publicKey: z.string(),
})

/** What all signers of one token are asked. `purpose` is a sentence. */
export type SigningRequest = Omit<z.output<typeof signingRequestSchema>, 'publicKey'>

/**
 * Returns a short hash of a request. A signer compares this code with the one that the run shows,
 * to tell the real request from one that was planted in the folder.
 */
export function requestCodeOf({ kind, purpose, expiresAt, token }: SigningRequest): string {
  return sha256Hex(JSON.stringify([kind, purpose, expiresAt, token])).slice(0, 16)
}

/** Returns the paths of a person's request file and signature file. */
export function requestPathsOf(folder: string, name: string, request: SigningRequest) {
  const stem = join(folder, `${name.toLowerCase()}-${requestCodeOf(request)}`)
  return { request: `${stem}.json`, signature: `${stem}.sig` }
}

/**
 * Reads at most `MAX_FILE_BYTES` of a file that anyone may have written. It doesn't follow a
 * symbolic link, and doesn't block on a named pipe.
 * @returns null if the file is missing, and '' if it can't be read
 */
export async function readUntrustedFile(path: string): Promise<string | null> {
  try {
    const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    const { buffer, bytesRead } = await file
      .read({ buffer: Buffer.alloc(MAX_FILE_BYTES) })
      .finally(() => file.close())
    return buffer.toString('utf8', 0, bytesRead)
  } catch (error) {
    return errnoOf(error) === 'ENOENT' ? null : ''
  }
}
