// Builds each Region's goal: which passwords to set, and whether applications must stop. Unlike the
// plan, this phase has the leases and the passwords that a person gave, and it tries logins.

import { settleAll } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Credential } from '../../core/model/password.js'
import type { LoginGuard, LoginResult } from '../../family/logins/login-guard.js'
import { isRefusing, isStopped } from '../../family/regions/condition.js'
import { driftedCredentials, publishedCredentials } from '../../family/regions/region.js'
import type { ActiveClusterWithState } from '../../family/regions/targets.js'
import {
  credentialsOf,
  hasAllCredentials,
  includesCredential,
  includesCredentials,
} from '../../family/secrets/credentials.js'
import type { Generation } from '../../family/state/document.js'
import {
  changingKindOf,
  generationById,
  generationWith,
  type History,
  isKnownCredential,
  newGeneration,
  withGeneration,
} from '../../family/state/history.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import {
  type ConfirmedCredential,
  conditionInChange,
  type DesiredPasswords,
  type GivenPasswords,
  losesService,
  storedHistory,
} from '../model/change-context.js'
import { affectsApplications } from '../model/change-rules.js'
import { chooseDowntime } from '../model/downtime.js'
import { inactiveToSet } from '../plan/inactive-user.js'
import type { Plan, RegionPlan } from '../plan/plan.js'
import type { RegionGoal } from './goal.js'

/** What a run is going to do, before any of it is written. */
export interface RunGoals {
  /** The merged history of all Regions, with this run's generations and decisions added. */
  readonly history: History
  /**
   * The generation that this run adopted, if the history was empty before. When a Region's change
   * begins, it fills in a `lastPublished` that is still null.
   */
  readonly firstAdopted: Generation | undefined
  /** One goal for each Region to be changed. */
  readonly goals: readonly RegionGoal[]
  /**
   * The Regions whose HSMs all accepted their applications' password at the start of the run,
   * whether or not they're to be changed.
   */
  readonly acceptedAtStart: readonly RegionName[]
}

/** A plan whose leases are taken, with the guard for its logins. */
interface LeasedPlan extends Plan {
  readonly guard: LoginGuard
}

/** What the kind of change has chosen, and the current passwords that it has confirmed for that. */
interface ConfirmedChoice extends DesiredPasswords {
  readonly confirmed: readonly ConfirmedCredential[]
}

/** The passwords that a Region's applications have, and the results of logging in with them. */
interface PublishedCredentials {
  readonly credentials: readonly Credential[]
  /** Whether there is a password for every user, and every target has accepted each of them. */
  readonly isAccepted: boolean
  readonly results: readonly (LoginResult & {
    cluster: ActiveClusterWithState
    credential: Credential
  })[]
}

/**
 * Lets the kind of change choose what to set, and tries the passwords that each Region's applications
 * have. Only refusals are written to the state.
 * @throws {LockstepError} what the kind throws, such as `PASSWORD_UNKNOWN` or `LOGIN_REFUSED`
 */
export async function buildGoals(plan: LeasedPlan, given: GivenPasswords): Promise<RunGoals> {
  const { kind } = plan
  // The plan has asked this too, but a secret may have changed while a person was reading it.
  kind.requireReady(plan, given)
  const confirmed = await kind.confirmCurrent(plan, given)
  let choice = { ...kind.choose(plan, given, confirmed), confirmed }
  const tried = await settleAll(
    plan.regions.map(async (planned) => ({
      planned,
      published: await tryPublished(plan, planned, choice),
    })),
  )
  // These logins may have changed which Regions are left alone.
  kind.requireReady(plan, given)

  const goals: RegionGoal[] = []
  const acceptedAtStart: RegionName[] = []
  for (const { planned, published } of tried) {
    const generation = choice.byRegion.get(planned.region.name)
    const wasExamined = planned.expected.length > 0
    if (generation && wasExamined && !kind.needsNoChange(plan, planned, choice)) {
      choice = { ...choice, history: withOwnPasswords(plan, planned, published, choice.history) }
      goals.push(goalOf(plan, planned, generation, published, choice))
    }
    if (published.isAccepted && planned.clusters.length > 0)
      acceptedAtStart.push(planned.region.name)
  }
  const firstAdopted = storedHistory(plan).decisions.length === 0 ? choice.adopted : undefined
  return { history: choice.history, firstAdopted, goals, acceptedAtStart }
}

/** Finds out which passwords a Region's applications have, and whether its clusters accept them. */
async function tryPublished(
  plan: LeasedPlan,
  planned: RegionPlan,
  choice: ConfirmedChoice,
): Promise<PublishedCredentials> {
  const { settings } = plan.family
  const { region, expected } = planned
  if (!affectsApplications(plan.kind)) return { credentials: [], isAccepted: false, results: [] }
  const published = publishedCredentials(settings, region)
  // Where nothing will be set, a login is only of use after a refusal, with `--retry`.
  if (expected.length === 0 && !isRefusing(conditionInChange(plan, planned)))
    return { credentials: published, isAccepted: false, results: [] }
  if (region.secrets.some(({ credential }) => credential !== null))
    return tryLogins(plan, planned, choice.history, published)

  // No secret has a password. Assume that the applications have the password that was just adopted,
  // or else the last one that lockstep gave them.
  const last = generationById(choice.history, region.state.document.lastPublished)
  if (choice.adopted) {
    const result = await tryLogins(
      plan,
      planned,
      choice.history,
      credentialsOf(settings, choice.adopted),
    )
    if (result.isAccepted || last === undefined) return result
  }
  return tryLogins(plan, planned, choice.history, credentialsOf(settings, last))
}

