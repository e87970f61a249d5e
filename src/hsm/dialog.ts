import { setMaxListeners } from 'node:events'
import type { ClientConfig } from '../client-config/config-file.js'
import type { Member, Surroundings } from '../client-config/inheritance.js'
import type { NetworkFacts } from '../common/problems/host.js'
import { Secret } from '../common/secret.js'
import { beginSilence, type OnSilence, SILENT_AFTER_MS } from '../common/silence.js'
import { isBusyAnswer, retryBusyAnswer, retryBusyFailure } from './busy.js'
import { type Answer, HsmFailure, type HsmFailureKind, NotUnderstood } from './hsm-client.js'
import type { Input, Reply } from './process/output.js'
import type { SessionFolder } from './process/session-folder.js'
import { NoPrompt, type TerminalDriver } from './process/terminal-driver.js'
import { findUnreachable, formatHsms, whereAmong } from './reachability.js'
import { findSharedAddress } from './shared-address.js'
import { hasSeveralHsms, type Target, whereOf } from './target.js'
import { requireOneLine } from './typable.js'

export interface Timeouts {
  /** For the first prompt. */
  readonly connectMs: number
  readonly responseMs: number
  readonly onSilence: OnSilence
}

interface DialogOptions<Name extends string> extends Timeouts {
  readonly folder: SessionFolder
  readonly signal: AbortSignal
  /** The port that the utility connects to. */
  readonly port: number
  readonly surroundings: () => Surroundings
  /** The host's own client config. */
  readonly config: ClientConfig | null
  /** The session's targets, with the addresses that the utility connects to. */
  readonly routed: readonly (Target & Member)[]
  /** The prompt at which the utility understands `quit`. */
  readonly mainPrompt: Name
  /** Lines to show after the transcript of a failure. */
  readonly logLines?: () => readonly string[]
}

/** A command that reaches the HSMs with its last input. */
export interface Command<Name extends string> {
  readonly line: string
  /** What the utility asks, in order. A function may wait for signatures. */
  readonly questions: readonly Question<Name>[]
  /** The prompts that end the command. They come early if the utility rejects it. */
  readonly ends: readonly Name[]
  readonly beforeSend: () => Promise<void>
}

export interface Question<Name extends string> {
  readonly prompts: readonly Name[]
  readonly answer: Secret | string | (() => Promise<string>)
}

/** The targets that the utility is waiting for, by its output so far. Empty if that isn't known. */
export type WaitingFor = (output: string) => readonly Target[]

const QUIT_MS = 5_000
/**
 * A program may print its prompt first, and then discard pending input as it switches the echo off.
 */
const ECHO_OFF_MS = 2

/**
 * What sessions of both utilities share: one command at a time, timeouts, retries, failures and the
 * end.
 */
export class Dialog<Name extends string> {
  #queue: Promise<unknown> = Promise.resolve()
  /** The targets of the running command. */
  #targets: readonly Target[] = []
  /** Whether the running command has been named as silent. */
  #wasSilent = false
  #promptAt = 0
  /**
   * After a failure nothing more is typed, because the next output may belong to the failed
   * command.
   */
  #failure: HsmFailure | null = null
  #closing: Promise<void> | null = null

  constructor(
    readonly driver: TerminalDriver<Name>,
    readonly options: DialogOptions<Name>,
  ) {
    // All sessions listen to the same signal.
    setMaxListeners(0, options.signal)
  }

  /**
   * Runs commands that only read. They are repeated while they fail as `busy`, and the signal ends
   * them.
   */
  read<T>(targets: readonly Target[], work: () => Promise<T>): Promise<T> {
    const { signal } = this.options
    const abort = () => this.#interrupt(this.#interrupted())
    return this.run(targets, () => {
      if (signal.aborted) throw this.#interrupted()
      signal.addEventListener('abort', abort)
      return retryBusyFailure(work, signal).finally(() =>
        signal.removeEventListener('abort', abort),
      )
    })
  }

