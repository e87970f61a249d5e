import { setImmediate as tasksCatchUp } from 'node:timers/promises'
import { Listr } from 'listr2'
import type { Silence } from '../../common/silence.js'
import { formatTime } from '../../common/text.js'
import type { Host } from '../../family/host.js'
import type { RotationState } from '../../rotation/history/state.js'
import type { Entry, RotationEvent, RotationStep } from '../../rotation/journal/events.js'
import { switchesUser } from '../../rotation/record/alternate.js'
import { headlineOf } from '../catalog/catalog.js'
import { noticeOf } from '../views/events.js'
import { countdownOf } from '../views/silence.js'
import { CountdownLine } from './countdown.js'
import { LineLogger, type Screen, TerminalRenderer } from './renderers.js'
import { Step } from './step.js'
import { stepTask } from './tasks.js'

/** A display shows the progress of one run on stderr. */
export interface Display {
  /** Follows one entry of the journal. It never throws or blocks. */
  onEvent(entry: Entry, state: RotationState): void
  /** In a terminal, counts down the wait for these, until it's called again. */
  countDown(silences: readonly Silence[]): void
  /** Prints a line in order, without disturbing the list. */
  note(text: string): void
  /**
   * Takes the list off the terminal, writes all earlier notes, and keeps the list off until `work`
   * ends, also if events arrive. It is for a question or a prompt.
   */
  suspend<T>(work: () => Promise<T>): Promise<T>
  /** Suspends the list for a hook, and says which one runs, because it may print nothing. */
  readonly aroundHook: NonNullable<Host['aroundHook']>
  /** Ends the list when the run has ended, also by an exception. It may be called twice. */
  end(): Promise<void>
  /** Frees the terminal at once, for a program that is about to exit. */
  release(): void
}

/** These options say where and how a display draws. */
export interface DisplayOptions {
  /** If true, the list is redrawn in a terminal. Otherwise, each change is a line with its time. */
  readonly live: boolean
  /** If true, it shows no steps, only notes and notices such as a wait. */
  readonly brief?: boolean
  /** Writes a line to stderr. */
  readonly write: (text: string) => void
}

/** Opens a display, which shows nothing until its first event or note. */
export const openDisplay = (options: DisplayOptions): Display => {
  const lists = new TaskLists(options)
  // listr2 reacts a moment after a change, so all that comes later waits for its turn.
  let queue = Promise.resolve()
  let waiting = 0
  const unwritten: string[] = []
  const inTurn = (job: () => Promise<void> | void): Promise<void> => {
    waiting += 1
    queue = queue
      .then(job)
      .catch((error) => lists.reportBug(error))
      .finally(() => {
        waiting -= 1
      })
    return queue
  }
  const suspend: Display['suspend'] = async (work) => {
    await inTurn(() => lists.suspend())
    try {
      return await work()
    } finally {
      lists.screen.suspensions -= 1
    }
  }
  return {
    onEvent: (entry, state) => void inTurn(() => lists.follow(entry, state)),
    countDown: (silences) => lists.countDown(silences),
    note: (text) => {
      if (waiting === 0) return lists.print(text)
      unwritten.push(text)
      void inTurn(() => lists.print(...unwritten.splice(0, 1)))
    },
    suspend,
    aroundHook: (run, hook) => {
      void inTurn(() => lists.announceHook(hook))
      return suspend(run)
    },
    end: () => inTurn(() => lists.end(false)),
    release: () => {
      lists.screen.renderer?.end()
      lists.suspend()
      lists.print(...unwritten.splice(0))
    },
  }
}

/**
 * Runs one list for the checks and one for the other steps, because the plan and its question come
 * between them. A step that wasn't planned begins a new list.
 */
