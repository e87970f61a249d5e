import { constants, publicDecrypt, randomBytes } from 'node:crypto'
import type { Session, User } from './user.js'

/**
 * How many tokens an HSM can hold.
 * Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli`.
 */
const MAX_TOKENS = 1_024

/** How many bytes each HSM adds to the data that approvers sign. Assumed from AWS's sample. */
const RECORD_BYTES = 80

/** An admin's request for the approval of one operation. */
export interface Token {
  readonly owner: User
  readonly service: number
  /** The session that created the token. The token is deleted when it logs out or closes. */
  readonly session: Session
  readonly record: Buffer
  /** Milliseconds since 1970. */
  readonly expiresAt: number
  /** The names of the admins who have approved it, in lowercase. */
  readonly approvers: Set<string>
}

/** The quorum tokens of one HSM. */
export class Tokens {
  #tokens: Token[] = []
  #created = 0

  /** The tokens that haven't expired. */
  get active(): readonly Token[] {
    this.remove(({ expiresAt }) => expiresAt <= Date.now())
    return this.#tokens
  }

  /** Whether there is no room for another token. */
  get isFull(): boolean {
    return this.active.length >= MAX_TOKENS
  }

  /** Adds and returns a token without approvals. The caller checks the limits. */
  create(session: Session, owner: User, service: number, validSeconds: number): Token {
    this.#created += 1
    const now = Date.now()
    const record = Buffer.alloc(RECORD_BYTES)
    record.writeUInt16BE(1, 0)
    record.writeUInt16BE(service, 2)
    record.writeUInt32BE(this.#created, 4)
    randomBytes(16).copy(record, 16)
    record.write(owner.name, 32, 'latin1')
    record.writeUInt32BE(Math.floor(now / 1000) % 2 ** 32, 68)
    const expiresAt = now + validSeconds * 1000
    const token = { owner, service, session, record, expiresAt, approvers: new Set<string>() }
    this.#tokens.push(token)
    return token
  }

  /** Deletes the tokens for which `matches` returns true. */
  remove(matches: (token: Token) => boolean): void {
    this.#tokens = this.#tokens.filter((token) => !matches(token))
  }
}

/** The prefix of a SHA-256 digest in a signature. Source: RFC 8017, section 9.2, note 1. */
const DIGEST_INFO = Buffer.from('3031300d060960864801650304020105000420', 'hex')

/** Verifies a base64 RSA PKCS#1 v1.5 signature of a digest, without hashing it again. */
export function isSignedBy(
  publicKey: string | undefined,
  digest: Buffer,
  signature: string,
): boolean {
  if (publicKey === undefined) return false
  try {
    const key = { key: publicKey, padding: constants.RSA_PKCS1_PADDING }
    return publicDecrypt(key, Buffer.from(signature, 'base64')).equals(
      Buffer.concat([DIGEST_INFO, digest]),
    )
  } catch {
    return false
  }
}
