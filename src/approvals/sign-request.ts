import { join } from 'node:path'
import { refusal } from '../common/errors.js'
import { sameName } from '../common/hsm-user.js'
import type { Secret } from '../common/secret.js'
import { fileTrouble } from '../host/files/trouble.js'
import { writeAtomically } from '../host/files/write-atomically.js'
import { commandSigner, signerFailed } from './command-signer.js'
import { readPrivateKey } from './key-file.js'
import { parseSignatures, signDigest } from './signature.js'
import { digestsOf, type SigningRequest } from './signing-request.js'

/** An approver at their own machine. */
export interface LocalSigner {
  readonly name: string
  /** A file, or `command:CMD`. */
  readonly key: string
  readonly askPassphrase: () => Promise<Secret>
  readonly confirm: (question: string) => Promise<boolean>
}

/**
 * Asks, signs, and writes `NAME.sig` to the request's folder.
 * @returns the name as the request spells it, and the path of the signature
 * @throws {OperatorError} `NOT_ASKED`, `DECLINED`, `SIGNER_FAILED`, `REQUEST_UNWRITABLE` (exit 3), and those of `readPrivateKey`
 */
export const signRequest = async (folder: string, request: SigningRequest, signer: LocalSigner) => {
  const name = request.signers.find((candidate) => sameName(candidate, signer.name))
  if (name === undefined) {
    throw refusal('NOT_ASKED', `this request is for ${request.signers.join(', ')}, not for ${signer.name}`)
  }
  if (!(await signer.confirm(`Sign it as ${name}?`))) {
    throw refusal('DECLINED', 'nothing was signed', ['To sign without being asked, add --yes.'])
  }
  const lines = (await sign(request, { ...signer, name })).map((signature) => `${signature.toString('base64')}\n`)
  const signature = join(folder, `${name}.sig`)
  await writeAtomically(signature, lines.join(''), { mode: 0o644 }).catch((error: unknown) => {
    throw refusal('REQUEST_UNWRITABLE', `can't write the signature: ${signature} ${fileTrouble(error)}`)
  })
  return { name, signature }
}

const sign = async (request: SigningRequest, { name, key, askPassphrase }: LocalSigner): Promise<readonly Buffer[]> => {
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
