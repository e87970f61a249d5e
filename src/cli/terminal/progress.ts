// Turns the events of one family's run into text. What has ended is printed permanently, in the
// order in which it happened. Only what runs or waits is animated, by task-list.ts.

import { groupBy } from '../../core/collections.js'
import { Quotation } from '../../core/errors/errors.js'
import type { KeyEvent, Phase, PhaseScope, RunEvent, UserOnHsms } from '../../core/io/io.js'
import { userName } from '../../core/model/hsm-user.js'
import { formatDuration, formatList, shortenList } from '../../core/text/format.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { formatLocation, formatTargetCount } from '../../hsm/api/target.js'
import type { PlanSummary } from '../../rotation/model/change.js'
import type { Block } from '../render/blocks.js'
import { Hanging, indented, Marked } from '../render/blocks.js'
import type { Tone, Verdict } from '../render/style.js'
import { paint } from '../render/style.js'

/** The title of each phase, in the order in which they run. */
const PHASE_TITLES: Record<Phase, string> = {
  prepare: 'Check the current passwords',
  'before-change': 'Stop applications',
  set: 'Set the password',
  publish: 'Publish the password',
  'after-change': 'Start applications',
  'login-again': 'Log in again',
  bake: 'Test logins during the bake time',
}

/** What the last event about a user on an HSM or a cluster means. */
const RESULTS: Record<HsmEvent['type'], Verdict> = {
  write: { tone: 'unknown', text: 'not confirmed' },
  verified: { tone: 'ok', text: 'login succeeded' },
  accepted: { tone: 'ok', text: "the password already works, but couldn't be set again" },
  'logged-in': { tone: 'ok', text: 'login succeeded' },
  refused: { tone: 'failed', text: 'login failed' },
}

const BAR_WIDTH = 20

type HsmEvent = Extract<RunEvent, UserOnHsms>
type WaitEvent = Extract<RunEvent, { type: 'wait-started' }>
type StageEvent = Extract<RunEvent, { type: 'stage-started' }>

/** What the animated list shows. */
export interface LiveTasks {
  /** Each task that is running: its title, and then its details. */
  readonly running: readonly (readonly string[])[]
  /** The titles of the tasks that haven't begun. */
  readonly waiting: readonly string[]
  /** The titles of the later stages. It's only set if the tasks above are the phases of a stage. */
  readonly laterStages?: readonly string[] | undefined
}

/** Tracks the events of one family's run, and returns the lines for them. It prints nothing. */
export class Progress {
  /** Whether the run may have changed something. */
  hasBegun = false
  /** The confirmed plan, until its change has ended. */
  plan: PlanSummary | null = null
  /** The title of work that isn't a change's phase, while it runs. */
  task: string | null = null
  #stage: StageEvent | null = null
  #isUndoing = false
  /** The phase that is running or has run last, which `#isInPhase` tells apart. */
  #scope: PhaseScope = { phase: 'prepare' }
  #isInPhase = false
  /**
   * That phase's last event for each user on each HSM or cluster, with the utility's last command.
   */
  readonly #targets = new Map<string, HsmEvent & { command?: string }>()
  readonly #publishedSecrets = new Set<string>()
  /** When this stage's hooks began to stop a Region, and had started it again, by `Date.now()`. */
  readonly #downtimes = new Map<string, { from: number; to?: number }>()
  /** Each running wait with its start, keyed by what is waited for. */
  readonly #waits = new Map<string, WaitEvent & { since: number }>()
  /** The last event of each cluster whose keys are being copied or shared. */
  readonly #keys = new Map<string, KeyEvent>()

  /**
   * Creates the progress of a run that hasn't begun.
   * @param prefix such as `payments: ` for one of several families, which prints fewer lines
   */
  constructor(readonly prefix = '') {}

  /** Whether a hook is running. An animation would then erase the hook's prompt for a password. */
  get isInHook(): boolean {
    return this.#isInPhase && this.#scope.region !== undefined
  }

