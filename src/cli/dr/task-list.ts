import { Listr, type ListrTask } from 'listr2'
import { formatDuration, formatTime } from '../../common/text.js'
import type { TaskName, TaskResult } from '../../dr/recovery.js'
import type { DisplayOptions } from '../tasks/display.js'
import { LineLogger, type Screen, TerminalRenderer } from '../tasks/renderers.js'
import { TITLES } from './plan-view.js'

const OUTCOMES: Readonly<Record<TaskResult['outcome'], string>> = {
  completed: 'done in',
  'completed-with-issues': 'done, with issues, in',
  stopped: 'stopped after',
}

/** The listr2 tasks of a failover or a failback. The library does the work, and they wait for it. */
export class TaskList {
  readonly #screen: Screen = { renderer: null, suspensions: 0, onFrame: () => undefined }
  readonly #ends = new Map<TaskName, (result: TaskResult | null) => void>()
  #running: { output: string } | null = null
  #lastActivity = ''
  #ended: Promise<unknown> = Promise.resolve()

  constructor(private readonly options: DisplayOptions) {}

  /** Shows the list, with its first task running. */
  begin(names: readonly TaskName[]): void {
    const { live, write } = this.options
    const list = new Listr<unknown, typeof TerminalRenderer, 'simple'>(
      names.map((name) => this.#task(name)),
      {
        renderer: TerminalRenderer,
        rendererOptions: { screen: this.#screen },
        fallbackRenderer: 'simple',
        fallbackRendererCondition: !live,
        fallbackRendererOptions: {
          logger: new LineLogger(write, () => formatTime(new Date().toISOString())),
        },
        // Otherwise, listr2 exits at the first Ctrl-C, in the middle of a command.
        registerSignalListeners: false,
      },
    )
    // A list fails if a task has stopped, which the command reports.
    this.#ended = list.run().catch(() => undefined)
  }

  #task(name: TaskName): ListrTask {
    const ending = new Promise<TaskResult | null>((resolve) => this.#ends.set(name, resolve))
    return {
      title: TITLES[name],
      task: async (_, task) => {
        this.#running = task
        const result = await ending
        this.#running = null
        const how = result ? `${OUTCOMES[result.outcome]} ${formatDuration(result.ms)}` : 'stopped'
        task.title = `${TITLES[name].padEnd(10)}${how}`
        if (result === null || result.outcome === 'stopped') throw new Error(how)
      },
    }
  }

  /** Says below the running task what it's doing. */
  show(activity: string): void {
    if (this.#running === null || activity === this.#lastActivity) return
    this.#lastActivity = activity
    this.#running.output = activity
  }

  /** Ends the running task, and begins the next. */
  finish(result: TaskResult): void {
    this.#ends.get(result.name)?.(result)
  }

  /** Prints above the list. */
  readonly note = (text: string): void => {
    this.#screen.renderer?.clear()
    this.options.write(text)
  }

  /** Keeps the list off the terminal for a prompt or a hook. */
  readonly suspend = async <T>(work: () => Promise<T>): Promise<T> => {
    this.#screen.suspensions += 1
    this.#screen.renderer?.clear()
    try {
      return await work()
    } finally {
      this.#screen.suspensions -= 1
    }
  }

  /** Leaves the list on the terminal as it is. */
  async end(): Promise<void> {
    for (const end of this.#ends.values()) end(null)
    await this.#ended
  }

  /** Frees the terminal at once, for a program that is about to exit. */
  release(): void {
    this.#screen.renderer?.end()
  }
}
