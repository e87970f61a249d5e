import type { ListrTask } from 'listr2'
import type { Silence } from '../../common/silence.js'
import { formatDuration } from '../../common/text.js'
import type { TaskName, TaskResult } from '../../dr/result.js'
import type { Entry } from '../../rotation/journal/events.js'
import { headlineOf } from '../catalog/catalog.js'
import type { Display } from '../tasks/display.js'
import { type ScreenOptions, TaskScreen } from '../tasks/screen.js'
import { formatWait, noticeOf, WAITS } from '../views/events.js'
import { TITLES } from './plan-view.js'

const OUTCOMES: Readonly<Record<TaskResult['outcome'], string>> = {
  completed: 'done in',
  'completed-with-issues': 'done, with issues, in',
  stopped: 'stopped after',
}

/** The listr2 tasks of a failover or a failback. The library does the work, and they wait for it. */
export class TaskList implements Display {
  readonly #screen: TaskScreen
  readonly #ends = new Map<TaskName, (result: TaskResult | null) => void>()
  readonly #noted = new Set<string>()
  #running: { output: string } | null = null
  #activity = ''
  /** The end of the wait that `#activity` is the reason for: UTC, ISO 8601. */
  #until: string | null = null
  #since = Date.now()
  #ended: Promise<void> | null = null

  constructor(private readonly options: ScreenOptions) {
    this.#screen = new TaskScreen(options, () => {
      if (this.#running !== null) this.#running.output = this.#footer()
    })
  }

  /** Shows the list with its first task running, unless it's shown already. */
  begin(names: readonly TaskName[]): void {
    this.#ended ??= this.#screen.run(names.map((name) => this.#task(name)))
  }

  #task(name: TaskName): ListrTask {
    const ending = new Promise<TaskResult | null>((resolve) => this.#ends.set(name, resolve))
    return {
      title: TITLES[name],
      task: async (_, task) => {
        this.#running = task
        this.#since = Date.now()
        const result = await ending
        this.#running = null
        const how = result ? `${OUTCOMES[result.outcome]} ${formatDuration(result.ms)}` : 'stopped'
        task.title = `${TITLES[name].padEnd(10)}${how}`
        if (result === null || result.outcome === 'stopped') throw new Error(how)
      },
    }
  }

  #footer(): string {
    const { countdown } = this.#screen
    if (countdown !== null) return countdown
    const leftMs = this.#until === null ? 0 : Date.parse(this.#until) - Date.now()
    if (leftMs > 0) return `Waiting ${formatDuration(leftMs)}: ${this.#activity}`
    const activity = (this.#until === null && this.#activity) || 'Working'
    return `${activity} (${formatDuration(Date.now() - this.#since)})`
  }

  /** Says below the running task what it's doing, or why it waits `until` then. */
  show(activity: string, until: string | null = null): void {
    if (activity === this.#activity && until === this.#until) return
    this.#activity = activity
    this.#until = until
    if (this.options.live) return
    this.note(until === null ? activity : formatWait(new Date().toISOString(), until, activity))
  }

  /** Ends the running task, and begins the next. */
  finish(result: TaskResult): void {
    this.#activity = ''
    this.#until = null
    this.#ends.get(result.name)?.(result)
  }

  onEvent({ at, event }: Entry): void {
    if (event.type === 'wait') this.show(WAITS[event.reason], event.until)
    else if (event.type === 'write')
      this.show(`${event.where.region}: setting the password of ${event.user}`)
    else if (event.type === 'problem') this.noteOnce(headlineOf(event.problem))
    else {
      const notice = noticeOf(at, event)
      if (notice !== null) this.note(notice)
    }
  }

  countDown(silences: readonly Silence[]): void {
    this.#screen.countDown(silences)
  }

  readonly note = (text: string): void => this.#screen.note(text)

  /** A recovery has several runs, and each would repeat the same warnings and problems. */
  noteOnce(text: string): void {
    if (!this.#noted.has(text)) this.note(text)
    this.#noted.add(text)
  }

  readonly suspend: Display['suspend'] = (work) => {
    this.#screen.suspend()
    return work().finally(() => this.#screen.resume())
  }

  readonly aroundHook: Display['aroundHook'] = (run, hook) => {
    this.note(`Running --${hook}`)
    return this.suspend(run)
  }

  async end(): Promise<void> {
    for (const end of this.#ends.values()) end(null)
    await this.#ended
  }

  release(): void {
    this.#screen.release()
  }
}
