import { allSettled } from '../../common/all-settled.js'
import { hasCode, LockstepError, stopAt } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { override } from '../../common/override.js'
import type { Problem } from '../../common/problems/problem.js'
import { findNewer } from '../../dr/choose-primary.js'
import { makePrimary, movePrimary } from '../../dr/make-primary.js'
import type { RecoveryPlan, RecoveryResult, SecretPlan, TaskName } from '../../dr/result.js'
import type { Summary } from '../../rotation/history/summary.js'
import { secretsOf, userOf } from '../../rotation/record/alternate.js'
import { changeState, labeledPasswords, usersIn } from '../../rotation/record/behind.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { copiesAmong, isDetached } from '../../store/sightings.js'
import { hooksStarting, lostIn } from '../actions/lost.js'
import { openForChange } from '../actions/rotate.js'
import { clustersOf, regionsUsedBy, scheduleOf } from '../members.js'
import type { Context, RotationServices } from '../services/services.js'
import type { Settings } from '../settings.js'
import { recoveryContext } from './context.js'
import {
  type ChosenSecret,
  giveUp,
  leavesNoCluster,
  lookAtStores,
  Obstacles,
  type Prepared,
  planMove,
  prepare,
  requireSameChoice,
  runningRegions,
  type SeenSecret,
  type SeenStores,
  troubleIn,
} from './prepare.js'
import { type RecoveryOptions, Tasks } from './tasks.js'

/** What holds for one failback. It skips no HSM. */
export interface FailbackOptions extends Omit<RecoveryOptions, 'skip'> {
  /** The Regions that are lost afterward, whether or not they are now. By default, none. */
  readonly lost?: readonly RegionName[] | undefined
}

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
  const lost = giveUp(context, options.lost ?? [])
  const stores = await lookAtStores(context, options)
  const noted = lostEarlier(stores, settings, lost)
  const obstacles = new Obstacles()
  obstacles.all.push(...findSilent(stores.secrets, lost, noted))
  obstacles.stop()
  for (const secret of stores.secrets) requireHome(secret, lost)

  const prepared = await prepare(context, stores.secrets, options, obstacles)
  const plan = await makePlan(context, prepared, lost, noted)
  const { returning } = plan
  for (const problem of troubleIn(prepared.before)) {
    if (returning.includes(problem.where.region))
      obstacles.all.push(notBack(problem.where.region, problem, returning))
  }
  obstacles.stop()

  const { secrets } = prepared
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
  // This also leaves each secret with one primary. No run can write one that has two.
  const note = async (regions: readonly RegionName[]) => {
    await allSettled(secrets.map((secret) => requireSameChoice(secret, lost)))
    await allSettled(
      secrets.map(({ copies, from }) => makePrimary(copies, from, regions, services)),
    )
    await tasks.writeNotes(stores.document, regions)
  }
  const isPrimaryLost = secrets.some(({ from }) => lost.includes(from))
  const lostMeanwhile = [...noted, ...lost]
  // If a run stops, a rotation may have to help, and that needs a cluster that isn't lost.
  const needsCluster = leavesNoCluster(settings, lostMeanwhile) && !isPrimaryLost
  const move = async (secret: ChosenSecret) => {
    const { copies, from } = secret
    const primary = primaryAfter(secret, lost)
    await requireSameChoice(secret, lost)
    await movePrimary(copies, { from, to: primary }, lost, services)
    await tasks.link(copies, { primary, without: lost })
  }
  return tasks.run(stores, {
    rotation: async () => {
      await note(lostMeanwhile)
      if (plan.rotation?.command === 'resume' && !plan.rotation.repair) {
        // Otherwise its hook would start applications whose copy still follows a lost primary.
        const without = [...lost, ...returning]
        await allSettled(
          secrets.map(({ copies, from }) => tasks.tryToLink(copies, { primary: from, without })),
        )
      }
      try {
        await whileLost(context, plan.rotation?.repair ? [] : returning, () =>
          tasks.endRotation([]),
        )
      } catch (error) {
        // Only a new rotation gets past these.
        if (needsCluster && hasCode(error, 'STORED_PASSWORD_INVALID', 'PASSWORD_NOT_IN_STORE')) {
          await markBehind(context, returning)
          await note(lost)
        }
        throw error
      }
    },
    repair: async () => {
      await note(lostMeanwhile)
      await testClaims(tasks, plan)
      await markBehind(context, returning)
      if (needsCluster) await note(lost)
      requireRepaired(await tasks.repair([]), returning)
    },
    primary: async () => {
      await allSettled(secrets.map(move))
      await tasks.writeNotes(stores.document, lost)
    },
  })
}

const notBack = (
  region: RegionName,
  cause: Problem | null,
  returning: readonly RegionName[],
): Problem => ({
  code: 'REGION_NOT_BACK',
  region,
  cause,
  others: returning.filter((other) => other !== region),
})

/** The Regions that a failover has given up, except those that stay lost. */
const lostEarlier = (
  { notes, secrets }: SeenStores,
  settings: Settings,
  lost: readonly RegionName[],
): readonly RegionName[] => {
  const noted = lostIn(notes, settings)
  if (noted.length > 0 || lost.length === 0) return noted.filter((region) => !lost.includes(region))
  // An old primary never gets the note, and all other copies may be lost by now.
  const alone = secrets.filter(({ copies, sightings }) =>
    copiesAmong(sightings).every(({ region }) => region === copies.home),
  )
  return [...new Set(alone.map(({ copies }) => copies.home))].filter((home) => !lost.includes(home))
}

