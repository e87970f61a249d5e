// After a stage has failed, this gets its applications running again with the password that they
// had. Whatever made the stage fail may still be there, so an undo needs as little as possible.

import { catchExpected, LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Credential } from '../../core/model/password.js'
import { isStopped } from '../../family/regions/condition.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import {
  credentialFor,
  credentialsOf,
  identitiesWithoutPassword,
  includesCredentials,
} from '../../family/secrets/credentials.js'
import { isAfterChangeOwed } from '../../family/state/document.js'
import {
  fallbackGeneration,
  generationById,
  isKnownCredential,
} from '../../family/state/history.js'
import { HsmFailure } from '../../hsm/api/hsm-client.js'
import type { Target } from '../../hsm/api/target.js'
import { earliestSafeWriteAt } from '../plan/in-flight-writes.js'
import { regionNames } from '../plan/stages.js'
import { startApplications } from './applications.js'
import type { EarlyListings } from './early-listings.js'
import type { RegionGoal } from './goal.js'
import { wasStopped } from './goal.js'
import { SHORT_RETRY_LIMIT_MS } from './retries.js'
import { beginStage, mayHaveSentWrite, type StageRun } from './run.js'
import { listActiveClusters, reconnect, setPasswords } from './set-passwords.js'
import { clearVerifiedRefusals, recordBegin, recordEnd } from './state-writes.js'
import { awaitInFlightWrites } from './waits.js'

/**
 * Undoes a failed stage in each Region where that is allowed, one Region after the other.
 * @throws {LockstepError} `failure` unless every Region of the stage works again, or `IN_USE` if
 * another run takes over during the undo
 */
export async function undoOrThrow(stage: StageRun, failure: LockstepError): Promise<void> {
  const { goals, errors } = await prepareUndo(stage)
  const { code, text: message } = failure
  if (goals.length > 0) stage.family.io.report({ type: 'undo-started', code, message })
  for (const goal of goals) {
    const error = await catchExpected(undo(stage, goal))
    if (error) errors.push(error)
  }
  const takeover = errors.find((error) => error.code === 'IN_USE')
  if (takeover) throw takeover
  const undoError = errors.find((error) => error.message !== failure.message)
  if (undoError) {
    const combinedMessage = message.withDetails(
      `When lockstep tried to undo the stage, there was another error: ${undoError.text.headline}`,
      ...undoError.text.details,
    )
    throw new LockstepError(code, combinedMessage, failure.remedy ?? undoError.remedy)
  }
  if (errors.length > 0 || goals.length < stage.goals.length) throw failure
}

/**
 * Returns the goals that bring a failed stage's Regions back to their applications' passwords, and
 * the errors of the Regions that are left out because their leases couldn't be confirmed.
 */
async function prepareUndo(
  stage: StageRun,
): Promise<{ goals: RegionGoal[]; errors: LockstepError[] }> {
  const { family, leases } = stage
  const waiting = stage.goals.filter(needsUndo)
  const allowedGoals = waiting.flatMap(
    (goal) => undoGoalOf(stage, goal) ?? restartGoalOf(stage, goal) ?? [],
  )
  async function prepareRegion(region: RegionName): Promise<void> {
    await leases.confirm([region])
    await leases.recordInFlightWrites([region])
  }
  const results = await Promise.all(
    regionNames(allowedGoals).map((region) => catchExpected(prepareRegion(region))),
  )
  const errors = results.filter((result) => result !== undefined)
  const goals = allowedGoals.filter((_, index) => results[index] === undefined)
  // Without a secret, all Regions may get their password from one place. So once an HSM may have
  // the new password, none goes back alone.
  const isAllOrNothing =
    family.settings.secret === undefined && waiting.some((goal) => mayHaveSentWrite(stage, goal))
  if (isAllOrNothing && goals.length < waiting.length) return { goals: [], errors }

  // A Region that has to wait for an in-flight write comes last, so that it doesn't hold up the
  // others.
  function readyAt({ region, credentials }: RegionGoal): number {
    return earliestSafeWriteAt(stage, region.state.document, credentials)
  }
  const sorted = goals.toSorted((a, b) => readyAt(a) - readyAt(b))
  // But a returning Region can start only once the keys of all others can be listed again.
  const returning = sorted.filter(({ region }) =>
    stage.kind.rejoin?.returning.includes(region.name),
  )
  return { goals: [...sorted.filter((goal) => !returning.includes(goal)), ...returning], errors }
}

/**
 * Tells whether a failed stage leaves a Region's applications waiting for a restart. If the stage
 * was only finishing an earlier run's switch of users, there is nothing to go back to, and a
 * restart would give applications a user whose keys may not be shared.
 */
function needsUndo(goal: RegionGoal): boolean {
  const isFinishing = goal.generation.id === goal.region.state.document.lastPublished
  return isStopped(goal) || (isAfterChangeOwed(goal.region.state.document) && !isFinishing)
}

