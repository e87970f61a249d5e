import type { Login } from '../../src/common/password.js'
import { keyOf } from '../../src/simulator/hsm/user.js'
import type { Hsms } from './hsms.js'

/** Each Region's applications. They stay logged in, and keep the passwords that they started with. */
export class Applications {
  /** The logins of the Regions whose applications are running. */
  readonly running = new Map<string, readonly Login[]>()

  constructor(private readonly hsms: Hsms) {}

  /** Starts or restarts them. If an HSM refuses them, they retry until the user is locked there. */
  start(region: string, logins: readonly Login[]): void {
    this.stop(region)
    this.running.set(region, logins)
    for (const { hsm, hsmId } of this.hsms.in(region)) {
      for (const { user, password } of logins) {
        if (this.hsms.accept(user.name, password, hsmId))
          hsm.conditions.applicationSessions.set(keyOf(user), 1)
        else this.hsms.lock(user.name, hsmId)
      }
    }
  }

  /** Stops them, which ends their logins. */
  stop(region: string): void {
    this.running.delete(region)
    for (const { hsm } of this.hsms.in(region)) hsm.conditions.applicationSessions.clear()
  }
}
