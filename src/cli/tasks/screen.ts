import { Listr, type ListrTask } from 'listr2'
import type { Silence } from '../../common/silence.js'
import { formatTime } from '../../common/text.js'
import { countdownOf } from '../views/silence.js'
import { CountdownLine } from './countdown.js'
import { LineLogger, type Screen, TerminalRenderer } from './renderers.js'

/** These options say where and how tasks are drawn. */
export interface ScreenOptions {
  /** If true, the list is redrawn in a terminal. Otherwise, each change is a line with its time. */
  readonly live: boolean
  /** If true, it shows no tasks, only notes and notices such as a wait. */
  readonly brief?: boolean
  /** Writes a line to stderr. */
  readonly write: (text: string) => void
}

/** Shares stderr between one listr2 list at a time, notes, prompts and a countdown. */
export class TaskScreen implements Screen {
  renderer: TerminalRenderer | null = null
  suspensions = 0
  /** The time of what is being logged, if that isn't now: UTC, ISO 8601. */
  at: string | null = null
  readonly #logger: LineLogger
  #hasList = false
  #silences: readonly Silence[] = []
  /** A list has the countdown below its running task. */
  readonly #line = new CountdownLine(() =>
    this.#hasList || this.suspensions > 0 ? null : this.countdown,
  )

  constructor(
    private readonly options: ScreenOptions,
    readonly onFrame: () => void,
  ) {
    const timestamp = () => formatTime(this.at ?? new Date().toISOString())
    this.#logger = new LineLogger(options.write, timestamp)
  }

  /** Shows a list until its tasks have ended. */
  async run(tasks: ListrTask[]): Promise<void> {
    this.#line.clear()
    this.#hasList = true
    const list = new Listr<unknown, typeof TerminalRenderer, 'simple'>(tasks, {
      renderer: TerminalRenderer,
      rendererOptions: { screen: this },
      fallbackRenderer: 'simple',
      fallbackRendererCondition: !this.options.live,
      fallbackRendererOptions: { logger: this.#logger },
      silentRendererCondition: this.options.brief ?? false,
      // Otherwise, listr2 exits at the first Ctrl-C, in the middle of a command.
      registerSignalListeners: false,
    })
    // A list fails if a task has stopped, which the command reports.
    await list.run().catch(() => undefined)
    this.#hasList = false
  }

  /** The line about those that are silent, if any. */
  get countdown(): string | null {
    return countdownOf(this.#silences)
  }

  /** In a terminal, counts down the wait for these, until it's called again. */
  countDown(silences: readonly Silence[]): void {
    this.#silences = silences
    if (this.options.live && silences.length > 0) this.#line.start()
    else this.#line.stop()
  }

  /** Prints above the list. In a log, a line that comes during a list has the present time. */
  note(text: string): void {
    this.at = null
    if (this.#hasList || this.options.live) this.log(text)
    else this.options.write(text)
  }

  /** The same for a line that always has its time in a log. */
  log(text: string): void {
    this.#clear()
    if (this.options.live) this.options.write(text)
    else this.#logger.log('OUTPUT', text)
  }

  /** Keeps the list and the countdown off the terminal until `resume`. */
  suspend(): void {
    this.suspensions += 1
    this.#clear()
  }

  resume(): void {
    this.suspensions -= 1
  }

  /** Frees the terminal at once, for a program that is about to exit. */
  release(): void {
    this.renderer?.end()
    this.suspend()
  }

  #clear(): void {
    this.#line.clear()
    this.renderer?.clear()
  }
}
