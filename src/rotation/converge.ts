import { requireDistinctAddresses } from '../clusters/cluster.js'
import { allSettled } from '../common/all-settled.js'
import { isoTime } from '../common/clock.js'
import { LockstepError, orError, throwIfInterrupted } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import type { Step } from '../common/operator.js'
import type { HookName } from '../family/family.js'
import { type RegionState, setRefused, setUserRecord } from '../state/document.js'
import { generationWith, pruneHistory, wantedGeneration } from '../state/history.js'
import { decideAdmins } from './admins/decide-admins.js'
import { LoginGuard } from './logins/login-guard.js'
import { bakeTimeOf } from './plan/intent.js'
import type { Plan } from './plan/plan.js'
import { historyOf } from './regions/region.js'
import { partsWith, runningClusters, type StagePart, stagesOf } from './regions/targets.js'
import { type Change, decide, type GivenPasswords, type Goal } from './steps/decide.js'
import { HsmWriter } from './steps/hsm-writer.js'
import { requireSameKeys } from './steps/keys.js'
import { Leases } from './steps/leases.js'
import { publish } from './steps/publish.js'
import { waitFor } from './steps/waits.js'

/** A change that is under way. */
interface Run extends Plan, Change {
  readonly leases: Leases
  readonly guard: LoginGuard
  readonly writer: HsmWriter
  /** The goals whose Regions serve their passwords, and have had their `after-change`. */
  readonly reached: Set<Goal>
}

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
    const error = (await orError(carryOut(run))) ?? null
    const [notReleased] = await leases.release((draft, { region }) => {
      const goal = run.goals.find((one) => one.region.name === region)
      if (goal) recordEnd(draft, run, goal, error)
    })
    return error ?? notReleased ?? null
  } finally {
    await leases.release()
  }
}

/** Does all that can fail without stopping an application. */
async function prepare(plan: Plan, given: GivenPasswords, leases: Leases): Promise<Run> {
  const { family, request, sessions } = plan
  const regions = plan.regions.map(({ region }) => region)
  await leases.take(
    regions.map(({ state }) => state),
    request.job?.attempt,
  )
  await awaitLateWrites(plan)
  // The last holder may have published since the plan was made.
  await allSettled(regions.flatMap(({ secrets }) => secrets).map((secret) => secret.refresh()))

  const guard = new LoginGuard(family, sessions, request.retry ?? false)
  const change = await (family.settings.ofAdmins
    ? decideAdmins(plan, guard.admins)
    : decide({ plan, given, guard }))
  const writer = new HsmWriter(family, change.goals, sessions, guard, leases)
  await writer.logInAdmins(change.goals.flatMap(({ clusters }) => clusters))
  throwIfInterrupted(family.operator.signal)
  return { ...plan, ...change, leases, guard, writer, reached: new Set() }
}

async function carryOut(run: Run): Promise<void> {
  const { goals } = run
  const { source, canary, rollout } = stagesOf(
    run.family.settings,
    goals.flatMap(({ clusters }) => clusters),
  )

  // Every state has the passwords before any HSM does.
  await allSettled(
    goals.map((goal) => goal.region.state.update((draft) => recordBegin(draft, run, goal))),
  )
  await runHook(run, 'before-change', goals)

  await setStage(run, 'source', source)
  pauseIfAsked(run, 'canary')
  await setStage(run, 'canary', canary)
  await bake(run, [...source, ...canary])
  pauseIfAsked(run, 'rollout')
  await setStage(run, 'rollout', rollout)
  await setNewHsms(run)

  // A Region whose secret lags or fails doesn't keep the others' applications stopped.
  const published = new Set<Goal>()
  const error = await orError(inStep(run, 'publish', () => publishAll(run, published)))
  await runHook(
    run,
    'after-change',
    goals.filter((goal) => published.has(goal)),
  )
  for (const goal of published) run.reached.add(goal)
  if (error) throw error
}

/** A write that arrives late would undo this run's, unless it has the same password. */
async function awaitLateWrites({ family, request, regions, sessions }: Plan): Promise<void> {
  const history = historyOf(regions.map(({ region }) => region))
  const decidesNothing = request.action === 'repair' && !request.currentPasswords?.length
  // A late `syncUser` brings what its source has by then, which this run doesn't set if it's skipped.
  const maySkipSource = sessions.client.utility === 'cmu' && Boolean(request.skip?.length)
  const own = decidesNothing && !maySkipSource ? wantedGeneration(history) : undefined
  const ends = regions
    .flatMap(({ region }) => region.state.document.inFlight ?? [])
    .filter(({ generation }) => generation !== own?.id)
    .map(({ until }) => Date.parse(until))
  await waitFor(family, {
    what: 'commands of an earlier run that may still arrive',
    limitMs: Math.max(0, ...ends) - family.clock.now(),
  })
}

