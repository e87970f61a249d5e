import type { Login } from '../../common/password.js'
import type { FamilySettings, Member } from '../../family/settings.js'
import { firstAdminLogin } from '../../regions/logins/admin-state.js'
import { historyOf, type Region } from '../../regions/region.js'
import { emptySlots, loginsOf } from '../../regions/slots.js'
import type { Generation } from '../../state/document.js'
import {
  type History,
  isKnown,
  mergeHistories,
  newGeneration,
  wantedGeneration,
  withDecision,
} from '../../state/history.js'
import { newLogins } from '../plan/choose-passwords.js'
import type { RegionPlan } from '../plan/plan.js'
import type { DecidedChange, DecisionContext, RegionGoal } from '../steps/decide.js'

/**
 * Does for the admins what `decide` does for the users. It finds an admin that can log in on each
 * cluster, and adopts that admin's password (adds it to the history). Like `decide`, it writes only
 * refusals to the state, so a mistyped password is never adopted.
 * @throws {LockstepError} `ADMIN_REFUSED`
 */
export async function decideAdmins(plan: DecisionContext): Promise<DecidedChange> {
  const { settings, clock } = plan.family
  const regions = plan.regions.map(({ region }) => region)
  const by = plan.regions[0]?.callerArn ?? ''
  const generation =
    unfinishedAdmins(settings, regions) ?? newGeneration(newLogins(settings, [], []), clock.now())
  const logins = loginsOf(settings, generation)

  let history = historyOf(regions)
  const goals: RegionGoal[] = []
  for (const planned of plan.regions) {
    const { region } = planned
    const before = region.state.document
    const accepted = []
    for (const member of settings.members.filter((one) => one.region === region.name)) {
      const login = await findLogin(plan, planned, member)
      accepted.push({ clusterId: member.clusterId, login })
    }
    // Keep the passwords in the admin's secrets too, because this run will overwrite them. A person
    // may have set one of them, and a cluster that is restored from a backup may need it.
    const published = region.secrets.flatMap((secret) => secret.login ?? [])
    for (const login of [...accepted.map((found) => found.login), ...published])
      history = withAdopted(history, login, by, Date.parse(generation.createdAt))
    goals.push({
      ...planned,
      generation,
      logins,
      served: [],
      servedId: before.serving,
      before,
      couldRun: false,
      stops: false,
      accepted,
      needsOnlyLogin: () => false,
    })
  }
  const decision = { kind: 'rotate', by, reason: plan.request.reason } as const
  return {
    history: withDecision(history, generation, decision, clock.now()),
    firstAdopted: undefined,
    goals,
    workingAtStart: [],
  }
}

/**
 * Returns an admin's login that works on a cluster. A cold cluster has no HSM to try it on. Its
 * login is returned untried, so that it's stored before `admin-password` changes.
 */
async function findLogin(
  { family, sessions, guard }: DecisionContext,
  { region, clusters }: RegionPlan,
  member: Member,
): Promise<Login> {
  const cluster = clusters.find(({ clusterId }) => clusterId === member.clusterId)
  if (cluster === undefined) return firstAdminLogin(family, member, region.state)
  const session = await sessions.get('admin', cluster.targets)
  const login = await guard.admins.logIn(session, cluster)
  await session.prepareWrites?.(cluster.targets[0])
  await session.logout()
  return login
}

/**
 * Adds a password to the history, unless it's there already. The very first password also gets a
 * decision, so that `password get --at` finds it.
 */
function withAdopted(history: History, login: Login, by: string, now: number): History {
  if (isKnown(history, login)) return history
  const adopted = newGeneration([login], now)
  if (history.decisions.length === 0)
    return withDecision(history, adopted, { kind: 'adopt', by }, now)
  return mergeHistories([history, { generations: [adopted], decisions: [] }])
}

/**
 * Returns the generation of an interrupted `rotate admin`, if any. The next run finishes setting it
 * instead of generating new passwords.
 */
export function unfinishedAdmins(
  settings: FamilySettings,
  regions: readonly Region[],
): Generation | undefined {
  const wanted = wantedGeneration(historyOf(regions))
  const isUnfinished = regions.some(({ state }) => state.document.changing)
  const hasBoth = emptySlots(settings, loginsOf(settings, wanted)).length === 0
  return isUnfinished && hasBoth ? wanted : undefined
}