/** A copy that can't be read may have the only password, so only a person can give it up. */
const findSilent = (
  secrets: readonly SeenSecret[],
  lost: readonly RegionName[],
  returning: readonly RegionName[],
): readonly Problem[] => {
  const causes = new Map<RegionName, Problem>()
  for (const seen of secrets.flatMap(({ sightings }) => sightings)) {
    if (seen.kind === 'silent' && !lost.includes(seen.region)) causes.set(seen.region, seen.problem)
  }
  const answering = returning.filter((region) => !causes.has(region))
  return [...causes].map(([region, cause]) => notBack(region, cause, answering))
}

/** @throws {LockstepError} `HOME_SECRET_GONE`, `SECRET_AMBIGUOUS` */
const requireHome = (
  { copies: { name, home }, sightings }: SeenSecret,
  lost: readonly RegionName[],
): void => {
  if (lost.includes(home)) return
  const [first, second] = copiesAmong(sightings)
  if (first?.region !== home) throw new LockstepError({ code: 'HOME_SECRET_GONE', name, home })
  // Either home has a new secret without the history, or the failover has taken a stranger's.
  const other = sightings.find((seen) => seen.kind === 'unrelated' && seen.hasNote)
  if (second === undefined && other !== undefined)
    throw new LockstepError({ code: 'SECRET_AMBIGUOUS', name, regions: [home, other.region] })
}

/** @param noted the other Regions that a note calls lost */
const makePlan = async (
  { settings }: Context,
  prepared: Prepared,
  lost: readonly RegionName[],
  noted: readonly RegionName[],
): Promise<RecoveryPlan> => {
  const { secrets, before } = prepared
  const outdated = secrets.filter(({ isOfAdmin }) => !isOfAdmin).flatMap(outdatedRegions)
  const returning = regionsUsedBy(settings).filter(
    (region) => [...noted, ...outdated].includes(region) && !lost.includes(region),
  )
  // With a Region lost, a killed run may have taken the others back before their repair.
  const repairs = lost.length > 0 ? runningRegions(before, lost) : returning
  const isNeeded = returning.length > 0 || lost.length > 0
  const plans = await Promise.all(secrets.map((secret) => planForSecret(secret, lost)))
  const moves = plans.some(({ from, primary, replaces }) => from !== primary || replaces.length > 0)
  // After a promotion by hand, no note says that the open repair is a killed failback's.
  const rotation = isNeeded || (moves && prepared.rotation?.repair) ? prepared.rotation : null
  const tasks: TaskName[] = []
  if (rotation !== null) tasks.push('rotation')
  if (repairs.length > 0) tasks.push('repair')
  if (isNeeded || moves) tasks.push('primary')
  return {
    action: 'failback',
    lost,
    returning,
    secrets: plans,
    rotation,
    repairs,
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

const primaryAfter = ({ copies: { home }, from }: ChosenSecret, lost: readonly RegionName[]) =>
  lost.includes(home) ? from : home

const planForSecret = async (
  secret: ChosenSecret,
  lost: readonly RegionName[],
): Promise<SecretPlan> => {
  const { copies, sightings, from, isOfAdmin } = secret
  return {
    ...planMove(secret, primaryAfter(secret, lost), lost),
    // An admin's password changes only once every Region has it.
    newerIn: isOfAdmin ? [] : await findNewer(copies, sightings, from),
  }
}

/** Runs an action as it would run before the failback. */
const whileLost = async (
  { services }: Context,
  regions: readonly RegionName[],
  action: () => Promise<unknown>,
) => {
  for (const region of regions) services.lost.add(region)
  try {
    await action()
  } finally {
    for (const region of regions) services.lost.delete(region)
  }
}

/** A password that a person has set meanwhile counts if the clusters that were running accept it. */
const testClaims = async (tasks: Tasks, { returning, before }: RecoveryPlan): Promise<void> => {
  const { context } = tasks
  const store = await openForChange(context)
  const secrets = secretsOf(scheduleOf(context.settings))
  const labels = await Promise.all(secrets.map((secret) => store.read(secret)))
  const hasClaim = labels.some(({ claim }) => claim !== undefined)
  if (hasClaim && runningRegions(before, returning).length > 0)
    await whileLost(context, returning, () => tasks.repair([]))
}

/** @throws {LockstepError} `REGION_NOT_BACK` unless their running clusters are verified */
const requireRepaired = (summary: Summary, returning: readonly RegionName[]): void =>
  stopAt(
    returning
      .filter((region) => skipsRunningCluster(summary, region))
      .map((region) => notBack(region, null, returning)),
  )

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
  // Making a former primary a replica can take minutes, and applications are waiting.
  const onTheirOwn = copiesAmong(await copies.look())
    .filter(
      ({ region, follows }) => follows === null && region !== from && regions.includes(region),
    )
    .map(({ region }) => region)
  await allSettled(onTheirOwn.map((region) => copies.copyVersions(from, region)))
  const without = sightings
    .map(({ region }) => region)
    .filter((region) => !regions.includes(region) || onTheirOwn.includes(region))
  const problems = await tasks.tryToLink(copies, { primary: from, without })
  if (problems.length === 0) return
  // The hook must not start applications that would read another password, and lock the user.
  const outdated = outdatedRegions({ ...secret, sightings: await copies.look() })
  if (outdated.some((region) => regions.includes(region))) stopAt(problems)
}