function recordBegin(draft: RegionState, { family, history, firstAdopted }: Run, goal: Goal): void {
  draft.generations = history.generations
  draft.decisions = history.decisions
  draft.serving ??= firstAdopted?.id ?? null
  draft.changing = { generation: goal.generation.id, stopped: goal.stops }
  // With `alternate`, this lets a rollback return to a user whose applications are still logged in.
  for (const { clusterId, login } of goal.working) {
    const generation = generationWith(history, [login])?.id ?? null
    setUserRecord(draft, clusterId, login.user, { generation })
  }
  // One admin has to stay known, so `swapAdmins` marks each just before it's set.
  if (family.settings.ofAdmins) return
  for (const { clusterId } of goal.region.clusters) {
    for (const { user } of goal.logins) setUserRecord(draft, clusterId, user, { generation: null })
  }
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

async function setStage(run: Run, step: Step, parts: readonly StagePart[]): Promise<void> {
  if (parts.length > 0) await inStep(run, step, () => run.writer.setStage(parts))
}

function pauseIfAsked({ request }: Run, stage: Step): void {
  if (request.pauseBefore === stage)
    throw new LockstepError('INTERRUPTED', `you asked to stop before the ${stage}`)
}

/** An application that wasn't stopped locks the user meanwhile, which then keeps the change from spreading. */
async function bake(run: Run, done: readonly StagePart[]): Promise<void> {
  const { family, request, sessions, writer } = run
  const limitMs = bakeTimeOf(family.settings, request)
  if (limitMs === 0) return
  await inStep(run, 'bake', async () => {
    // An idle connection may be dropped, and no admin should stay logged in for that long.
    await sessions.close()
    await waitFor(family, { what: 'the bake time to end', limitMs })
    for (const part of done) await writer.verifyAgain(part)
  })
}

/** AWS adds and replaces HSMs at any time, from a backup that may have the old password. */
async function setNewHsms(run: Run): Promise<void> {
  const { family, request, sessions, goals, writer } = run
  for (;;) {
    await allSettled(
      goals.map(async (goal) => {
        const { region } = goal
        region.clusters = await family.listClusters(region.name)
        goal.clusters = runningClusters(
          family.settings,
          region,
          sessions.client.utility,
          request.skip ?? [],
        )
      }),
    )
    const clusters = goals.flatMap((goal) => goal.clusters)
    const parts = partsWith(clusters, (target) => writer.verifiedAt([target]) === null)
    if (parts.length === 0) return
    requireDistinctAddresses(goals.flatMap(({ region }) => region.clusters))
    await setStage(run, 'rollout', parts)
  }
}

async function publishAll(run: Run, published: Set<Goal>): Promise<void> {
  const { family, request, goals, history, leases, guard } = run
  if (family.settings.alternate && history.decisions.at(-1)?.kind !== 'rollback')
    await allSettled(goals.map((goal) => requireSameKeys(goal, guard)))
  await allSettled(
    goals.map(async (goal) => {
      const secrets = request.action === 'failover' ? [] : goal.region.secrets
      await publish(family, leases, goal, secrets)
      published.add(goal)
    }),
  )
}

function recordEnd(draft: RegionState, run: Run, goal: Goal, error: LockstepError | null): void {
  for (const { clusterId, targets, isWhole } of goal.clusters) {
    const verifiedAt = run.writer.verifiedAt(targets)
    if (verifiedAt === null) continue
    for (const login of goal.logins) setRefused(draft, clusterId, login, false)
    if (!isWhole) continue
    for (const { user } of goal.logins) {
      const record = setUserRecord(draft, clusterId, user, {
        generation: goal.generation.id,
        refused: [],
      })
      record.verifiedAt = isoTime(verifiedAt)
      Object.assign(record, run.writer.recordOf(targets))
    }
  }
  if (run.reached.has(goal)) {
    draft.changing = null
    draft.attempts = 0
    // A cluster that is restored from a backup needs the admin's password of that day.
    if (!run.family.settings.ofAdmins) pruneHistory(draft)
  } else if (draft.changing) {
    draft.changing.error = error?.code
  }
}

async function inStep<T>({ family }: Plan, step: Step, work: () => Promise<T>): Promise<T> {
  family.operator.report({ type: 'step-started', step })
  const result = await work()
  family.operator.report({ type: 'step-ended', step })
  return result
}
