import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { type Advice, parseJson, refusal, tryOrNull, usageError } from '../common/errors.js'
import { sameName } from '../common/hsm-user.js'
import type { Secret } from '../common/secret.js'
import { formatFileError, UnusableFile } from '../host/files/file-error.js'
import { readPrivateKey } from './key-file.js'
import { readInFolder, writeInFolder } from './request-folder.js'
import { parseSignatures, signDigest } from './signature.js'
import { commandSigner, signerFailed } from './signers.js'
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

const LOOK_FOR_NEWER =
  'If the operator is still waiting, there is a newer request next to this one.'

/** The typed command for another folder. */
type ApproveCommand = (folder: string) => string

/**
 * Reads a signing request that can still be signed, and checks that its three files agree.
 * @throws {OperatorError} `REQUEST_UNREADABLE` (exit 2); `REQUEST_CLOSED`, `REQUEST_MODIFIED`,
 *   `REQUEST_EXPIRED` (exit 3)
 */
export const readRequest = async (
  folder: string,
  now: Date,
  approveCommand: ApproveCommand,
): Promise<SigningRequest> => {
  try {
    return checkRequest(folder, now)
  } catch (error) {
    if (!(error instanceof UnusableFile)) throw error
    const message = `${folder} isn't a signing request\n${error.message}.`
    throw usageError(
      'REQUEST_UNREADABLE',
      message,
      await suggestRequestsIn(folder, now, approveCommand),
    )
  }
}

const checkRequest = (folder: string, now: Date): SigningRequest => {
  const read = (file: string) => {
    try {
      return readInFolder(folder, file, MAX_FILE_BYTES)
    } catch (error) {
      throw new UnusableFile(`${file} ${formatFileError(error)}`)
    }
  }
  const text = String(read('REQUEST.txt'))
  if (text.startsWith(CLOSED))
    throw refusal('REQUEST_CLOSED', 'this signing request is closed', [LOOK_FOR_NEWER])
  const request = REQUEST_FILE.safeParse(parseJson(String(read('request.json')))).data
  if (request === undefined) throw modified("request.json isn't valid")
  if (text !== formatRequest(request)) throw modified("REQUEST.txt and request.json don't agree")
  const digests = digestsOfKind(request.kind, read('token'))
  if (digests === null) throw modified("its token isn't of the kind that it names")
  if (!Buffer.concat(digests).equals(Buffer.concat(digestsOf(request)))) {
    throw modified("its digests aren't those of its token")
  }
  if (Date.parse(request.expiresAt) > now.getTime()) return request
  throw refusal('REQUEST_EXPIRED', `this signing request expired at ${request.expiresAt}`, [
    LOOK_FOR_NEWER,
  ])
}

const modified = (detail: string) =>
  refusal('REQUEST_MODIFIED', `this signing request was modified: ${detail}`, [
    "Don't sign it. Notify the operator, and find out who can write to its folder.",
  ])

/** Only requests that pass every check, so that no text of the folder's own is shown as advice. */
const suggestRequestsIn = async (
  directory: string,
  now: Date,
  approveCommand: ApproveCommand,
): Promise<readonly Advice[]> => {
  const names = (await readdir(directory).catch(() => [])).filter((name) =>
    /^\w[\w.-]*$/.test(name),
  )
  const commands: Advice[] = []
  for (const name of names.sort().reverse()) {
    const folder = join(directory, name)
    const request = tryOrNull(() => checkRequest(folder, now))
    if (request !== null)
      commands.push({ text: describeRequest(request), command: approveCommand(folder) })
    if (commands.length === MAX_SUGGESTIONS) break
  }
  return commands.length > 0 ? commands : ['Name the folder that contains REQUEST.txt.']
}

/** An approver at their own machine. */
interface LocalSigner {
  readonly name: string
  /** A file, or `command:CMD`. */
  readonly key: string
  readonly askPassphrase: () => Promise<Secret>
  readonly confirm: (question: string) => Promise<boolean>
}

/**
 * Asks, signs, and writes `NAME.sig` to the request's folder.
 * @returns the name as the request spells it, and the path of the signature
 * @throws {OperatorError} `NOT_ASKED`, `DECLINED`, `SIGNER_FAILED`, `REQUEST_UNWRITABLE` (exit 3),
 *   and those of `readPrivateKey`
 */
export const signRequest = async (folder: string, request: SigningRequest, signer: LocalSigner) => {
  const name = request.signers.find((candidate) => sameName(candidate, signer.name))
  if (name === undefined) {
    throw refusal(
      'NOT_ASKED',
      `this request is for ${request.signers.join(', ')}, not for ${signer.name}`,
    )
  }
  if (!(await signer.confirm(`Sign it as ${name}?`))) {
    throw refusal('DECLINED', 'nothing was signed', [
      { text: 'To sign without the question', flags: { yes: true } },
    ])
  }
  const lines = (await sign(request, { ...signer, name })).map(
    (signature) => `${signature.toString('base64')}\n`,
  )
  const signature = join(folder, `${name}.sig`)
  await writeInFolder(folder, `${name}.sig`, lines.join('')).catch((error: unknown) => {
    throw refusal(
      'REQUEST_UNWRITABLE',
      `can't write the signature: ${signature} ${formatFileError(error)}`,
    )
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
  if (signatures === null) throw signerFailed("didn't print a signature")
  return signatures
}