async function tryLogins(
  { family: { settings }, guard }: LeasedPlan,
  planned: RegionPlan,
  history: History,
  credentials: readonly Credential[],
): Promise<PublishedCredentials> {
  // In a stopped Region, an unfinished change has probably replaced a password that lockstep knows.
  // Don't try that password, because a failed login counts toward locking the user.
  const toTry = credentials.filter(
    (credential) => !isStopped(planned) || !isKnownCredential(history, credential),
  )
  const results = []
  for (const cluster of planned.clusters) {
    for (const credential of toTry)
      results.push({ cluster, credential, ...(await guard.tryPassword(cluster, credential)) })
  }
  const isAccepted = hasAllCredentials(settings, toTry) && results.every((one) => one.isAccepted)
  return { credentials, isAccepted, results }
}

/**
 * Adds the passwords that a Region had before lockstep, if they differ from the other Regions', so
 * that its stage can be undone. A password that a person has set since then isn't added: it would
 * count as known, and a rollback would replace it without asking.
 */
function withOwnPasswords(
  { family: { settings, clock } }: LeasedPlan,
  { region, clusters }: RegionPlan,
  { credentials, isAccepted }: PublishedCredentials,
  history: History,
): History {
  if (!isAccepted || clusters.length === 0 || generationWith(history, credentials)) return history
  if (driftedCredentials(settings, region, history).length > 0) return history
  return withGeneration(history, newGeneration(credentials, 'given', clock.now()))
}

function goalOf(
  plan: LeasedPlan,
  planned: RegionPlan,
  generation: Generation,
  published: PublishedCredentials,
  choice: ConfirmedChoice,
): RegionGoal {
  const { region, clusters, listings } = planned
  const { settings } = plan.family
  const { kind } = plan
  const before = region.state.document
  const credentials = credentialsOf(settings, generation)
  // Without a secret, applications get an adopted password only through the hooks. So they must
  // stop and restart even if the HSMs have that password already.
  const delivered = publishedCredentials(settings, region)
  const tried = published.isAccepted ? { ...planned, probe: 'accepted' as const } : planned
  const mayHaveAnother = delivered.length > 0 || !published.isAccepted
  const needsDelivery = mayHaveAnother && losesService(plan, tried, delivered, credentials)
  const downtime = chooseDowntime(kind, {
    losesService: needsDelivery || losesService(plan, tried, published.credentials, credentials),
    hasStopHook: Boolean(settings.hooks['before-change']),
  })
  // A login can replace a write only if the utility addresses single HSMs. A login on a whole
  // cluster doesn't show that each of its HSMs has the password.
  const trusted =
    capabilitiesOf(plan.sessions.client.utility).target === 'HSM' ? published.results : []
  return {
    region,
    clusters,
    listings,
    generation,
    credentials,
    changingKind: changingKindOf(before, storedHistory(plan), choice.history),
    published: published.credentials,
    publishedId: publishedGenerationId(plan, planned, published, choice),
    before,
    wasRefusing: published.results.some(({ accepted }) => accepted.length === 0),
    inactiveToSet: inactiveToSet(plan, kind, planned, credentials),
    stops: downtime !== 'none',
    accepted: [...acceptedByWholeClusters(published), ...choice.confirmed],
    needsOnlyLogin: (target, credential) =>
      trusted.some(
        (result) =>
          includesCredential([result.credential], credential) &&
          result.accepted.some(({ id }) => id === target.id),
      ),
  }
}

function acceptedByWholeClusters({ results }: PublishedCredentials): ConfirmedCredential[] {
  return results
    .filter(({ isAccepted, cluster }) => isAccepted && cluster.coversAllHsms)
    .map(({ cluster, credential }) => ({ ...credential, clusterId: cluster.clusterId }))
}

/**
 * Returns the ID of the generation that a Region's applications have. That differs from the state's
 * `lastPublished` before a first adoption, and after a person has changed their password.
 */
function publishedGenerationId(
  { family: { settings } }: LeasedPlan,
  { region, clusters }: RegionPlan,
  { credentials, isAccepted }: PublishedCredentials,
  { history, adopted }: DesiredPasswords,
): string | null {
  const { lastPublished } = region.state.document
  const isRecorded = includesCredentials(
    credentialsOf(settings, generationById(history, lastPublished)),
    credentials,
  )
  if (isRecorded || !isAccepted) return lastPublished
  const generation = generationWith(history, credentials)
  // A cold Region has no HSM to confirm the password in its secret. A failover sets `lastPublished`, so
  // the secret alone must not be able to change `lastPublished`.
  if (clusters.length === 0 && generation?.id !== adopted?.id) return lastPublished
  return generation?.id ?? lastPublished
}
