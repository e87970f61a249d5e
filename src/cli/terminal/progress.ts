// Keeps track of how far one family's run has got. Three files turn that into text:
// - permanent-lines.ts has what stays on a terminal, in the order in which it happened.
// - live-tasks.ts has what runs or waits, which task-list.ts animates below those lines.
// - log-lines.ts replaces both in a log, and with `--verbose`.

import type { RegionName } from '../../core/ids.js'
import type { KeyEvent, Phase, PhaseScope, RunEvent, UserOnHsms } from '../../core/io/io.js'
import type { PlanSummary } from '../../rotation/model/change.js'

/** The most HSMs of a stage that get a line each on a terminal. More are only counted. */
const MAX_LISTED_TARGETS = 6

/** An event about one user on a target, which is an HSM with CMU, and otherwise a cluster. */
export type TargetEvent = Extract<RunEvent, UserOnHsms>

/** The last event about a user on a target, with the commands that the phase has sent there. */
export type TargetProgress = TargetEvent & { readonly commands: readonly string[] }

/** The event with which a stage begins. */
export type StageEvent = Extract<RunEvent, { type: 'stage-started' }>

/** A wait, with the time at which it began. */
export type RunningWait = Extract<RunEvent, { type: 'wait-started' }> & { readonly since: number }

/** What the events of one family's run have said so far. Its times are those of `Date.now()`. */
export class Progress {
  /** Whether the run may have changed something. */
  hasBegun = false
  /** The confirmed plan, if the command changes a family's passwords. */
  plan: PlanSummary | null = null
  /** Whether that plan's change is waiting or running. */
  isChangePending = false
  /** Whether it waits for other families on its clusters, whatever phase it's in. */
  isAwaitingTurn = false
  /** The title of work that isn't a change's phase, while it runs. */
  task: string | null = null

  stage: StageEvent | null = null
  isUndoing = false
  /** When this stage's hooks began to stop a working Region, and had started it again. */
  readonly downtimes = new Map<RegionName, { from: number; to?: number }>()

  /** The phase that is running or has run last, which `isInPhase` tells apart. */
  phase: Phase = 'prepare'
  isInPhase = false
  phaseStartedAt = 0
  /** The Region of that phase, if it's a hook. */
  hookRegion: RegionName | undefined
  /** The secrets that the phase has written. */
  readonly publishedSecrets = new Set<string>()
  readonly #targets = new Map<string, TargetProgress>()

  /** The waits that haven't ended, keyed by what is waited for. */
  readonly waits = new Map<string, RunningWait>()
  /** The last event of each cluster whose keys are being copied or shared. */
  readonly keys = new Map<string, KeyEvent>()
  /** For how many keys of each cluster's latest batch the command has succeeded. */
  readonly succeededKeys = new Map<string, number>()

  /**
   * Creates the progress of a run that hasn't begun.
   * @param prefix such as `payments: ` for one of several families, whose stages get no headings
   */
  constructor(readonly prefix = '') {}

  /** Whether other families run at the same time, and share the screen. */
  get isOneOfSeveral(): boolean {
    return this.prefix !== ''
  }

  /** Whether a hook is running. An animation would then erase the hook's prompt for a password. */
  get isInHook(): boolean {
    return this.isInPhase && this.hookRegion !== undefined
  }

  /** Whether a terminal counts the stage's targets, instead of giving each a line. */
  get summarizesTargets(): boolean {
    return (this.stage?.targetCount ?? 0) > MAX_LISTED_TARGETS && !this.isUndoing
  }

