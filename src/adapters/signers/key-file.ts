import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { OperatorError, usageError } from '../../domain/errors.js'
import type { Secret } from '../../domain/secret.js'
import { fileTrouble } from '../files/trouble.js'

/** Keys that HSMs take for approvals and second factors. Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli-first-time`. */
const RSA_BITS = 2048

const PRIVATE = /-----BEGIN [A-Z ]*PRIVATE KEY-----/

/**
 * Reads a public key.
 * @returns PEM, the same for the same key however its file is written
 * @throws {OperatorError} `KEY_UNREADABLE`, `KEY_IS_PRIVATE`, `KEY_UNFIT` (exit 2)
 */
export const readPublicKey = async (path: string, flag: string): Promise<string> => {
  const text = await textOf(path, flag)
  if (PRIVATE.test(text)) {
    throw usageError('KEY_IS_PRIVATE', `${flag} ${path} holds a private key, and nobody but its owner should have it`, [
      `openssl pkey -in ${path} -pubout -out NAME.pem   writes the public one, on the machine of its owner`,
    ])
  }
  const key = parsed(() => createPublicKey(text), { path, flag, kind: 'public' })
  return key.export({ type: 'spki', format: 'pem' }).toString()
}

/**
 * Reads a private key, for its owner to sign with.
 * @param passphrase asked for where the key is encrypted
 * @throws {OperatorError} `KEY_UNREADABLE`, `KEY_IS_PUBLIC`, `KEY_UNFIT` (exit 2), and what `passphrase` throws
 */
export const readPrivateKey = async (
  path: string,
  flag: string,
  passphrase: () => Promise<Secret>,
): Promise<KeyObject> => {
  const text = await textOf(path, flag)
  if (!PRIVATE.test(text) && text.includes('-----BEGIN PUBLIC KEY-----')) {
    throw usageError('KEY_IS_PUBLIC', `${flag} ${path} holds a public key, and only the private one signs`, [
      `${flag} FILE   of the private key that belongs to it`,
    ])
  }
  const secret = isEncrypted(text) ? (await passphrase()).reveal() : undefined
  return parsed(() => createPrivateKey({ key: text, ...(secret === undefined ? {} : { passphrase: secret }) }), {
    path,
    flag,
    kind: 'private',
  })
}

/** Whether a private key in PEM opens with a passphrase alone. */
const isEncrypted = (pem: string): boolean => /BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/.test(pem)

const textOf = async (path: string, flag: string): Promise<string> => {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    throw usageError('KEY_UNREADABLE', `${flag} names the file ${path}, which ${fileTrouble(error)}`, [
      'name a key in PEM, as openssl writes it',
    ])
  }
}

/** A key that is read, for what is said of one that is not fit. */
interface Read {
  readonly path: string
  readonly flag: string
  readonly kind: 'public' | 'private'
}

const parsed = (parse: () => KeyObject, read: Read): KeyObject => {
  try {
    const key = parse()
    const bits = key.asymmetricKeyDetails?.modulusLength
    if (key.asymmetricKeyType === 'rsa' && bits === RSA_BITS) return key
    throw unfit(read, `is a key of type ${key.asymmetricKeyType}${bits === undefined ? '' : ` with ${bits} bits`}`)
  } catch (error) {
    if (error instanceof OperatorError) throw error
    // What the library says may show more than it should.
    const orLocked = read.kind === 'private' ? ', or the passphrase is another one' : ''
    throw unfit(read, `holds no ${read.kind} key${orLocked}`)
  }
}

const unfit = ({ path, flag }: Read, why: string): OperatorError =>
  usageError(
    'KEY_UNFIT',
    `${flag} names the file ${path}, which ${why}; HSMs take RSA keys with ${RSA_BITS} bits in PEM`,
    ['name the key that is registered on the HSMs, or its other half: a new pair would have to be registered first'],
  )
