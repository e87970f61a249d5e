import { LockstepCommand } from '../advice/command.js'
import { LockstepError, Message } from '../common/errors.js'
import { type Cluster, formatCluster } from './cluster.js'

/** This many digits of a fingerprint are enough to compare it by eye. */
const SHOWN_DIGITS = 12

/**
 * Checks that the clusters can be clones of each other: no two have different cluster certificates
 * or modes.
 * @throws {LockstepError} `NOT_A_CLONE`
 */
export function requireClones(clusters: readonly Cluster[]): void {
  for (const [first, second] of pairsOf(clusters)) {
    const difference = findDifference(first, second)
    if (difference === null) continue
    throw new LockstepError(
      'NOT_A_CLONE',
      new Message(
        `${formatCluster(first)} and ${formatCluster(second)} aren't clones`,
        `They have ${difference}.`,
      ),
      {
        instruction: 'See which clusters are clones:',
        command: new LockstepCommand('clusters list'),
      },
    )
  }
}

/**
 * Returns the difference that proves two clusters aren't clones, such as
 * `different modes (FIPS and NON_FIPS)`, or null if there is none. A missing certificate or mode
 * doesn't count as a difference.
 */
export function findDifference(first: Cluster, second: Cluster): string | null {
  const [one, other] = [first.certificateFingerprint, second.certificateFingerprint]
  if (one !== null && other !== null && one !== other) {
    return `different cluster certificates (${shortFingerprint(one)} and ${shortFingerprint(other)})`
  }
  // A backup can be restored only in its own mode.
  if (first.mode !== null && second.mode !== null && first.mode !== second.mode) {
    return `different modes (${first.mode} and ${second.mode})`
  }
  return null
}

/** Returns the start of a certificate's SHA-256. */
export function shortFingerprint(fingerprint: string): string {
  return fingerprint.slice(0, SHOWN_DIGITS)
}

/** Returns each pair of the items once, in their order. */
export function pairsOf<Item>(items: readonly Item[]): [Item, Item][] {
  return items.flatMap((first, index) =>
    items.slice(index + 1).map((second): [Item, Item] => [first, second]),
  )
}
