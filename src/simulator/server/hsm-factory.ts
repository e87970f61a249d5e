import { createPublicKey, generateKeyPairSync, randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { SimulatorError } from '../core/errors.js'
import type { Fleet, FleetCluster, FleetHsm, FleetKey, FleetUser } from '../fleet/fleet.js'
import { SimulatedHsm } from '../hsm/hsm.js'
import { createKey, type ListedKey } from '../hsm/key.js'
import { hashPassword, type PasswordHash, type User } from '../hsm/user.js'

/**
 * Creates HSMs as the fleet file describes them. Like real clones, they share password hashes and
 * keys.
 */
export class HsmFactory {
  readonly #maskingKeys = new Map<string, Buffer>()
  readonly #hashes = new Map<string, PasswordHash>()
  readonly #publicKeys = new Map<string, string>()
  readonly #userLists = new Map<readonly FleetUser[], readonly User[]>()
  readonly #keyLists = new Map<readonly FleetKey[], readonly ListedKey[]>()

  /** @param keysFolder the folder that generated key pairs are written to */
  constructor(
    private readonly fleet: Fleet,
    private readonly keysFolder: string,
  ) {}

  /**
   * Creates an HSM with the users, keys and quorum of the fleet file.
   * @throws {SimulatorError} `KEY_UNUSABLE` if a user's public key is unreadable or not RSA 2048
   */
  create(
    { family, quorum, cloningQuorum, keys }: FleetCluster,
    { users, hsmType }: FleetHsm,
  ): SimulatedHsm {
    const { switches, lockoutLimit } = this.fleet
    const maskingKey = getOrCreate(this.#maskingKeys, family, () => randomBytes(32))
    const hsmUsers = getOrCreate(this.#userLists, users, () =>
      users.map((user) => this.#createUser(user)),
    )
    const hsm = new SimulatedHsm(maskingKey, { ...switches, lockoutLimit }, hsmUsers, hsmType)
    Object.assign(hsm.conditions, { quorum, cloningQuorum })
    const tokenKeys = getOrCreate(this.#keyLists, keys, () =>
      keys.flatMap((key) => createKeys(family, key)),
    )
    for (const key of tokenKeys) hsm.keys.set(key.reference, key)
    return hsm
  }

  #createUser({ password, quorumKey, mfaKey, ...user }: FleetUser): User {
    return {
      ...user,
      quorumKey: this.#loadPublicKey(user.name, quorumKey),
      mfaKey: this.#loadPublicKey(user.name, mfaKey),
      password:
        password === null
          ? null
          : getOrCreate(this.#hashes, `${user.name}:${password}`, () => hashPassword(password)),
      locked: user.failures >= this.fleet.lockoutLimit,
    }
  }

  /**
   * Reads or generates a user's public key, in PEM. A user has one generated pair, for quorum and
   * MFA.
   */
  #loadPublicKey(userName: string, source: string | null): string | undefined {
    if (source === null) return undefined
    if (source !== 'generate')
      return getOrCreate(this.#publicKeys, source, () =>
        readKey(userName, source, this.fleet.folder),
      )
    const name = userName.toLowerCase()
    return getOrCreate(this.#publicKeys, `generate ${name}`, () =>
      generateKey(this.keysFolder, name),
    )
  }
}

function createKeys(family: string, { type, ...fleetKey }: FleetKey): ListedKey[] {
  const key = { ...fleetKey, seed: `${family} ${fleetKey.label}` }
  if (type === 'aes') return [createKey('secret-key', key)]
  // A public key needs no shares, because every crypto user sees it.
  const publicKey = { ...key, label: `${key.label}-public`, sharedWith: [] }
  return [createKey('public-key', publicKey), createKey('private-key', key)]
}

/**
 * Reads a 2048-bit RSA public key, and returns it in PEM.
 * @param source PEM text, or a path relative to `folder`
 */
function readKey(userName: string, source: string, folder: string): string {
  const isText = source.includes('-----BEGIN')
  try {
    const key = createPublicKey(isText ? source : readFileSync(resolve(folder, source)))
    if (key.asymmetricKeyDetails?.modulusLength !== 2048) throw new Error('not a 2048-bit RSA key')
    return key.export({ type: 'spki', format: 'pem' }).toString()
  } catch (error) {
    const message = `can't use the key of ${userName} in ${isText ? 'the fleet file' : source}`
    throw new SimulatorError('KEY_UNUSABLE', `${message}: ${(error as Error).message}`, [], 2)
  }
}

/** Writes a key pair unless an earlier run has left one, and returns the public key in PEM. */
function generateKey(folder: string, name: string): string {
  const [privatePath, publicPath] = [join(folder, `${name}.key`), join(folder, `${name}.pem`)]
  if (existsSync(privatePath) && existsSync(publicPath)) return readFileSync(publicPath, 'utf8')
  const { privateKey, publicKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  writeFileSync(privatePath, privateKey, { mode: 0o600 })
  writeFileSync(publicPath, publicKey)
  return publicKey
}

function getOrCreate<Key, Value>(cache: Map<Key, Value>, key: Key, create: () => Value): Value {
  const value = cache.get(key) ?? create()
  cache.set(key, value)
  return value
}
