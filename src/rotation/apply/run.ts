import { catchExpected, type LockstepError, settleAll } from '../../core/errors/errors.js'
import type { ClusterId, RegionName } from '../../core/ids.js'
import { inPhase } from '../../core/io/in-phase.js'
import type { PhaseScope } from '../../core/io/io.js'
import type { LoginGuard } from '../../family/logins/login-guard.js'
import { isStoppedOrOwesAfterChange } from '../../family/regions/condition.js'
import type { Finding } from '../../family/results/findings.js'
import { includesCredentials } from '../../family/secrets/credentials.js'
import type { RegionWithUsers } from '../model/change-context.js'
import type { Plan } from '../plan/plan.js'
import { regionNames } from '../plan/stages.js'
import type { RunGoals } from './build-goals.js'
import type { CreatedUsers } from './created-users.js'
import { type RegionGoal, wasStopped } from './goal.js'
import type { HsmWriter } from './hsm-writer.js'
import type { Leases } from './leases.js'
import type { Retries } from './retries.js'

/**
 * A change that is under way, with everything that its phases share. It lacks the plan's
 * passwords, which may be placeholders: a phase takes its passwords from its goals.
 */
export interface Run
  extends Pick<Plan, 'family' | 'kind' | 'request' | 'sessions' | 'caller'>,
    Pick<RunGoals, 'history' | 'firstAdopted'> {
  /** All Regions of the plan, also those that the change leaves alone. */
  readonly regions: readonly RegionWithUsers[]
  readonly leases: Leases
  readonly retries: Retries
  readonly guard: LoginGuard
  readonly writer: HsmWriter
  readonly createdUsers: CreatedUsers
  /** The stages in their order, each with one goal for each of its Regions. */
  readonly stages: readonly (readonly RegionGoal[])[]
  readonly progress: RunProgress
}

/** What has happened in a run so far. */
interface RunProgress {
  /** For each Region, the stage or undo that has begun there most recently, with its goal there. */
  readonly begun: Map<RegionName, { stage: StageRun; goal: RegionGoal }>
  /** The goals whose stages have ended. */
  readonly ended: RegionGoal[]
  /**
   * The Regions that don't need `after-change`: neither `before-change` nor a new secret has
   * reached them, or `after-change` has already run. Their states may still say otherwise, since they're
   * written in advance.
   */
  readonly needNoRestart: Set<RegionName>
  /** The Regions in which `after-change` has succeeded. */
  readonly restarted: RegionName[]
  /** The Regions whose applications an undo has started again. */
  readonly undone: RegionName[]
  /**
   * The error of the last attempt to log in on each Region's HSMs, or null if they all accepted the
   * applications' password. A Region is missing if nothing is known about it.
   */
  readonly lastLoginError: Map<RegionName, LockstepError | null>
  /**
   * The clusters on which both alternating users see keys, so that no further listing is needed.
   */
  readonly clustersWithSharedKeys: Set<ClusterId>
  /** What is still wrong with keys, although it hasn't paused the run. */
  readonly findings: Finding[]
  /** The references of the keys that a created user lacks, and that a sync may take for deleted ones. */
  readonly keysToRestore: string[]
}

/**
 * A run at one of its stages. A Region's undo is a stage too, with a goal and writer of its own.
 */
export interface StageRun extends Run {
  readonly goals: readonly RegionGoal[]
  /** The Regions that have dropped out while applications were being started, and why. */
  readonly failures: Map<RegionGoal, LockstepError>
}

/**
 * Returns the progress of a run before its first stage.
 * @param acceptingRegions the Regions that have accepted their applications' password so far
 */
export function initialProgress(
  { family, regions }: Plan,
  acceptingRegions: readonly RegionName[],
): RunProgress {
  // Without `before-change`, a person may have stopped any Region's applications.
  const running = family.settings.hooks['before-change']
    ? regions.filter((regionPlan) => !isStoppedOrOwesAfterChange(regionPlan))
    : []
  return {
    begun: new Map(),
    ended: [],
    needNoRestart: new Set(regionNames(running)),
    restarted: [],
    undone: [],
    lastLoginError: new Map(acceptingRegions.map((region) => [region, null])),
    clustersWithSharedKeys: new Set(),
    findings: [],
    keysToRestore: [],
  }
}

/** Returns a run's next stage, and notes that it has begun. */
export function beginStage(run: Run, goals: readonly RegionGoal[], writer = run.writer): StageRun {
  const stage = { ...run, goals, writer, failures: new Map() }
  for (const goal of goals) run.progress.begun.set(goal.region.name, { stage, goal })
  return stage
}

/**
 * Does a phase in these Regions in parallel, except in those that have dropped out of the stage. An
 * error makes only its own Region drop out, so that it can't keep another Region stopped.
 * @param scope how to report the phase, or null not to report it
 */
export async function inEachRegion(
  stage: StageRun,
  goals: readonly RegionGoal[],
  scope: PhaseScope | null,
  work: (goal: RegionGoal) => Promise<void>,
): Promise<void> {
  const remaining = goals.filter((goal) => !stage.failures.has(goal))
  async function workOn(goal: RegionGoal): Promise<void> {
    const error = await catchExpected(work(goal))
    if (error === undefined) return
    stage.failures.set(goal, error)
    throw error
  }
  const workOnAll = () => settleAll(remaining.map(workOn))
  if (remaining.length > 0)
    await catchExpected(scope ? inPhase(stage.family.io, scope, workOnAll) : workOnAll())
}

/**
 * Tells whether a Region's password is being changed, by this run or by an earlier run that didn't
 * finish.
 */
export function isBeingChanged({ stateBefore, published, credentials }: RegionGoal): boolean {
  return stateBefore.changing !== null || !includesCredentials(published, credentials)
}

/** Tells whether this run or an earlier one may have sent a write to a Region. */
export function mayHaveSentWrite({ writer }: StageRun, goal: RegionGoal): boolean {
  const targets = [
    ...goal.listings.map(({ target }) => target),
    ...goal.clusters.flatMap((cluster) => cluster.targets),
  ]
  const isSent = targets.some((target) =>
    goal.credentials.some(({ user }) => writer.ledger.hasSent(target, user)),
  )
  return isSent || wasStopped(goal)
}
