import { EventEmitter, setMaxListeners } from 'node:events'
import { stepLines } from '../advice/step.js'
import { LockstepError, Message } from '../common/errors.js'
import type { Operator, RunEvent, SecretQuestion } from '../common/operator.js'
import { NO_REPEATED_FLAGS } from '../common/repeated-flags.js'
import type { Secret } from '../common/secret.js'
import { formatFor, type Line, labeled } from './lines.js'
import { Progress, quotedIn } from './progress.js'
import { askSecret, askYesNo, hasTerminal } from './prompts.js'
import { canRedraw, widthOf } from './style.js'

/** How long the terminal may stay empty before `PLEASE_WAIT` appears. */
const EMPTY_SCREEN_MS = 1500
const PLEASE_WAIT = "Working... If a Region doesn't answer, this takes half a minute."
/** How often a log repeats what lockstep is waiting for. Some CI systems end a job that is silent. */
const REMINDER_MS = 50_000

/** What others, such as the `Outbox` and a `Recorder`, can listen to. */
interface Heard {
  event: [event: RunEvent & { family?: string }]
}

/**
 * The `Operator` of the CLI, which prints events and asks questions on stderr. Text and questions
 * go through one queue, so that they don't mix with each other or with the animated task list.
 */
export class TerminalOperator extends EventEmitter<Heard> implements Operator {
  readonly progress = new Progress()
  /** Whether to print detailed, timestamped log lines, even in a terminal that could animate. */
  verbose = false
  /** Whether this is a scheduled job. Some schedulers give it a terminal, but nobody is there. */
  isJob = false
  /** The flags that this run was given, and that every command which it prints repeats. */
  repeated = NO_REPEATED_FLAGS
  #queue: Promise<unknown> = Promise.resolve()
  #removeList: (() => Promise<void>) | null = null
  /** The timer that prints `PLEASE_WAIT`. The first output cancels it. */
  #pleaseWaitTimer: NodeJS.Timeout | undefined
  /** The timers that repeat the waits of this run, or of each of its families, in a log. */
  readonly #reminders = new Map<Progress, NodeJS.Timeout>()
  #mustEraseLine = false
  #isInParagraph = false

  constructor(
    readonly signal: AbortSignal,
    readonly rerun: NonNullable<Operator['rerun']> = () => undefined,
  ) {
    super()
    // Every HSM session and AWS call listens to this signal, so lift Node's limit on listeners.
    setMaxListeners(0, signal)
  }

  /** Whether a person sees how the run ends. */
  get isWatched(): boolean {
    return hasTerminal() && !this.isJob && !process.env['CI']
  }

