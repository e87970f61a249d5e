import { addAbortListener, setMaxListeners } from 'node:events'
import pLimit from 'p-limit'
import { Quotation } from '../../core/errors/errors.js'
import { Secret } from '../../core/text/secret.js'
import {
  type ClientOptions,
  HsmFailure,
  type HsmFailureKind,
  UnexpectedOutputError,
  type UtilityResult,
} from '../api/hsm-client.js'
import {
  type HsmLocation,
  hasSeveralHsms,
  isCluster,
  locationOf,
  type Target,
} from '../api/target.js'
import { HSM_PORTS } from '../client-config/installation.js'
import type { Reply, TerminalInput } from '../pty/output.js'
import { requireOneLine } from '../pty/safe-input.js'
import { NoPromptError, type TerminalDriver } from '../pty/terminal-driver.js'
import { announceWait, isBusyResult, retryWhileBusy } from './busy.js'
import { findUnreachable } from './routes.js'
import type { SessionFolder } from './session-folder.js'

interface DialogOptions<Name extends string> {
  readonly client: ClientOptions
  /** How long the utility may be silent before its first prompt. */
  readonly connectMs: number
  /** How long the utility may be silent after each input. */
  readonly responseMs: number
  readonly folder: SessionFolder
  readonly signal: AbortSignal
  /** The prompt at which the utility starts, and at which it accepts `quit`. */
  readonly mainPrompt: Name
  /** Returns lines from the utility's log, to add to the message of a failure. */
  readonly logLines?: () => readonly string[]
}

/**
 * A command line, and the answers to the questions that follow it. The utility sends nothing to the
 * HSMs until the last of these is typed.
 */
export interface DialogCommand<Name extends string> {
  readonly line: string
  /** The questions that the utility is expected to ask, in order. */
  readonly questions: readonly Question<Name>[]
  /**
   * The prompts that end the command. If the utility rejects the command, one of them comes before
   * all questions were asked.
   */
  readonly ends: readonly Name[]
  /** Runs just before the last input is typed. See `SendOptions.beforeSend`. */
  readonly beforeSend: () => Promise<void>
}

/**
 * An answer to type when any of `prompts` appears. A `Secret` is kept out of transcripts and
 * errors. A function is called at the prompt, and may wait for signatures.
 */
export interface Question<Name extends string> {
  readonly prompts: readonly Name[]
  readonly answer: Secret | string | (() => Promise<string>)
}

/**
 * Returns the targets that the utility is waiting for, judging by its output so far. The list is
 * empty if the output doesn't show that.
 */
export type WaitingFor = (output: string) => readonly Target[]

/**
 * How long the utility may be silent before the wait is reported. From then on, the abort signal
 * ends the wait, even for a login or a write. With a timeout of less than 30 seconds, the wait is
 * reported after a third of the timeout.
 */
export const SILENT_AFTER_MS = 10_000
/** How long the utility may take to exit after `quit`, before it's killed. */
const QUIT_TIMEOUT_MS = 5_000
/**
 * The pause between a password prompt and typing the password. A program may print the prompt first
 * and then turn the echo off, which discards any input that has already arrived.
 */
const ECHO_OFF_MS = 2

/**
 * The conversation with one running utility. It does what the sessions of both utilities have in
 * common: running one command at a time, timeouts, retries, explaining failures, and quitting.
 * `Name` is the union of the utility's prompt names.
 */
export class Dialog<Name extends string> {
  readonly #enqueue = pLimit(1)
  /** The targets of the running command. */
  #targets: readonly Target[] = []
  /**
   * The failure that broke the session. Nothing more is typed once it's set, because the next
   * output could still belong to the failed command.
   */
  #failure: HsmFailure | null = null
  #closing: Promise<void> | null = null

  constructor(
    readonly driver: TerminalDriver<Name>,
    readonly options: DialogOptions<Name>,
  ) {
    // All sessions listen to the same signal, so turn off Node's warning about too many listeners.
    setMaxListeners(0, options.signal)
  }

  /**
   * Runs commands that only read. `work` is retried while it fails as `busy`, and the abort signal
   * interrupts it at once.
   */
  read<T>(targets: readonly Target[], work: () => Promise<T>): Promise<T> {
    const { signal } = this.options
    const abort = () => this.#interrupt(this.#interruptedFailure())
    return this.runExclusive(targets, () => {
      if (signal.aborted) throw this.#interruptedFailure()
      signal.addEventListener('abort', abort)
      return this.retry(work).finally(() => signal.removeEventListener('abort', abort))
    })
  }