/** Returns the goal that restores one Region's old password, or null if that isn't allowed. */
function undoGoalOf(stage: StageRun, goal: RegionGoal): RegionGoal | null {
  const { family, history, writer } = stage
  const { document } = goal.region.state
  const generation = wasStopped(goal)
    ? fallbackGeneration(document)
    : generationById(history, document.lastPublished)
  if (generation === undefined) return null
  const credentials = credentialsOf(family.settings, generation)
  const isSame = generation.id === goal.generation.id

  // An undo must neither replace a password that a person has set, nor start applications whose
  // password didn't work before the stage. If the stage was setting the old password in a Region
  // that an earlier run had stopped, an undo would only repeat what has just failed.
  const wasTried = goal.listings.length === 0 || goal.published.length === credentials.length
  const canReturn = wasStopped(goal)
    ? !isSame && goal.published.every((credential) => isKnownCredential(history, credential))
    : wasTried && !goal.wasRefusing && includesCredentials(credentials, goal.published)
  if (!canReturn || credentials.length === 0) return null

  // A user who was added since has no password to return to, and so must not have got a write.
  const ofAddedUsers = identitiesWithoutPassword(family.settings, credentials).flatMap(
    (appIdentity) => credentialFor(appIdentity, goal.credentials) ?? [],
  )
  if (ofAddedUsers.length > 0 && mayHaveSentWrite(stage, { ...goal, credentials: ofAddedUsers }))
    return null

  function mayHaveChanged(target: Target, credential: Credential): boolean {
    // An earlier run may have written to any target.
    if (wasStopped(goal)) return true
    if (isSame) return false
    // An HSM that has joined since the plan may be a copy of one that has got a write.
    const isNew = !goal.listings.some((listing) => listing.target.id === target.id)
    const candidates = isNew ? goal.clusters.flatMap(({ targets }) => targets) : [target]
    return candidates.some((candidate) => writer.ledger.hasSent(candidate, credential.user))
  }
  const needsOnlyLogin = (target: Target, credential: Credential) =>
    !mayHaveChanged(target, credential)
  return {
    ...goal,
    generation,
    credentials,
    downtime: 'stop',
    needsOnlyLogin,
    inactiveUsersToSet: [],
  }
}

/**
 * Returns a goal that only starts a Region's applications again, which works even if the state
 * lacks their password. It's null if an HSM may have changed, or a cluster was refusing that
 * password.
 */
function restartGoalOf(stage: StageRun, goal: RegionGoal): RegionGoal | null {
  if (goal.wasRefusing || mayHaveSentWrite(stage, goal)) return null
  return {
    ...goal,
    isRestartOnlyUndo: true,
    credentials: goal.published,
    needsOnlyLogin: () => true,
  }
}

/**
 * Sets the old password again wherever it may have been replaced, and starts the applications. If
 * the login afterward fails, they keep running, but the Region's change stays unfinished.
 *
 * If a write may still arrive, the undo first waits for up to `response-timeout` plus 20 seconds.
 * That happens after two writes in a row got no answer, or one after a signal. ECS kills a task two
 * minutes after SIGTERM, so the undo may never get past this wait.
 */
async function undo(failedStage: StageRun, goal: RegionGoal): Promise<void> {
  const { sessions, retries, progress } = failedStage
  // `changing` keeps the new generation during this wait, so that a failover needn't wait too.
  await awaitInFlightWrites(failedStage, [goal])

  const stage = beginStage(failedStage, [goal], failedStage.writer.forUndo(goal))
  async function relist(_?: StageRun, early?: EarlyListings): Promise<ActiveClusterWithState[]> {
    goal.clusters = await listActiveClusters(stage, goal, early)
    return changedTargets(goal)
  }
  const needsWrite = changedTargets(goal).length > 0
  if (needsWrite) {
    // The failure may have broken a session.
    const [clusters] = await Promise.all([relist(), sessions.close()])
    await recordBegin(stage)
    await retries.withBackoff(
      goal.region.name,
      async (isRetry) =>
        setPasswords(stage, isRetry ? await reconnect(stage, relist) : clusters, relist),
      {
        limitMs: SHORT_RETRY_LIMIT_MS,
        isRetryable: (error) => error instanceof HsmFailure && error.kind === 'unreachable',
      },
    )
    await clearVerifiedRefusals(stage)
  }

  // If nothing was written, don't even read secrets that had this password when the run began.
  const isIntact =
    !needsWrite &&
    !isAfterChangeOwed(goal.stateBefore) &&
    !goal.region.secrets.some((secret) => secret.needsWrite(goal.credentials))
  await startApplications(stage, isIntact || goal.isRestartOnlyUndo ? [] : [goal])
  if (progress.needNoRestart.has(goal.region.name)) progress.undone.push(goal.region.name)
  const [error] = stage.failures.values()
  if (error) throw error
  await recordEnd(stage, [goal])
}

/**
 * Narrows an undo's clusters to the targets that need a write. A session fails if any of its HSMs
 * is gone, so it must not include the others.
 */
function changedTargets({
  clusters,
  credentials,
  needsOnlyLogin,
}: RegionGoal): ActiveClusterWithState[] {
  return clusters.flatMap((cluster) => {
    const [first, ...others] = cluster.targets.filter((target) =>
      credentials.some((credential) => !needsOnlyLogin(target, credential)),
    )
    return first ? [{ ...cluster, targets: [first, ...others] }] : []
  })
}
