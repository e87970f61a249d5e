import { distinctHints, hasCode, LockstepError, orError, waitForAll } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Login } from '../common/password.js'
import { typedLogins } from '../family/given-passwords.js'
import type { HookName } from '../family/settings.js'
import { LoginGuard } from '../regions/logins/login-guard.js'
import type { Region } from '../regions/region.js'
import { includesLogins } from '../regions/slots.js'
import type { ChangeResult } from './change.js'
import { safeFrom } from './plan/late-commands.js'
import type { Plan } from './plan/plan.js'
import { bakeTimeOf, namesOf, requirePausable, stagesOf } from './plan/stages.js'
import { procedureFor } from './procedures.js'
import { isStopped, mustStop, refusesAnywhere } from './region-condition.js'
import type { GivenPasswords, RegionGoal } from './steps/decide.js'
import { HsmWriter } from './steps/hsm-writer.js'
import { noteKeyless, requireSameKeys } from './steps/keys.js'
import { Leases } from './steps/leases.js'
import { publish } from './steps/publish.js'
import {
  recordBegin,
  recordDecision,
  recordEnd,
  recordRelease,
  recordRestart,
  recordStop,
} from './steps/records.js'
import { beginStage, inStep, type Run, type Stage, workingRegions } from './steps/run.js'
import { clustersOf, refreshClusters, setPasswords } from './steps/set.js'
import { goalsOfUndo } from './steps/undo.js'
import { LATE_COMMANDS, waitFor } from './steps/waits.js'

/** How far a run got. After an `error`, the change is unfinished, and any host can resume it. */
export interface ConvergeResult
  extends Pick<ChangeResult, 'error' | 'issues' | 'working' | 'undone'> {
  /** The Regions whose leases couldn't be released, with their errors. */
  readonly unreleased: ReadonlyMap<RegionName, LockstepError>
}

/**
 * Sets the chosen passwords on every cluster of the plan, stage by stage, even if the state says
 * that a cluster has them already. Rotations, rollbacks, repairs and failovers all run through this
 * function. docs/architecture.md lists the steps.
 * @throws {LockstepError} if it stops before the change has begun. Later errors are returned.
 */
export async function converge(plan: Plan, given: GivenPasswords): Promise<ConvergeResult> {
  const leases = new Leases(plan.family, plan.sessions.client.responseTimeoutMs)
  try {
    const run = await inStep(plan, 'prepare', () => prepare(plan, given, leases))
    const pause = (await orError(carryOut(run))) ?? null
    const unreleased = await recordRelease(run, pause)
    const [notRecorded = null] = unreleased.values()
    return {
      error: pause ?? notRecorded,
      issues: run.progress.issues.map(({ error }) => error),
      working: workingRegions(run, pause),
      undone: run.progress.undone,
      unreleased,
    }
  } finally {
    // The leases are still held only if `prepare` has failed, or after a bug.
    await leases.release()
  }
}

/**
 * Takes the leases, decides what to set, and logs the admins in. These steps can fail without
 * stopping an application or changing an HSM, so they come first.
 */
async function prepare(plan: Plan, given: GivenPasswords, leases: Leases): Promise<Run> {
  const { family, request, sessions } = plan
  const { decide, Writer } = procedureFor(family)
  const { settings } = family
  const regions = plan.regions.map(({ region }) => region)

  // No other run may write from here on, not even by a command that is still on its way.
  await leases.take(regions, request.attempt)
  await awaitLateWrites(
    plan,
    plan.regions.map(({ region, expected }) => ({ region, logins: expected })),
  )
  // The run that had the leases before may have written a secret since the plan was made.
  await waitForAll(regions.flatMap(({ secrets }) => secrets).map((secret) => secret.refresh()))

  // `decide` tries the password that each Region's applications have, so that applications that
  // work needn't stop.
  const guard = new LoginGuard(family, sessions, request.retry ?? false, typedLogins(given.current))
  const change = await decide({ ...plan, given, guard })
  const stages = stagesOf(settings, request, change.goals)
  requirePausable(settings, request, stages)

  const writer = new Writer(family, stages.flat(), sessions, guard, leases)
  await writer.logInAdmins(clustersOf(stages.flat()))
  await leases.confirm(namesOf(plan.regions))
  const progress = { last: null, ended: [], undone: [], issues: [] }
  return { ...plan, ...change, leases, guard, writer, stages, progress }
}

/**
 * Runs the stages in order. A stage begins only once the previous stage's applications work again.
 */
