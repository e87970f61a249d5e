import { allSettled } from '../common/all-settled.js'
import { hasCode, LockstepError, orError } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import type { RegionName } from '../common/ids.js'
import type { Login } from '../common/password.js'
import type { HookName } from '../family/family.js'
import { LoginGuard } from '../regions/logins/login-guard.js'
import type { Region } from '../regions/region.js'
import { includesLogins } from '../regions/slots.js'
import { AdminWriter } from './admins/admin-writer.js'
import { decideAdmins } from './admins/decide-admins.js'
import type { ChangeResult } from './change.js'
import { bakeTimeOf, refusesAnywhere } from './plan/intent.js'
import { safeFrom } from './plan/late-commands.js'
import type { Plan } from './plan/plan.js'
import { namesOf, requirePausable, stagesOf } from './plan/stages.js'
import { decide, type GivenPasswords, type Goal } from './steps/decide.js'
import { HsmWriter } from './steps/hsm-writer.js'
import { findKeyless, requireSameKeys } from './steps/keys.js'
import { Leases } from './steps/leases.js'
import { publish } from './steps/publish.js'
import {
  recordBegin,
  recordDecision,
  recordEnd,
  recordRelease,
  recordRestart,
} from './steps/records.js'
import { inStep, type Run, workingRegions } from './steps/run.js'
import { clustersOf, refreshClusters, setPasswords } from './steps/set.js'
import { goalsOfUndo } from './steps/undo.js'
import { waitFor } from './steps/waits.js'

/** How far a run has come. After an `error`, the change is unfinished, and any host can go on. */
export interface Ending extends Pick<ChangeResult, 'error' | 'issues' | 'working' | 'undone'> {
  /** The Regions whose states couldn't be written in the end, with their errors. */
  readonly unreleased: ReadonlyMap<RegionName, LockstepError>
}

/**
 * Sets the wanted passwords on every cluster of the plan, stage by stage, whatever the state says.
 * Every command that changes a password ends here.
 * @throws {LockstepError} if it stops before the change has begun
 */
export async function converge(plan: Plan, given: GivenPasswords): Promise<Ending> {
  const leases = new Leases(plan.family, plan.sessions.client.responseTimeoutMs)
  try {
    const run = await inStep(plan, 'prepare', () => prepare(plan, given, leases))
    const pause = (await orError(carryOut(run))) ?? null
    const unreleased = await recordRelease(run, pause)
    const [notRecorded = null] = unreleased.values()
    const { issues, undone } = run
    const working = workingRegions(run, pause)
    return { error: pause ?? notRecorded, issues, working, undone, unreleased }
  } finally {
    // The leases are still held only if `prepare` has failed, or after a bug.
    await leases.release()
  }
}

/** Does all that can fail without stopping an application or changing an HSM. */
async function prepare(plan: Plan, given: GivenPasswords, leases: Leases): Promise<Run> {
  const { family, request, sessions } = plan
  const { settings } = family
  const regions = plan.regions.map(({ region }) => region)

  // No other run may write from here on, not even by a command that is still on its way.
  await leases.take(regions, request.attempt)
  await awaitLateWrites(
    plan,
    plan.regions.map(({ region, expected }) => ({ region, logins: expected })),
  )
  // The last holder may have published since the plan was made.
  await allSettled(regions.flatMap(({ secrets }) => secrets).map((secret) => secret.refresh()))

  // Deciding tries what each Region serves, so that applications that work needn't stop.
  const guard = new LoginGuard(family, sessions, request.retry ?? false)
  const change = await (settings.ofAdmins
    ? decideAdmins(plan, guard.admins)
    : decide({ ...plan, given, guard }))
  const stages = stagesOf(settings, request, change.goals)
  requirePausable(settings, request, stages)

  const Writer = settings.ofAdmins ? AdminWriter : HsmWriter
  const writer = new Writer(family, stages.flat(), sessions, guard, leases)
  await writer.logInAdmins(clustersOf(stages.flat()))
  await leases.confirm(namesOf(plan.regions))
  const outcome = { ended: [], undone: [], issues: [] }
  return { ...plan, ...change, ...outcome, leases, guard, stages, goals: [], writer }
}

/** Makes the change. A stage begins only once the applications of the one before it work again. */
async function carryOut(run: Run): Promise<void> {
  const { family, request, stages } = run
  await recordDecision(run)
  for (const [index, goals] of stages.entries()) {
    const regions = namesOf(goals)
    if (request.pauseBefore && regions.includes(request.pauseBefore))
      throw new LockstepError('INTERRUPTED', `you asked to stop before ${request.pauseBefore}`)
    const later = stages.slice(index + 1).map(namesOf)
    family.operator.report({ type: 'stage-started', stage: index + 1, regions, later })
    run.goals = goals
    if (index > 0) await prepareAgain(run)

    const failure = await orError(stopAndSet(run))
    if (failure) return undo(run, failure)
    await publishAndStart(run, bakeTimeOf(family.settings, request))
    family.operator.report({ type: 'stage-ended', undone: false })
  }
}

/** An earlier stage may have taken an hour, in which a Region was lost or an HSM replaced. */
async function prepareAgain(run: Run): Promise<void> {
  const { goals, writer, leases } = run
  await allSettled([
    leases.readAll(),
    writer.closeIfBroken(clustersOf(goals)),
    refreshClusters(run),
  ])
  await writer.logInAdmins(clustersOf(goals))
  await leases.confirm(namesOf(run.regions))
}