  /** Records an event. Call this before asking for its lines. */
  apply(event: RunEvent): void {
    this.hasBegun ||= ['phase-started', 'write', 'key', 'hsm-created'].includes(event.type)
    if ('hsmIds' in event && (event.type !== 'logged-in' || this.#scope.phase === 'login-again')) {
      const subject = this.#subjectOf(event)
      this.#targets.set(subject, { ...this.#targets.get(subject), ...event })
    }
    switch (event.type) {
      case 'stage-started':
        this.#stage = event
        this.#scope = { phase: 'prepare' }
        this.#isUndoing = false
        this.#downtimes.clear()
        break
      case 'undo-started':
        this.#isUndoing = true
        break
      case 'stage-ended':
        this.#stage = null
        break
      case 'change-ended':
        this.stop()
        break
      case 'phase-started':
        this.#startPhase(event)
        break
      case 'phase-ended':
      case 'phase-failed': {
        this.#isInPhase = false
        const downtime = event.phase === 'after-change' && this.#downtimes.get(event.region ?? '')
        if (downtime && event.type === 'phase-ended') downtime.to = Date.now()
        break
      }
      case 'published':
        this.#publishedSecrets.add(event.secret)
        break
      case 'wait-started':
        this.#waits.set(event.what, { ...event, since: Date.now() })
        break
      case 'wait-ended':
        this.#waits.delete(event.what)
        break
      case 'key':
        if (event.position < event.total) this.#keys.set(event.clusterId, event)
        else this.#keys.delete(event.clusterId)
    }
  }

  /** Forgets all that runs or waits. */
  stop(): void {
    this.plan = null
    this.task = null
    this.#stage = null
    this.#isInPhase = false
    this.#waits.clear()
    this.#keys.clear()
  }

  /** Returns what a terminal prints permanently about an event, above the animated list. */
  permanentLines(event: RunEvent): Block[] {
    if (event.type === 'stage-started')
      return this.prefix ? [] : [this.#startLine(stageTitles(event)[0] ?? '')]
    const lines = this.#linesWithinStage(event)
    return this.#stage && !this.prefix ? indented(lines) : lines
  }

  /** Returns what a log says about an event, without the prefix, or null if it says nothing. */
  logLine(event: RunEvent, verbose: boolean): string | null {
    switch (event.type) {
      case 'stage-started':
        return stageTitles(event)[0] ?? null
      case 'undo-started':
        return `Undoing this stage${event.code === 'INTERRUPTED' ? '' : `: ${event.message.headline}`}`
      case 'phase-started':
        // Most repairs and failovers have nothing to publish.
        return event.phase === 'publish' ? null : this.#phaseTitle()
      case 'phase-ended':
        return event.phase === 'login-again' ? this.#describeSuccess() : null
      case 'phase-failed':
        return `${this.#phaseTitle()}: ${event.isCanceled ? 'canceled' : 'failed'}`
      case 'wait-started':
        return describeWait({ ...event, since: Date.now() })
      case 'key':
        return describeKey(event, verbose)
      case 'hsm-created':
        return `AWS is creating ${event.hsmId} in ${event.zone} (CreateHsm)`
      case 'published':
        return `Published the password to ${event.secret} in ${event.region}`
    }
    return 'hsmIds' in event ? this.#logLineOfTarget(event, verbose) : null
  }

  #logLineOfTarget(event: HsmEvent, verbose: boolean): string | null {
    if (event.type === 'logged-in')
      return verbose ? `${formatLocation(event)}: logged in as ${userName(event.user)}` : null
    if (event.type === 'write') return verbose ? this.#describeTarget(event, 'sent') : null
    return this.#isInPhase || verbose ? this.#describeTarget(event) : null
  }

  /** Returns what is running, and what comes after it. */
  tasks(): LiveTasks {
    const writes = [...this.#targets.values()].filter(({ type }) => type === 'write')
    const phase = this.#isInPhase ? [this.#phaseTitle() + this.#downtimeSuffix()] : []
    const writeLines =
      this.#isInPhase && !this.prefix
        ? writes.map((write) => this.#describeTarget(write, 'sent'))
        : []
    const lines = [
      ...phase,
      ...writeLines,
      ...[...this.#keys.values()].map(drawBar),
      ...this.waitLines(),
    ]
    if (this.task) lines.unshift(this.task)
    if (lines.length === 0 && this.plan && this.hasBegun)
      lines.push(`Prepare the next step${this.#downtimeSuffix()}`)
    if (lines.length === 0)
      return { running: [], waiting: this.prefix && this.plan ? [this.plan.family] : [] }
    if (this.prefix) return { running: [[this.prefix + lines.join('. ')]], waiting: [] }
    if (this.#stage === null) return { running: [lines], waiting: [] }
    const laterStages = this.#isUndoing ? [] : stageTitles(this.#stage).slice(1)
    return { running: [lines], waiting: this.#laterPhases(this.#stage), laterStages }
  }

  /** Returns a line for each wait that hasn't ended. */
  waitLines(): string[] {
    return [...this.#waits.values()].map(describeWait)
  }

  #startPhase(scope: PhaseScope): void {
    this.#scope = scope
    this.#isInPhase = true
    this.#targets.clear()
    this.#publishedSecrets.clear()
    // If a Region didn't work before its stage, this run can't know for how long it has been down.
    const { phase, region } = scope
    if (phase === 'before-change' && region && this.#stage?.runningBefore.includes(region))
      this.#downtimes.set(region, { from: Date.now() })
  }

  #linesWithinStage(event: RunEvent): Block[] {
    const { phase } = this.#scope
    switch (event.type) {
      case 'phase-started':
        return this.isInHook ? [this.#startLine(this.#phaseTitle() + this.#downtimeSuffix())] : []
      case 'phase-failed':
        // Nothing else happens before the error of `prepare` is shown.
        if (phase === 'prepare') return []
        return [
          ...this.#linesOfTargets(),
          ...this.#markedLine(event.isCanceled ? 'warning' : 'failed', this.logLine(event, false)),
        ]
      case 'phase-ended':
        return this.#linesOfSuccess()
      case 'undo-started':
        return this.#markedLine('warning', this.logLine(event, false))
      case 'hsm-created':
        return this.#markedLine('ok', this.logLine(event, false))
      case 'key': {
        // Keys that were copied are counted on the last screen, but those that a stage shares
        // aren't.
        const isShared =
          this.#stage && event.command === 'key share' && event.position === event.total
        return isShared
          ? this.#markedLine(event.succeeded ? 'ok' : 'failed', describeKey(event, false))
          : []
      }
      default:
        return []
    }
  }

  #linesOfSuccess(): Block[] {
    // A refusal is no failure if the run goes on, since it then sets that password.
    const refusals = [...this.#targets.values()].filter(({ type }) => type === 'refused')
    if (refusals.length > 0)
      return refusals.flatMap((event) =>
        this.#markedLine('warning', this.#describeTarget(event, "can't log in yet")),
      )
    const isMinor = ['prepare', 'publish'].includes(this.#scope.phase)
    return this.prefix && isMinor ? [] : this.#markedLine('ok', this.#describeSuccess())
  }

  /**
   * Says what the phase has done, or returns null if there is nothing to say. A hook has its line
   * already, and a cold Region has no HSM to set.
   */
  #describeSuccess(): string | null {
    const targets = [...this.#targets.values()]
    switch (this.#scope.phase) {
      case 'before-change':
      case 'after-change':
        return null
      case 'set':
        if (targets.length === 0) return null
        return this.prefix || !this.plan
          ? this.#phaseTitle()
          : `${this.#phaseTitle()}: ${describeCommands(targets, this.plan)}`
      case 'publish':
        return this.#publishedSecrets.size > 0
          ? `Published the password to ${shortenList([...this.#publishedSecrets])}`
          : null
      case 'login-again': {
        const regions = [...new Set(targets.map(({ region }) => region))].map((region) => {
          const { from = 0, to } = this.#downtimes.get(region) ?? {}
          return to ? `${region} after ${formatDowntime(to - from)} of downtime` : region
        })
        return regions.length > 0 ? `Logins work in ${formatList(regions)}` : null
      }
      default:
        return this.#phaseTitle()
    }
  }

  /** Returns the phases that the plan expects in the rest of a stage. */
  #laterPhases({ regions }: StageEvent): string[] {
    if (this.plan === null || this.#isUndoing) return []
    const regionPlans = this.plan.stages.flat().filter(({ region }) => regions.includes(region))
    const publishes = regionPlans.some((regionPlan) => regionPlan.publishes.length > 0)
    const restarts = publishes || regionPlans.some(({ stops }) => stops)
    const isExpected: Partial<Record<Phase, boolean>> = {
      set: true,
      publish: publishes,
      'after-change': restarts && this.plan.hooks.includes('after-change'),
    }
    const phases = Object.keys(PHASE_TITLES) as Phase[]
    return phases
      .slice(phases.indexOf(this.#scope.phase) + 1)
      .flatMap((phase) => (isExpected[phase] ? PHASE_TITLES[phase] : []))
  }

  #phaseTitle(): string {
    const { phase, region } = this.#scope
    // The undo of a rollback goes forward again.
    const restored = this.plan?.kind === 'rollback' ? 'new' : 'previous'
    const title =
      phase === 'set' && this.#isUndoing ? `Restore the ${restored} password` : PHASE_TITLES[phase]
    const regions = this.#stage?.regions ?? []
    const namesRegion = this.prefix ? regions.length > 0 : region && regions.length > 1
    return namesRegion ? `${title} in ${region ?? formatList(regions)}` : title
  }

  /**
   * Returns words such as `, down for 12s` while this run has a Region stopped, or else nothing.
   */
  #downtimeSuffix(): string {
    const { phase, region } = this.#scope
    const [, downtime] =
      [...this.#downtimes].find(([name, { to }]) => !to && name === (region ?? name)) ?? []
    if (downtime === undefined || (this.isInHook && phase === 'before-change')) return ''
    return `, down for ${formatDowntime(Date.now() - downtime.from)}`
  }

  #linesOfTargets(): Block[] {
    return [...this.#targets.values()].map(
      (event) =>
        new Marked(
          RESULTS[event.type].tone,
          this.prefix + this.#describeTarget(event),
          quotationsOf(event),
        ),
    )
  }

  #describeTarget(event: HsmEvent, result = RESULTS[event.type].text): string {
    const subject = this.#subjectOf(event)
    const command = this.#targets.get(subject)?.command
    return `${subject}: ${command === undefined ? result : `${command}, ${result}`}`
  }

  /** Returns an event's HSMs and its user. The user is left out if the plan changes no other. */
  #subjectOf(event: UserOnHsms): string {
    const where = formatLocation(event)
    return this.plan?.users.join() === event.user ? where : `${userName(event.user)} on ${where}`
  }

  #startLine(title: string): Block {
    return new Hanging(paint('detail', '❯ '), this.prefix + title)
  }

  #markedLine(tone: Tone, text: string | null): Block[] {
    return text === null ? [] : [new Marked(tone, this.prefix + text)]
  }
}

/** Returns the utility's own words about an event, to be shown below the event's line. */
export function quotationsOf(event: RunEvent): Quotation[] {
  return event.type === 'refused' ? [new Quotation(event.words)] : []
}

/** Returns titles such as "Stage 2 of 3: eu-west-1", for this stage and each later one. */
function stageTitles({ stage, regions, later }: StageEvent): string[] {
  return [regions, ...later].map(
    (names, index) => `Stage ${stage + index} of ${stage + later.length}: ${formatList(names)}`,
  )
}

/** Sums up a phase's commands, such as `changePswd on hsm-a, syncUser on 2 HSMs`. */
function describeCommands(
  targets: readonly (HsmEvent & { command?: string })[],
  { utility }: PlanSummary,
): string {
  const isForClusters = capabilitiesOf(utility).target === 'cluster'
  const byCommand = groupBy(targets, ({ type, command }) =>
    command && type !== 'accepted' ? command.replace(/ \d.*/, '') : 'not needed',
  )
  const phrases = [...byCommand].map(([command, events]) => {
    const ids = [
      ...new Set(
        events.flatMap((event): readonly string[] =>
          isForClusters ? [event.clusterId] : event.hsmIds,
        ),
      ),
    ]
    return `${command} on ${ids.length === 1 ? ids[0] : formatTargetCount(ids)}`
  })
  return phrases.join(', ')
}

/** Formats a downtime as at least one second, since "0s" would say that there was none. */
function formatDowntime(ms: number): string {
  return formatDuration(Math.max(ms, 1000))
}

function describeWait({ what, until, usualMs, since }: WaitEvent & { since: number }): string {
  const time =
    usualMs === undefined
      ? `${formatDuration(Date.parse(until) - Date.now())} left`
      : `${formatDuration(Date.now() - since)} of about ${formatDuration(usualMs)}`
  return `Waiting for ${what} (${time})`
}

/**
 * Returns the log line for a key, or null. Without `verbose`, there is a line only for each
 * failure, for the last key, and for each tenth of the keys, at least ten keys apart.
 */
function describeKey(event: KeyEvent, verbose: boolean): string | null {
  const { region, clusterId, command, key, succeeded, position, total } = event
  const count = `${clusterId} (${region}): ${command}, ${position} of ${total}`
  if (verbose || !succeeded) return `${count}: ${key}${succeeded ? '' : ' failed'}`
  return position === total || position % Math.max(10, Math.ceil(total / 10)) === 0 ? count : null
}

function drawBar({ region, command, position, total }: KeyEvent): string {
  const bar = '█'.repeat(Math.floor((BAR_WIDTH * position) / total)).padEnd(BAR_WIDTH, '░')
  return `${command} in ${region} ${bar} ${position}/${total}`
}
