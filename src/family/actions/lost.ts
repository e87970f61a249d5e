import type { ClusterRef } from '../../clusters/cluster.js'
import { isSurvivable, LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { RegionName } from '../../common/ids.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import type { Note } from '../../store/note.js'
import type { Store } from '../../store/store.js'
import { clustersOf, declaredIn, regionsUsedBy, scheduleOf } from '../members.js'
import type { Context } from '../services/services.js'
import type { Settings } from '../settings.js'

// What every action does between a failover and its failback.

/**
 * Reads which Regions are lost, and says so. From then on, the action does without them.
 * @param secrets by default, those of the settings
 */
export const learnLost = async (
  { settings, services, notify, recovery }: Context,
  store: Store,
  secrets: readonly UserKey[] = secretsOf(scheduleOf(settings)),
): Promise<readonly RegionName[]> => {
  if (recovery !== undefined || services.lost.size > 0) return [...services.lost]
  const states = await Promise.all(secrets.map((secret) => store.readState(secret)))
  const notes = states.flatMap((state) => (state?.note?.lost.length ? [state.note] : []))
  const lost = lostIn(notes, settings)
  for (const region of lost) services.lost.add(region)
  if (notes[0] && lost.length > 0) notify({ code: 'FAILED_OVER', lost, at: notes[0].at })
  return lost
}

/**
 * The Regions that any of these notes calls lost, since a run can be killed between two secrets. One
 * that has left the family no longer counts.
 */
export const lostIn = (
  notes: readonly (Note | null | undefined)[],
  settings: Settings,
): readonly RegionName[] => {
  const all = [...new Set(notes.flatMap((note) => note?.lost ?? []))]
  if (settings.source === undefined) return all
  const own = [settings, declaredIn(settings)].flatMap(regionsUsedBy)
  return all.filter((region) => own.includes(region))
}

/**
 * Like `learnLost`, for an action that needs no store. If it can't read one without asking, it
 * takes no Region for lost.
 * @returns the store, if it has said that a Region is lost
 */
export const learnLostIfStored = async (context: Context): Promise<Store | null> => {
  const { settings, services } = context
  const schedule = scheduleOf(settings.name === undefined ? settings : declaredIn(settings))
  if (settings.store === undefined || schedule.users.length === 0 || services.lost.size > 0)
    return null
  try {
    const quietly = { mayCreate: false, mayPrompt: false, isOptional: true, reportsClaims: true }
    const store = await services.openStore({ ...schedule, ...quietly, onlyReads: true })
    return (await learnLost(context, store, secretsOf(schedule))).length > 0 ? store : null
  } catch (error) {
    if (!isSurvivable(error)) throw error
    return null
  }
}

/** @throws {LockstepError} `REGION_LOST` if the action has learned that a Region is */
export const refuseWhileLost = ({ services: { lost } }: Context): void => {
  if (lost.size > 0) throw new LockstepError({ code: 'REGION_LOST', lost: [...lost] })
}

type InRegion = Pick<ClusterRef, 'region'>

/** Whether the action does without a cluster's Region. */
export const isLost = ({ services }: Context, { region }: InRegion): boolean =>
  region !== undefined && services.lost.has(region)

/**
 * The clusters outside the lost Regions.
 * @throws {LockstepError} `REGION_LOST` if all are lost
 */
export const withoutLost = <Cluster extends InRegion>(
  context: Context,
  clusters: readonly Cluster[],
): readonly Cluster[] => {
  const left = clusters.filter((cluster) => !isLost(context, cluster))
  if (left.length === 0) refuseWhileLost(context)
  return left
}

/** Adds the lost Regions of these clusters to what a run skips. */
export const skipLost = (
  context: Context,
  skip: readonly string[] = [],
  clusters: readonly InRegion[] = clustersOf(context.settings),
): readonly string[] => {
  const lost = clusters.filter((cluster) => isLost(context, cluster))
  return [...new Set([...skip, ...lost.flatMap(({ region }) => region ?? [])])]
}

/** Applications in a lost Region stay stopped until the failback has given them their secret. */
export const hooksWithoutLost = (
  context: Context,
  hooks: RotationPorts['hooks'],
): RotationPorts['hooks'] => hooksStarting(hooks, (region) => !isLost(context, { region }))

/** Hooks that start applications only in some Regions. */
export const hooksStarting = (
  hooks: RotationPorts['hooks'],
  mayStart: (region: RegionName, record: PendingRecord) => boolean,
): RotationPorts['hooks'] => {
  const start = hooks['after-change']
  if (start === undefined) return hooks
  return {
    ...hooks,
    'after-change': (record, on, outcome) =>
      start(
        record,
        on.filter(({ region }) => mayStart(region, record)),
        outcome,
      ),
  }
}
