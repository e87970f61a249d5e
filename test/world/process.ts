import { setMaxListeners } from 'node:events'
import { LockstepError } from '../../src/core/errors/errors.js'
import type { Clock } from '../../src/core/io/clock.js'
import type { Io, RunEvent } from '../../src/core/io/io.js'
import type { Secret } from '../../src/core/text/secret.js'
import type { Call, CallDetails, Calls } from './calls.js'
import type { VirtualTime } from './virtual-time.js'

/** What a run knows of its session with some HSMs. */
interface OpenSession {
  readonly isLoggedIn: boolean
  close(): unknown
  drop(isUnreachable: boolean): void
}

/**
 * One run of lockstep on some host. All its calls and waits go through this class, which applies
 * the injected faults.
 */
export class Process<Result = unknown> implements Clock, Io {
  state: 'running' | 'suspended' | 'killed' | 'ended' = 'running'
  /** What the command has returned or thrown, once it has ended. */
  end: { readonly value: Result } | { readonly error: unknown } | null = null
  readonly events: RunEvent[] = []
  /** A callback that gets each event as the run reports it. */
  onEvent = (_event: RunEvent): void => undefined
  /** The writer of the journal, which gets each event too, if the test keeps one. */
  journal: { apply(event: RunEvent): void } | undefined
  /** When it has ended or was killed, in milliseconds since 1970. */
  stoppedAt = Infinity
  /** The open sessions with HSMs, which a kill closes. */
  readonly sessions = new Set<OpenSession>()
  readonly #interrupt = new AbortController()
  readonly signal: AbortSignal = this.#interrupt.signal
  /** Whether it has waited its full half hour for a signer. */
  hasMissedSigner = false
  readonly #resumeCallbacks: (() => void)[] = []

  /**
   * Creates a run. Tests call `World.start` instead.
   * @param skewMs how far its host's clock is ahead
   * @param typed what a person types at the next prompts
   */
  constructor(
    readonly pid: number,
    private readonly time: VirtualTime,
    private readonly calls: Calls,
    private readonly skewMs: number,
    private readonly typed: Secret[],
  ) {
    setMaxListeners(0, this.signal)
  }

  /**
   * Lets time pass until the run has ended, is killed or is suspended.
   * @throws {Error} if it has ended with a session open, in which an admin may still be logged in
   */
  async stopped(): Promise<this> {
    await this.time.passUntil(() => this.state !== 'running')
    if (this.end !== null && this.sessions.size > 0) {
      const cause = 'error' in this.end ? this.end.error : undefined
      throw new Error(`run ${this.pid} has ended without closing its sessions`, { cause })
    }
    return this
  }

  /** Lets time pass until the run has ended, and returns or throws what its command did. */
  async result(): Promise<Result> {
    await this.stopped()
    if (this.end === null) throw new Error(`run ${this.pid} has no result: it's ${this.state}`)
    if ('error' in this.end) throw this.end.error
    return this.end.value
  }

  /** Presses Ctrl-C once. */
  interrupt(): void {
    this.#interrupt.abort('SIGINT')
  }

  /** Sends SIGTERM to lockstep alone, as a job's time limit does. */
  terminate(): void {
    this.#interrupt.abort('SIGTERM')
  }

  /** Closes its terminal. */
  hangUp(): void {
    this.#interrupt.abort('SIGHUP')
  }

  /**
   * Breaks the run's connections to the HSMs, as a firewall does with idle ones.
   * @param isUnreachable whether packets are dropped silently, so that the next command times out
   * @param isHit chooses the sessions, if only some are to break
   */
  dropConnections(isUnreachable = false, isHit = (_session: OpenSession) => true): void {
    for (const session of [...this.sessions].filter(isHit)) session.drop(isUnreachable)
  }

  /** Sends SIGKILL. Calls that are on their way still arrive. */
  kill(): void {
    if (this.state === 'ended') return
    this.stoppedAt = Math.min(this.stoppedAt, this.time.now())
    this.state = 'killed'
    for (const session of this.sessions) session.close()
  }

  /** Lets a suspended run go on. */
  resume(): this {
    if (this.state !== 'suspended') return this
    this.state = 'running'
    for (const callback of this.#resumeCallbacks.splice(0)) callback()
    return this
  }

  /** Waits for the command, and stores its result in `end`, unless the run has been killed. */
  async follow(command: Promise<Result>): Promise<void> {
    const end = await command.then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    )
    if (this.state === 'killed') return
    this.end = end
    this.stoppedAt = this.time.now()
    this.state = 'ended'
  }

  /** Returns the time on the host's clock, in milliseconds since 1970. */
  now(): number {
    return this.time.now() + this.skewMs
  }

  /** Waits in virtual time. It never returns if the run is killed meanwhile. */
  async wait(ms: number, signal?: AbortSignal): Promise<void> {
    await this.time.wait(ms, signal)
    await this.#waitUntilRunning()
  }

  /** Records an event, and passes it to `onEvent`. */
  report(event: RunEvent): void {
    this.events.push(event)
    this.journal?.apply(event)
    this.onEvent(event)
  }

  /**
   * Returns the next password that the test has queued in `World.typed`.
   * @throws {LockstepError} `USAGE` if none is left, as if there were no terminal
   */
  async askSecret(question: string): Promise<Secret> {
    const answer = this.typed.shift()
    if (answer !== undefined) return answer
    throw new LockstepError('USAGE', `there is no terminal to ask: ${question}`)
  }

  /**
   * Makes a call: records it, waits for its latency, and applies its fault, if it has one.
   * @param effect runs when the call arrives, and returns the answer, or null if there is none
   * @param unsureAnswer the answer to give at the fault `unsure-late`
   * @returns the answer, or null if the connection broke
   */
  async call<Answer>(
    details: CallDetails,
    effect: (call: Call) => Answer,
    unsureAnswer: Answer | null = null,
  ): Promise<Answer | null> {
    if (this.state !== 'running') await this.#waitUntilRunning()
    const { calls, time } = this
    const call: Call = { ...details, pid: this.pid, sentAt: time.now(), isAnswered: null }
    this.calls.add(call)
    const { fault = '' } = call
    function arrive(): Answer {
      const answer = effect(call)
      calls.onArrived(call)
      return answer
    }

    if (fault.startsWith('kill')) this.kill()
    if (fault === 'signal') this.interrupt()
    if (fault === 'hangup') this.hangUp()
    if (fault.endsWith('late')) time.after(calls.lateMs, arrive)
    // What a killed run has sent arrives before a test can look.
    if (fault !== 'kill-after') await time.wait(calls.latencyMs(call))
    const answer = /before|late/.test(fault) ? null : arrive()
    if (fault === 'suspend' && this.state === 'running') this.state = 'suspended'
    if (this.state !== 'running') await this.#waitUntilRunning()
    call.endedAt = time.now()
    call.isAnswered = answer !== null && !fault.startsWith('drop')
    if (fault === 'unsure-late') return unsureAnswer
    return call.isAnswered ? answer : null
  }

  /** Waits while the run is suspended, and forever if it has been killed or has ended. */
  async #waitUntilRunning(): Promise<void> {
    if (this.state !== 'running')
      await new Promise<void>((resolve) => this.#resumeCallbacks.push(resolve))
  }
}
