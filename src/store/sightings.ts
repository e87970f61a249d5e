import type { RegionName } from '../common/ids.js'
import type { AwsError } from '../common/problems/aws-failure.js'
import type { Problem } from '../common/problems/problem.js'
import { compareNotes, type Note } from './note.js'

// Which of a secret's copies counts. Nothing on an old primary says that it's outdated, so that
// follows only from all of them.

/** What a primary says about one of its replicas. */
export type Replication = 'in-sync' | 'in-progress' | 'failed'

/** A secret's copy in one Region. */
export interface SeenCopy {
  readonly kind: 'copy'
  readonly region: RegionName
  readonly arn?: string | undefined
  /** The Region of its primary. It's null if it can be written itself. */
  readonly follows: string | null
  /** By Region, what it lists as its replicas. That may be outdated for minutes, or for good. */
  readonly lists: ReadonlyMap<string, Replication>
  /** By Region, why AWS says that a replica has failed. */
  readonly errors?: ReadonlyMap<string, AwsError>
  /** It's null for AWS's own key. */
  readonly kmsKeyId: string | null
  /** The version that applications get. */
  readonly currentId: string | null
  readonly note: Note | null
}

/** What one Region answered. With `unrelated`, another secret has that name there. */
export type Sighting =
  | SeenCopy
  | { readonly kind: 'none'; readonly region: RegionName }
  | { readonly kind: 'unrelated'; readonly region: RegionName; readonly hasNote: boolean }
  | { readonly kind: 'silent'; readonly region: RegionName; readonly problem: Problem }

/** The Regions that have a copy. */
export const copiesAmong = (sightings: readonly Sighting[]): readonly SeenCopy[] =>
  sightings.filter((sighting) => sighting.kind === 'copy')

/** A copy without a note has the counter 0. */
export const counterOf = (copy: Pick<SeenCopy, 'note'> | undefined): number =>
  copy?.note?.counter ?? 0

/** The note that counts. */
export const highestNote = (sightings: readonly Sighting[]): Note | null =>
  copiesAmong(sightings)
    .map(({ note }) => note)
    .filter((note) => note !== null)
    .toSorted((a, b) => compareNotes(b, a))[0] ?? null

/**
 * The Region of the primary. A note can only choose among those that were asked.
 * @param home the Region that the settings give the secret
 */
export const notedPrimary = (sightings: readonly Sighting[], home: RegionName): RegionName => {
  const noted = highestNote(sightings)?.primary
  return (
    sightings.find(({ region, kind }) => region === noted && kind !== 'unrelated')?.region ?? home
  )
}

/** Whether a copy is left behind by the primary in this Region. */
export const isDetached = (copy: SeenCopy, primary: string): boolean =>
  copy.region !== primary && copy.follows !== primary

/** Whether a copy may have newer passwords than the primary, whose note has this counter. */
export const isRival = (copy: SeenCopy, primary: string, counter: number): boolean =>
  isDetached(copy, primary) && counterOf(copy) >= counter
