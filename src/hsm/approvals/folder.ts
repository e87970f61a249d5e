// A person's signing request is NAME-CODE.json in a folder, and the answer is NAME-CODE.sig, with one
// signature in base64 on each line. Others can write the folder, so neither file is trusted.
import { constants, open } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { errnoOf } from '../../common/files.js'
import { sha256Of } from '../../common/sha256.js'

const MAX_FILE_BYTES = 65_536

/** A request's file. `token` is the utility's own file, and `publicKey` the signer's. */
export const requestSchema = z.object({
  kind: z.enum(['quorum', 'mfa']),
  purpose: z.string(),
  expiresAt: z.iso.datetime(),
  token: z.base64(),
  publicKey: z.string(),
})

/** What all signers of one token are asked. `purpose` is a sentence. */
export type SigningRequest = Omit<z.output<typeof requestSchema>, 'publicKey'>

/** Returns the code by which a person can tell the operator's request from a planted one. */
export function codeOf({ kind, purpose, expiresAt, token }: SigningRequest): string {
  return sha256Of(JSON.stringify([kind, purpose, expiresAt, token])).slice(0, 16)
}

/** Returns the paths of one person's two files. */
export function pathsOf(folder: string, name: string, request: SigningRequest) {
  const stem = join(folder, `${name.toLowerCase()}-${codeOf(request)}`)
  return { request: `${stem}.json`, answer: `${stem}.sig` }
}

/**
 * Reads the start of a file. It follows no link, and waits for no pipe.
 * @returns null if it's missing, and '' if it can't be read
 */
export async function readUntrusted(path: string): Promise<string | null> {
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
