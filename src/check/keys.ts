import { groupBy } from '../common/group-by.js'
import type { UserKey } from '../common/hsm-user.js'
import type { TokenKey } from '../hsm/hsm-client.js'
import type { Target } from '../hsm/target.js'
import { error, type Finding, type MissingKey, type NamedKey, warning } from './findings.js'

/** The keys that a user sees in one cluster. */
export interface KeyListing {
  readonly user: UserKey
  readonly target: Target
  readonly keys: readonly TokenKey[]
}

/**
 * Compares what each user sees in the clusters. Keys are matched by their identity and counted,
 * since a cluster may have several with the same one, and a reference means nothing in another.
 * @param listings the source's come first, and it's the origin of a key that several have
 */
export const keyFindings = (listings: readonly KeyListing[]): readonly Finding[] =>
  [...groupBy(listings, ({ user }) => user).values()].flatMap((ofUser) => [
    ...ofUser.flatMap((listing) => findingsOfCluster(listing, ofUser)),
    ...findingsOfUnproved(ofUser),
  ])

const findingsOfCluster = (here: KeyListing, all: readonly KeyListing[]): Finding[] => {
  const { region, clusterId } = here.target
  const facts = { user: here.user, clusterId }
  const lacking = findLacking(here, all)
  const missing = lacking.filter(({ isInConflict }) => !isInConflict).map(({ key }) => key)
  const others = lacking.filter(({ isInConflict }) => isInConflict).map(({ key }) => key)
  const partial = here.keys.filter(({ isOnEveryHsm }) => !isOnEveryHsm).map(nameOf)
  const hasOneHsm = all.some(({ target }) => target.hsms.length === 1)
  return [
    missing.length > 0 &&
      error(region, { code: 'KEYS_MISSING', ...facts, keys: missing, hasOneHsm }),
    others.length > 0 && error(region, { code: 'KEYS_CONFLICT', ...facts, keys: others }),
    partial.length > 0 && error(region, { code: 'KEYS_ON_SOME_HSMS', ...facts, keys: partial }),
  ].filter((finding) => finding !== false)
}

/**
 * The keys that other clusters have and this one hasn't, each once. A key is in conflict if this
 * cluster has another under its reference, which `key replicate` refuses, or under its label, so
 * that applications would find two.
 */
const findLacking = (here: KeyListing, all: readonly KeyListing[]) => {
  const references = new Set(here.keys.map(({ reference }) => reference))
  const known = [...here.keys]
  const lacking: { key: MissingKey; isInConflict: boolean }[] = []
  for (const there of all) {
    const ownLabels = new Set(surplusOf(here.keys, there.keys).map(({ label }) => label))
    for (const key of surplusOf(there.keys, known)) {
      const isNameTaken = key.label !== '' && ownLabels.has(key.label)
      const { owner, isOnEveryHsm } = key
      known.push(key)
      lacking.push({
        key: { ...nameOf(key), owner, isOnEveryHsm, from: there.target.clusterId },
        isInConflict: references.has(key.reference) || isNameTaken,
      })
    }
  }
  return lacking
}

/** Subtracts one multiset from another. Of equal keys, those with the same reference go first. */
const surplusOf = (keys: readonly TokenKey[], others: readonly TokenKey[]): TokenKey[] => {
  const othersByIdentity = groupBy(others, ({ identity }) => identity)
  return [...groupBy(keys, ({ identity }) => identity)].flatMap(([identity, same]) => {
    const matches = othersByIdentity.get(identity) ?? []
    const references = new Set(matches.map(({ reference }) => reference))
    const unmatched = same.filter(({ reference }) => !references.has(reference))
    return unmatched.slice(0, Math.max(0, same.length - matches.length))
  })
}

const findingsOfUnproved = (all: readonly [KeyListing, ...KeyListing[]]): Finding[] => {
  const [{ user, keys: listed }] = all
  const keys = listed.filter(({ hasCheckValue }) => !hasCheckValue).map(nameOf)
  if (all.length < 2 || keys.length === 0) return []
  return [warning(null, { code: 'KEYS_MATCHED_BY_NAME', user, keys })]
}

const nameOf = ({ reference, label }: TokenKey): NamedKey => ({ reference, label })
