import type { Credential } from '../../src/core/model/password.js'
import { userMapKey } from '../../src/simulator/hsm/user.js'
import type { Hsms, PlacedHsm } from './hsms.js'

/**
 * Each Region's applications. They stay logged in, and keep the passwords that they started with.
 */
export class Applications {
  /** The credentials in use, for each Region whose applications are running. */
  readonly running = new Map<string, readonly Credential[]>()
  /**
   * The secrets that they still read although lockstep.yaml names others now, by the user's name.
   * With `alternate`, that is the name of the first user.
   */
  readonly formerSecrets = new Map<string, string>()
  /** The clients that no hook knows of, each logged in on one HSM. */
  readonly #strays: { readonly on: PlacedHsm; readonly key: string }[] = []

  constructor(private readonly hsms: Hsms) {}

  /**
   * Starts or restarts a Region's applications. If an HSM refuses them, they retry until the user
   * is locked there.
   */
  start(region: string, credentials: readonly Credential[]): void {
    this.stop(region)
    this.running.set(region, credentials)
    for (const { hsm, hsmId } of this.hsms.in(region)) {
      for (const { user, password } of credentials) {
        if (this.hsms.accept(user.name, password, hsmId))
          hsm.conditions.applicationSessions.set(userMapKey(user), 1)
        else this.hsms.lock(user.name, hsmId)
      }
    }
  }

  /** Stops a Region's applications, which ends their logins. Stray clients stay logged in. */
  stop(region: string): void {
    this.running.delete(region)
    for (const { hsm } of this.hsms.in(region)) hsm.conditions.applicationSessions.clear()
    for (const { on, key } of this.#strays) on.hsm.conditions.applicationSessions.set(key, 1)
  }

  /** Stops a Region's applications, but the HSMs keep their logins. Returns what ends those. */
  kill(region: string): () => void {
    const logins = this.hsms
      .in(region)
      .flatMap(({ hsm }) =>
        hsm.users
          .filter((user) => hsm.conditions.applicationSessions.has(userMapKey(user)))
          .map((user) => ({ hsm, session: Object.assign(hsm.openSession(), { user }) })),
      )
    this.stop(region)
    return () => {
      for (const { hsm, session } of logins) hsm.closeSession(session)
    }
  }

  /** Logs in a client that no hook stops, on those HSMs of a place that accept it. */
  startStray(place: string, credentials: readonly Credential[]): void {
    for (const on of this.hsms.in(place)) {
      for (const { user, password } of credentials) {
        if (!this.hsms.accept(user.name, password, on.hsmId)) continue
        this.#strays.push({ on, key: userMapKey(user) })
        on.hsm.conditions.applicationSessions.set(userMapKey(user), 1)
      }
    }
  }

  /** Ends the clients that no hook stops. The applications stay logged in. */
  stopStrays(): void {
    for (const { on, key } of this.#strays.splice(0)) {
      const isShared = this.running.get(on.region)?.some(({ user }) => userMapKey(user) === key)
      if (!isShared) on.hsm.conditions.applicationSessions.delete(key)
    }
  }
}
