import { setImmediate as tasksCatchUp } from 'node:timers/promises'
import type { Silence } from '../../common/silence.js'
import type { Host } from '../../family/host.js'
import type { RotationState } from '../../rotation/history/state.js'
import type { Entry, RotationEvent, RotationStep } from '../../rotation/journal/events.js'
import { switchesUser } from '../../rotation/record/alternate.js'
import { headlineOf } from '../catalog/catalog.js'
import { noticeOf } from '../views/events.js'
import { type ScreenOptions, TaskScreen } from './screen.js'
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

/** Opens a display, which shows nothing until its first event or note. */
export const openDisplay = (options: ScreenOptions): Display => {
  const lists = new TaskLists(options)
  const { screen } = lists
  const print = (texts: readonly string[]) => {
    for (const text of texts) screen.note(text)
  }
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
    await inTurn(() => screen.suspend())
    try {
      return await work()
    } finally {
      screen.resume()
    }
  }
  return {
    onEvent: (entry, state) => void inTurn(() => lists.follow(entry, state)),
    countDown: (silences) => screen.countDown(silences),
    note: (text) => {
      if (waiting === 0) return screen.note(text)
      unwritten.push(text)
      void inTurn(() => print(unwritten.splice(0, 1)))
    },
    suspend,
    aroundHook: (run, hook) => {
      void inTurn(() => lists.announceHook(hook))
      return suspend(run)
    },
    end: () => inTurn(() => lists.end(false)),
    release: () => {
      screen.release()
      print(unwritten.splice(0))
    },
  }
}

/**
 * Runs one list for the checks and one for the other steps, because the plan and its question come
 * between them. A step that wasn't planned begins a new list.
 */
class TaskLists {
  readonly screen: TaskScreen
  #steps: readonly Step[] = []
  #listEnded: Promise<unknown> = Promise.resolve()
  #lastProblem: string | null = null
  #hasBug = false

  constructor(private readonly options: ScreenOptions) {
    this.screen = new TaskScreen(options, () => this.#current?.wakeTasks())
  }

  get #current(): Step | undefined {
    return this.#steps.find(({ status }) => status === 'running')
  }

  async follow({ at, event }: Entry, state: RotationState): Promise<void> {
    this.screen.at = at
    await this.#advance(event, state)
    const step = this.#current
    if (step?.follow(event)) {
      step.wakeTasks()
      await tasksCatchUp()
    }
    const notice = this.#noticeOf({ at, event })
    if (notice !== null) this.screen.log(notice)
  }

  async announceHook(hook: string): Promise<void> {
    // This hook runs after the last step has done its work, so its output belongs below the list.
    if (hook === 'after-change') await this.end(true)
    this.screen.at = null
    this.screen.log(`Running --${hook}`)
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
    const first = new Step(name, state)
    first.status = 'running'
    this.#steps = [first, ...stepsAfter(name, state).map((later) => new Step(later, state))]
    this.#listEnded = this.screen.run(
      this.#steps.map((step) => stepTask(step, this.options.live, () => this.screen.countdown)),
    )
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
