import { type Message, Quotation } from '../common/errors.js'
import type { KeyEvent, Phase, PhaseScope, RunEvent, UserOnHsms } from '../common/operator.js'
import { counted, formatDuration, formatList } from '../common/text.js'
import type { PlanSummary } from '../rotation/change.js'
import { indented, type Line, marked } from './lines.js'
import type { Tone } from './style.js'

const TITLES: Record<Phase, string> = {
  prepare: 'Try the passwords before any change',
  'before-change': 'Stop applications (before-change)',
  set: 'Set the password',
  publish: 'Put the password into the secret',
  'after-change': 'Start applications (after-change)',
  'login-again': "Log in again, to see that the user isn't locked",
  bake: 'Wait for the bake time, and log in every minute',
}

const RESULTS = {
  write: 'sent',
  verified: 'login succeeded',
  accepted: 'the command failed, but the password already works',
  'logged-in': 'login succeeded',
  refused: 'login failed',
}

const TONES: Record<keyof typeof RESULTS, Tone> = {
  write: 'unknown',
  verified: 'ok',
  accepted: 'ok',
  'logged-in': 'ok',
  refused: 'failed',
}

/** The most detail lines that the running task shows, so that the list fits on a screen. */
const LIVE_LINES = 10
const BAR_WIDTH = 20

type HsmEvent = Extract<RunEvent, UserOnHsms>
type WaitEvent = Extract<RunEvent, { type: 'wait-started' }>
type StageEvent = Extract<RunEvent, { type: 'stage-started' }>

/**
 * Tracks a run's events, and turns them into text: the task list in a terminal, or lines of a log.
 * It prints nothing itself.
 */
export class Progress {
  /** Whether the run may have changed something. */
  hasBegun = false
  /** Whether lines name the user. They don't if the plan has only one user. */
  #namesUser = true
  /** The titles of the stages that haven't started. */
  #upcoming: readonly string[] = []
  /** The stage that is running, with the lines of its phases so far. */
  #stage: { title: string; hasOneRegion: boolean; lines: Line[] } | null = null
  #phase: Phase | null = null
  /** The title of the phase that is running, or has run last. */
  #title = ''
  /** The current phase's last event for each user on each HSM or cluster, keyed by `#subjectOf`. */
  readonly #latest = new Map<string, HsmEvent>()
  /** The utility's last command in the current phase, such as `syncUser 6 1`, by the same keys. */
  readonly #commands = new Map<string, string>()
  #published: string[] = []
  /** Each running wait with its start, in milliseconds since 1970, keyed by what is waited for. */
  readonly #waits = new Map<string, WaitEvent & { since: number }>()
  /** The last event of each cluster whose keys are being copied or shared. */
  readonly #keys = new Map<string, KeyEvent>()

