import { EventEmitter, setMaxListeners } from 'node:events'
import type { Operator, RunEvent } from '../common/operator.js'
import type { Secret } from '../common/secret.js'
import { renderHints } from './errors.js'
import { Progress } from './progress.js'
import { askSecret, askYesNo } from './prompts.js'
import { canRedraw, formatFor } from './style.js'

/** The operator of the command line. Text, questions and the task list take turns on the screen. */
export class TerminalOperator
  extends EventEmitter<{ event: [RunEvent & { family?: string }] }>
  implements Operator
{
  readonly progress = new Progress()
  /** Whether every event gets a line with its time, also in a terminal. */
  verbose = false
  #queue: Promise<unknown> = Promise.resolve()
  #removeList: (() => Promise<void>) | null = null

  constructor(readonly signal: AbortSignal) {
    super()
    // Every session and every call of AWS listens to it.
    setMaxListeners(0, signal)
  }

  get #isLive(): boolean {
    return canRedraw(process.stderr) && !this.verbose
  }

  report(event: RunEvent): void {
    this.emit('event', event)
    const lasting = this.progress.apply(event)
    const announcement = announcementOf(event)
    if (announcement !== null) this.note(announcement)
    else if (this.#isLive) this.note(...lasting)
    else {
      const line = this.progress.logLine(event, this.verbose)
      if (line !== null) this.note(`${timestamp()} ${line}`)
    }
  }

  /** Returns the operator of one of several families that run at once. It prints lines with that name. */
  forFamily(family: string): Operator {
    const progress = new Progress()
    return {
      signal: this.signal,
      askSecret: (question, options) => this.askSecret(question, options),
      report: (event) => {
        this.emit('event', { family, ...event })
        progress.apply(event)
        this.progress.hasBegun ||= progress.hasBegun
        const line = announcementOf(event) ?? progress.logLine(event, this.verbose)
        if (line !== null) this.note(`${timestamp()} ${family}: ${line}`)
      },
    }
  }

  askSecret(question: string, { twice = false } = {}): Promise<Secret> {
    return this.#inTurn(() => askSecret(question, twice, this.signal))
  }

  /** @throws {LockstepError} `USAGE` without a terminal, `INTERRUPTED` at Ctrl-C */
  askYesNo(question: string): Promise<boolean> {
    return this.#inTurn(() => askYesNo(question, this.signal))
  }

  /** Prints lines for people on stderr, and redraws the task list below them. */
  note(...lines: string[]): void {
    this.write(process.stderr, lines.map((line) => formatFor(process.stderr, line)).join(''))
  }

  /** Writes text that is already escaped. */
  write(stream: NodeJS.WriteStream, text: string): void {
    void this.#inTurn(async () => stream.write(text))
  }

  /** Marks a step that hasn't ended, removes the task list, and waits until all is printed. */
  async endProgress(): Promise<void> {
    const unfinished = this.progress.stop()
    if (this.#isLive) this.note(...unfinished)
    await this.#queue
  }

  /** listr2 holds back other output, so its list leaves the screen until nothing else is queued. */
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

/** Words an event that isn't progress, and must stay on the screen. */
function announcementOf(event: RunEvent): string | null {
  if (event.type === 'warning') return `Warning: ${event.message}`
  if (event.type !== 'signatures-needed') return null
  return [event.message, ...renderHints(event.next)].join('\n')
}

function timestamp(): string {
  return new Date().toISOString().replace(/\.\d+/, '')
}
