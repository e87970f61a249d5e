import { setMaxListeners } from 'node:events'
import { LockstepError } from '../../src/core/errors/errors.js'
import type { Clock } from '../../src/core/io/clock.js'
import type { Io, RunEvent } from '../../src/core/io/io.js'
import type { Secret } from '../../src/core/text/secret.js'
import type { Call, Calls, Subject } from './calls.js'
import type { VirtualTime } from './virtual-time.js'

/** What a run knows of its session with some HSMs. */
interface OpenSession {
  readonly isLoggedIn: boolean
  close(): unknown
  drop(isUnreachable: boolean): void
}

/** One run of lockstep on some host. All its calls and waits go through here, and meet their faults. */
export class Process<Result = unknown> implements Clock, Io {
  state: 'running' | 'suspended' | 'killed' | 'ended' = 'running'
  /** What the command has returned or thrown, once it has ended. */
  end: { readonly value: Result } | { readonly error: unknown } | null = null
  readonly events: RunEvent[] = []
  /** Gets each event, as the run reports it. */
  onEvent = (_event: RunEvent): void => undefined
  /** The open sessions with HSMs, which a kill closes. */
  readonly sessions = new Set<OpenSession>()
  readonly #interrupt = new AbortController()
  readonly signal: AbortSignal = this.#interrupt.signal
  /** Whether it has waited its full half hour for a signer. */
  hasMissedSigner = false
  readonly #frozen: (() => void)[] = []

  /**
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

  /** Lets time pass until it has ended, is killed or is suspended. */
  async stopped(): Promise<this> {
    await this.time.passUntil(() => this.state !== 'running')
    return this
  }

  /** Lets time pass until it has ended, and returns or throws what the command did. */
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

  /** Closes its terminal. */
  hangUp(): void {
    this.#interrupt.abort('SIGHUP')
  }

  /**
   * Breaks its connections to the HSMs, as a firewall does with idle ones, perhaps without a word.
   * @param isHit chooses the sessions, if only some are to break
   */
  dropConnections(isUnreachable = false, isHit = (_session: OpenSession) => true): void {
    for (const session of [...this.sessions].filter(isHit)) session.drop(isUnreachable)
  }

  /** Sends SIGKILL. Calls that are on their way still arrive. */
  kill(): void {
    if (this.state === 'ended') return
    this.state = 'killed'
    for (const session of this.sessions) session.close()
  }

  /** Lets a suspended run go on. */
  resume(): this {
    if (this.state !== 'suspended') return this
    this.state = 'running'
    for (const thaw of this.#frozen.splice(0)) thaw()
    return this
  }

  /** Ends the run when its command does. */
  async follow(command: Promise<Result>): Promise<void> {
    const end = await command.then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    )
    if (this.state === 'killed') return
    this.end = end
    this.state = 'ended'
  }

  now(): number {
    return this.time.now() + this.skewMs
  }

  async wait(ms: number, signal?: AbortSignal): Promise<void> {
    await this.time.wait(ms, signal)
    await this.#whileStopped()
  }

  report(event: RunEvent): void {
    this.events.push(event)
    this.onEvent(event)
  }

  async askSecret(question: string): Promise<Secret> {
    const answer = this.typed.shift()
    if (answer !== undefined) return answer
    throw new LockstepError('USAGE', `there is no terminal to ask: ${question}`)
  }

  /**
   * Makes a call.
   * @param effect runs when the call arrives, and returns the answer, or null if there is none
   * @param unsure is the answer at the fault `unsure-late`
   * @returns null if the connection broke
   */
  async call<Answer>(
    subject: Subject,
    effect: (call: Call) => Answer,
    unsure: Answer | null = null,
  ): Promise<Answer | null> {
    if (this.state !== 'running') await this.#whileStopped()
    const { calls, time } = this
    const call: Call = { ...subject, pid: this.pid, sentAt: time.now(), isAnswered: null }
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
    if (this.state !== 'running') await this.#whileStopped()
    call.endedAt = time.now()
    call.isAnswered = answer !== null && !fault.startsWith('drop')
    if (fault === 'unsure-late') return unsure
    return call.isAnswered ? answer : null
  }

  /** Waits while the run is suspended, and forever if it has been killed or has ended. */
  async #whileStopped(): Promise<void> {
    if (this.state !== 'running') await new Promise<void>((thaw) => this.#frozen.push(thaw))
  }
}