/** The first half of a stage, which can be undone. A Region's state gets a password before its HSMs. */
async function stopAndSet(run: Run): Promise<void> {
  await recordBegin(run)
  await runHook(run, 'before-change', run.goals)
  const failure = await orError(setPasswords(run))
  if (failure === undefined) return requireSameKeys(run)

  // An HSM that refuses new logins is cured without downtime, unless applications are still logged in on it.
  const blocking = run.goals.filter((goal) => !goal.stops && refusesAnywhere(goal, goal.served))
  const canStop = run.family.settings.hooks['before-change'] !== undefined
  const isBlocked =
    hasCode(failure, 'USER_LOGGED_IN', 'WRITE_FAILED') && !run.leases.expectsLateWrite
  if (!isBlocked || !canStop || blocking.length === 0) throw failure
  for (const goal of blocking) goal.stops = true
  await stopAndSet(run)
}

/** The second half of a stage. A Region's HSMs have a password before its secret does. */
async function publishAndStart(run: Run, bakeTimeMs: number): Promise<void> {
  // A Region whose secret fails doesn't keep the others' applications stopped.
  const { published, error } = await publish(run)
  const restarted = published.filter(isStopped)
  await runHook(run, 'after-change', published)
  await recordRestart(run, restarted)

  // The applications are running now. If they still have the old password, they lock their user.
  const changed = published.filter(
    ({ before, served, logins }) => before.changing || !includesLogins(served, logins),
  )
  if (!run.family.settings.ofAdmins) {
    await logInAgain(run, [...new Set([...restarted, ...changed])])
    await bake(run, changed, bakeTimeMs)
  }
  run.issues.push(...(await findKeyless(run, published)))
  await recordEnd(run, published)
  run.ended.push(...published)
  if (error) throw error
}

/**
 * Takes a failed stage back, if it can, so that its applications run again with their old password.
 * @throws {LockstepError} `failure`, unless that was all that a failover needed
 */
async function undo(run: Run, failure: LockstepError): Promise<void> {
  const { family, request, sessions, guard, leases } = run
  const goals = goalsOfUndo(run)
  if (goals === null || (await orError(leases.confirm(namesOf(goals))))) throw failure
  family.operator.report({ type: 'undo-started', code: failure.code, message: failure.message })

  async function returnToServed(goals: readonly Goal[]): Promise<void> {
    // The failure may have broken a session.
    await sessions.close()
    await awaitLateWrites(run, goals)
    run.goals = goals
    run.writer = new HsmWriter(family, goals, sessions, guard, leases)
    await recordBegin(run)
    await setPasswords(run)
    await publishAndStart(run, 0)
  }

  const error = await orError(returnToServed(goals))
  if (error?.code === 'IN_USE') throw error
  if (error) {
    const message = `${failure.message}\nThe return to the old password has failed too: ${error.message}`
    throw new LockstepError(failure.code, message, {
      hints: [...new Set([...failure.hints, ...error.hints])],
    })
  }
  run.undone.push(...namesOf(goals))
  family.operator.report({ type: 'stage-ended', undone: true })
  if (request.action !== 'failover') throw failure
}

async function logInAgain(run: Run, goals: readonly Goal[]): Promise<void> {
  const clusters = clustersOf(goals)
  if (clusters.length > 0) await inStep(run, 'login-again', () => verifyAgain(run, goals))
}

async function bake(run: Run, goals: readonly Goal[], limitMs: number): Promise<void> {
  if (limitMs === 0 || clustersOf(goals).length === 0) return
  await inStep(run, 'bake', async () => {
    // An idle connection may be dropped, and no admin should stay logged in for that long.
    await run.sessions.close()
    await waitFor(run.family, { what: 'the bake time to end', limitMs })
    await verifyAgain(run, goals)
  })
}

async function verifyAgain(run: Run, goals: readonly Goal[]): Promise<void> {
  await allSettled(clustersOf(goals).map((cluster) => run.writer.verifyAgain(cluster)))
}

/** Waits until no command of an earlier run can replace these passwords anymore. */
async function awaitLateWrites(
  { family }: Plan,
  toSet: readonly { region: Region; logins: readonly Login[] }[],
): Promise<void> {
  const times = toSet.map(({ region, logins }) =>
    safeFrom(family.settings, region.state.document, logins),
  )
  await waitFor(family, {
    what: 'commands of an earlier run that may still arrive',
    limitMs: Math.max(0, ...times) - family.clock.now(),
  })
}

/** Runs a hook for the stopped Regions among these, once for each generation. */
async function runHook(run: Run, name: HookName, goals: readonly Goal[]): Promise<void> {
  const { family, leases } = run
  const stopped = goals.filter(isStopped)
  if (family.settings.hooks[name] === undefined || stopped.length === 0) return
  await inStep(run, name, async () => {
    for (const [generation, alike] of groupBy(stopped, (goal) => goal.generation.id)) {
      const regions = namesOf(alike)
      const users = alike[0].logins.map(({ user }) => user)
      await leases.confirm(regions)
      await family.runHook(name, { regions, users, generation })
    }
  })
}

function isStopped({ region }: Goal): boolean {
  return region.state.document.changing?.stopped ?? false
}