async function carryOut(run: Run): Promise<void> {
  const { family, request, stages } = run
  await recordDecision(run)
  for (const [index, goals] of stages.entries()) {
    const regions = namesOf(goals)
    if (request.pauseBefore && regions.includes(request.pauseBefore))
      throw new LockstepError('INTERRUPTED', `you asked to pause before ${request.pauseBefore}`)
    const later = stages.slice(index + 1).map(namesOf)
    family.operator.report({ type: 'stage-started', stage: index + 1, regions, later })
    const stage = beginStage(run, goals)
    if (index > 0) await prepareLaterStage(stage)

    const failure = await orError(stopAndSet(stage))
    if (failure) await undoOrThrow(stage, failure)
    else await publishAndEnd(stage, bakeTimeOf(family.settings, request))
    family.operator.report({ type: 'stage-ended', undone: failure !== undefined })
    // A failover only needs its Regions to work, with whichever password.
    if (failure && request.action !== 'failover') throw failure
  }
  if (stages.length > 1) {
    await run.leases.confirmAllNow()
    await requireStillUnlocked(run, stages.slice(0, -1).flat())
  }
}

/**
 * Checks again, before a later stage, that the run can go on. The earlier stages may have taken
 * hours, and meanwhile a Region may have been lost, a session dropped or an HSM replaced.
 */
async function prepareLaterStage(stage: Stage): Promise<void> {
  const { goals, writer, leases } = stage
  // Ask AWS before the HSMs. If a Region is lost, AWS times out much sooner than its HSMs do.
  await waitForAll([leases.confirmAllNow(), refreshClusters(stage)])
  await waitForAll([
    writer.closeIfBroken(clustersOf(goals)),
    requireStillUnlocked(stage, stage.progress.ended),
  ])
  await writer.logInAdmins(clustersOf(goals))
  // The admin's login may have waited a long time for a signature, so check the leases again.
  await leases.confirm(namesOf(stage.regions))
}

/**
 * Logs in once more in the Regions of earlier stages. An application that was slow to restart may
 * have locked the user there since, by using the old password. Errors other than a refusal are
 * ignored, because the sessions have been idle and may have been dropped.
 * @throws {LockstepError} `LOGIN_REFUSED`
 */
async function requireStillUnlocked({ writer }: Run, goals: readonly RegionGoal[]): Promise<void> {
  const clusters = clustersOf(goals.filter(isChanged))
  const errors = await Promise.all(clusters.map((cluster) => orError(writer.verifyAgain(cluster))))
  const refusal = errors.find((error) => hasCode(error, 'LOGIN_REFUSED'))
  if (refusal) throw refusal
}

/**
 * Runs the first half of a stage, which can be undone: stops the applications and sets the
 * passwords on the HSMs. The state is written first, so that a kill can't lose a password.
 */
async function stopAndSet(stage: Stage): Promise<void> {
  await recordBegin(stage)
  await runHook(stage, 'before-change', stage.goals)
  const failure = await orError(setPasswords(stage))
  if (failure) await stopAndRetry(stage, failure)
  await requireSameKeys(stage)
}

/**
 * Stops the applications that were left running, and tries a failed write again. If only some of a
 * cluster's HSMs refuse the password, lockstep first tries to repair them while applications run.
 * But an application that is still logged in on such an HSM blocks the write.
 * @throws {LockstepError} `failure` if stopping applications can't help, or the retry's error
 */
async function stopAndRetry(stage: Stage, failure: LockstepError): Promise<void> {
  const running = stage.goals.filter(
    (goal) => refusesAnywhere(goal, goal.served) && !mustStop(goal, goal.served, goal.logins),
  )
  const isBlocked =
    hasCode(failure, 'USER_LOGGED_IN', 'WRITE_FAILED') && !stage.leases.expectsLateWrite
  const canStop = stage.family.settings.hooks['before-change'] !== undefined
  if (running.length === 0 || !isBlocked || !canStop) throw failure

  await recordStop(running)
  const error = await orError(
    runHook(stage, 'before-change', running).then(() => setPasswords(stage)),
  )
  if (error === undefined) return
  // The retry failed too. Restart the applications anyway: their password hasn't changed, and the
  // other HSMs accept it.
  await runHook(stage, 'after-change', running)
  await recordRestart(stage, running)
  throw error
}

/**
 * Runs the second half of a stage, once the HSMs have the passwords: writes the secrets, restarts
 * the applications, verifies again, and records the end of the change.
 */
