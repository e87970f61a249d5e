import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { LockstepError, parseJson, tryOrNull } from '../common/errors.js'
import { sameName } from '../common/hsm-user.js'
import type { OpenRequest } from '../common/problems/approvals.js'
import type { Secret } from '../common/secret.js'
import { faultOf } from '../host/files/file-error.js'
import { readPrivateKey } from './key-file.js'
import { readInFolder, writeInFolder } from './request-folder.js'
import { parseSignatures, signDigest } from './signature.js'
import { commandSigner } from './signers.js'
import {
  CLOSED,
  describeRequest,
  digestsOf,
  formatRequest,
  REQUEST,
  type SigningRequest,
} from './signing-request.js'
import { digestsOfKind } from './token-kind.js'

const REQUEST_FILE = REQUEST.safeExtend({ version: z.literal(1) })

const MAX_FILE_BYTES = 256 * 1024
const MAX_SUGGESTIONS = 5

/**
 * Reads a signing request that can still be signed, and checks that its three files agree.
 * @throws {LockstepError} `REQUEST_UNREADABLE`; `REQUEST_CLOSED`, `REQUEST_MODIFIED`,
 *   `REQUEST_EXPIRED`
 */
export const readRequest = async (folder: string, now: Date): Promise<SigningRequest> => {
  try {
    return checkRequest(folder, now)
  } catch (error) {
    if (!(error instanceof LockstepError) || error.problem.code !== 'REQUEST_UNREADABLE')
      throw error
    throw new LockstepError({ ...error.problem, inside: await findRequestsIn(folder, now) })
  }
}

const checkRequest = (folder: string, now: Date): SigningRequest => {
  const read = (file: string) => {
    try {
      return readInFolder(folder, file, MAX_FILE_BYTES)
    } catch (error) {
      const fault = faultOf(error)
      const facts = { folder: existsSync(folder) ? folder : null, file, fault, inside: [] }
      throw new LockstepError({ code: 'REQUEST_UNREADABLE', ...facts })
    }
  }
  const text = String(read('REQUEST.txt'))
  if (text.startsWith(CLOSED)) throw new LockstepError({ code: 'REQUEST_CLOSED' })
  const request = REQUEST_FILE.safeParse(parseJson(String(read('request.json')))).data
  if (request === undefined) throw modified('json')
  if (text !== formatRequest(request)) throw modified('text')
  const digests = digestsOfKind(request.kind, read('token'))
  if (digests === null) throw modified('token')
  if (!Buffer.concat(digests).equals(Buffer.concat(digestsOf(request)))) throw modified('digests')
  if (Date.parse(request.expiresAt) > now.getTime()) return request
  throw new LockstepError({ code: 'REQUEST_EXPIRED', expiresAt: request.expiresAt })
}

const modified = (part: 'json' | 'text' | 'token' | 'digests') =>
  new LockstepError({ code: 'REQUEST_MODIFIED', part })

/** Only requests that pass every check, so that no text of the folder's own is shown as advice. */
const findRequestsIn = async (directory: string, now: Date): Promise<readonly OpenRequest[]> => {
  const names = (await readdir(directory).catch(() => [])).filter((name) =>
    /^\w[\w.-]*$/.test(name),
  )
  const found: OpenRequest[] = []
  for (const name of names.sort().reverse()) {
    const folder = join(directory, name)
    const request = tryOrNull(() => checkRequest(folder, now))
    if (request !== null) found.push({ folder, request: describeRequest(request) })
    if (found.length === MAX_SUGGESTIONS) break
  }
  return found
}

/** An approver at their own machine. */
interface LocalSigner {
  readonly name: string
  /** A file, or `command:CMD`. */
  readonly key: string
  readonly askPassphrase: () => Promise<Secret>
  /** Whether to sign under this name, which is spelled as the request has it. */
  readonly confirm: (name: string) => Promise<boolean>
}

/**
 * Asks, signs, and writes `NAME.sig` to the request's folder.
 * @returns the name as the request spells it, and the path of the signature
 * @throws {LockstepError} `NOT_ASKED`, `DECLINED`, `SIGNER_FAILED`, `REQUEST_UNWRITABLE`,
 *   and those of `readPrivateKey`
 */
export const signRequest = async (folder: string, request: SigningRequest, signer: LocalSigner) => {
  const name = request.signers.find((candidate) => sameName(candidate, signer.name))
  if (name === undefined) {
    throw new LockstepError({ code: 'NOT_ASKED', name: signer.name, signers: request.signers })
  }
  if (!(await signer.confirm(name))) throw new LockstepError({ code: 'DECLINED', reason: 'sign' })
  const lines = (await sign(request, { ...signer, name })).map(
    (signature) => `${signature.toString('base64')}\n`,
  )
  const signature = join(folder, `${name}.sig`)
  await writeInFolder(folder, `${name}.sig`, lines.join('')).catch((error: unknown) => {
    throw new LockstepError({
      code: 'REQUEST_UNWRITABLE',
      reason: 'signature',
      path: signature,
      fault: faultOf(error),
    })
  })
  return { name, signature }
}

const sign = async (
  request: SigningRequest,
  { name, key, askPassphrase }: LocalSigner,
): Promise<readonly Buffer[]> => {
  const command = /^command:(.*)$/s.exec(key)?.[1]
  if (command === undefined) {
    const privateKey = await readPrivateKey(key, askPassphrase)
    return digestsOf(request).map((digest) => signDigest(privateKey, digest))
  }
  const output = await commandSigner(command).sign(request, name, new AbortController().signal)
  const signatures = parseSignatures(output, request.digests.length)
  if (signatures === null)
    throw new LockstepError({ code: 'SIGNER_FAILED', reason: 'no-signature' })
  return signatures
}
