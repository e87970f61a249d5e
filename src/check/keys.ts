import { formatCluster } from '../clusters/cluster.js'
import { CommandLine, type Hint, Message } from '../common/errors.js'
import { userName } from '../common/hsm-user.js'
import { groupBy } from '../common/maps.js'
import { foreignText } from '../common/printable.js'
import { counted, shellWord, shortenList } from '../common/text.js'
import type { TokenKey } from '../hsm/hsm-client.js'
import type { KeyListing, RegionHealth } from './region-health.js'

const SHOWN_COMMANDS = 10

/**
 * Adds findings for keys that a user sees on another cluster but not on this Region's, and for keys
 * that only some HSMs of a cluster have.
 * @param all the key listings of all Regions
 */
export function checkKeys(health: RegionHealth, all: readonly KeyListing[]): void {
  const { findings } = health
  for (const here of health.keys) {
    const { user, cluster, keys } = here
    // Missing keys are added to `known`, so that a key on several other clusters is reported once.
    const known = [...keys]
    for (const there of all.filter((other) => other.user === user)) {
      const missing = subtract(there.keys, known)
      if (missing.length === 0) continue
      known.push(...missing)
      findings.add(
        'error',
        'KEYS_MISSING',
        new Message(
          `${user} lacks ${counted(missing.length, 'key')} on ${formatCluster(cluster)}`,
          `On ${formatCluster(there.cluster)}, it sees ${formatKeys(missing)}.`,
        ),
        replicationHints(health, missing, there, here),
      )
    }
    const partial = keys.filter(({ isOnEveryHsm }) => !isOnEveryHsm)
    if (partial.length > 0) {
      findings.add(
        'error',
        'KEYS_MISSING',
        `only some HSMs of ${formatCluster(cluster)} have ${formatKeys(partial)}`,
        ['AWS synchronizes the keys of a cluster, so check again later.'],
      )
    }
    const unproved = keys.filter(({ hasCheckValue }) => !hasCheckValue)
    if (unproved.length > 0)
      findings.add(
        'note',
        'NOT_CHECKED',
        `keys without a check value were compared only by name: ${formatKeys(unproved)}`,
      )
  }
}

/**
 * Returns the keys that have no match in `others`. Keys are matched by `identity`, because a key's
 * reference means nothing in another cluster. Several keys can share an identity, so each key in
 * `others` matches only one key.
 */
function subtract(keys: readonly TokenKey[], others: readonly TokenKey[]): TokenKey[] {
  const matches = groupBy(others, ({ identity }) => identity)
  return [...groupBy(keys, ({ identity }) => identity)].flatMap(([identity, alike]) =>
    alike.slice(matches.get(identity)?.length ?? 0),
  )
}

/**
 * Returns the commands that copy the missing keys, or only a warning if the destination has a key
 * with the same reference or label. `key replicate` refuses a reference that is taken, and a
 * duplicate label would make applications find two keys.
 */
function replicationHints(
  health: RegionHealth,
  missing: readonly TokenKey[],
  from: KeyListing,
  to: KeyListing,
): Hint[] {
  const taken = new Set(to.keys.flatMap(({ reference, label }) => [reference, label || reference]))
  if (missing.some(({ reference, label }) => taken.has(reference) || taken.has(label)))
    return [
      'Another key there has the same label or reference. Compare them with key list --verbose before you copy any.',
    ]
  const name = userName(from.user)
  const commands = missing.map(
    ({ reference }) =>
      new CommandLine(
        `cloudhsm-cli key replicate --filter key-reference=${shellWord(reference)} --source-cluster-id ${from.cluster.clusterId} --destination-cluster-id ${to.cluster.clusterId} --config clones.cfg`,
      ),
  )
  return [
    'Unless a key was deleted on purpose, copy it. Finish any password change first. If this user owns the key, run:',
    health.family.commandLine(
      'password get',
      '--user',
      name,
      '--region',
      to.cluster.region,
      '--to',
      'file:key-owner-password',
    ),
    new CommandLine(
      `export {,DESTINATION_}CLOUDHSM_ROLE=crypto-user {,DESTINATION_}CLOUDHSM_PIN="${name}:$(cat key-owner-password)"`,
    ),
    health.commandLine('config generate', '--out', 'clones.cfg'),
    ...commands.slice(0, SHOWN_COMMANDS),
    new CommandLine('unset {,DESTINATION_}CLOUDHSM_PIN; rm key-owner-password'),
  ]
}

function formatKeys(keys: readonly TokenKey[]): string {
  return shortenList(
    keys.map(({ label, reference }) => (label ? `"${foreignText(label)}"` : reference)),
  )
}