class TaskLists {
  readonly screen: Screen = {
    renderer: null,
    suspensions: 0,
    onFrame: () => this.#current?.wakeTasks(),
  }
  readonly #logger: LineLogger
  #steps: readonly Step[] = []
  #listEnded: Promise<unknown> = Promise.resolve()
  /** The time of what is being logged. It's null until the first event. */
  #at: string | null = null
  #lastProblem: string | null = null
  #hasBug = false
  #silences: readonly Silence[] = []
  /** A list has the countdown in its footer. */
  readonly #countdown = new CountdownLine(() => {
    const isFree = this.#current === undefined && this.screen.renderer === null
    return isFree && this.screen.suspensions === 0 ? countdownOf(this.#silences) : null
  })

  constructor(private readonly options: DisplayOptions) {
    this.#logger = new LineLogger(options.write, () => formatTime(this.#at ?? ''))
  }

  get #current(): Step | undefined {
    return this.#steps.find(({ status }) => status === 'running')
  }

  async follow({ at, event }: Entry, state: RotationState): Promise<void> {
    this.#at = at
    this.#countdown.clear()
    await this.#advance(event, state)
    const step = this.#current
    if (step?.follow(event)) {
      step.wakeTasks()
      await tasksCatchUp()
    }
    const notice = this.#noticeOf({ at, event })
    if (notice !== null) this.#printNotice(notice)
  }

  countDown(silences: readonly Silence[]): void {
    this.#silences = silences
    if (this.options.live && silences.length > 0) this.#countdown.start()
    else this.#countdown.stop()
  }

  async announceHook(hook: string): Promise<void> {
    // This hook runs after the last step has done its work, so its output belongs below the list.
    if (hook === 'after-change') await this.end(true)
    this.#at = new Date().toISOString()
    this.#printNotice(`Running --${hook}`)
  }

  /** Prints above the list. */
  print(...texts: readonly string[]): void {
    this.#countdown.clear()
    this.screen.renderer?.clear()
    for (const text of texts) {
      if (this.options.live || this.#current === undefined) this.options.write(text)
      else {
        this.#at = new Date().toISOString()
        this.#logger.log('OUTPUT', text)
      }
    }
  }

  suspend(): void {
    this.screen.suspensions += 1
    this.#countdown.clear()
    this.screen.renderer?.clear()
  }

  async end(wasLeft: boolean): Promise<void> {
    for (const step of this.#steps) step.end(wasLeft)
    await this.#listEnded
  }

  reportBug(error: unknown): void {
    if (this.#hasBug) return
    this.#hasBug = true
    this.options.write(`A bug in the progress display didn't stop the rotation: ${error}`)
  }

  #printNotice(text: string): void {
    if (this.options.live) this.print(text)
    else this.#logger.log('OUTPUT', text)
  }

  async #advance(event: RotationEvent, state: RotationState): Promise<void> {
    switch (event.type) {
      case 'run':
        await this.end(false)
        return this.#enter('preflight', state)
      case 'step':
        return this.#enter(event.step, state)
      case 'plan':
        return this.end(true)
      case 'hook':
        // `status --watch` learns of the hook only now.
        return event.hook === 'after-change' ? this.end(true) : undefined
      case 'stopped': {
        const code = event.problems[0]?.code
        return this.end(code === undefined || code === 'PAUSE_REQUESTED' || state.finished !== null)
      }
    }
  }

  async #enter(name: RotationStep, state: RotationState): Promise<void> {
    if (this.#current?.name === name) return
    const next = this.#steps.find((step) => step.name === name && step.status === 'waiting')
    if (next === undefined) {
      await this.end(true)
      return this.#beginList(name, state)
    }
    for (const step of this.#steps.slice(0, this.#steps.indexOf(next))) step.end(true)
    next.status = 'running'
    await tasksCatchUp()
    this.screen.renderer?.update()
  }

  async #beginList(name: RotationStep, state: RotationState): Promise<void> {
    const { live, brief = false } = this.options
    const first = new Step(name, state)
    first.status = 'running'
    this.#steps = [first, ...stepsAfter(name, state).map((later) => new Step(later, state))]
    const list = new Listr<unknown, typeof TerminalRenderer, 'simple'>(
      this.#steps.map((step) => stepTask(step, live, () => countdownOf(this.#silences))),
      {
        renderer: TerminalRenderer,
        rendererOptions: { screen: this.screen },
        fallbackRenderer: 'simple',
        fallbackRendererCondition: !live,
        fallbackRendererOptions: { logger: this.#logger },
        silentRendererCondition: brief,
        // Otherwise, listr2 exits at the first Ctrl-C, in the middle of a command.
        registerSignalListeners: false,
      },
    )
    // A list fails if a step has stopped, which the command reports.
    this.#listEnded = list.run().catch(() => undefined)
    await Promise.race([first.changed(), this.#listEnded])
    await tasksCatchUp()
  }

  #noticeOf({ at, event }: Entry): string | null {
    if (event.type === 'wait' && this.options.live) return null
    if (event.type !== 'problem') return noticeOf(at, event)
    // Every target reports a rejected admin password, although only one tried it.
    const previous = this.#lastProblem
    this.#lastProblem = headlineOf(event.problem)
    return this.#lastProblem === previous ? null : this.#lastProblem
  }
}

const stepsAfter = (name: RotationStep, { record, groups }: RotationState): RotationStep[] => {
  const steps: RotationStep[] = ['store', ...new Set(groups.map(({ stage }) => stage))]
  if (switchesUser(record)) steps.push('keys')
  if (record.mixed) steps.push('confirm')
  steps.push('finalize')
  return steps.includes(name) ? steps.slice(steps.indexOf(name) + 1) : []
}
