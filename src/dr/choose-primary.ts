import { LockstepError } from '../common/errors.js'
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
 * @throws {LockstepError} `NO_COPY_LEFT`, or why a primary that isn't lost can't be read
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
  const equals = candidates
    .filter((copy) => counterOf(copy) === highest)
    .map(({ region }) => region)
  if (equals.length === 0) {
    const others = left.flatMap((seen) => (seen.kind === 'silent' ? [seen.problem] : []))
    throw new LockstepError({ code: 'NO_COPY_LEFT', name: secret.name }, { others })
  }
  const times =
    equals.length === 1 ? [0] : await Promise.all(equals.map((one) => secret.changedAt(one)))
  return equals[times.indexOf(Math.max(...times))] as RegionName
}
