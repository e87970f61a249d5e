import { allSettled } from '../../common/all-settled.js'
import { LockstepError, stopAt } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { override } from '../../common/override.js'
import type { Problem } from '../../common/problems/problem.js'
import { findNewer } from '../../dr/choose-primary.js'
import { unlinked } from '../../dr/link-copies.js'
import { bringHome, makePrimary } from '../../dr/make-primary.js'
import type { RecoveryPlan, RecoveryResult, SecretPlan, TaskName } from '../../dr/recovery.js'
import { secretsOf, userOf } from '../../rotation/record/alternate.js'
import { changeState, labeledPasswords, usersIn } from '../../rotation/record/behind.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { copiesAmong, isDetached } from '../../store/sightings.js'
import { hooksStarting, lostIn } from '../actions/lost.js'
import { openForChange } from '../actions/rotate.js'
import { clustersOf, regionsUsedBy, scheduleOf } from '../members.js'
import type { Context, RotationServices } from '../services/services.js'
import {
  type ChosenSecret,
  lookAtStores,
  Obstacles,
  runningRegions,
  type SeenSecret,
  type Surveyed,
  survey,
  troubleIn,
} from './survey.js'
import { type RecoveryOptions, recoveryContext, Tasks } from './tasks.js'

/** What holds for one failback. It skips nothing. */
export type FailbackOptions = Omit<RecoveryOptions, 'skip'>

/**
 * Takes the lost Regions back, and makes the home secrets the primaries again. It also ends what a
 * promotion by hand has left.
 * @throws {LockstepError} what is in the way, before anything has changed
 */
export const failback = async (
  outer: Context,
  options: FailbackOptions,
): Promise<RecoveryResult> => {
  const context = recoveryContext(outer)
  const { settings, services } = context
  const stores = await lookAtStores(context, options)
  requireAllCopies(stores.secrets)
  const lost = lostIn(stores.notes, settings)

  const obstacles = new Obstacles()
  const surveyed = await survey(context, stores.secrets, options, obstacles)
  const plan = await makePlan(context, surveyed, lost)
  const { regions: returning } = plan
  for (const problem of troubleIn(surveyed.before)) {
    if (returning.includes(problem.where.region))
      obstacles.all.push(notBack(problem.where.region, problem))
  }
  obstacles.stop()

  const { secrets } = surveyed
  const afterVerify = async (record: PendingRecord) => {
    const repaired = returning.filter((region) => hasRepaired(record, region))
    if (repaired.length === 0) return
    const own = secrets.filter(({ user }) => record.users.includes(user))
    await allSettled(own.map((secret) => serveIn(tasks, secret, repaired)))
  }
  // Until then, their applications would log in with an outdated password, and lock the user.
  const hooks: RotationServices['hooks'] = (...use) =>
    hooksStarting(
      services.hooks(...use),
      (region, record) => !returning.includes(region) || hasRepaired(record, region),
    )
  const guarded = { ...context, services: override(services, { hooks }) }
  const tasks = new Tasks(guarded, plan, options, { afterVerify })
  // A forged note may call every cluster lost. It's cleared first, so that a rotation can help if
  // the repair stops.
  const leavesNothing = clustersOf(settings).every(({ region }) => region && lost.includes(region))
  const stillLost = leavesNothing ? [] : lost
  // No run can write a secret that has two primaries.
  const settle = async () => {
    await allSettled(
      secrets.map(({ copies, from }) => makePrimary(copies, from, stillLost, services)),
    )
    if (leavesNothing) await tasks.writeNotes(stores.document, [])
  }
  const move = async ({ copies, from }: ChosenSecret) => {
    await bringHome(copies, from, services)
    await tasks.link(copies, { primary: copies.home, without: [] })
  }
  return tasks.run({
    rotation: async () => {
      await settle()
      await (plan.rotation?.repair
        ? tasks.endRotation([])
        : whileLost(context, returning, () => tasks.endRotation([])))
    },
    repair: async () => {
      await settle()
      await repairReturning(tasks, plan)
    },
    primary: async () => {
      await allSettled(secrets.map(move))
      await tasks.writeNotes(stores.document, [])
    },
  })
}

const notBack = (region: RegionName, cause: Problem | null): Problem => ({
  code: 'REGION_NOT_BACK',
  region,
  cause,
})

/** A copy that can't be read may have the only password. */
const requireAllCopies = (secrets: readonly SeenSecret[]): void => {
  for (const { copies, sightings } of secrets) {
    for (const seen of sightings) {
      if (seen.kind === 'silent') throw new LockstepError(notBack(seen.region, seen.problem))
    }
    const [first, second] = copiesAmong(sightings)
    // A new secret of that name has none of the history, and would overwrite those that have.
    const isReplaced =
      second === undefined && sightings.some((seen) => seen.kind === 'unrelated' && seen.hasNote)
    if (first?.region !== copies.home || isReplaced)
      throw new LockstepError({ code: 'HOME_SECRET_GONE', name: copies.name, region: copies.home })
  }
}

