import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkSignatures } from '../../src/approvals/signature.js'
import { projectPath } from './lockstep.js'

export interface KeyPair {
  /** PEM. */
  readonly publicKey: string
  readonly privateKey: string
  readonly key: KeyObject
}

/** Generating a key takes longer than most tests, so keys are kept until the next build. */
const FOLDER = projectPath('dist/test-keys')

const generate = (path: string): void => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const draft = `${path}.${process.pid}`
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(draft, privateKey.export({ type: 'pkcs8', format: 'pem' }))
  try {
    linkSync(draft, path)
  } catch (error) {
    // Another worker was faster, and may already use its key.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  } finally {
    rmSync(draft)
  }
}

/** A name gets the same RSA key pair in every test. */
export const keysOf = (name: string): KeyPair => {
  const path = join(FOLDER, `${name}.key`)
  if (!existsSync(path)) generate(path)
  const privateKey = readFileSync(path, 'utf8')
  const key = createPrivateKey(privateKey)
  return {
    publicKey: createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString(),
    privateKey,
    key,
  }
}

/** Puts the pairs where the simulator in `dir` finds them, so that it doesn't generate its own. */
export const provideKeys = (dir: string, names: readonly string[]): void => {
  for (const name of names) {
    const { privateKey, publicKey } = keysOf(name)
    mkdirSync(join(dir, 'keys'), { recursive: true, mode: 0o700 })
    writeFileSync(join(dir, 'keys', `${name}.key`), privateKey, { mode: 0o600 })
    writeFileSync(join(dir, 'keys', `${name}.pem`), publicKey)
  }
}

export const isSignedBy = (publicKey: string, digest: Uint8Array, signature: Uint8Array): boolean =>
  Array.isArray(checkSignatures(signature, [digest], { name: 'signer', publicKey }))
