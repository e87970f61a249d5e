import type { Clock } from '../common/clock.js'
import { LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import type { Problem } from '../common/problems/problem.js'
import {
  copiesAmong,
  counterOf,
  type Replication,
  type SeenCopy,
  type Sighting,
} from '../store/sightings.js'
import type { SecretCopies } from '../store/store.js'

// AWS overwrites neither a replica of another primary nor a primary that lists replicas, and it
// adds no Region that is listed already. It answers at once, and does the work later.
// Source: AWS Secrets Manager User Guide, "Troubleshoot replication"; docs/adr/0016-failover.md.

/** A replica that is in progress gets this long. Removing it deletes what applications read. */
const CATCH_UP_MS = 60_000

/** An overwrite that a killed run has asked for gets this long. AWS takes seconds. */
const OVERWRITE_MS = 5_000

/** AWS takes up to three minutes to drop a promoted replica from its primary's list. */
const DROP_MS = 200_000

const URGENT_LIMIT_MS = 15_000
const LIMIT_MS = 7 * 60_000

/** AWS deletes a removed replica up to 90 s later. Until it's back, applications can't read it. */
const AFTER_REMOVAL_MS = 120_000

/** This many tries outlast any removal. */
const MAX_ADDS = 20

/** The first overwrites often meet a removal that is under way, and aren't worth a word. */
const USUAL_FAILURES = 2

const FIRST_PAUSE_MS = 100
const MAX_PAUSE_MS = 3_000

/** Which copies to link, and for how long to try. */
export interface Linking {
  readonly primary: RegionName
  /** The copies in these Regions stay as they are. So does the home copy, always. */
  readonly without: readonly RegionName[]
  /** Applications in the other Regions are waiting, so it tries briefly, and once. */
  readonly isUrgent: boolean
  readonly clock: Clock
  readonly signal?: AbortSignal | undefined
  /** Is told which Regions are still awaited, and in which of them an overwrite has failed. */
  onWait?(regions: readonly RegionName[], failed: readonly RegionName[]): void
}

type Move = 'promote' | 'add' | 'remove' | 'remove-its-replicas'

/** What this run has done about one Region. */
interface Effort {
  readonly moves: Move[]
  /** When its turn came, in milliseconds since 1970. */
  beganAt: number
  /** When it made its last move, or began, in milliseconds since 1970. */
  since: number
  refusal: Problem | null
}

/** The Regions that should have a replica of this primary, and have none that is up to date. */
export const unlinked = (
  { home }: Pick<SecretCopies, 'home'>,
  sightings: readonly Sighting[],
  region: RegionName,
): readonly Sighting[] => {
  const primary = copiesAmong(sightings).find((copy) => copy.region === region)
  return sightings.filter((seen) => {
    if (seen.region === region || seen.region === home || seen.kind === 'unrelated') return false
    if (seen.kind === 'copy') return primary === undefined || !isLinked(seen, primary)
    return seen.kind === 'silent' || notedReplica(primary, seen.region) !== undefined
  })
}

const isLinked = (copy: SeenCopy, primary: SeenCopy): boolean =>
  copy.follows === primary.region &&
  primary.lists.get(copy.region) === 'in-sync' &&
  copy.currentId === primary.currentId &&
  counterOf(copy) === counterOf(primary)

const notedReplica = (primary: SeenCopy | undefined, region: RegionName) =>
  primary?.note?.replicas.find((replica) => replica.region === region)

/**
 * Replaces the other copies by replicas of the primary, each with its own KMS key, and reads them
 * back. Trouble in one Region doesn't keep the others from being linked.
 * @returns a problem for each Region that isn't linked
 * @throws {LockstepError} `PRIMARY_NOT_CONFIRMED` if that copy no longer has the highest note
 */
export const linkCopies = async (
  secret: SecretCopies,
  linking: Linking,
): Promise<readonly Problem[]> => {
  const { clock, signal, without, isUrgent } = linking
  const efforts = new Map<RegionName, Effort>()
  const effortOf = ({ region }: Sighting): Effort => {
    const now = clock.now().getTime()
    const effort = efforts.get(region) ?? { moves: [], beganAt: now, since: now, refusal: null }
    efforts.set(region, effort)
    return effort
  }

  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(1.5 * pauseMs, MAX_PAUSE_MS)) {
    const sightings = await secret.look()
    const primary = requirePrimary(secret, sightings, linking.primary)
    const open = unlinked(secret, sightings, primary.region).filter(
      ({ region }) => !without.includes(region),
    )
    const now = clock.now().getTime()
    const hopeful = open.filter(
      (seen) =>
        seen.kind !== 'silent' &&
        isWorthIt(effortOf(seen), primary.lists.get(seen.region), now, isUrgent),
    )
    const failed = hopeful.filter(
      (seen) =>
        primary.lists.get(seen.region) === 'failed' &&
        addsIn(effortOf(seen).moves) > USUAL_FAILURES,
    )
    linking.onWait?.(
      hopeful.map(({ region }) => region),
      failed.map(({ region }) => region),
    )
    if (hopeful.length === 0 || signal?.aborted)
      return open.map((seen) => effortOf(seen).refusal ?? problemOf(secret, seen, primary))

    const spare = isUrgent ? undefined : chooseSpare(hopeful, sightings, primary)
    for (const seen of hopeful)
      await advance(secret, seen, primary, effortOf(seen), { clock, isSpare: seen === spare })
    await clock.wait(pauseMs, signal)
  }
}

