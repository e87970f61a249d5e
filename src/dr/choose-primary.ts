import { LockstepError, stopAt } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import {
  copiesAmong,
  counterOf,
  isRival,
  notedPrimary,
  type SeenCopy,
  type Sighting,
} from '../store/sightings.js'
import type { SecretCopies } from '../store/store.js'

/** The copies that keep the one in this Region from being written. */
export const rivalsOf = (
  sightings: readonly Sighting[],
  region: RegionName,
): readonly SeenCopy[] => {
  const copies = copiesAmong(sightings)
  const counter = counterOf(copies.find((copy) => copy.region === region))
  return copies.filter((copy) => isRival(copy, region, counter))
}

/**
 * Chooses the copy that has the passwords which count. It's the same on any host: the primary, or
 * if that is lost or has a rival, the highest note, else the newest version, else the first.
 * @throws {LockstepError} `NO_COPY_LEFT`, or why a copy that isn't lost can't be read
 */
export const choosePrimary = async (
  secret: SecretCopies,
  sightings: readonly Sighting[],
  lost: readonly RegionName[],
): Promise<RegionName> => {
  const left = sightings.filter(({ region }) => !lost.includes(region))
  const noted = left.find(({ region }) => region === notedPrimary(sightings, secret.home))
  if (noted?.kind === 'silent') throw new LockstepError(noted.problem)

  // A replica has nothing that its own primary lacks.
  const copies = copiesAmong(left)
  const candidates = copies.filter(
    ({ follows }) => !copies.some(({ region }) => region === follows),
  )
  const highest = Math.max(...candidates.map(counterOf))
  const equals = candidates.filter((copy) => counterOf(copy) === highest)
  if (equals.length === 0) {
    // A Region that can't be read may have a replica.
    stopAt(left.flatMap((seen) => (seen.kind === 'silent' ? [seen.problem] : [])))
    throw new LockstepError({ code: 'NO_COPY_LEFT', name: secret.name })
  }
  // Home comes back, and only the primary that is given up has what happened without it.
  const successor = copiesAmong(sightings).find(
    (copy) =>
      copy.follows === null && counterOf(copy) > highest && copy.note?.lost.includes(secret.home),
  )
  if (successor !== undefined && !lost.includes(secret.home)) return successor.region

  // If both sides of a partition have failed over, a later note must not beat a newer password.
  const haveDiverged =
    equals.every(({ follows }) => follows === null) &&
    new Set(equals.map(({ currentId }) => currentId)).size > 1
  const what = haveDiverged ? 'current' : 'any'
  const times =
    equals.length === 1
      ? [0]
      : await Promise.all(equals.map(({ region }) => secret.changedAt(region, what)))
  return (equals[times.indexOf(Math.max(...times))] as SeenCopy).region
}

/** The other primaries whose current version is newer than that of the chosen copy. */
export const findNewer = async (
  secret: SecretCopies,
  sightings: readonly Sighting[],
  chosen: RegionName,
): Promise<readonly RegionName[]> => {
  const copies = copiesAmong(sightings)
  const { currentId } = copies.find(({ region }) => region === chosen) ?? {}
  const others = copies
    .filter((copy) => copy.follows === null && copy.currentId !== currentId)
    .map(({ region }) => region)
  if (others.length === 0) return []
  const [own = 0, ...times] = await Promise.all(
    [chosen, ...others].map((region) => secret.changedAt(region, 'current')),
  )
  return others.filter((_, index) => (times[index] ?? 0) > own)
}