  /** What the phase has done to each user on each target. */
  get targets(): TargetProgress[] {
    return [...this.#targets.values()]
  }

  /** Returns an event together with the commands that the phase has sent for its user and target. */
  withCommands(event: TargetEvent): TargetProgress {
    return { ...event, commands: this.#targets.get(keyOf(event))?.commands ?? [] }
  }

  /** Tells whether the plan changes this user and no other, so that a line needn't name it. */
  isOnlyUser(user: string): boolean {
    return this.plan?.users.length === 1 && this.plan.users[0] === user
  }

  /** Records the plan that was confirmed. */
  expectChange(plan: PlanSummary): void {
    this.plan = plan
    this.isChangePending = true
  }

  /** Records an event. Call this before asking for its lines. */
  apply(event: RunEvent): void {
    this.hasBegun ||= ['phase-started', 'write', 'key', 'hsm-created'].includes(event.type)
    if ('hsmIds' in event) this.#updateTarget(event)
    switch (event.type) {
      case 'stage-started':
        this.stage = event
        this.phase = 'prepare'
        this.isUndoing = false
        this.downtimes.clear()
        break
      case 'undo-started':
        this.isUndoing = true
        break
      case 'stage-ended':
        this.stage = null
        break
      case 'turn-requested':
      case 'turn-started':
        this.isAwaitingTurn = event.type === 'turn-requested'
        break
      case 'change-ended':
        this.stop()
        break
      case 'phase-started':
        this.#startPhase(event)
        break
      case 'phase-ended':
      case 'phase-failed':
        this.#endPhase(event, event.type === 'phase-ended')
        break
      case 'published':
        this.publishedSecrets.add(event.secret)
        break
      case 'wait-started':
        this.waits.set(event.what, { ...event, since: Date.now() })
        break
      case 'wait-ended':
        this.waits.delete(event.what)
        break
      case 'key':
        this.#updateKeys(event)
    }
  }

  /**
   * Forgets all that runs or waits. It keeps the plan, since the change begins again after a
   * mistyped password.
   */
  stop(): void {
    this.isChangePending = false
    this.task = null
    this.stage = null
    this.isInPhase = false
    this.waits.clear()
    this.keys.clear()
  }

  #startPhase({ phase, region }: PhaseScope): void {
    this.isChangePending = this.plan !== null
    this.phase = phase
    this.isInPhase = true
    this.phaseStartedAt = Date.now()
    this.hookRegion = region
    this.#targets.clear()
    this.publishedSecrets.clear()
    // If a Region didn't work before its stage, this run can't know for how long it has been down.
    if (phase === 'before-change' && region && this.stage?.runningBefore.includes(region))
      this.downtimes.set(region, { from: Date.now() })
  }

  #endPhase({ phase, region }: PhaseScope, hasSucceeded: boolean): void {
    this.isInPhase = false
    const downtime = region && this.downtimes.get(region)
    if (!downtime) return
    // A hook that has failed may not have stopped anything.
    if (phase === 'before-change' && !hasSucceeded) this.downtimes.delete(region)
    if (phase === 'after-change' && hasSucceeded) downtime.to = Date.now()
  }

  #updateKeys(event: KeyEvent): void {
    const { clusterId, position, total, succeeded } = event
    const before = position === 1 ? 0 : (this.succeededKeys.get(clusterId) ?? 0)
    this.succeededKeys.set(clusterId, succeeded ? before + 1 : before)
    if (position < total) this.keys.set(clusterId, event)
    else this.keys.delete(clusterId)
  }

  #updateTarget(event: TargetEvent): void {
    if (event.type === 'logged-in' && this.phase !== 'login-again') return
    const previous = this.#targets.get(keyOf(event))
    let commands = previous?.commands ?? []
    if (event.type === 'write') {
      // A command replaces one that didn't work, or both would share the row's tick.
      if (previous?.type === 'write-failed' || previous?.type === 'refused')
        commands = commands.slice(0, -1)
      commands = [...commands.filter((command) => command !== event.command), event.command]
    }
    this.#targets.set(keyOf(event), { ...event, commands })
  }
}

/** Tells whether an event says that a target has got its user or its password. */
export function isTargetDone({ type }: TargetEvent): boolean {
  return type === 'verified' || type === 'accepted' || type === 'copied'
}

/** Tells whether an event leaves a target with a write that no login has followed yet. */
export function isTargetUnverified({ type }: TargetEvent): boolean {
  return type === 'write' || type === 'write-failed'
}

function keyOf({ user, hsmIds }: UserOnHsms): string {
  return `${user} ${hsmIds.join()}`
}