  /**
   * Whether there is something to animate. False while a hook runs, because the hook prints its own
   * output to the terminal.
   */
  get isBusy(): boolean {
    if (this.#phase !== null) return !isHook(this.#phase)
    return this.#stage !== null || this.#waits.size > 0 || this.#keys.size > 0
  }

  /** Learns from the plan which stages are coming, and whether lines must name the user. */
  setPlan({ stages, users }: PlanSummary): void {
    this.#upcoming = titlesOf(stages.map((stage) => stage.map(({ region }) => region)))
    this.#namesUser = users.length > 1
  }

  /**
   * Records an event. Call this before `logLine` for the same event.
   * @returns the lines to print permanently in a terminal, above the task list
   */
  apply(event: RunEvent): Line[] {
    if ('hsmIds' in event && event.type !== 'logged-in')
      this.#latest.set(this.#subjectOf(event), event)
    switch (event.type) {
      case 'stage-started':
        this.#startStage(event)
        break
      case 'undo-started':
        this.#endPhase('failed')
        this.#stage?.lines.push(marked('warning', describeUndo(event.message)))
        break
      case 'stage-ended':
        return this.#endStage(event.undone ? 'warning' : 'ok')
      case 'phase-started':
        return this.#startPhase(event)
      case 'phase-ended':
        return this.#endPhase('ok')
      case 'write':
        this.hasBegun = true
        this.#commands.set(this.#subjectOf(event), event.command)
        break
      case 'published':
        this.#published.push(`${event.region} ${event.secret}: secret updated`)
        break
      case 'wait-started':
        this.#waits.set(event.what, { ...event, since: Date.now() })
        break
      case 'key':
        return this.#countKey(event)
      case 'hsm-created':
        this.hasBegun = true
        return [marked('ok', describeCreation(event))]
      case 'wait-ended':
        this.#waits.delete(event.what)
    }
    return []
  }

  /** Returns an event's line in a log, or null if it gets none. */
  logLine(event: RunEvent, verbose: boolean): string | null {
    const text = this.describeEvent(event, verbose)
    const isDetail = 'hsmIds' in event || event.type === 'published'
    return text !== null && isDetail ? `- ${text}` : text
  }

  /** Returns what a log says about an event, or null if it says nothing. */
  describeEvent(event: RunEvent, verbose: boolean): string | null {
    switch (event.type) {
      case 'stage-started':
        return this.#stage?.title ?? null
      case 'undo-started':
        return describeUndo(event.message)
      case 'phase-started':
        // Most repairs and failovers have nothing to publish.
        return event.phase === 'publish' ? null : this.#title
      case 'phase-ended':
        return verbose && event.phase !== 'publish' ? `${this.#title}: done` : null
      case 'wait-started':
        return describeWait(event)
      case 'key':
        return describeKey(event, verbose)
      case 'hsm-created':
        return describeCreation(event)
      case 'published':
        return this.#published.at(-1) ?? null
    }
    if (!('hsmIds' in event)) return null
    if (event.type === 'logged-in')
      return verbose ? `${targetOf(event)}: logged in as ${event.user}` : null
    const isNews = this.#phase !== null && event.type !== 'write'
    return isNews || verbose ? this.#describe(event) : null
  }

  /** Returns the title of what is running, and then its latest details. */
  runningLines(): Line[] {
    const waits = this.waitLines()
    const bars = [...this.#keys.values()].map(drawBar)
    // The title of `publish` is left out, because not every family has a secret.
    const phase = this.#phase === null || this.#phase === 'publish' ? [] : [this.#title]
    const targets = [...this.#latest.values()].map((event) => this.#describe(event))
    const lines = [...(this.#stage?.lines ?? []), ...phase, ...targets, ...bars, ...waits]
    const [title, ...details] = this.#stage ? [this.#stage.title, ...lines] : lines
    return title === undefined ? [] : [title, ...details.slice(-LIVE_LINES)]
  }

  /** Returns a line for each wait that hasn't ended. */
  waitLines(): string[] {
    return [...this.#waits.values()].map((wait) => describeWait(wait, wait.since))
  }

  upcomingTitles(): readonly string[] {
    return this.#upcoming
  }

  /**
   * Ends the tracking, and returns the lines of any unfinished phase and stage, marked as failed.
   */
  stop(): Line[] {
    this.#upcoming = []
    this.#waits.clear()
    this.#keys.clear()
    return [...this.#endPhase('failed'), ...this.#endStage('failed')]
  }

  /** A rotation keeps a line about the keys that it has shared. A sync has a result of its own. */
  #countKey(event: KeyEvent): Line[] {
    this.hasBegun = true
    this.#keys.set(event.clusterId, event)
    if (event.position < event.total) return []
    this.#keys.delete(event.clusterId)
    const { region, clusterId, command, total } = event
    this.#stage?.lines.push(
      marked('ok', `${region} ${clusterId}: ${command}, for ${counted(total, 'key')}`),
    )
    return []
  }

  #startStage({ stage, regions, later }: StageEvent): void {
    const [title = '', ...upcoming] = titlesOf([regions, ...later], stage)
    this.#stage = { title, hasOneRegion: regions.length === 1, lines: [] }
    this.#upcoming = upcoming
  }

  #endStage(tone: Tone): Line[] {
    if (this.#stage === null) return []
    const { title, lines } = this.#stage
    this.#stage = null
    return [marked(tone, title), ...indented(lines)]
  }

  #startPhase({ phase, region }: PhaseScope): string[] {
    // A failed phase sends no `phase-ended`, so a phase that is still open here has failed.
    this.#endPhase('failed')
    this.hasBegun = true
    this.#phase = phase
    const isPlain = region === undefined || this.#stage?.hasOneRegion
    this.#title = isPlain ? TITLES[phase] : `${region}: ${TITLES[phase]}`
    return isHook(phase) ? [`Running ${phase} for ${region}`] : []
  }

  /**
   * Ends the current phase. Within a stage, the phase's lines are kept until the stage ends. Outside
   * a stage, they're returned for printing.
   */
  #endPhase(tone: Tone): Line[] {
    const phase = this.#phase
    const details = this.#details()
    this.#phase = null
    this.#latest.clear()
    this.#commands.clear()
    this.#published = []
    if (phase === null) return []
    if (this.#stage === null) return [marked(tone, this.#title), ...indented(details)]

    // If `set` or `publish` succeeded, the lines for its HSMs or secrets make its title needless.
    const isImplied = (phase === 'set' || phase === 'publish') && tone === 'ok'
    this.#stage.lines.push(...details, ...(isImplied ? [] : [marked(tone, this.#title)]))
    return []
  }

  #details(): Line[] {
    const targets = [...this.#latest.values()].flatMap((event) => {
      const result = event.type === 'write' ? 'not confirmed' : RESULTS[event.type]
      return [marked(TONES[event.type], this.#describe(event, result)), ...quotedIn(event)]
    })
    return [...targets, ...this.#published.toSorted().map((secret) => marked('ok', secret))]
  }

  #describe(event: HsmEvent, result = RESULTS[event.type]): string {
    const subject = this.#subjectOf(event)
    const command = this.#commands.get(subject)
    return `${subject}: ${command === undefined ? result : `${command}, ${result}`}`
  }

  #subjectOf(event: UserOnHsms): string {
    return this.#namesUser ? `${targetOf(event)} ${event.user}` : targetOf(event)
  }
}

/** Returns the utility's own words about an event, to be shown below the event's line. */
export function quotedIn(event: RunEvent): Quotation[] {
  return event.type === 'refused' ? [new Quotation(event.words)] : []
}

function targetOf({ region, clusterId, hsmIds }: UserOnHsms): string {
  return `${region} ${hsmIds.length === 1 ? hsmIds[0] : clusterId}`
}

/**
 * Returns titles such as "Stage 2 of 3: eu-west-1".
 * @param stages the Regions of each remaining stage, up to the last stage of the run
 * @param first the number of the first of these stages, counted from 1
 */
function titlesOf(stages: readonly (readonly string[])[], first = 1): string[] {
  const count = first - 1 + stages.length
  return stages.map(
    (regions, index) => `Stage ${first + index} of ${count}: ${formatList(regions)}`,
  )
}

function describeUndo(reason: Message): string {
  return `Undoing this stage: ${reason.headline}`
}

/** @param since when the wait began, for a line that is redrawn */
function describeWait({ what, until, usualMs }: WaitEvent, since?: number): string {
  if (usualMs === undefined)
    return `Waiting for ${what} (${formatDuration(Date.parse(until) - Date.now())} left)`
  const spent = since === undefined ? '' : `${formatDuration(Date.now() - since)} so far, `
  return `Waiting for ${what} (${spent}usually about ${formatDuration(usualMs)})`
}

function describeCreation(event: Extract<RunEvent, { type: 'hsm-created' }>): string {
  return `${event.region} ${event.clusterId}: CreateHsm, AWS is creating ${event.hsmId} in ${event.zone}`
}

/** Without `verbose`, a log has a line for each failure, and for each tenth of the keys. */
function describeKey(event: KeyEvent, verbose: boolean): string | null {
  const { region, clusterId, command, key, succeeded, position, total } = event
  const count = `${region} ${clusterId}: ${command}, ${position} of ${total}`
  if (verbose || !succeeded) return `${count}: ${key}${succeeded ? '' : ' failed'}`
  return position === total || position % Math.max(10, Math.ceil(total / 10)) === 0 ? count : null
}

function drawBar({ region, clusterId, command, position, total }: KeyEvent): string {
  const bar = '█'.repeat(Math.floor((BAR_WIDTH * position) / total)).padEnd(BAR_WIDTH, '░')
  return `${region} ${clusterId}: ${command} ${bar} ${position}/${total}`
}

function isHook(phase: Phase): boolean {
  return phase === 'before-change' || phase === 'after-change'
}
