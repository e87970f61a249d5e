import { flagsOf } from '../world/command.js'
import { type Account, type Hsm, LOCKS_AT } from '../world/fleet.js'
import type { Machine } from '../world/machine.js'
import type { Call } from '../world/process.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import { hasSlept, isLate } from './calls.js'
import { CLAIMED } from './changes.js'

/**
 * Checks that a run adds at most one failed login between two writes, and never the last one before
 * a lockout.
 */
export class Logins {
  /** `pid hsm user`: a login of this process has failed there, and it hasn't written since. */
  readonly #failed = new Set<string>()
  /**
   * Which machine caused each failed login since the HSM's count was 0. A write makes a new
   * `Account`.
   */
  readonly #causes = new WeakMap<Account, Machine[]>()

  wrote(call: Call): void {
    for (const hsmId of hsmsReachedBy(call))
      this.#failed.delete(`${call.process.pid} ${hsmId} ${call.user}`)
  }

  #isFirstRefusalOfClaim(call: Call, hsm: Hsm): boolean {
    const { process, user, password } = call
    const tries = process
      .callsOf(`login ${user} ${CLAIMED}`)
      .filter((one) => one.result !== 'done' && hsmsReachedBy(one).includes(hsm.id))
    return password === CLAIMED && tries[0] === call
  }

  /** Call it when a login has reached an HSM. Returns a violation, or null. */
  check(call: Call, hsm: Hsm, hsmsHaveChanged: boolean): string | null {
    const { process, user = '' } = call
    const account = hsm.accounts.get(user)
    // No engine can know whether a login that arrives late comes before or after the next
    // successful one.
    if (account === undefined || (isLate(call) && account.failures > 0)) return null
    const causes =
      account.failures === 0 ? [] : [...(this.#causes.get(account) ?? []), process.machine]
    this.#causes.set(account, causes)
    if (account.failures === 0) return null

    const key = `${process.pid} ${hsm.id} ${user}`
    // If an HSM moves or is deleted during the admin's login, there is no response, and lockstep
    // reconnects.
    const isRepeated = this.#failed.has(key) && !(user === 'admin' && hsmsHaveChanged)
    if (isRepeated) return `two logins of ${user} fail on ${hsm.id} without a write between them`
    // If another tool's password fails, lockstep's own is tried too.
    if (!this.#isFirstRefusalOfClaim(call, hsm)) this.#failed.add(key)

    // CMU shows the count. If it's above the limit, an application locked the user after lockstep
    // read it. Applications fail between runs, while the login of a killed one may be on its way.
    const seesCount =
      process.world.utility === 'cmu' &&
      process.state !== 'killed' &&
      account.failures <= LOCKS_AT &&
      !hasSlept(process) &&
      !isOvertaken(call, hsm)
    const known = seesCount
      ? account.failures
      : causes.filter((machine) => machine === process.machine).length
    const limit = Number(flagsOf(process.commandLine).get('lockout-limit')?.at(-1) ?? LOCKS_AT)
    return known >= limit - 1
      ? `lockstep causes failed login ${known} of ${user} on ${hsm.id}`
      : null
  }
}

/** CloudHSM CLI also reaches a skipped HSM that answers. */
const hsmsReachedBy = ({ target, process }: Call): readonly string[] => [
  ...(target?.hsms ?? []).map(({ hsmId }) => hsmId),
  ...(target?.ignored ?? []).filter((hsmId) => process.world.hsm(hsmId).answers),
]

/**
 * Whether a login of the same user may have arrived there since this process read the HSM's count:
 * another machine's, or a late one of an earlier run.
 */
const isOvertaken = ({ process, user }: Call, hsm: Hsm): boolean => {
  const isThere = ({ target }: Call) => target?.id === hsm.id
  const readAt =
    process.calls.findLast((call) => call.name === 'listUsers' && isThere(call))?.at ?? 0
  const mayBeLater = (call: Call) =>
    isLate(call)
      ? call.at + RESPONSE_TIMEOUT_MS > readAt
      : call.process.machine !== process.machine && call.at >= readAt
  return process.world.processes
    .filter((other) => other !== process)
    .flatMap(({ calls }) => calls)
    .some(
      (call) => call.name === 'login' && call.user === user && isThere(call) && mayBeLater(call),
    )
}