const isWorthIt = (
  { moves, refusal, beganAt }: Effort,
  listed: Replication | undefined,
  now: number,
  isUrgent: boolean,
): boolean => {
  const elapsedMs = now - beganAt
  // AWS also refuses a call while it carries out an earlier one. Only a denial is final.
  if (refusal?.code === 'REPLICATION_REFUSED' && refusal.failure.kind === 'denied') return false
  if (listed === 'failed' && addsIn(moves) >= MAX_ADDS) return false
  if (!isUrgent) return elapsedMs < LIMIT_MS
  if (moves.includes('remove')) return elapsedMs < AFTER_REMOVAL_MS
  // Another try begins with a removal, which may delete a copy that still works.
  if (listed === 'failed' && moves.includes('add')) return false
  return elapsedMs < URGENT_LIMIT_MS
}

/** A copy with a higher note may have the only password, so nothing is overwritten then. */
const requirePrimary = (
  { name }: SecretCopies,
  sightings: readonly Sighting[],
  region: RegionName,
): SeenCopy => {
  const seen = sightings.find((other) => other.region === region)
  if (seen?.kind === 'silent') throw new LockstepError(seen.problem)
  const highest = Math.max(...copiesAmong(sightings).map(counterOf))
  if (seen?.kind === 'copy' && seen.note?.primary === region && counterOf(seen) === highest)
    return seen
  throw new LockstepError({ code: 'PRIMARY_NOT_CONFIRMED', name })
}

/**
 * A Region has no secret while its copy is replaced. So one copy with the current password stays
 * until another Region has a replica, in case the primary's Region is lost just then.
 */
const chooseSpare = (
  open: readonly Sighting[],
  sightings: readonly Sighting[],
  primary: SeenCopy,
): SeenCopy | undefined => {
  const hasReplica = copiesAmong(sightings).some((copy) => isLinked(copy, primary))
  if (hasReplica || open.length === 1) return undefined
  return copiesAmong(open).find(({ currentId }) => currentId === primary.currentId)
}

const advance = async (
  secret: SecretCopies,
  seen: Sighting,
  primary: SeenCopy,
  effort: Effort,
  { clock, isSpare }: { readonly clock: Clock; readonly isSpare: boolean },
): Promise<void> => {
  const now = clock.now().getTime()
  const move = nextMove(seen, primary, effort.moves, now - effort.since)
  if (move === 'wait') return
  if (isSpare && (move === 'add' || move === 'remove')) {
    effort.beganAt = now
    return
  }
  try {
    await makeMove(secret, move, seen, primary)
    effort.moves.push(move)
    effort.since = clock.now().getTime()
    effort.refusal = null
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    effort.refusal = error.problem
  }
}

/** @param waitedMs since the last of this run's `moves` */
const nextMove = (
  seen: Sighting,
  primary: SeenCopy,
  moves: readonly Move[],
  waitedMs: number,
): Move | 'wait' => {
  const copy = seen.kind === 'copy' ? seen : null
  const isFollower = copy?.follows === primary.region
  const listed = primary.lists.get(seen.region)
  if (copy !== null && copy.follows !== null && !isFollower) return 'promote'
  if (copy !== null && copy.lists.size > 0)
    return waitedMs < DROP_MS ? 'wait' : 'remove-its-replicas'
  // A follower that isn't listed was removed, and AWS has yet to delete it.
  if (listed === undefined) return isFollower ? 'wait' : 'add'

  return waitedMs < patienceWith(listed, isFollower, moves) ? 'wait' : 'remove'
}

/** How long a Region that is listed gets to become a replica, before it's taken off the list. */
const patienceWith = (listed: Replication, isFollower: boolean, moves: readonly Move[]): number => {
  // An overwrite also fails while a removal is under way, even that of a killed run. The pauses stay
  // short, since a removal that ends in one leaves applications without the secret.
  if (listed === 'failed') return Math.min(OVERWRITE_MS, 500 * addsIn(moves))
  if (isFollower || moves.at(-1) === 'add') return CATCH_UP_MS
  // Otherwise the list is left from before the promotion.
  return listed === 'in-progress' ? OVERWRITE_MS : 0
}

const addsIn = (moves: readonly Move[]): number => moves.filter((move) => move === 'add').length

const makeMove = async (
  secret: SecretCopies,
  move: Move,
  seen: Sighting,
  primary: SeenCopy,
): Promise<void> => {
  const { region } = seen
  switch (move) {
    case 'promote':
      return secret.promoteReplica(region)
    case 'add': {
      const known = seen.kind === 'copy' ? seen : notedReplica(primary, region)
      return secret.addReplica(primary.region, region, known?.kmsKeyId ?? null)
    }
    case 'remove':
      return secret.removeReplica(primary.region, region)
    case 'remove-its-replicas':
      for (const listed of seen.kind === 'copy' ? seen.lists.keys() : []) {
        // That could delete the home secret, or the only copy of the password.
        if (listed !== secret.home && listed !== primary.region)
          await secret.removeReplica(region, listed as RegionName)
      }
  }
}

const problemOf = ({ name }: SecretCopies, seen: Sighting, primary: SeenCopy): Problem => {
  if (seen.kind === 'silent') return seen.problem
  const { region } = seen
  const hasFailed = primary.lists.get(region) === 'failed'
  return {
    code: 'COPY_DETACHED',
    name,
    region,
    error: primary.errors?.get(region),
    primary: primary.region,
    lost: primary.note?.lost ?? [],
    hasFailed,
  }
}
