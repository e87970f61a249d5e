import { createPublicKey, generateKeyPairSync } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Problem } from '../problem.js'

/** The keys that users of a fleet sign with: given by the fleet file, or made for a game day. */
export class FleetKeys {
  readonly #made: string
  readonly #folder: string
  readonly #known = new Map<string, string>()

  /**
   * @param dir of the simulator; new keys go into its folder `keys`
   * @param folder of the fleet file, which paths in it begin from
   */
  constructor(dir: string, folder: string) {
    this.#made = join(dir, 'keys')
    this.#folder = folder
  }

  /**
   * The public key of a user, PEM. A user has one that is made, for approvals and logins alike, on all HSMs.
   * @param source `generate`, the path of a PEM file, or its text
   * @throws {Problem} `KEY_UNUSABLE` (exit 2)
   */
  publicKeyOf(user: string, source: string): string {
    const name = source === 'generate' ? `${user.toLowerCase()} generate` : source
    const known = this.#known.get(name) ?? this.#read(user, source)
    this.#known.set(name, known)
    return known
  }

  #read(user: string, source: string): string {
    if (source === 'generate') return this.#make(user.toLowerCase())
    const isText = source.includes('-----BEGIN')
    try {
      const key = createPublicKey(isText ? source : readFileSync(resolve(this.#folder, source)))
      if (key.asymmetricKeyDetails?.modulusLength !== 2048) throw new Error('no RSA key of 2048 bits')
      return key.export({ type: 'spki', format: 'pem' }).toString()
    } catch (error) {
      const where = isText ? 'the text given' : source
      throw new Problem('KEY_UNUSABLE', `the key of ${user}: ${where}: ${(error as Error).message}`, [], 2)
    }
  }

  #make(user: string): string {
    const [privatePath, publicPath] = [join(this.#made, `${user}.key`), join(this.#made, `${user}.pem`)]
    if (existsSync(privatePath) && existsSync(publicPath)) return readFileSync(publicPath, 'utf8')
    const { privateKey, publicKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    })
    mkdirSync(this.#made, { recursive: true, mode: 0o700 })
    writeFileSync(privatePath, privateKey, { mode: 0o600 })
    writeFileSync(publicPath, publicKey)
    return publicKey
  }
}