  /**
   * Runs a login or a write, and repeats it while it's refused as `busy`. After the signal, none
   * begins, and one that was sent is awaited only until it's silent.
   * @param confirm throws unless every HSM of a target answers. It runs if the command didn't
   *   succeed.
   */
  async attempt(
    targets: readonly Target[],
    work: () => Promise<Answer>,
    {
      confirm,
      mayRepeat = true,
    }: { confirm: (target: Target) => Promise<unknown>; mayRepeat?: boolean },
  ): Promise<Answer> {
    const { signal } = this.options
    const isOneHsm = targets.length === 1 && !targets.some(hasSeveralHsms)
    const once = async () => {
      // The search of other Regions may have ended after the session began.
      await this.requireOwnAddresses()
      if (signal.aborted) throw this.#interrupted()
      const answer = await work()
      // If there is only one HSM, its busy code is an answer.
      if (answer.kind === 'done' || (isOneHsm && isBusyAnswer(answer))) return answer
      for (const target of targets) await retryBusyFailure(() => confirm(target), signal)
      return answer
    }
    const answer = await this.run(targets, mayRepeat ? () => retryBusyAnswer(once, signal) : once)
    return answer.kind === 'done' ? answer : { ...answer, text: this.driver.redact(answer.text) }
  }

  /** Runs `work` after all earlier work. If it throws, the session is broken. */
  run<T>(targets: readonly Target[], work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(async () => {
      this.#targets = targets
      this.#wasSilent = false
      try {
        if (this.#failure !== null) throw this.#failure
        return await work()
      } catch (thrown) {
        const error =
          thrown instanceof NotUnderstood ? this.failure('not-understood', thrown.message) : thrown
        if (error instanceof HsmFailure) this.#failure ??= error
        else await this.close()
        throw error
      }
    })
    this.#queue = result.catch(() => undefined)
    return result
  }

  /** Waits for the first prompt. */
  begin(waitingFor?: WaitingFor): Promise<Reply<Name>> {
    return this.#listen([this.options.mainPrompt], this.options.connectMs, waitingFor)
  }

  async enter(
    input: Input,
    prompts: readonly Name[],
    waitingFor?: WaitingFor,
  ): Promise<Reply<Name>> {
    await this.#awaitEchoOff(input)
    return this.#type(input, prompts, waitingFor)
  }

  async #awaitEchoOff({ hidden }: Input): Promise<void> {
    const pauseMs = hidden ? this.#promptAt + ECHO_OFF_MS - performance.now() : 0
    if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }

