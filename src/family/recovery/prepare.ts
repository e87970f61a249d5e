import type { FamilyCheck } from '../../check/verdict.js'
import { isSkipped } from '../../clusters/choose-clusters.js'
import { hasCode, isSurvivable, LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { RegionName } from '../../common/ids.js'
import { override } from '../../common/override.js'
import type { Problem } from '../../common/problems/problem.js'
import { choosePrimary } from '../../dr/choose-primary.js'
import { unlinked } from '../../dr/link-copies.js'
import type { RecoveryPlan, SecretPlan } from '../../dr/result.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { findOpenRecords } from '../../rotation/record/record-store.js'
import { rollbackVerdict } from '../../rotation/record/rollback-verdict.js'
import { requireFit } from '../../rotation/record/scope.js'
import { compareNotes, type Note } from '../../store/note.js'
import { copiesAmong, highestNote, type Sighting } from '../../store/sightings.js'
import type { SecretCopies, Store } from '../../store/store.js'
import { check } from '../actions/check.js'
import { skipLost } from '../actions/lost.js'
import type { RepairOptions } from '../actions/repair.js'
import { readAdmins } from '../actions/run.js'
import { OF_ADMINS } from '../inputs/admin-store.js'
import {
  adminSecretsOf,
  clustersOf,
  regionsUsedBy,
  scheduleOf,
  scopeOf,
  userKeysIn,
} from '../members.js'
import type { Context, StoreUse } from '../services/services.js'
import type { Settings } from '../settings.js'

// What a recovery finds out before its question. It changes nothing.

/** A secret in Secrets Manager that lockstep writes. */
export interface SeenSecret {
  readonly user: UserKey
  /** Applications don't read those of the admins. */
  readonly isOfAdmin: boolean
  readonly copies: SecretCopies
  readonly sightings: readonly Sighting[]
}

/** The same with the Region whose copy has the passwords that count. */
export interface ChosenSecret extends SeenSecret {
  readonly from: RegionName
}

/** The family's stores in all Regions. */
export interface SeenStores {
  readonly secrets: readonly SeenSecret[]
  /** The family's store, if it has no Regions. */
  readonly document: Store | null
  readonly notes: readonly (Note | null | undefined)[]
}

/** Collects all that is in the way, so that the operator doesn't meet one obstacle in each run. */
export class Obstacles {
  readonly all: Problem[] = []

  /** Returns null if the part has a problem. */
  async from<T>(part: () => Promise<T>): Promise<T | null> {
    try {
      return await part()
    } catch (error) {
      if (!isSurvivable(error)) throw error
      this.all.push(error.problem, ...error.others)
      return null
    }
  }

  /** @throws {LockstepError} the only problem, or `RECOVERY_BLOCKED` */
  stop(): void {
    const problems = [...new Map(this.all.map((one) => [JSON.stringify(one), one])).values()]
    const [first] = problems
    if (first === undefined) return
    throw new LockstepError(problems.length === 1 ? first : { code: 'RECOVERY_BLOCKED', problems })
  }
}

/** Whether all of the family's clusters are in these Regions. */
export const leavesNoCluster = (settings: Settings, lost: readonly RegionName[]): boolean =>
  clustersOf(settings).every((cluster) => isSkipped(cluster, lost))

/**
 * Makes the recovery do without these Regions too.
 * @returns all that it does without, in the family's order
 * @throws {LockstepError} `BAD_LOST_REGION`
 */
export const giveUp = (
  { settings, services }: Context,
  regions: readonly RegionName[],
): readonly RegionName[] => {
  const known = regionsUsedBy(settings)
  for (const region of regions) {
    if (!known.includes(region))
      throw new LockstepError({ code: 'BAD_LOST_REGION', reason: 'unknown', region, known })
    services.lost.add(region)
  }
  const lost = known.filter((region) => services.lost.has(region))
  if (leavesNoCluster(settings, lost))
    throw new LockstepError({ code: 'BAD_LOST_REGION', reason: 'all', lost })
  return lost
}

/** Asks every Region for its copies. It needs no primary. */
export const lookAtStores = async (
  { settings, services }: Context,
  { currentPasswords = settings.currentPasswords }: Pick<RepairOptions, 'currentPasswords'>,
): Promise<SeenStores> => {
  // Otherwise a host that lacks the store's file would write the note into an empty one.
  const mayCreate = currentPasswords !== undefined
  const open = async (use: Pick<StoreUse, 'of' | 'users' | 'alternate'>) => {
    const store = await services.openStore({ ...use, mayCreate, readsLater: true })
    return services.storeForChange(store, use.users, use.of)
  }
  const lookAt = (store: Store, users: readonly UserKey[], isOfAdmin: boolean) =>
    users.map(async (user): Promise<SeenSecret[]> => {
      const copies = store.copiesOf?.(user)
      return copies ? [{ user, isOfAdmin, copies, sightings: await copies.look() }] : []
    })

  const users = secretsOf(scheduleOf(settings))
  const store = await open({ users: userKeysIn(settings) })
  const admins = adminSecretsOf(settings)
  const ofAdmins =
    admins?.store.kind === 'secretsmanager'
      ? lookAt(await open({ ...OF_ADMINS, users: admins.users }), admins.users, true)
      : []
  const secrets = (await Promise.all([...ofAdmins, ...lookAt(store, users, false)])).flat()
  const document = store.copiesOf === undefined ? store : null
  const states = await Promise.all(users.map((user) => document?.readState(user)))
  const notes = [
    ...secrets.map(({ sightings }) => highestNote(sightings)),
    ...states.map((state) => state?.note),
  ]
  return { secrets, document, notes }
}

/** What a recovery has to work with. */
export interface Prepared {
  readonly secrets: readonly ChosenSecret[]
  readonly rotation: RecoveryPlan['rotation']
  readonly before: FamilyCheck
}

/** Chooses the copies, and looks at the open rotation, the admins' passwords and the clusters. */
export const prepare = async (
  context: Context,
  seen: readonly SeenSecret[],
  options: RepairOptions,
  obstacles: Obstacles,
): Promise<Prepared> => {
  const { settings, services } = context
  const choose = async (secret: SeenSecret) => {
    const from = await obstacles.from(() =>
      choosePrimary(secret.copies, secret.sightings, [...services.lost]),
    )
    return from === null ? [] : [{ ...secret, from }]
  }
  const secrets = (await Promise.all(seen.map(choose))).flat()
  const hasAll = (isOfAdmin: boolean) =>
    seen.every(
      (one) => one.isOfAdmin !== isOfAdmin || secrets.some(({ copies }) => copies === one.copies),
    )

  const reading = readingFrom(context, secrets)
  const clusters = clustersOf(settings)
  const subjects = { clusters, skip: skipLost(context, options.skip), users: settings.users ?? [] }
  // It may prompt, so nothing runs beside it.
  if (hasAll(true)) await obstacles.from(() => readAdmins(reading, subjects))
  const { store: _store, adminStore: _adminStore, ...withoutStores } = settings
  const [rotation, before] = await Promise.all([
    hasAll(false) ? obstacles.from(() => findRotation(reading, options)) : null,
    check({ ...context, settings: withoutStores }, { login: false }),
  ])
  return { secrets, rotation, before }
}

/**
 * A question can wait for hours, and another host can fail over or back meanwhile.
 * @throws {LockstepError} `RECOVERY_OUTDATED`
 */
export const requireSameNotes = async (
  context: Context,
  options: RepairOptions,
  planned: SeenStores,
): Promise<void> => {
  const { notes } = await lookAtStores(context, options)
  // A Region that has fallen silent since may hide a note, which is no change.
  const isNewer = notes.some((note, index) => {
    const before = planned.notes[index]
    return note && (!before || compareNotes(note, before) > 0)
  })
  if (isNewer) throw new LockstepError({ code: 'RECOVERY_OUTDATED' })
}

/**
 * Comes before a copy gets the highest note, since that gives up the passwords of all others.
 * @throws {LockstepError} `RECOVERY_OUTDATED`
 */
export const requireSameChoice = async (
  { copies, from }: ChosenSecret,
  lost: readonly RegionName[],
): Promise<void> => {
  if ((await choosePrimary(copies, await copies.look(), lost)) !== from)
    throw new LockstepError({ code: 'RECOVERY_OUTDATED' })
}

/** What it takes to make a secret's copy in this Region the primary. */
export const planMove = (
  { copies, sightings, from }: ChosenSecret,
  primary: RegionName,
  lost: readonly RegionName[],
): SecretPlan => ({
  name: copies.name,
  from,
  primary,
  promotes: copiesAmong(sightings).some(
    ({ region, follows }) => region === primary && follows !== null,
  ),
  replaces: unlinked(copies, sightings, primary)
    .filter(({ kind, region }) => kind !== 'silent' && !lost.includes(region))
    .map(({ region }) => region),
  newerIn: [],
  isUnproven: copiesAmong(sightings).every(
    ({ region, follows, note }) =>
      region !== copies.home && follows !== copies.home && note === null,
  ),
})

/** A context whose stores read the chosen copies, which needn't be primaries yet. */
const readingFrom = (context: Context, secrets: readonly ChosenSecret[]): Context => {
  const { services } = context
  const readsIn = new Map(secrets.map(({ copies, from }) => [copies.name, from]))
  const openStore = (use: StoreUse) => services.openStore({ ...use, readsIn, reportsClaims: true })
  return { ...context, services: override(services, { openStore }) }
}

/**
 * The family's open rotation or repair, and how a recovery ends it. With `discardPending`, a record
 * that can't be used is left to the repair.
 */
export const findRotation = (context: Context, { discardPending }: RepairOptions) =>
  readRotation(context).catch((error: unknown) => {
    if (discardPending && hasCode(error, 'RECORD_DAMAGED', 'RECORD_DOES_NOT_FIT')) return null
    throw error
  })

const readRotation = async ({ settings, services }: Context): Promise<RecoveryPlan['rotation']> => {
  const store = await services.openStore({
    users: userKeysIn(settings),
    mayCreate: true,
    reportsClaims: true,
  })
  const [record] = await findOpenRecords(store, secretsOf(scheduleOf(settings)))
  if (record === undefined) return null
  requireFit(record, scopeOf(settings), services.clock.now())
  const { rotationId, repair, held, owner, users } = record
  const { current } = await store.read(users[0] as UserKey)
  const command = commandFor(record, current?.rotationId === rotationId)
  return { rotationId, repair, command, owner: held === null ? owner : null }
}

/** Applications have the current password, so the clusters get that one if they can. */
const commandFor = (record: PendingRecord, isPromoted: boolean): 'resume' | 'rollback' => {
  if (record.direction === 'back') return 'rollback'
  if (record.repair || record.finishing || isPromoted) return 'resume'
  return rollbackVerdict(record, false).possible ? 'rollback' : 'resume'
}

/** Why clusters can't be used, as far as a check without a login has seen. */
export const troubleIn = ({ findings, regions }: FamilyCheck) => {
  const isComplete = (region: RegionName) => {
    const hsms = regions.find((seen) => seen.region === region)?.hsms
    return Boolean(hsms?.listed && hsms.answered === hsms.listed)
  }
  return findings
    .flatMap((finding) => (finding.code === 'PROBLEM' ? [finding.problem] : []))
    .filter((problem) => 'where' in problem)
    .filter(({ where }) => !isComplete(where.region))
}

/** The Regions that have a cluster which isn't lost, cold or skipped. */
export const runningRegions = (
  { regions }: FamilyCheck,
  skip: readonly string[],
): readonly RegionName[] =>
  regions
    .filter(({ state }) => state !== 'lost')
    .filter(({ region, clusters, cold }) =>
      clusters.some(
        (clusterId) =>
          !isSkipped({ clusterId, region }, skip) &&
          !cold.some((one) => one.clusterId === clusterId),
      ),
    )
    .map(({ region }) => region)
