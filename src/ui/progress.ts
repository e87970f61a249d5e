import type { RunEvent, Step, UserOnHsms } from '../common/operator.js'
import { printable } from '../common/printable.js'
import { formatDuration } from '../common/text.js'
import type { PlanSummary } from '../rotation/change.js'
import { marks } from './style.js'

const TITLES: Record<Step, string> = {
  prepare: 'Prepare: try the passwords',
  'before-change': 'Stop applications (before-change)',
  source: 'Source',
  canary: 'Canary',
  bake: 'Bake time',
  rollout: 'Rollout',
  publish: 'Publish',
  'after-change': 'Start applications (after-change)',
}

const RESULTS = {
  write: 'sent',
  verified: 'login succeeded',
  accepted: 'not confirmed, but the cluster accepts the password',
  refused: 'login refused',
}

type HsmEvent = Extract<RunEvent, UserOnHsms>

/** Follows a run's events, and words them for a terminal and for a log. */
export class Progress {
  /** Whether the run may have changed something. */
  hasBegun = false
  #upcoming: readonly Step[] = []
  #namesUser = true
  #step: Step | null = null
  /** The two maps have the step's last event and last command for each user and target. */
  readonly #latest = new Map<string, HsmEvent>()
  readonly #commands = new Map<string, string>()
  #published: string[] = []
  /** The end of each wait, in milliseconds since 1970. */
  readonly #waits = new Map<string, number>()

  /** Whether there is something to animate. A hook needs the terminal for its own output. */
  get isBusy(): boolean {
    return this.#step === null ? this.#waits.size > 0 : !isHook(this.#step)
  }

  /** Takes from the plan which stages to show before they start, and whether lines must name the user. */
  expect({ stages, users }: PlanSummary): void {
    this.#upcoming = [...new Set(stages.map(({ stage }) => stage))]
    this.#namesUser = users.length > 1
  }

  /** Records an event. Call it before asking for that event's lines. */
  apply(event: RunEvent): void {
    if ('hsmIds' in event) this.#latest.set(this.#subjectOf(event), event)
    switch (event.type) {
      case 'step-started':
        this.hasBegun = true
        this.#step = event.step
        this.#upcoming = this.#upcoming.slice(this.#upcoming.indexOf(event.step) + 1)
        this.#latest.clear()
        this.#published = []
        break
      case 'step-ended':
        this.#step = null
        break
      case 'write':
        this.hasBegun = true
        this.#commands.set(this.#subjectOf(event), event.command)
        break
      case 'published':
        this.#published.push(`${event.region} ${event.secret}`)
        break
      case 'wait-started':
        this.#waits.set(event.what, Date.parse(event.until))
        break
      case 'wait-ended':
        this.#waits.delete(event.what)
    }
  }

  /** Returns an event's line in a log, or null if it gets none. */
  logLine(event: RunEvent, verbose: boolean): string | null {
    if (event.type === 'step-started') return TITLES[event.step]
    if (event.type === 'step-ended') return verbose ? `${TITLES[event.step]}: done` : null
    if (event.type === 'wait-started') return describeWait(event.what, Date.parse(event.until))
    if (event.type === 'published') return `- ${event.region} ${event.secret}`
    if (!('hsmIds' in event)) return null
    const isNews = this.#step !== null && event.type !== 'write'
    return isNews || verbose ? `- ${this.#describe(event)}` : null
  }

  /** Returns the lines that an event leaves on a terminal, above the task list. */
  lastingLines(event: RunEvent): string[] {
    if (event.type === 'step-started' && isHook(event.step)) return [`Running ${event.step}`]
    return event.type === 'step-ended' ? this.#summarize(event.step, marks().ok) : []
  }

  /** Returns the title of what is running, and then its latest details. */
  runningLines(): string[] {
    const waits = [...this.#waits].map(([what, until]) => describeWait(what, until))
    if (this.#step === null) return waits
    const details = [...this.#latest.values()].map((event) => this.#describe(event))
    return [TITLES[this.#step], ...details.slice(-8), ...waits]
  }

  /** Returns the titles of the stages that haven't started. */
  upcomingTitles(): string[] {
    return this.#upcoming.map((step) => TITLES[step])
  }

  /** Ends the run, and returns the lines of a step that it hasn't finished. */
  stop(): string[] {
    const lines = this.#step === null ? [] : this.#summarize(this.#step, marks().failed)
    this.#step = null
    this.#upcoming = []
    this.#waits.clear()
    return lines
  }

  #summarize(step: Step, mark: string): string[] {
    const { ok, failed, unknown } = marks()
    const markOf = { write: unknown, verified: ok, accepted: ok, refused: failed }
    const targets = [...this.#latest.values()].map((event) => {
      const result = event.type === 'write' ? 'password not known' : RESULTS[event.type]
      return `  ${markOf[event.type]} ${this.#describe(event, result)}`
    })
    // A failover, and most repairs, change no secret.
    if (step === 'publish' && mark === ok && this.#published.length === 0) return []
    const secrets = this.#published.toSorted().map((secret) => `  ${ok} ${secret}`)
    return [`${mark} ${TITLES[step]}`, ...targets, ...secrets]
  }

  #describe(event: HsmEvent, result = RESULTS[event.type]): string {
    const subject = this.#subjectOf(event)
    const command = this.#commands.get(subject)
    return printable(`${subject}: ${command === undefined ? result : `${command}, ${result}`}`)
  }

  #subjectOf({ region, clusterId, hsmIds, user }: UserOnHsms): string {
    const target = `${region} ${hsmIds.length === 1 ? hsmIds[0] : clusterId}`
    return this.#namesUser ? `${target} ${user}` : target
  }
}

function describeWait(what: string, until: number): string {
  return printable(`Waiting for ${what} (${formatDuration(until - Date.now())} left)`)
}

function isHook(step: Step): boolean {
  return step === 'before-change' || step === 'after-change'
}