  /**
   * Runs a login or a write, and retries it while it's refused as `busy`, unless `mayRepeat` is
   * false. After the abort signal, no new command starts. A command that was already sent may
   * finish, unless the utility goes silent.
   * @param ping throws unless every HSM of a target answers. It's called if the command didn't
   *   succeed.
   */
  async runLoginOrWrite(
    targets: readonly Target[],
    work: () => Promise<UtilityResult>,
    ping: (target: Target) => Promise<unknown>,
    mayRepeat = true,
  ): Promise<UtilityResult> {
    const { signal } = this.options
    const isOneHsm = targets.length === 1 && !targets.some(hasSeveralHsms)
    const attempt = async () => {
      if (signal.aborted) throw this.#interruptedFailure()
      const result = await work()
      // With a single HSM, "busy" already shows that the HSM answers, so `ping` isn't needed.
      if (result.kind === 'done' || (isOneHsm && isBusyResult(result))) return result
      for (const target of targets) await this.retry(() => ping(target))
      return result
    }
    const result = await this.runExclusive(
      targets,
      mayRepeat ? () => this.retry(attempt, isBusyResult) : attempt,
    )
    return result.kind === 'done' ? result : { ...result, text: this.driver.redact(result.text) }
  }

  /** Runs `work` once all earlier work has finished. If `work` throws, the session is broken. */
  runExclusive<T>(targets: readonly Target[], work: () => Promise<T>): Promise<T> {
    return this.#enqueue(async () => {
      this.#targets = targets
      try {
        if (this.#failure !== null) throw this.#failure
        return await work()
      } catch (thrown) {
        const error =
          thrown instanceof UnexpectedOutputError
            ? this.failure('not-understood', thrown.message)
            : thrown
        if (error instanceof HsmFailure) this.#failure ??= error
        else await this.close()
        throw error
      }
    })
  }

  /** Repeats a part of the running command while an HSM is busy. See `retryWhileBusy`. */
  retry<T>(work: () => Promise<T>, wasBusy?: (result: T) => boolean): Promise<T> {
    const { client, signal } = this.options
    return retryWhileBusy(work, { io: client.io, targets: this.#targets, signal }, wasBusy)
  }

  /** Waits for the first prompt. */
  begin(targets: readonly Target[], waitingFor?: WaitingFor): Promise<Reply<Name>> {
    const { mainPrompt, connectMs } = this.options
    return this.read(targets, () => this.#waitForPrompt([mainPrompt], connectMs, waitingFor))
  }

  /** Types a line, and waits for one of these prompts. */
  async typeLine(input: TerminalInput, prompts: readonly Name[]): Promise<Reply<Name>> {
    this.#requireOpen()
    this.driver.send(input)
    return this.#waitForPrompt(prompts, this.options.responseMs)
  }

  /**
   * Types a command and answers its questions. Returns the last reply and the number of questions
   * answered, which is lower than expected if the command ended early.
   */
  async sendCommand(
    command: DialogCommand<Name>,
  ): Promise<{ readonly reply: Reply<Name>; readonly answered: number }> {
    const { questions, ends } = command
    // Check passwords first. The driver checks them too, but by then the command is half typed.
    for (const { answer } of questions)
      if (answer instanceof Secret) requireOneLine(answer.reveal())
    let input: TerminalInput = { line: command.line }
    for (const [answered, { prompts, answer }] of questions.entries()) {
      const reply = await this.typeLine(input, [...prompts, ...ends])
      if (ends.includes(reply.prompt)) return { reply, answered }
      if (answer instanceof Secret) input = { line: answer.reveal(), hidden: true }
      else input = { line: typeof answer === 'string' ? answer : await answer() }
      if (input.hidden) await new Promise((resolve) => setTimeout(resolve, ECHO_OFF_MS))
    }
    this.#requireOpen()
    // Don't await anything between `beforeSend` and typing. For a write, `beforeSend` confirms the
    // leases. If the process were suspended after that, another run could take over first.
    await command.beforeSend()
    return { reply: await this.typeLine(input, ends), answered: questions.length }
  }

  /**
   * Creates a failure with passwords removed from its text. By default, the failure names the
   * running command's targets.
   */
  failure(kind: HsmFailureKind, detail: string, suspects = this.#targets): HsmFailure {
    const needsOutput =
      kind === 'not-understood' || (kind === 'disconnected' && this.driver.hasEnded)
    const outputLines = needsOutput ? this.driver.lastLines() : []
    const logLines = (this.options.logLines?.() ?? []).map(
      (line) => new Quotation(this.driver.redact(line)),
    )
    const details = [this.driver.redact(detail), ...outputLines, ...logLines]
    return new HsmFailure(kind, details, locationAmong(suspects))
  }

  /** Returns an `unreachable` failure if an HSM of these targets doesn't accept connections. */
  findUnreachable(targets: readonly Target[]): Promise<HsmFailure | null> {
    const { utility, listedClusters } = this.options.client
    return findUnreachable(targets, HSM_PORTS[utility], listedClusters())
  }

  /**
   * Tests the suspects' ports, and returns an `unreachable` failure if an HSM accepts no
   * connections. Otherwise it returns the same as `failure`.
   */
  async explainFailure(
    kind: HsmFailureKind,
    detail: string,
    suspects = this.#targets,
  ): Promise<HsmFailure> {
    return (await this.findUnreachable(suspects)) ?? this.failure(kind, detail, suspects)
  }

  /** Ends the program, and removes its folder. */
  close(): Promise<void> {
    this.#closing ??= this.#quit()
    return this.#closing
  }

  async #quit(): Promise<void> {
    await this.driver.close(
      this.driver.prompt() === this.options.mainPrompt ? 'quit' : null,
      QUIT_TIMEOUT_MS,
    )
    this.options.folder.remove()
  }

  /**
   * Waits for one of these prompts, and reports the wait if the utility goes silent.
   * @throws {HsmFailure} if none of them appears
   */
  async #waitForPrompt(
    prompts: readonly Name[],
    silenceMs: number,
    waitingFor?: WaitingFor,
  ): Promise<Reply<Name>> {
    const suspects = () => {
      const awaitedTargets = waitingFor?.(this.driver.lastOutput()) ?? []
      return awaitedTargets.length > 0 ? awaitedTargets : this.#targets
    }
    let endSilence = () => {}
    const onSilence = (leftMs: number) => {
      endSilence = this.#beginSilence(suspects(), leftMs)
    }
    const notice = { afterMs: Math.min(SILENT_AFTER_MS, silenceMs / 3), onSilence }
    // The limit for the whole reply: one timeout for each target, plus one more for a utility that
    // keeps printing while it retries.
    const replyMs = silenceMs * (this.#targets.length + 1)
    try {
      return await this.driver
        .expect(prompts, { silenceMs, replyMs, notice })
        .finally(() => endSilence())
    } catch (error) {
      if (!(error instanceof NoPromptError)) throw error
      if (error.kind === 'not-understood') throw this.failure(error.kind, error.message)
      throw await this.explainFailure(error.kind, error.message, suspects())
    }
  }

  /**
   * Reports that the utility has gone silent. From now on, the abort signal ends the wait, and so
   * does finding that an HSM is unreachable.
   * @returns the function to call when the wait has ended
   */
  #beginSilence(targets: readonly Target[], leftMs: number): () => void {
    const { client, signal } = this.options
    let isWaiting = true
    const giveUp = (failure: HsmFailure | null) => {
      if (isWaiting && failure !== null) this.#interrupt(failure)
    }
    const endWait = announceWait({ io: client.io, targets, signal }, 'an answer from', leftMs)
    const listener = addAbortListener(signal, () => giveUp(this.#interruptedFailure()))
    if (!signal.aborted) void this.findUnreachable(targets).then(giveUp)
    return () => {
      isWaiting = false
      listener[Symbol.dispose]()
      endWait()
    }
  }

  #interruptedFailure(): HsmFailure {
    return new HsmFailure('interrupted', [], locationAmong(this.#targets))
  }

  #interrupt(failure: HsmFailure): void {
    this.#failure ??= failure
    this.driver.interrupt(failure)
  }

  #requireOpen(): void {
    if (this.#failure !== null) throw this.#failure
    if (this.#closing !== null || this.driver.hasEnded)
      throw this.failure('disconnected', 'The utility has ended.')
  }
}

/**
 * Returns the location for a failure: the HSM if a single HSM is the only suspect, and otherwise
 * the first suspect's cluster.
 */
function locationAmong(suspects: readonly Target[]): HsmLocation {
  const [first] = suspects
  if (first === undefined) throw new Error('a failure needs a target')
  const isOneHsm = suspects.length === 1 && !isCluster(first)
  return isOneHsm ? locationOf(first) : { ...locationOf(first), hsmIds: [] }
}