async function publishAndEnd(stage: Stage, bakeTimeMs: number): Promise<void> {
  // If one Region's secret can't be written, finish the other Regions before throwing, so that
  // their applications don't stay stopped.
  const { published, error } = await publish(stage)
  const stopped = published.filter(isStopped)
  await runHook(stage, 'after-change', stopped)
  await recordRestart(stage, stopped)

  // Applications that have restarted with an old password lock their user. Logging in again reveals
  // that before the next stage begins.
  if (stage.rules.hasApplications) {
    const changed = published.filter(isChanged)
    await logInAgain(stage, [...new Set([...stopped, ...changed])])
    await bake(stage, changed, bakeTimeMs)
  }
  await noteKeyless(stage, published)
  await recordEnd(stage, published)
  stage.progress.ended.push(...published)
  if (error) throw error
}

/**
 * Undoes a failed stage, so that its applications run again with their old password.
 * @throws {LockstepError} `failure` if the undo isn't allowed or fails too, or `IN_USE` if another
 * run takes over during the undo
 */
async function undoOrThrow(stage: Stage, failure: LockstepError): Promise<void> {
  const goals = goalsOfUndo(stage)
  if (goals === null) throw failure
  const lostLease = await orError(stage.leases.confirm(namesOf(goals)))
  if (lostLease) throw failure

  const { code, message } = failure
  stage.family.operator.report({ type: 'undo-started', code, message })
  const error = await orError(undo(stage, goals))
  if (error === undefined) return
  if (error.code === 'IN_USE') throw error
  throw new LockstepError(
    code,
    `${message}\nlockstep tried to undo the stage, but that failed too: ${error.message}`,
    distinctHints([failure, error]),
  )
}

/** Repeats a stage's steps with the old passwords. The applications are stopped already. */
async function undo(failed: Stage, goals: readonly RegionGoal[]): Promise<void> {
  const { family, sessions, guard, leases } = failed
  // The failure may have broken a session.
  await sessions.close()
  await awaitLateWrites(failed, goals)
  const stage = beginStage(failed, goals, new HsmWriter(family, goals, sessions, guard, leases))
  await recordBegin(stage)
  await setPasswords(stage)
  await publishAndEnd(stage, 0)
  stage.progress.undone.push(...namesOf(goals))
}

async function logInAgain(stage: Stage, goals: readonly RegionGoal[]): Promise<void> {
  if (clustersOf(goals).length > 0)
    await inStep(stage, 'login-again', () => verifyAgain(stage, goals))
}

/** Waits for `bake-time` while applications run, and then verifies the passwords again. */
async function bake(stage: Stage, goals: readonly RegionGoal[], limitMs: number): Promise<void> {
  if (limitMs === 0 || clustersOf(goals).length === 0) return
  await inStep(stage, 'bake', async () => {
    // An idle connection may be dropped, and no admin should stay logged in for that long.
    await stage.sessions.close()
    await waitFor(stage.family, { what: 'the bake time to end', limitMs })
    await verifyAgain(stage, goals)
  })
}

async function verifyAgain({ writer }: Stage, goals: readonly RegionGoal[]): Promise<void> {
  await waitForAll(clustersOf(goals).map((cluster) => writer.verifyAgain(cluster)))
}

/** Waits until no command of an earlier run can replace these passwords anymore. */
async function awaitLateWrites(
  { family }: Pick<Run, 'family'>,
  toSet: readonly { region: Region; logins: readonly Login[] }[],
): Promise<void> {
  const times = toSet.map(({ region, logins }) =>
    safeFrom(family.settings, region.state.document, logins),
  )
  await waitFor(family, {
    what: LATE_COMMANDS,
    limitMs: Math.max(0, ...times) - family.clock.now(),
  })
}

/**
 * Runs a hook for those of these Regions that are marked as stopped. Regions that get the same
 * generation share one call.
 */
async function runHook(run: Run, name: HookName, goals: readonly RegionGoal[]): Promise<void> {
  const { family, leases } = run
  const stopped = goals.filter(isStopped)
  if (family.settings.hooks[name] === undefined || stopped.length === 0) return
  await inStep(run, name, async () => {
    for (const { region, logins, generation } of stopped) {
      const users = logins.map(({ user }) => user)
      await leases.confirm([region.name])
      await family.runHook(name, { region: region.name, users, generation: generation.id })
    }
  })
}

/**
 * Tells whether a Region's password is being changed, by this run or by an earlier run that didn't
 * finish.
 */
function isChanged({ before, served, logins }: RegionGoal): boolean {
  return before.changing !== null || !includesLogins(served, logins)
}
