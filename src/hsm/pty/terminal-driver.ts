import { Quotation } from '../../core/errors/errors.js'
import { Redactor } from '../../core/text/redactor.js'
import { OutputBuffer, type OutputSyntax, type Reply, type TerminalInput } from './output.js'
import { requireOneLine } from './safe-input.js'
import type { Terminal } from './terminal.js'

/** The error that `TerminalDriver.expect` throws if none of the expected prompts appears. */
export class NoPromptError extends Error {
  override readonly name = 'NoPromptError'

  constructor(
    readonly kind: 'not-responding' | 'disconnected' | 'not-understood',
    message: string,
  ) {
    super(message)
  }
}

/** What a utility has printed, and the line that was typed next, if any. */
export interface Turn {
  printed: string
  typed: string | null
}

/** The placeholder that a `Turn` has in place of a typed password. */
export const HIDDEN_INPUT = '[password]'

/** The time limits for one reply. */
interface ReplyLimits {
  /** The longest allowed pause in the output. */
  readonly silenceMs: number
  /** The longest allowed time until the prompt, even if the program keeps printing. */
  readonly replyMs: number
  /** A callback that runs at most once, when the output has paused for `afterMs`. */
  readonly notice?: { readonly afterMs: number; readonly onSilence: (leftMs: number) => void }
}

/** How many lines of output an error quotes. */
const SHOWN_LINES = 8
/** How often `expect` checks its time limits. */
const TICK_MS = 250
/**
 * The threshold for a freeze. If a tick takes this long, this process was frozen, by Ctrl-Z,
 * `docker pause` or a snapshot. That time doesn't count toward the limits.
 */
const FROZEN_MS = 1_000
/** How long a program gets to close its connections, once it has said that it disconnects. */
const DISCONNECT_MS = 200
/** The exit code of a program that SIGKILL has ended. */
const KILLED_EXIT_CODE = 137

/**
 * What `sudo`, `su` and `ssh` ask before they start a program, and what OpenSSL asks before it loads
 * an encrypted key. lockstep can't answer any of these questions.
 */
const START_QUESTION = /(?:\bpass(?:word| ?phrase)(?: for .{0,200})?:|\(yes\/no.{0,40}\)\?) ?$/i

/**
 * Drives an interactive program, as the Unix tool `expect` does: it waits for a prompt, types one
 * line and waits for the next prompt. There is no type-ahead, because a utility reads leftover
 * input as the answer to its next question.
 */
export class TerminalDriver<Name extends string> {
  /** Resolves to the exit code when the program ends. */
  readonly ended: Promise<number>
  readonly #redactor = new Redactor()
  readonly #earlierTurns: Turn[] = []
  #output: OutputBuffer<Name>
  #exitCode: number | null = null
  #hasSentKill = false
  #interruption: Error | null = null
  #wake: (() => void) | null = null

  constructor(
    private readonly terminal: Terminal,
    private readonly syntax: OutputSyntax<Name>,
  ) {
    this.#output = new OutputBuffer(syntax, null)
    terminal.onOutput((piece) => {
      this.#output.add(piece)
      this.#wake?.()
    })
    this.ended = new Promise((resolve) => {
      terminal.onExit((exitCode) => {
        this.#exitCode = exitCode
        this.#wake?.()
        resolve(exitCode)
      })
    })
  }

  /** Whether the program has exited, and all of its output has arrived. */
  get hasEnded(): boolean {
    return this.#exitCode !== null
  }

  /** The program's exit code, or null while it runs. */
  get exitCode(): number | null {
    return this.#exitCode
  }

  /** Whether `close` has killed the program. It's false if the program had just ended by itself. */
  get wasKilled(): boolean {
    return this.#hasSentKill && this.#exitCode === KILLED_EXIT_CODE
  }

  /** Tells whether the program or its wrapper waits for an answer before the first prompt. */
  get isAskingAtStart(): boolean {
    return this.#earlierTurns.length === 0 && START_QUESTION.test(this.#output.lastLine)
  }

  /** Returns the prompt that the program waits at, or null while it works. */
  prompt(): Name | null {
    return this.#output.reply()?.prompt ?? null
  }

