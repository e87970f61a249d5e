// Keeps a deleted key from being copied, and tells a person which clusters still have it.

import { distinctBy, groupBy } from '../../core/collections.js'
import { Message } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { formatCluster } from '../../core/model/cluster.js'
import type { Skip } from '../../core/model/skip.js'
import { formatList, pluralize } from '../../core/text/format.js'
import type { TokenKey } from '../../hsm/api/hsm-client.js'
import type { FamilyContext } from '../context/family.js'
import type { Findings } from '../results/findings.js'
import { keyHashOf } from '../state/key-memory.js'
import {
  isDeleted,
  type KeyGap,
  type KeyHistory,
  type KeyListing,
  type MissingKey,
} from './compare-keys.js'
import { keysDetail } from './key-findings.js'
import { hashesOf } from './memory-update.js'
import type { RememberedKeys } from './remember-keys.js'

/** The value of `--restore` that names every deleted key. */
export const RESTORE_ALL = 'all'

/** What to do about deleted keys that a cluster still has. */
const FINISH_DELETING_REMEDY =
  'If those keys are meant to be gone, delete them in every Region, with "key delete" in CloudHSM CLI: see "Retire a key" in docs/keys.md.'

/** The sentence before a command with `--restore`. That is only ever a step's alternative. */
export const RESTORE_INSTRUCTION = 'If they were deleted by mistake, get them back:'

/** The largest number of keys that a step names in `--restore`. */
const MAX_RESTORED = 10

/**
 * Returns the gaps with each missing key's `history`. A key that is deleted in any Region gets a blocker.
 * @param remembered the result of `rememberKeys` for these listings
 * @param isRestored tells whether a person wants a key, even if someone has deleted it
 */
export function markDeletedKeys(
  gaps: readonly KeyGap[],
  listings: readonly KeyListing[],
  remembered: RememberedKeys,
  isRestored: (key: TokenKey) => boolean = () => false,
): KeyGap[] {
  const sourceListings = listings.filter(({ cluster }) => cluster.role === 'source')
  const sourceKeys = hashesOf(sourceListings)
  const wasRenamed = renameFinder(listings)
  function historyOf(hash: string): KeyHistory {
    // While the source is lost, the other standbys need every key.
    if (sourceListings.length === 0 || sourceKeys.has(hash)) return 'new'
    if (remembered.isAnyUnreadable || remembered.unproven.has(hash)) return 'unproven'
    return remembered.knowsSource ? 'new' : 'unknown'
  }

  return gaps.map((gap): KeyGap => {
    if (gap.kind !== 'missing') return gap
    const hash = keyHashOf(gap.key)
    const deletedIn = remembered.deleted.get(hash)
    if (deletedIn !== undefined && !wasRenamed(gap.key, deletedIn)) {
      if (isRestored(gap.key)) return { ...gap, history: 'restored', deletedIn }
      const blocker = `someone has deleted the key in ${deletedIn}`
      return { ...gap, history: 'deleted', deletedIn, blocker }
    }
    return isRestored(gap.key) ? gap : { ...gap, history: historyOf(hash) }
  })
}

/** Returns the gaps with only the first one for each deleted key, which several clusters may lack. */
export function oncePerDeletedKey(gaps: readonly KeyGap[]): KeyGap[] {
  return distinctBy(gaps, (gap) => ('key' in gap && isDeleted(gap) ? keyHashOf(gap.key) : gap))
}

/**
 * Adds a finding for each group of deleted keys that the same clusters still have. Restoring them is
 * only its alternative, so that a script which follows the next step brings no key back.
 * @param gaps the result of `oncePerDeletedKey`, or a part of it
 */
export function reportDeletedKeys(
  findings: Findings,
  gaps: readonly KeyGap[],
  {
    family,
    listings,
    skip,
  }: { family: FamilyContext; listings: readonly KeyListing[]; skip: Skip },
): void {
  const deleted = gaps.filter((gap) => gap.kind === 'missing').filter(isDeleted)
  if (deleted.length === 0) return
  const clusters = [...groupBy(listings, ({ cluster }) => formatCluster(cluster))].map(
    ([name, clusterListings]) => ({ name, hashes: hashesOf(clusterListings) }),
  )
  function holdersOf({ key }: MissingKey): string[] {
    return clusters.filter(({ hashes }) => hashes.has(keyHashOf(key))).map(({ name }) => name)
  }

  for (const group of groupBy(deleted, (gap) => `${holdersOf(gap)} ${gap.deletedIn}`).values()) {
    const [gap] = group
    const holders = holdersOf(gap)
    const keys = group.map(({ key }) => key)
    const message = new Message(
      `${formatList(holders)} still ${holders.length > 1 ? 'have' : 'has'} ${pluralize(keys.length, 'key')} that someone has deleted in ${gap.deletedIn}`,
      keysDetail(keys),
    )
    // A label may be empty, or also be that of a key which is meant to be gone.
    const restore =
      keys.length > MAX_RESTORED ? RESTORE_ALL : keys.map(({ reference }) => reference)
    const flags = { from: gap.from.region, restore, skip: skip.flagValues }
    findings.add('error', 'KEYS_DELETED', message, {
      instruction: FINISH_DELETING_REMEDY,
      alternative: {
        instruction: RESTORE_INSTRUCTION,
        command: family.command('keys sync', flags),
      },
    })
  }
}

/**
 * Returns a function that tells whether a Region has a key under another label or ID. The memory
 * takes such a key for a deleted one, since its hash has changed.
 */
function renameFinder(
  listings: readonly KeyListing[],
): (key: TokenKey, region: RegionName) => boolean {
  const byPlace = groupBy(
    listings.flatMap(({ cluster, keys }) => keys.map((key) => ({ key, region: cluster.region }))),
    ({ key, region }) => `${region} ${key.reference}`,
  )
  return ({ reference, keyClass, checkValue, identity }, region) =>
    byPlace
      .get(`${region} ${reference}`)
      ?.some(
        ({ key }) =>
          key.keyClass === keyClass && key.checkValue === checkValue && key.identity !== identity,
      ) ?? false
}
