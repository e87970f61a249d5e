import type { Secret } from '../../src/core/text/secret.js'

/** The staging label of the journal, in the state's secret. */
export const JOURNAL = 'LOCKSTEP_LOG'

/** The description of a call to AWS, an HSM, a hook or a signer. */
export interface CallDetails {
  /** AWS's action (`PutSecretValue`), a session's method (`open`, `login`) or a hook's name. */
  readonly name: string
  readonly region?: string
  /** The name of the secret. */
  readonly secret?: string | undefined
  /** The first staging label that the call names, such as `LOCKSTEP_KEYS`. */
  readonly label?: string | undefined
  readonly clusterId?: string
  /** The HSMs that it's sent to. */
  readonly hsmIds?: readonly string[]
  /** The user's name, without its type. */
  readonly user?: string
  readonly password?: Secret
  /** The reference of the key that it copies. */
  readonly key?: string
  /** The name of the user who is logged in. */
  readonly actor?: string | undefined
}

/** One call that lockstep has begun. */
export interface Call extends CallDetails {
  /** The number of the run, counted from 1. */
  readonly pid: number
  /** Milliseconds since 1970. */
  readonly sentAt: number
  /** When the run stopped waiting for it, in milliseconds since 1970. */
  endedAt?: number
  fault?: Fault | undefined
  /** The answer, once the call has arrived: `done`, an HSM's reason, or the name of AWS's error. */
  outcome?: string
  /** Whether the run has got an answer, or null while it's still waiting. */
  isAnswered: boolean | null
}

/** What can go wrong at a call. */
export const FAULTS = [
  /** The run is killed, and the call has no effect. */
  'kill-before',
  /** The call takes effect, and the run is killed before it gets the answer. */
  'kill-after',
  /** The run is killed, and the call takes effect after `lateMs`. */
  'kill-late',
  /** The call takes effect, and the run is frozen until `resume`. */
  'suspend',
  /** The operator presses Ctrl-C while the call is on its way. That also ends a hook halfway. */
  'signal',
  /** The terminal is closed while the call is on its way. Only `after-change` goes on. */
  'hangup',
  /** The answer is a failure: AWS denies access, the HSMs refuse, or the hook exits with 1. */
  'deny',
  /**
   * The last HSM of the target refuses a write, and the others take it. A signer signs wrongly. A
   * hook fails halfway.
   */
  'partial',
  /** The connection breaks, and the call has no effect. */
  'drop-before',
  /** The call takes effect, and the connection breaks before the answer arrives. */
  'drop-after',
  /** The connection breaks, and the call takes effect after `lateMs`. */
  'drop-late',
  /** Like `drop-late`, but a write to an HSM gets the answer `unknown`, and the session goes on. */
  'unsure-late',
] as const

/** One of `FAULTS`. */
export type Fault = (typeof FAULTS)[number]

/** A filter that matches the calls that have all of its values. */
export type CallPattern = Partial<
  Pick<Call, 'name' | 'region' | 'secret' | 'label' | 'clusterId' | 'user' | 'pid' | 'outcome'>
>

/** The names of the calls that change a user on an HSM. */
export const HSM_WRITES = ['setPassword', 'createUser', 'replicate']

/** Tells whether a call runs a hook. */
export function isHook({ name }: Call): boolean {
  return name === 'before-change' || name === 'after-change'
}

/** Records the calls of all runs, and injects faults into them. */
export class Calls {
  /** Every call so far, oldest first, except those for a journal. */
  readonly all: Call[] = []
  /** The calls for a journal, which no change depends on. Only a pattern with its label matches them. */
  readonly forJournal: Call[] = []
  /** Returns how long a call takes to arrive. A test may replace it. */
  latencyMs = (_call: Call): number => 50
  /** How long a late call takes to arrive. It must be less than the response timeout. */
  lateMs = 20_000
  /** A callback that gets each call right after it has arrived and taken effect. */
  onArrived = (_call: Call): void => undefined
  readonly #listeners = new Set<(call: Call) => void>()

  /** Returns the calls so far that match. */
  matching(pattern: CallPattern): Call[] {
    const calls = pattern.label === JOURNAL ? this.forJournal : this.all
    return calls.filter((call) => matches(call, pattern))
  }

  /** The calls so far that change a user on an HSM. */
  get hsmWrites(): Call[] {
    return this.all.filter(({ name }) => HSM_WRITES.includes(name))
  }

  /**
   * Injects a fault, or does something, when a call that matches is sent.
   * @param nth counts the matching calls from now on, beginning with 1
   * @returns the function that removes it
   */
  at(
    pattern: CallPattern,
    action: Fault | ((call: Call) => void),
    nth: number | 'always' = 1,
  ): () => void {
    let matchCount = 0
    function listener(call: Call): void {
      if (!matches(call, pattern)) return
      matchCount += 1
      if (nth !== 'always' && nth !== matchCount) return
      if (typeof action === 'string') call.fault = action
      else action(call)
    }
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Makes `after-change` fail in a Region three times, which is as often as one run tries it. */
  failAfterChange(region: string, fault: Fault = 'deny'): void {
    for (const nth of [1, 2, 3]) this.at({ name: 'after-change', region }, fault, nth)
  }

  /** Records a call that is being sent, and gives it its fault. */
  add(call: Call): void {
    if (call.label === JOURNAL) this.forJournal.push(call)
    else this.all.push(call)
    for (const listener of this.#listeners) listener(call)
  }
}

function matches(call: Call, pattern: CallPattern): boolean {
  if (call.label === JOURNAL && pattern.label !== JOURNAL) return false
  let key: keyof CallPattern
  for (key in pattern) if (call[key] !== pattern[key]) return false
  return true
}