  /** Returns the end of the output since the last input, without secrets. */
  lastOutput(): string {
    return this.redact(this.#output.tail())
  }

  /** Returns what was printed and typed so far, without passwords and log entries. */
  turns(): Turn[] {
    return [...this.#earlierTurns, { printed: this.lastOutput(), typed: null }]
  }

  /** Returns the session as a terminal has shown it, without passwords and log entries. */
  history(): string {
    return this.turns()
      .map(({ printed }) => printed)
      .join('')
      .trim()
  }

  /** Returns the last lines of `history`, to quote in an error. */
  lastLines(): Quotation[] {
    const lines = this.history()
      .split('\n')
      .filter((line) => line.trim() !== '')
    return lines.slice(-SHOWN_LINES).map((line) => new Quotation(line))
  }

  /** Removes from `text` every password that was typed in this session. */
  redact(text: string): string {
    return this.#redactor.redact(text)
  }

  /** Types one line. It throws if the line has a control character. */
  send(input: TerminalInput): void {
    requireOneLine(input.line)
    const turn = { printed: this.lastOutput(), typed: input.hidden ? HIDDEN_INPUT : input.line }
    if (input.hidden) {
      const shown = this.history()
      this.#redactor.add(input.line, shown)
      // CloudHSM CLI answers in JSON, which escapes quotes and backslashes.
      this.#redactor.add(JSON.stringify(input.line).slice(1, -1), shown)
    }
    this.#earlierTurns.push(turn)
    this.#output = new OutputBuffer(this.syntax, input)
    // Programs in raw mode read Enter as a carriage return.
    if (!this.hasEnded) this.terminal.type(`${input.line}\r`)
  }

  /** Waits for one of these prompts. It throws `NoPromptError`, or the error of `interrupt`. */
  async expect(
    prompts: readonly Name[],
    { silenceMs, replyMs, notice }: ReplyLimits,
  ): Promise<Reply<Name>> {
    let pendingNotice = notice
    let waitedMs = 0
    let silentMs = 0
    for (;;) {
      const reply = this.#pollReply(prompts)
      if (reply !== null) return reply
      if (silentMs >= silenceMs)
        throw new NoPromptError(
          'not-responding',
          `The utility printed nothing for ${silenceMs / 1000} s.`,
        )
      if (waitedMs >= replyMs)
        throw new NoPromptError(
          'not-understood',
          `The utility didn't finish within ${replyMs / 1000} s.`,
        )
      if (pendingNotice !== undefined && silentMs >= pendingNotice.afterMs) {
        pendingNotice.onSilence(silenceMs - silentMs)
        pendingNotice = undefined
      }
      const { length } = this.#output
      const elapsedMs = await this.#tick(Math.min(TICK_MS, silenceMs - silentMs))
      waitedMs += elapsedMs
      silentMs = this.#output.length === length ? silentMs + elapsedMs : 0
    }
  }

  /** Makes the current call of `expect`, and all later calls, throw this error. */
  interrupt(error: Error): void {
    this.#interruption ??= error
    this.#wake?.()
  }

  /**
   * Types `quit` and waits for the program to end. The program is killed after `timeoutMs`, shortly
   * after it has said that it disconnects, or at once if `quit` is null.
   */
  async close(quit: string | null, timeoutMs: number): Promise<void> {
    if (this.hasEnded) return
    const kill = () => {
      this.#hasSentKill = true
      this.terminal.kill()
    }
    const timers = [setTimeout(kill, timeoutMs)]
    if (quit === null) kill()
    else {
      this.#wake = () => {
        if (this.syntax.disconnecting?.test(this.lastOutput()))
          timers.push(setTimeout(kill, DISCONNECT_MS))
      }
      this.send({ line: quit })
    }
    await this.ended
    for (const timer of timers) clearTimeout(timer)
  }

  /**
   * Returns the reply if the program waits at one of these prompts, or null if it's still working.
   * It throws if waiting any longer is pointless.
   */
  #pollReply(prompts: readonly Name[]): Reply<Name> | null {
    if (this.#interruption !== null) throw this.#interruption
    if (this.#output.isTooLong)
      throw new NoPromptError('not-understood', 'The utility printed too much output.')
    const reply = this.#output.reply()
    if (reply === null && this.hasEnded)
      throw new NoPromptError('disconnected', `The utility ended with exit code ${this.#exitCode}.`)
    if (this.isAskingAtStart)
      throw new NoPromptError(
        'not-understood',
        'The utility asked for input before its first prompt.',
      )
    if (reply === null || prompts.includes(reply.prompt)) return reply
    throw new NoPromptError(
      'not-understood',
      `The utility asked for something unexpected (${reply.prompt}).`,
    )
  }

  /** Waits for output, but at most `ms`, and returns the time that counts as waited. */
  async #tick(ms: number): Promise<number> {
    const startedAt = performance.now()
    let timer: NodeJS.Timeout | undefined
    await new Promise<void>((resolve) => {
      timer = setTimeout(resolve, ms)
      this.#wake = resolve
    })
    clearTimeout(timer)
    const elapsedMs = performance.now() - startedAt
    return elapsedMs < FROZEN_MS ? elapsedMs : 0
  }
}
