import type { RunEvent, Step, UserOnHsms } from '../common/operator.js'
import { printable } from '../common/printable.js'
import { firstLine, formatDuration, formatList } from '../common/text.js'
import type { PlanSummary } from '../rotation/change.js'
import { marks } from './style.js'

const TITLES: Record<Step, string> = {
  prepare: 'Try the passwords before any change',
  'before-change': 'Stop applications (before-change)',
  set: 'Set the password',
  publish: "Put the password into the applications' secret",
  'after-change': 'Start applications (after-change)',
  'login-again': "Log in again, to see that the user isn't locked",
  bake: 'Wait for the bake time, and log in once more',
}

const RESULTS = {
  write: 'sent',
  verified: 'login succeeded',
  accepted: 'the command failed, but the password already works',
  'logged-in': 'login succeeded',
  refused: 'login refused',
}

/** A running task shows this many of its last lines, so that the list fits on a screen. */
const LIVE_LINES = 10

type HsmEvent = Extract<RunEvent, UserOnHsms>
type StageEvent = Extract<RunEvent, { type: 'stage-started' }>

/** Follows a run's events, and words them for a terminal and for a log. */
export class Progress {
  /** Whether the run may have changed something. */
  hasBegun = false
  #namesUser = true
  /** The titles of the stages that haven't started. */
  #upcoming: readonly string[] = []
  /** The stage that is running, with the lines of its steps so far. */
  #stage: { title: string; regions: string; lines: string[] } | null = null
  #step: Step | null = null
  /** The two maps have the step's last event and last command for each user and target. */
  readonly #latest = new Map<string, HsmEvent>()
  readonly #commands = new Map<string, string>()
  #published: string[] = []
  /** The end of each wait, in milliseconds since 1970. */
  readonly #waits = new Map<string, number>()

