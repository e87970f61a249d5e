import { randomBytes } from 'node:crypto'
import type { Session } from './hsm.js'
import type { User } from './user.js'

/** How many tokens an HSM has room for. Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli`. */
const MOST = 1_024

/** Bytes that each HSM adds to the data that officers sign: as long as in the sample that AWS shows. */
export const RECORD_BYTES = 80

/** What an officer asks others to approve: one operation of a service. */
export interface Token {
  readonly owner: User
  readonly service: number
  /** The login that it dies with. */
  readonly session: Session
  readonly record: Buffer
  /** Milliseconds since 1970. */
  expiresAt: number
  /** Names of those whose signatures were right. */
  readonly approvers: Set<string>
}

/** The quorum tokens of one HSM. */
export class Tokens {
  #all: Token[] = []
  #made = 0

  constructor(private readonly now: () => number) {}

  /** Those that are still good. */
  get active(): readonly Token[] {
    const now = this.now()
    this.#all = this.#all.filter(({ expiresAt }) => expiresAt > now)
    return this.#all
  }

  get isFull(): boolean {
    return this.active.length >= MOST
  }

  /** @param seconds how long it is good */
  make(session: Session, owner: User, service: number, seconds: number): Token {
    this.#made += 1
    const now = this.now()
    const record = Buffer.alloc(RECORD_BYTES)
    record.writeUInt16BE(1, 0)
    record.writeUInt16BE(service, 2)
    record.writeUInt32BE(this.#made, 4)
    randomBytes(16).copy(record, 16)
    record.write(owner.name, 32, 'latin1')
    record.writeUInt32BE(Math.floor(now / 1000) % 2 ** 32, 68)
    const token = { owner, service, session, record, expiresAt: now + seconds * 1000, approvers: new Set<string>() }
    this.#all.push(token)
    return token
  }

  remove(isMeant: (token: Token) => boolean): void {
    this.#all = this.#all.filter((token) => !isMeant(token))
  }
}