const makePlan = async (
  { settings }: Context,
  surveyed: Surveyed,
  lost: readonly RegionName[],
): Promise<RecoveryPlan> => {
  const { secrets, before } = surveyed
  const outdated = secrets.filter(({ isOfAdmin }) => !isOfAdmin).flatMap(outdatedRegions)
  const regions = regionsUsedBy(settings).filter((region) =>
    [...lost, ...outdated].includes(region),
  )
  const rotation = regions.length > 0 ? surveyed.rotation : null
  const plans = await Promise.all(secrets.map(planForSecret))
  const tasks: TaskName[] = []
  if (rotation !== null) tasks.push('rotation')
  if (regions.length > 0) tasks.push('repair')
  if (
    regions.length > 0 ||
    plans.some(({ from, primary, replaces }) => from !== primary || replaces.length > 0)
  )
    tasks.push('primary')
  return {
    action: 'failback',
    regions,
    secrets: plans,
    rotation,
    repairs: regions,
    skip: [],
    tasks: [...tasks, 'check'],
    before,
  }
}

/** Their applications read another version than the primary's, and their clusters may have that. */
const outdatedRegions = ({ sightings, from }: ChosenSecret): readonly RegionName[] => {
  const copies = copiesAmong(sightings)
  const { currentId } = copies.find(({ region }) => region === from) ?? {}
  return copies
    .filter((copy) => isDetached(copy, from) && copy.currentId !== currentId)
    .map(({ region }) => region)
}

const planForSecret = async ({
  copies,
  sightings,
  from,
  isOfAdmin,
}: ChosenSecret): Promise<SecretPlan> => ({
  name: copies.name,
  from,
  primary: copies.home,
  promotes: copiesAmong(sightings)[0]?.follows !== null,
  // An admin's password changes only once every Region has it.
  newerIn: isOfAdmin ? [] : await findNewer(copies, sightings, from),
  isUnproven: false,
  replaces: unlinked(copies, sightings, copies.home).map(({ region }) => region),
})

/** Runs an action as it would run before the failback. */
const whileLost = async (
  { services }: Context,
  regions: readonly RegionName[],
  action: () => Promise<unknown>,
) => {
  for (const region of regions) services.lost.add(region)
  await action().finally(() => services.lost.clear())
}

/** @throws {LockstepError} `REGION_NOT_BACK` unless their running clusters are verified */
const repairReturning = async (
  tasks: Tasks,
  { regions: returning, before }: RecoveryPlan,
): Promise<void> => {
  const { context } = tasks
  const schedule = scheduleOf(context.settings)
  const store = await openForChange(context)
  const labels = await Promise.all(secretsOf(schedule).map((secret) => store.read(secret)))
  // A password that a person has set meanwhile counts if the clusters that were running accept it.
  if (
    labels.some(({ claim }) => claim !== undefined) &&
    runningRegions(before, returning).length > 0
  )
    await whileLost(context, returning, () => tasks.repair([]))

  await markBehind(context, returning)
  const summary = await tasks.repair([])
  stopAt(
    returning
      .filter((region) => skipsRunningCluster(summary, region))
      .map((region) => notBack(region, null)),
  )
}

/**
 * A host that was cut off may have changed these clusters, or stopped their applications. For a
 * cluster that is behind, a repair tries no login first, and runs both hooks.
 */
const markBehind = async (context: Context, regions: readonly RegionName[]): Promise<void> => {
  const { settings, services } = context
  const schedule = scheduleOf(settings)
  const store = await openForChange(context)
  const clusters = clustersOf(settings).filter(({ region }) => region && regions.includes(region))
  const ports = { store, uuid: services.uuid, clock: services.clock }
  await allSettled(
    secretsOf(schedule).map(async (secret) => {
      const labels = await store.read(secret)
      const sharing = usersIn(schedule, secret)
      const user = userOf(sharing, labels.current)
      const known = labeledPasswords(labels, sharing, user)
      await changeState(ports, schedule, secret, {
        change: (rows) => {
          for (const { clusterId } of clusters) rows.keep(clusterId, user, known, { last: [null] })
        },
        guard: async () => undefined,
      })
    }),
  )
}

/** Whether a run that is ending has verified the current password on a Region's running clusters. */
const hasRepaired = (record: PendingRecord, region: RegionName): boolean =>
  record.repair && record.direction === 'forward' && !skipsRunningCluster(record, region)

const skipsRunningCluster = (
  {
    clusters,
    skipped,
  }: Pick<PendingRecord, 'skipped'> & {
    readonly clusters: readonly { clusterId: string; region: string }[]
  },
  region: RegionName,
): boolean =>
  skipped
    .filter(({ because }) => because?.reason !== 'cold')
    .some(({ clusterId }) =>
      clusters.some((one) => one.clusterId === clusterId && one.region === region),
    )

/** Gives the applications of these Regions the password that their clusters have just accepted. */
const serveIn = async (
  tasks: Tasks,
  secret: ChosenSecret,
  regions: readonly RegionName[],
): Promise<void> => {
  const { copies, sightings, from } = secret
  const isHomeOnItsOwn = from !== copies.home && copiesAmong(sightings)[0]?.follows === null
  if (isHomeOnItsOwn && regions.includes(copies.home)) await copies.copyVersions(from, copies.home)
  const without = sightings
    .map(({ region }) => region)
    .filter((region) => !regions.includes(region))
  const problems = await tasks.tryToLink(copies, { primary: from, without })
  if (problems.length === 0) return
  // The hook must not start applications that would read another password, and lock the user.
  const outdated = outdatedRegions({ ...secret, sightings: await copies.look() })
  if (outdated.some((region) => regions.includes(region))) stopAt(problems)
}
