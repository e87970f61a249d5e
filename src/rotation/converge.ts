import { allSettled } from '../common/all-settled.js'
import { type LockstepError, orError, throwIfInterrupted } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import type { HookName } from '../family/family.js'
import { LoginGuard } from '../regions/logins/login-guard.js'
import { historyOf, type Region } from '../regions/region.js'
import { wantedGeneration } from '../state/history.js'
import { AdminWriter } from './admins/admin-writer.js'
import { decideAdmins } from './admins/decide-admins.js'
import type { Plan } from './plan/plan.js'
import { decide, type GivenPasswords, type Goal } from './steps/decide.js'
import { HsmWriter } from './steps/hsm-writer.js'
import { Leases } from './steps/leases.js'
import { publish } from './steps/publish.js'
import { recordBegin, recordEnd } from './steps/records.js'
import { inStep, type Run } from './steps/run.js'
import { setInStages } from './steps/stages.js'
import { waitFor } from './steps/waits.js'

/**
 * Sets the wanted passwords on every cluster of the plan, whatever the state says. Every command that
 * changes a password ends here.
 * @returns the error at which it has paused, if any. Regions then stay `changing`, and any host can go on.
 * @throws {LockstepError} if it stops before the change has begun
 */
export async function converge(plan: Plan, given: GivenPasswords): Promise<LockstepError | null> {
  const leases = new Leases(plan.family, plan.sessions.client.responseTimeoutMs)
  try {
    const run = await inStep(plan, 'prepare', () => prepare(plan, given, leases))
    const pause = (await orError(carryOut(run))) ?? null
    const notRecorded = await recordEnd(run, pause)
    return pause ?? notRecorded
  } finally {
    // The leases are still held only if `prepare` has failed, or after a bug.
    await leases.release()
  }
}

/** Does all that can fail without stopping an application or changing an HSM. */
async function prepare(plan: Plan, given: GivenPasswords, leases: Leases): Promise<Run> {
  const { family, request, sessions } = plan
  const regions = plan.regions.map(({ region }) => region)

  // No other run may write from here on, not even by a command that is still on its way.
  await leases.take(regions, request.job?.attempt)
  await awaitLateWrites(plan, regions)
  // The last holder may have published since the plan was made.
  await allSettled(regions.flatMap(({ secrets }) => secrets).map((secret) => secret.refresh()))

  // Deciding tries what each Region serves, so that applications that work needn't stop.
  const { ofAdmins } = family.settings
  const guard = new LoginGuard(family, sessions, request.retry ?? false)
  const change = await (ofAdmins
    ? decideAdmins(plan, guard.admins)
    : decide({ ...plan, given, guard }))

  const Writer = ofAdmins ? AdminWriter : HsmWriter
  const writer = new Writer(family, change.goals, sessions, guard, leases)
  await writer.logInAdmins(change.goals.flatMap(({ clusters }) => clusters))
  throwIfInterrupted(family.operator.signal)
  return { ...plan, ...change, leases, guard, writer, reached: [] }
}

/** Makes the change. Every state gets the passwords before any HSM, and every HSM before any secret. */
async function carryOut(run: Run): Promise<void> {
  await recordBegin(run)
  await runHook(run, 'before-change', run.goals)
  await setInStages(run)
  const { published, error } = await publish(run)
  // A Region whose secret lags or fails doesn't keep the others' applications stopped.
  await runHook(run, 'after-change', published)
  run.reached = published
  if (error) throw error
}

/** A write that arrives late would undo this run's, unless it has the same password. */
async function awaitLateWrites(
  { family, request, sessions }: Plan,
  regions: readonly Region[],
): Promise<void> {
  const decidesNothing = request.action === 'repair' && !request.currentPasswords?.length
  // A late `syncUser` brings what its source has by then, which this run doesn't set if it's skipped.
  const maySkipSource = sessions.client.utility === 'cmu' && Boolean(request.skip?.length)
  const harmless =
    decidesNothing && !maySkipSource ? wantedGeneration(historyOf(regions)) : undefined
  const ends = regions
    .flatMap(({ state }) => state.document.inFlight ?? [])
    .filter(({ generation }) => generation !== harmless?.id)
    .map(({ until }) => Date.parse(until))
  await waitFor(family, {
    what: 'commands of an earlier run that may still arrive',
    limitMs: Math.max(0, ...ends) - family.clock.now(),
  })
}

/** Runs a hook for the stopped Regions among these, once for each generation. */
async function runHook(run: Run, name: HookName, goals: readonly Goal[]): Promise<void> {
  const { family, leases } = run
  const stopped = goals.filter(({ region }) => region.state.document.changing?.stopped)
  if (family.settings.hooks[name] === undefined || stopped.length === 0) return
  await inStep(run, name, async () => {
    for (const [generation, alike] of groupBy(stopped, (goal) => goal.generation.id)) {
      const regions = alike.map(({ region }) => region.name)
      const users = alike[0].logins.map(({ user }) => user)
      await leases.confirm()
      await family.runHook(name, { regions, users, generation })
    }
  })
}