  #type(input: Input, prompts: readonly Name[], waitingFor?: WaitingFor): Promise<Reply<Name>> {
    this.#requireOpen()
    this.driver.send(input)
    return this.#listen(prompts, this.options.responseMs, waitingFor)
  }

  /** @returns the last reply, and how many questions were answered before it */
  async send(
    command: Command<Name>,
  ): Promise<{ readonly reply: Reply<Name>; readonly answered: number }> {
    const { questions, ends } = command
    // The driver would refuse it too, but only when the command is half typed.
    for (const { answer } of questions)
      if (answer instanceof Secret) requireOneLine(answer.reveal(), true)
    let input: Input = { line: command.line }
    for (const [answered, { prompts, answer }] of questions.entries()) {
      const reply = await this.enter(input, [...prompts, ...ends])
      if (ends.includes(reply.prompt)) return { reply, answered }
      if (answer instanceof Secret) input = { line: answer.reveal(), hidden: true }
      else input = { line: typeof answer === 'string' ? answer : await answer() }
    }
    await this.#awaitEchoOff(input)
    this.#requireOpen()
    // Nothing may wait after this check: the process could sleep there, and be taken over.
    await command.beforeSend()
    return { reply: await this.#type(input, ends), answered: questions.length }
  }

  failure(
    kind: HsmFailureKind,
    message: string,
    where = whereAmong(this.#targets),
    network?: NetworkFacts,
  ): HsmFailure {
    const logLines = this.options.logLines?.() ?? []
    for (const line of [`${kind}: ${message}`, ...logLines]) this.driver.note(line)
    const transcript = [this.driver.transcript(), ...logLines].join('\n')
    return new HsmFailure(
      kind,
      this.driver.redact(message),
      where,
      this.driver.redact(transcript),
      network,
    )
  }

  unreachable(target: Target, network?: NetworkFacts): HsmFailure {
    return this.failure(
      'unreachable',
      `can't reach ${formatHsms(target)}`,
      whereOf(target),
      network,
    )
  }

  /** An `unreachable` failure if an HSM of these targets doesn't accept connections. */
  async probe(targets: readonly Target[]): Promise<HsmFailure | null> {
    const { port, surroundings } = this.options
    const found = await findUnreachable(targets, port)
    if (found === null) return null
    const { target, failures } = found
    if (failures === null) return this.unreachable(target)
    const cluster = surroundings().listed.find(({ clusterId }) => clusterId === target.clusterId)
    return this.unreachable(target, { port, securityGroup: cluster?.securityGroup, failures })
  }

  /** @throws {HsmFailure} if the session may have reached another cluster than a target's */
  async requireOwnAddresses(): Promise<void> {
    const { routed, config, surroundings, port } = this.options
    for (const target of routed) {
      const shared = await findSharedAddress(target, config, surroundings(), port)
      if (shared === null) continue
      const message = `can't tell which cluster answers at ${shared.address}`
      const network = { port, securityGroup: undefined, failures: [], shared }
      throw this.failure('shared-address', message, whereOf(target), network)
    }
  }

  /** Like `failure`, unless an unreachable HSM explains it. */
  async diagnose(
    kind: HsmFailureKind,
    message: string,
    targets = this.#targets,
  ): Promise<HsmFailure> {
    // A lost connection is tried again, but not one that the utility itself has waited for.
    const found = kind === 'disconnected' && this.#wasSilent ? 'not-responding' : kind
    return (await this.probe(targets)) ?? this.failure(found, message, whereAmong(targets))
  }

  close(): Promise<void> {
    this.#closing ??= this.#end()
    return this.#closing
  }

  async #end(): Promise<void> {
    await this.driver.close(
      this.driver.prompt() === this.options.mainPrompt ? 'quit' : null,
      QUIT_MS,
    )
    this.options.folder.remove()
  }

  async #listen(
    prompts: readonly Name[],
    silenceMs: number,
    waitingFor?: WaitingFor,
  ): Promise<Reply<Name>> {
    const suspects = () => {
      const known = waitingFor?.(this.driver.lastOutput()) ?? []
      return known.length > 0 ? known : this.#targets
    }
    let endSilence = () => {}
    const call = (leftMs: number) => {
      this.#wasSilent = true
      endSilence = this.#beginSilence(suspects(), leftMs)
    }
    const notice = { afterMs: Math.min(SILENT_AFTER_MS, silenceMs / 3), call }
    // Each target may take its time, and a program that prints while it retries gets as long again.
    const replyMs = silenceMs * (this.#targets.length + 1)
    try {
      const reply = await this.driver
        .expect(prompts, { silenceMs, replyMs, notice })
        .finally(() => endSilence())
      this.#promptAt = performance.now()
      return reply
    } catch (error) {
      if (!(error instanceof NoPrompt)) throw error
      if (error.kind === 'silent')
        throw await this.diagnose('not-responding', error.message, suspects())
      if (error.kind === 'ended')
        throw await this.diagnose('disconnected', error.message, suspects())
      throw this.failure('not-understood', error.message)
    }
  }

  /**
   * Reports a silence. The wait for it ends early at the signal, or if an HSM is unreachable.
   * @returns the function to call when the wait has ended
   */
  #beginSilence(targets: readonly Target[], leftMs: number): () => void {
    const suspects = targets.map((target) => whereAmong([target]))
    let isWaiting = true
    const giveUp = (failure: HsmFailure | null) => {
      if (isWaiting && failure !== null) this.#interrupt(failure)
    }
    const interrupt = () => giveUp(this.#interrupted())
    const end = beginSilence(this.options, { kind: 'hsm', suspects }, leftMs, interrupt)
    if (!this.options.signal.aborted) void this.probe(targets).then(giveUp)
    return () => {
      isWaiting = false
      end()
    }
  }

  #interrupted(): HsmFailure {
    return this.failure('disconnected', 'interrupted')
  }

  #interrupt(failure: HsmFailure): void {
    this.#failure ??= failure
    this.driver.interrupt(failure)
  }

  #requireOpen(): void {
    if (this.#failure !== null) throw this.#failure
    if (this.#closing !== null || this.driver.hasEnded)
      throw this.failure('disconnected', 'the utility has ended')
  }
}
