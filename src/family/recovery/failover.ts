import { allSettled } from '../../common/all-settled.js'
import { LockstepError } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import { makePrimary } from '../../dr/make-primary.js'
import type { RecoveryPlan, RecoveryResult } from '../../dr/result.js'
import { check, checkInRun } from '../actions/check.js'
import { lostIn } from '../actions/lost.js'
import type { Context, RecoveryPorts } from '../services/services.js'
import { recoveryContext } from './context.js'
import {
  type ChosenSecret,
  giveUp,
  lookAtStores,
  Obstacles,
  type Prepared,
  planMove,
  prepare,
  runningRegions,
  troubleIn,
} from './prepare.js'
import { type RecoveryOptions, Tasks } from './tasks.js'

/** What holds for one failover. */
export interface FailoverOptions extends RecoveryOptions {
  /** The Regions to do without. Those of an earlier failover stay lost until the failback. */
  readonly lost: readonly RegionName[]
}

/**
 * Makes the family work without some Regions.
 * @throws {LockstepError} what is in the way, before anything has changed
 */
export const failover = async (
  outer: Context,
  options: FailoverOptions,
): Promise<RecoveryResult> => {
  const context = recoveryContext(outer)
  const { settings, services } = context
  if (options.lost.length === 0)
    throw new LockstepError({ code: 'FLAG_MISSING', reason: 'settings', settings: ['lost'] })
  giveUp(context, options.lost)
  const stores = await lookAtStores(context, options)
  const lost = giveUp(context, lostIn(stores.notes, settings))

  const obstacles = new Obstacles()
  const prepared = await prepare(context, stores.secrets, options, obstacles)
  obstacles.stop()

  const plan = planOf(prepared, lost, options.skip ?? [])
  const { skip } = plan
  const tasks = new Tasks(context, plan, options, { beforeQuietWait: checkOnce(context) })
  const move = async ({ copies, from }: ChosenSecret) => {
    await makePrimary(copies, from, lost, services)
    await tasks.link(copies, { primary: from, without: lost })
  }
  return tasks.run(stores, {
    primary: () =>
      allSettled([...prepared.secrets.map(move), tasks.writeNotes(stores.document, lost)]),
    rotation: () => tasks.endRotation(skip),
    repair: async () => {
      // A host that is only cut off may have begun one since the plan.
      await tasks.endRotation(skip)
      await tasks.repair(skip)
    },
  })
}

const planOf = (
  prepared: Prepared,
  lost: readonly RegionName[],
  asked: readonly string[],
): RecoveryPlan => {
  const { secrets, rotation, before } = prepared
  const avoiding = [...asked, ...placesInTrouble(prepared, lost, asked)]
  // If no other cluster runs, the run itself says which HSM to skip, or what to wait for.
  const skip = runningRegions(before, avoiding).length > 0 ? avoiding : asked
  const repairs = runningRegions(before, skip)
  return {
    action: 'failover',
    lost,
    returning: [],
    secrets: secrets.map((secret) => planMove(secret, secret.from, lost)),
    rotation,
    repairs,
    skip,
    tasks: [
      'primary',
      ...(rotation ? (['rotation'] as const) : []),
      ...(repairs.length > 0 ? (['repair'] as const) : []),
      'check',
    ],
    before,
  }
}

/** The clusters and Regions that would keep a rollback or a repair from ending in the others. */
const placesInTrouble = (
  { secrets, before }: Prepared,
  lost: readonly RegionName[],
  asked: readonly string[],
): readonly string[] => {
  const clusters = troubleIn(before)
    .filter(({ where }) => !where.hsmIds.some((hsmId) => asked.includes(hsmId)))
    .map(({ where }) => where.clusterId)
  const regions = secrets
    .flatMap(({ sightings }) => sightings.filter(({ kind }) => kind === 'silent'))
    .map(({ region }) => region)
    .filter(
      (region) => !lost.includes(region) && before.regions.some((one) => one.region === region),
    )
  return [...new Set([...regions, ...clusters])]
}

/** Applications needn't wait minutes to learn that they can log in. */
const checkOnce = (context: Context): NonNullable<RecoveryPorts['beforeQuietWait']> => {
  let hasChecked = false
  return async (until, waiting) => {
    if (hasChecked) return
    hasChecked = true
    const seen = await (waiting ? checkInRun(context) : check(context, {}))
    const isUnconfirmed = waiting !== undefined && !waiting.ofAdmin
    if (context.host.signal?.aborted) return
    context.host.emit?.({ type: 'early-check', check: seen, until, isUnconfirmed })
  }
}
