import { getOrCreate } from '../../src/core/collections.js'
import type { Secret } from '../../src/core/text/secret.js'
import { hasPassword, type User } from '../../src/simulator/hsm/user.js'
import type { PlacedHsm } from '../world/hsms.js'
import type { World } from '../world/world.js'

/** A time during which some HSM has had a user's password without a break. */
export interface PasswordSpan {
  /** Stands for the user and the password. */
  readonly id: string
  readonly user: string
  readonly from: number
  /** Undefined while an HSM still has it. */
  until?: number
  /** Whether all HSMs have had it at the same time. */
  wasEverywhere: boolean
}

/** Records which passwords the HSMs have for the family's users, without asking lockstep. */
export class PasswordWatcher {
  readonly spans: PasswordSpan[] = []
  /** The passwords with which each added HSM has started, and which it still has. */
  readonly #fromBackup = new Map<PlacedHsm, Set<string>>()
  readonly #known = new Set<string>()
  readonly #numberByDigest = new Map<string, number>()

  constructor(
    private readonly world: World,
    private readonly manualPasswords: readonly Secret[],
  ) {
    for (const hsm of world.hsms.all) this.#fromBackup.set(hsm, new Set())
    this.observe()
  }

  /** Looks at every HSM. Call it after anything that may have changed a password. */
  observe(): void {
    const now = this.world.time.now()
    const byHsm = this.world.hsms.all.map((hsm) => this.#passwordsOf(hsm))
    const counted = new Map(byHsm.flatMap(({ own }) => own))
    const open = this.spans.filter(({ until }) => until === undefined)
    for (const span of open) if (!counted.has(span.id)) span.until = now
    for (const [id, user] of counted) {
      const span = open.find((candidate) => candidate.id === id) ?? this.#begin(id, user)
      span.wasEverywhere ||= byHsm.every(({ all }) => all.has(id))
    }
  }

  #begin(id: string, user: string): PasswordSpan {
    const span = { id, user, from: this.world.time.now(), wasEverywhere: false }
    this.spans.push(span)
    return span
  }

  /** Returns an HSM's passwords with their users: `all`, and its `own`, which no backup has brought. */
  #passwordsOf(placed: PlacedHsm): { all: Map<string, string>; own: [string, string][] } {
    const all = new Map<string, string>()
    for (const { name } of this.world.settings.users) {
      const user = placed.hsm.findByName(name)
      if (user) all.set(`${name} ${this.#identify(user)}`, name)
    }
    const fromBackup = getOrCreate(this.#fromBackup, placed, () => new Set(all.keys()))
    for (const id of fromBackup) if (!all.has(id)) fromBackup.delete(id)
    return { all, own: [...all].filter(([id]) => !fromBackup.has(id)) }
  }

  /** Returns a number for a user's password. An HSM has only a salted hash, so it tries the known ones. */
  #identify(user: User): number {
    return getOrCreate(this.#numberByDigest, user.password?.digest ?? '', () => {
      const stored = this.world.settings.regions
        .flatMap((region) => this.world.state(region)?.generations ?? [])
        .flatMap(({ passwords }) => Object.values(passwords))
      for (const password of [...this.manualPasswords.map((secret) => secret.reveal()), ...stored])
        this.#known.add(password)
      return [...this.#known].findIndex((password) => hasPassword(user, password))
    })
  }
}
