import { setMaxListeners } from 'node:events'
import type { Io } from './io.js'

/**
 * Defers an interruption while work runs that must not be left half done, such as starting
 * applications again. At all other times, `signal` follows the signal that it was made from.
 */
class InterruptGuard {
  #controller = newController()
  /** How many calls of `during` are running. */
  #activeCalls = 0

  constructor(private readonly source: AbortSignal) {
    setMaxListeners(0, source)
    source.addEventListener('abort', () => this.#forwardAbort())
    this.#forwardAbort()
  }

  /**
   * The guarded signal. Read it again for each use. A signal can't be reset, so `during` replaces
   * one that has aborted, and whatever has kept the old signal stays interrupted.
   */
  get signal(): AbortSignal {
    return this.#controller.signal
  }

  /** Runs `work` with a `signal` that doesn't abort until the work has ended. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    if (this.signal.aborted) this.#controller = newController()
    this.#activeCalls += 1
    try {
      return await work()
    } finally {
      this.#activeCalls -= 1
      this.#forwardAbort()
    }
  }

  #forwardAbort(): void {
    if (this.source.aborted && this.#activeCalls === 0) this.#controller.abort(this.source.reason)
  }
}

/** An `Io` whose `signal` doesn't abort while its `interruptGuard` protects some work. */
export interface GuardedIo extends Io {
  readonly interruptGuard: InterruptGuard
  /** Whether the run was interrupted, even if the guard is deferring that. */
  readonly wasInterrupted: boolean
}

/** Wraps an `Io`, so that its signal goes through a new `InterruptGuard`. */
export function withInterruptGuard(io: Io): GuardedIo {
  const interruptGuard = new InterruptGuard(io.signal)
  return {
    interruptGuard,
    get signal() {
      return interruptGuard.signal
    },
    get wasInterrupted() {
      return io.signal.aborted
    },
    report: (event) => io.report(event),
    askSecret: (question, options) => io.askSecret(question, options),
    askYesNo: async (question) => (await io.askYesNo?.(question)) ?? false,
    showHookOutput: (text) => io.showHookOutput?.(text),
    flush: async () => io.flush?.(),
    rerun: (added) => io.rerun?.(added) ?? { type: 'unsafe-to-suggest' },
  }
}

function newController(): AbortController {
  const controller = new AbortController()
  // Every HSM session listens to this signal, so lift Node's limit on listeners.
  setMaxListeners(0, controller.signal)
  return controller
}
