// Stops and starts a stage's applications.

import { hasCode, orError, throwIfInterrupted } from '../../common/errors.js'
import type { HookName } from '../../family/settings.js'
import { isStopped } from '../../regions/condition.js'
import { regionNames } from '../plan/stages.js'
import { logInAgain } from './contact.js'
import type { RegionGoal } from './goal.js'
import { wasStopped } from './goal.js'
import { noteKeyless } from './keys.js'
import { publish } from './publish.js'
import { inEachRegion, inPhase, isBeingChanged, type StageRun } from './run.js'
import { recordRestart } from './state-writes.js'

/** How much later than its hook lockstep may get a signal that was sent to both. */
const SIGNAL_LAG_MS = 250

/**
 * Before a stage, makes sure that its hooks get AWS credentials that don't expire soon.
 * @throws {LockstepError} if the sign-in fails, unless applications are waiting for this stage. The
 * credentials that are left may then be enough to start them.
 */
export async function renewCredentials(
  { family, rules }: Pick<StageRun, 'family' | 'rules'>,
  goals: readonly RegionGoal[],
): Promise<void> {
  if (family.settings.hooks['after-change'] === undefined) return
  const isUrgent = rules.onlyRestoresService || goals.some(isStopped)
  for (const { region } of goals) {
    const error = await orError(family.aws.renewForHooks(family.scopeOf(region.name)))
    if (error && !isUrgent) throw error
  }
}

/**
 * Runs `before-change` in turn for those of these Regions that are marked as stopped.
 * @returns whether it has run at all
 * @throws {LockstepError} at the first Region for which it fails
 */
export async function stopApplications(
  stage: StageRun,
  goals: readonly RegionGoal[],
): Promise<boolean> {
  const { family, rules } = stage
  const toStop = family.settings.hooks['before-change'] ? goals.filter(isStopped) : []
  for (const goal of toStop) {
    const error = await orError(runHook(stage, 'before-change', goal))
    if (error === undefined) continue
    // Ctrl-C reaches the hook too, and then nothing is wrong with the hook.
    if (error.code === 'HOOK_FAILED') throwIfInterrupted(family.operator.signal)
    // The hook may need a lost Region, for example to move the traffic there. That must not keep
    // applications from starting that are stopped already.
    const wasStoppedAlready = rules.onlyRestoresService && wasStopped(goal)
    if (!wasStoppedAlready || error.code !== 'HOOK_FAILED') throw error
    const message = `${error.text.headline}. The applications there were stopped already, so lockstep goes on.`
    family.operator.report({ type: 'warning', message })
  }
  return toStop.length > 0
}

/**
 * Runs the second half of a stage, once the HSMs have the passwords: writes the secrets, starts the
 * applications, and logs in again. It doesn't throw, but adds each Region's error to `failures`.
 * @param toPublish the Regions whose secrets may need a write
 */
export async function startApplications(stage: StageRun, toPublish = stage.goals): Promise<void> {
  const { goals, rules, progress } = stage
  await inEachRegion(stage, toPublish, { phase: 'publish' }, (goal) => publish(stage, goal))
  const stopped = goals.filter(isStopped)
  for (const one of stopped) await inEachRegion(stage, [one], null, (goal) => restart(stage, goal))

  // Applications that have restarted with an old password lock their user. Logging in again reveals
  // that before the next stage begins.
  const withHsms = goals.filter(({ clusters }) => clusters.length > 0)
  const toTry = withHsms.filter(
    (goal) => rules.hasApplications && (stopped.includes(goal) || isBeingChanged(goal)),
  )
  await inEachRegion(stage, toTry, { phase: 'login-again' }, (goal) => logInAgain(stage, goal))
  await inEachRegion(stage, withHsms, null, async (goal) => {
    // Every Region that has got this far has just accepted a login, here or after its write.
    const error = await orError(noteKeyless(stage, goal))
    progress.lastContact.set(goal.region.name, error ?? null)
    if (error) throw error
  })
}

async function restart(stage: StageRun, goal: RegionGoal): Promise<void> {
  const { family, progress } = stage
  const region = goal.region.name
  // A stage can fail before `before-change` has reached a Region. Leave its applications alone then.
  if (!progress.needNoRestart.has(region)) {
    // Applications can lock their user as they start, so only a later login shows that they work.
    progress.lastContact.delete(region)
    let error = await orError(runHook(stage, 'after-change', goal))
    // Ctrl-C reaches the hook too, and has probably ended it.
    if (hasCode(error, 'HOOK_FAILED') && family.operator.wasInterrupted)
      error = await orError(runHook(stage, 'after-change', goal))
    if (error) throw error
    progress.needNoRestart.add(region)
  }
  await recordRestart(stage, goal)
}

async function runHook(stage: StageRun, name: HookName, goal: RegionGoal): Promise<void> {
  const { family, leases } = stage
  if (family.settings.hooks[name] === undefined) return
  const region = goal.region.name
  const users = goal.credentials.map(({ user }) => user)
  // Stop nothing for a stage that can't go on. But start a Region whatever has become of the others.
  await leases.confirm(name === 'before-change' ? regionNames(stage.goals) : [region])
  stage.progress.needNoRestart.delete(region)
  await inPhase(stage, { phase: name, region }, () =>
    family.runHook(name, { region, users, generation: goal.generation.id }),
  ).catch(async (error) => {
    // If a signal has ended the hook, the caller must learn of that signal.
    await family.clock.wait(SIGNAL_LAG_MS)
    throw error
  })
}