  /** Whether there is something to animate. A hook needs the terminal for its own output. */
  get isBusy(): boolean {
    if (this.#step !== null) return !isHook(this.#step)
    return this.#stage !== null || this.#waits.size > 0
  }

  /** Takes from the plan which stages to show before they start, and whether lines must name the user. */
  expect({ stages, users }: PlanSummary): void {
    this.#upcoming = titlesOf(stages.map((stage) => stage.map(({ region }) => region)))
    this.#namesUser = users.length > 1
  }

  /**
   * Records an event. Call it before asking for that event's `logLine`.
   * @returns the lines that it leaves on a terminal, above the task list
   */
  apply(event: RunEvent): string[] {
    if ('hsmIds' in event && event.type !== 'logged-in')
      this.#latest.set(this.#subjectOf(event), event)
    switch (event.type) {
      case 'stage-started':
        this.#startStage(event)
        break
      case 'undo-started':
        this.#endStep(marks().failed)
        this.#stage?.lines.push(`${marks().warning} ${describeUndo(event.message)}`)
        break
      case 'stage-ended':
        return this.#endStage(event.undone ? marks().warning : marks().ok)
      case 'step-started':
        return this.#startStep(event.step)
      case 'step-ended':
        return this.#endStep(marks().ok)
      case 'write':
        this.hasBegun = true
        this.#commands.set(this.#subjectOf(event), event.command)
        break
      case 'published':
        this.#published.push(printable(`${event.region} ${event.secret}: secret updated`))
        break
      case 'wait-started':
        this.#waits.set(event.what, Date.parse(event.until))
        break
      case 'wait-ended':
        this.#waits.delete(event.what)
    }
    return []
  }

  /** Returns an event's line in a log, or null if it gets none. */
  logLine(event: RunEvent, verbose: boolean): string | null {
    switch (event.type) {
      case 'stage-started':
        return this.#stage?.title ?? null
      case 'undo-started':
        return describeUndo(event.message)
      case 'step-started':
        // Most repairs and failovers have nothing to publish.
        return event.step === 'publish' ? null : TITLES[event.step]
      case 'step-ended':
        return verbose && event.step !== 'publish' ? `${TITLES[event.step]}: done` : null
      case 'wait-started':
        return describeWait(event.what, Date.parse(event.until))
      case 'published':
        return `- ${this.#published.at(-1)}`
    }
    if (!('hsmIds' in event)) return null
    if (event.type === 'logged-in')
      return verbose ? printable(`- ${targetOf(event)}: logged in as ${event.user}`) : null
    const isNews = this.#step !== null && event.type !== 'write'
    return isNews || verbose ? `- ${this.#describe(event)}` : null
  }

  /** Returns the title of what is running, and then its latest details. */
  runningLines(): string[] {
    const waits = [...this.#waits].map(([what, until]) => describeWait(what, until))
    // Not every family has a secret to publish to.
    const step = this.#step === null || this.#step === 'publish' ? [] : [TITLES[this.#step]]
    const targets = [...this.#latest.values()].map((event) => this.#describe(event))
    const lines = [...(this.#stage?.lines ?? []), ...step, ...targets, ...waits]
    const [title, ...details] = this.#stage ? [this.#stage.title, ...lines] : lines
    return title === undefined ? [] : [title, ...details.slice(-LIVE_LINES)]
  }

  /** Returns the titles of the stages that haven't started. */
  upcomingTitles(): readonly string[] {
    return this.#upcoming
  }

  /** Ends the run, and returns the lines of a step or a stage that it hasn't finished. */
  stop(): string[] {
    const { failed } = marks()
    this.#upcoming = []
    this.#waits.clear()
    return [...this.#endStep(failed), ...this.#endStage(failed)]
  }

  #startStage({ stage, regions, later }: StageEvent): void {
    const [title = '', ...upcoming] = titlesOf([regions, ...later], stage)
    this.#stage = { title, regions: formatList(regions), lines: [] }
    this.#upcoming = upcoming
  }

  #endStage(mark: string): string[] {
    if (this.#stage === null) return []
    const { title, lines } = this.#stage
    this.#stage = null
    return [`${mark} ${title}`, ...lines.map((line) => `  ${line}`)]
  }

  #startStep(step: Step): string[] {
    // A step that has failed doesn't say so, and the run may go on with another.
    this.#endStep(marks().failed)
    this.hasBegun = true
    this.#step = step
    return isHook(step) ? [`Running ${step} for ${this.#stage?.regions}`] : []
  }

  /** Within a stage, a step's lines wait for the stage's end. Otherwise they're returned. */
  #endStep(mark: string): string[] {
    const step = this.#step
    const details = this.#details()
    this.#step = null
    this.#latest.clear()
    this.#commands.clear()
    this.#published = []
    if (step === null) return []
    if (this.#stage === null)
      return [`${mark} ${TITLES[step]}`, ...details.map((line) => `  ${line}`)]

    // The HSMs and the secrets speak for these two steps.
    const isImplied = (step === 'set' || step === 'publish') && mark === marks().ok
    this.#stage.lines.push(...details, ...(isImplied ? [] : [`${mark} ${TITLES[step]}`]))
    return []
  }

  #details(): string[] {
    const { ok, failed, unknown } = marks()
    const markOf = { write: unknown, verified: ok, accepted: ok, 'logged-in': ok, refused: failed }
    const targets = [...this.#latest.values()].map((event) => {
      const result = event.type === 'write' ? 'not confirmed' : RESULTS[event.type]
      return `${markOf[event.type]} ${this.#describe(event, result)}`
    })
    return [...targets, ...this.#published.toSorted().map((secret) => `${ok} ${secret}`)]
  }

  #describe(event: HsmEvent, result = RESULTS[event.type]): string {
    const subject = this.#subjectOf(event)
    const command = this.#commands.get(subject)
    return printable(`${subject}: ${command === undefined ? result : `${command}, ${result}`}`)
  }

  #subjectOf(event: UserOnHsms): string {
    return this.#namesUser ? `${targetOf(event)} ${event.user}` : targetOf(event)
  }
}

function targetOf({ region, clusterId, hsmIds }: UserOnHsms): string {
  return `${region} ${hsmIds.length === 1 ? hsmIds[0] : clusterId}`
}

/** @param first is the number of the first of these stages. The last of them is the last of the run. */
function titlesOf(stages: readonly (readonly string[])[], first = 1): string[] {
  const count = first - 1 + stages.length
  return stages.map(
    (regions, index) => `Stage ${first + index} of ${count}: ${formatList(regions)}`,
  )
}

function describeUndo(reason: string): string {
  return printable(`Undoing this stage, because ${firstLine(reason)}`)
}

function describeWait(what: string, until: number): string {
  return printable(`Waiting for ${what} (${formatDuration(until - Date.now())} left)`)
}

function isHook(step: Step): boolean {
  return step === 'before-change' || step === 'after-change'
}