  /** Whether progress is shown as an animated task list instead of log lines. */
  get #isLive(): boolean {
    return canRedraw(process.stderr) && !this.verbose && !this.isJob
  }

  /**
   * Shows "Working..." if the terminal stays empty for a moment. The first real output replaces
   * that line, if the terminal can redraw.
   */
  expectOutput(): void {
    const { stderr } = process
    if (!stderr.isTTY) return
    this.#pleaseWaitTimer = setTimeout(() => {
      this.#mustEraseLine = canRedraw(stderr) && widthOf(stderr) > PLEASE_WAIT.length
      stderr.write(this.#mustEraseLine ? PLEASE_WAIT : `${PLEASE_WAIT}\n`)
    }, EMPTY_SCREEN_MS)
  }

  report(reported: RunEvent): void {
    const event = withMessage(reported)
    this.emit('event', event)
    const lasting = this.progress.apply(event)
    if (event.type === 'wait-started') this.#remindOfWaits(this.progress)
    const announcement = announcementOf(event)
    if (announcement !== null) this.note(...announcement.lines, ...stepIn(event))
    else if (this.#isLive) this.note(...lasting)
    else {
      const line = this.progress.logLine(event, this.verbose)
      if (line !== null) this.note(`${timestamp()} ${line}`, ...quotedIn(event))
    }
  }

  /**
   * Returns an operator for one of several families that run at the same time. It prints log lines
   * with the family's name instead of a task list, and adds that name to its events. Only the long
   * waits and the bars for keys are animated.
   */
  forFamily(family: string): Operator {
    const progress = new Progress()
    return {
      signal: this.signal,
      rerun: this.rerun,
      showHookOutput: this.showHookOutput,
      askSecret: (question, options) => this.askSecret(question, options),
      report: (reported) => {
        const event = withMessage(reported)
        this.emit('event', { family, ...event })
        progress.apply(event)
        if (event.type === 'wait-started') this.#remindOfWaits(progress, `${family}: `)
        this.progress.hasBegun ||= progress.hasBegun
        if (this.#isLive && isAnimated(event)) {
          this.progress.apply(event)
          this.note()
          return
        }
        const text = announcementOf(event) ?? progress.logLine(event, this.verbose)
        if (text !== null)
          this.note(
            ...labeled(`${timestamp()} ${family}:`, Message.from(text)),
            ...quotedIn(event),
            ...stepIn(event),
          )
      },
    }
  }

  askSecret(question: string, options: SecretQuestion = {}): Promise<Secret> {
    this.#endPleaseWait()
    return this.#ask(question, () => askSecret(question, options, this.signal))
  }

  showHookOutput(text: Uint8Array | string): void {
    process.stderr.write(text)
  }

  /** @throws {LockstepError} `USAGE` without a terminal, `INTERRUPTED` at Ctrl-C */
  askYesNo(question: string): Promise<boolean> {
    return this.#ask(question, () => askYesNo(question, this.signal))
  }

  /** Prints lines for people on stderr, and redraws the task list below them. */
  note(...lines: Line[]): void {
    this.write(process.stderr, formatFor(process.stderr, lines, this.repeated))
  }

  /** Prints an empty line, unless nothing or an empty line was printed last. */
  endParagraph(): void {
    if (this.#isInParagraph) this.note('')
  }

  /** Queues text for a stream. The caller must have escaped the text. */
  write(stream: NodeJS.WriteStream, text: string): void {
    // Empty text only redraws the task list. If there is no list to draw, "Working..." stays.
    if (text !== '' || this.progress.isBusy) this.#endPleaseWait()
    if (text !== '') this.#isInParagraph = text !== '\n' && !text.endsWith('\n\n')
    void this.#inTurn(async () => stream.write(text))
  }

  /** Marks any unfinished phase as failed, removes the task list, and waits for queued output. */
  async endProgress(): Promise<void> {
    this.#endPleaseWait()
    for (const timer of this.#reminders.values()) clearInterval(timer)
    this.#reminders.clear()
    const unfinished = this.progress.stop()
    if (this.#isLive) this.note(...unfinished)
    await this.#queue
  }

  async #ask<T>(question: string, prompt: () => Promise<T>): Promise<T> {
    if (!this.isJob || !hasTerminal()) return this.#inTurn(prompt)
    const remedy = "With --due, add --yes, and don't take a password from a prompt."
    throw new LockstepError('USAGE', `a job can't ask "${question}"`, remedy)
  }

  #remindOfWaits(progress: Progress, prefix = ''): void {
    if (this.#isLive || this.#reminders.has(progress)) return
    const timer = setInterval(() => {
      for (const line of progress.waitLines()) this.note(`${timestamp()} ${prefix}${line}`)
    }, REMINDER_MS)
    this.#reminders.set(progress, timer.unref())
  }

  #endPleaseWait(): void {
    clearTimeout(this.#pleaseWaitTimer)
    if (this.#mustEraseLine) process.stderr.write('\r\x1b[K')
    this.#mustEraseLine = false
  }

  /**
   * Runs `work` after all output and questions that are already queued. listr2 holds back other
   * output while it draws, so the task list is removed first, and drawn again once the queue is
   * empty.
   */
  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(() => this.#removeList?.()).then(work)
    const turn = Promise.allSettled([result]).then(async () => {
      if (this.#queue !== turn || !this.#isLive || !this.progress.isBusy) return
      const { showTaskList } = await import('./task-list.js')
      this.#removeList = showTaskList(this.progress)
    })
    this.#queue = turn
    return result
  }
}

function isAnimated(event: RunEvent): boolean {
  if (event.type === 'wait-started') return event.usualMs !== undefined
  return event.type === 'wait-ended' || (event.type === 'key' && event.command === 'key replicate')
}

/** Makes a warning's string a `Message`, so that no listener gets a password or a line break. */
function withMessage(event: RunEvent): RunEvent {
  return event.type === 'warning' ? { ...event, message: Message.from(event.message) } : event
}

/**
 * Returns the text of a warning or a request for signatures, which must stay on the screen. Returns
 * null for all other events.
 */
function announcementOf(event: RunEvent): Message | null {
  if (event.type === 'warning') return Message.from(event.message).withPrefix('Warning: ')
  return event.type === 'signatures-needed' ? event.message : null
}

/** Returns the lines that say what a person can do about an event. */
function stepIn(event: RunEvent): readonly Line[] {
  if (event.type === 'signatures-needed') return event.commands
  return event.type === 'warning' ? stepLines(event.remedy ?? null) : []
}

function timestamp(): string {
  return new Date().toISOString().replace(/\.\d+/, '')
}
