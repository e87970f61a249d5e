import { type HsmUser, type HsmUserType, userKey } from '../../common/hsm-user.js'
import { NotUnderstood } from '../hsm-client.js'
import { plainText } from '../process/output.js'

interface ServerListing {
  readonly serverId: number
  readonly label: string
  readonly users: readonly HsmUser[]
}

const HEADING = /^(?:Users on|listUsers on) server (\d+)\(([^)]*)\):$/
const COUNT = /^Number of users found ?: ?(\d+)$/
/** Not `\s`: it takes a no-break space for the end of a name. */
const BLANK = '[ \t]'
const COLUMNS = ['[0-9]+', 'CO|CU|AU|PCO|PRECO', '[^ \t]+', 'YES|NO', '[0-9]+', 'YES|NO']
const ROW = new RegExp(
  `^${BLANK}*${COLUMNS.map((column) => `(${column})`).join(`${BLANK}+`)}${BLANK}*$`,
)
/**
 * Real rows have about 120 characters. A Map hashes very long keys only by their length, which
 * makes it quadratic.
 */
const MAX_ROW = 1_000

/**
 * Reads the reply of `listUsers` as it arrives, because 28 HSMs with 1,024 users each are
 * megabytes. Column offsets differ between versions, and names have no blanks. Names keep control
 * characters, so two that look alike are two users.
 * Source: AWS CloudHSM User Guide, `listUsers`; public transcripts.
 */
export class UserListings {
  readonly #listings: OpenListing[] = []
  /** Clones mostly show the same rows, so each is parsed and kept once. */
  readonly #rows = new Map<string, ListedRow>()
  #otherLines = ''
  /** The first one. Later lines are still read. */
  #error: NotUnderstood | null = null

  /** @param verbatim whole lines as they were printed, with plain line ends */
  read(verbatim: string): void {
    for (const line of verbatim.split('\n')) {
      try {
        this.#readLine(line)
      } catch (error) {
        if (!(error instanceof NotUnderstood)) throw error
        this.#error ??= error
        this.#otherLines += `${line}\n`
      }
    }
  }

  /** The lines that aren't part of a table. They may say that an HSM is busy. */
  get otherLines(): string {
    return this.#otherLines
  }

  /**
   * The server that an unfinished listing waits for. They are asked in the order of the client
   * config.
   */
  get waitingFor(): number {
    const last = this.#listings.at(-1)
    return last === undefined ? 0 : last.serverId + (last.isComplete ? 1 : 0)
  }

  /**
   * What each server listed.
   * @throws {NotUnderstood} if a row is malformed, fewer or more rows are listed than announced, or
   *   a server, a user ID or a user is listed twice
   */
  close(): ServerListing[] {
    if (this.#error !== null) throw this.#error
    const serverIds = new Set(this.#listings.map(({ serverId }) => serverId))
    if (serverIds.size !== this.#listings.length)
      throw new NotUnderstood('listUsers shows one server twice')
    return this.#listings.map((listing) => listing.close())
  }

  #readLine(raw: string): void {
    const listing = this.#listings.at(-1)
    const known = this.#rows.get(raw)
    if (known !== undefined) {
      listing?.add(known)
      return
    }
    const line = plainText(raw).trim()
    const heading = HEADING.exec(line)
    const count = COUNT.exec(line)
    if (heading !== null) this.#listings.push(new OpenListing(Number(heading[1]), heading[2] ?? ''))
    else if (count !== null) listing?.announce(Number(count[1]))
    else if (listing !== undefined && /^\d+\s/.test(line)) {
      const user = parseRow(raw)
      const row = { user, key: userKey(user).toLowerCase() }
      this.#rows.set(raw, row)
      listing.add(row)
    } else if (line !== '') this.#otherLines += `${line}\n`
  }
}

interface ListedRow {
  readonly user: HsmUser
  /** The same for a user on every HSM. */
  readonly key: string
}

class OpenListing {
  readonly #users: HsmUser[] = []
  readonly #ids = new Set<number | null>()
  readonly #keys = new Set<string>()
  #announced: number | null = null

  constructor(
    readonly serverId: number,
    readonly label: string,
  ) {}

  get isComplete(): boolean {
    return this.#announced === this.#users.length
  }

  announce(count: number): void {
    if (this.#announced !== null)
      throw new NotUnderstood(`server ${this.serverId} announced its users twice`)
    this.#announced = count
  }

  add({ user, key }: ListedRow): void {
    if (this.#ids.has(user.userId))
      throw new NotUnderstood(`server ${this.serverId} lists ID ${user.userId} twice`)
    if (this.#keys.has(key))
      throw new NotUnderstood(`server ${this.serverId} lists ${userKey(user)} twice`)
    this.#ids.add(user.userId)
    this.#keys.add(key)
    this.#users.push(user)
  }

  close(): ServerListing {
    const { serverId, label } = this
    if (!this.isComplete) {
      const announced = this.#announced ?? 'no number of'
      throw new NotUnderstood(
        `server ${serverId} announced ${announced} users and listed ${this.#users.length}`,
      )
    }
    return { serverId, label, users: this.#users }
  }
}

const parseRow = (line: string): HsmUser => {
  const [, id, type, name, mofnPubKey, failures, mfa] = ROW.exec(line) ?? []
  if (name === undefined || line.length > MAX_ROW) {
    throw new NotUnderstood(
      `a row of listUsers doesn't have the six known columns: "${line.trim().slice(0, 200)}"`,
    )
  }
  return {
    userId: Number(id),
    type: type as HsmUserType,
    name,
    mofnPubKey: mofnPubKey === 'YES',
    loginFailureCount: Number(failures),
    mfa: mfa === 'YES',
    locked: null,
    inconsistent: [],
  }
}
