import { accountOf } from '../../aws/caller.js'
import { userKey } from '../../common/hsm-user.js'
import type { ClusterId, RegionName } from '../../common/ids.js'
import { cutShort } from '../../common/text.js'
import { describeNeeds } from '../../hsm/approvals/needs.js'
import { lacksUser } from '../../hsm/listed-users.js'
import { formatWhere, whereOf } from '../../hsm/target.js'
import { historyOf, readableRegions, servedLogins } from '../../regions/region.js'
import { emptySlots } from '../../regions/slots.js'
import { stagesOf } from '../../regions/targets.js'
import { ifRunning } from '../../state/document.js'
import { generationWith, isKnown } from '../../state/history.js'
import type { PlanSummary, RegionSummary, StageSummary } from '../change.js'
import { bakeTimeOf, failoverRollback, mustStop, unfinishedAdmins } from './intent.js'
import type { Plan } from './plan.js'

/** Says what a plan would do, without its passwords. */
export async function summarizePlan(plan: Plan): Promise<PlanSummary> {
  const { family, request, regions, obstacle } = plan
  const { settings, clock } = family
  const [first] = readableRegions(plan.survey)
  const logins = [plan, ...regions].flatMap(({ expected }) => expected)
  const users = logins.length > 0 ? logins.map(({ user }) => user) : settings.users
  const holders = regions.flatMap(
    ({ region }) => ifRunning(region.state.document.lease, clock.now())?.holder ?? [],
  )
  return {
    family: settings.name,
    action: request.action,
    ofAdmins: settings.ofAdmins ?? false,
    simulated: first !== undefined && (await family.aws.isSimulated(family.placeOf(first.name))),
    utility: plan.sessions.client.utility,
    users: [...new Set(users.map(userKey))],
    password: describePassword(plan),
    regions: settings.regions.map((name) => summarizeRegion(plan, name)),
    stages: obstacle ? [] : summarizeStages(plan),
    bakeTimeMs: bakeTimeOf(settings, request),
    pauseBefore: request.pauseBefore ?? null,
    notes: obstacle
      ? []
      : [...notesOnRollback(plan), ...notesOnRegions(plan), ...notesOnSigners(plan)],
    takesOver: [...new Set(holders)],
    obstacle,
  }
}

function describePassword({ request, survey, expected }: Plan): PlanSummary['password'] {
  if (request.action === 'rotate') return 'new'
  if (request.action === 'failover') return 'served'
  const generation = generationWith(historyOf(readableRegions(survey)), expected)
  return generation && expected.length > 0 ? { createdAt: generation.createdAt } : 'current'
}

function summarizeRegion(plan: Plan, name: RegionName): RegionSummary {
  const planned = plan.regions.find(({ region }) => region.name === name)
  if (planned === undefined) {
    const obstacle = plan.obstacles.get(name) ?? null
    const state = obstacle ? 'unknown' : 'skipped'
    return { region: name, state, account: null, stops: false, publishes: [], obstacle }
  }
  const { settings } = plan.family
  const { region, clusters, callerArn, expected } = planned
  const outdated = region.secrets.filter((secret) => !secret.servesOneOf(expected))
  return {
    region: name,
    state: clusters.length > 0 ? 'running' : 'cold',
    account: accountOf(callerArn),
    stops: !settings.ofAdmins && mustStop(planned, servedLogins(settings, region), expected),
    publishes: plan.expected.length > 0 ? outdated.map(({ secret }) => secret.name) : [],
    obstacle: null,
  }
}

function summarizeStages(plan: Plan): StageSummary[] {
  const changed = plan.regions.filter(({ expected }) => expected.length > 0)
  const clusters = changed.flatMap((region) => region.clusters)
  const stages = stagesOf(plan.family.settings, clusters)
  return (['source', 'canary', 'rollout'] as const).flatMap((stage) =>
    stages[stage].map(({ cluster: { region, clusterId }, targets }) => ({
      stage,
      region,
      clusterId,
      hsmIds: targets.flatMap((target) => whereOf(target).hsmIds),
      command: usualCommand(plan, stage, clusterId),
    })),
  )
}

function usualCommand(plan: Plan, stage: StageSummary['stage'], clusterId: ClusterId): string {
  if (plan.sessions.client.utility === 'cloudhsm-cli') return 'user change-password'
  if (stage === 'source' || plan.family.settings.ofAdmins) return 'changePswd'
  const needs = plan.regions
    .flatMap(({ listings }) => listings)
    .filter(({ target }) => target.clusterId === clusterId)
    .flatMap((listing) => listing.needs)
  return needs.some(({ kind }) => kind === 'quorum') ? 'changePswd' : 'syncUser'
}

function notesOnRollback({ family: { settings }, request, survey, current }: Plan): string[] {
  const regions = readableRegions(survey)
  if (request.action === 'failover' && failoverRollback(settings, regions))
    return ['This rolls the unfinished rotation back.']
  if (settings.ofAdmins) {
    return unfinishedAdmins(settings, regions)
      ? ['This finishes an earlier run, with the passwords that it has generated.']
      : ['There is no rollback. If it stops, run it again.']
  }
  if (request.action !== 'rotate') return []
  if (emptySlots(settings, current).length > 0)
    return [
      "There is no rollback, because the current password isn't known. To have one, add --current-password prompt.",
    ]
  const history = historyOf(regions)
  if (current.every((login) => isKnown(history, login))) return []
  return ['If the source accepts the current password, lockstep keeps it for a rollback.']
}

function notesOnSigners({ regions }: Plan): string[] {
  const needs = regions.flatMap(({ listings }) => listings).flatMap((listing) => listing.needs)
  return describeNeeds(needs, Math.max(...regions.map(({ expected }) => expected.length)))
}

function notesOnRegions({ family, regions }: Plan): string[] {
  const notes: string[] = []
  for (const { region, clusters, listings, expected } of regions) {
    if (region.state.damage) notes.push(`The damaged state in ${region.name} is replaced.`)
    for (const secret of region.secrets) {
      const outside = secret.describeOutsideReplicas(family.settings)
      if (outside) notes.push(`${outside}.`)
    }
    for (const { clusterId } of clusters.filter(({ isWhole }) => !isWhole))
      notes.push(`${clusterId} has a skipped HSM, so logins may fail there until a repair.`)
    for (const { user } of expected) {
      const lacking = listings.filter(({ users }) => lacksUser(users, user))
      const where = cutShort(lacking.map(({ target }) => formatWhere(whereOf(target))))
      const keys = user.type === 'CU' ? ' That gives it no keys.' : ''
      if (lacking.length > 0) notes.push(`${userKey(user)} is created on ${where}.${keys}`)
    }
  }
  return notes
}
