import type { Operation } from '../hsm/protocol.js'

/** A fault between one HSM and its clients. */
export interface ConnectionFault {
  readonly kind:
    | 'silent'
    | 'limited'
    | 'slow'
    | 'refuse-login'
    | 'refuse'
    | 'drop'
    | 'die-after'
    | 'late'
  /** The affected operation, or null for every operation that changes users. */
  readonly operation: Operation | null
  /** The `userMapKey` of the affected user, or null for every user. */
  readonly user: string | null
  /** The only matching call that it affects. Calls count from 1 after the fault is turned on. */
  readonly nth: number | null
  /** The first matching call that it affects. It also affects all later ones. */
  readonly from: number | null
  /** The delay of `slow` and `late`. */
  readonly ms: number
  /** Whether the HSM executes the request before `drop` ends the connection. */
  readonly executes: boolean
  /** Whether a refusal by `refuse-login` counts as a failed login. */
  readonly counted: boolean
}

const WRITES: readonly Operation[] = ['change', 'create', 'delete', 'insert', 'replicate']

/** The active connection faults of one HSM. */
export class ConnectionFaults {
  #active: (ConnectionFault & { calls: number })[] = []

  /** Turns a fault on, and starts to count its calls. */
  add(fault: ConnectionFault): void {
    this.#active.push({ ...fault, calls: 0 })
  }

  /** Turns off the matching faults. Null for `operation` or `user` means any. */
  remove(kind: ConnectionFault['kind'], operation: Operation | null, user: string | null): void {
    this.#active = this.#active.filter(
      (fault) =>
        fault.kind !== kind ||
        (operation !== null && fault.operation !== operation) ||
        (user !== null && fault.user !== user),
    )
  }

  /** Tells whether a fault of this kind is on. */
  has(kind: ConnectionFault['kind']): boolean {
    return this.#active.some((fault) => fault.kind === kind)
  }

  /** The sum of the delays that `slow` adds to each operation. */
  get delayMs(): number {
    return this.#active.reduce((sum, fault) => sum + (fault.kind === 'slow' ? fault.ms : 0), 0)
  }

  /** Counts a call, and returns the first fault that affects it. */
  trigger(operation: Operation, user: string | null): ConnectionFault | undefined {
    const matching = this.#active.filter((fault) => matches(fault, operation, user))
    for (const fault of matching) fault.calls += 1
    return matching.find(({ calls, nth, from }) => calls === (nth ?? calls) && calls >= (from ?? 0))
  }
}

function matches(fault: ConnectionFault, operation: Operation, user: string | null): boolean {
  if (['silent', 'limited', 'slow'].includes(fault.kind)) return false
  if (fault.user !== null && fault.user !== user) return false
  if (fault.kind === 'refuse-login') return operation === 'login'
  return fault.operation === null ? WRITES.includes(operation) : fault.operation === operation
}
