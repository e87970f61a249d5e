import type { RunFacts } from '../advice/facts.js'
import type { Cluster } from '../clusters/cluster.js'
import type { HsmUserRef } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { Skip } from '../common/skip.js'
import type { OpenFamily } from '../family/family.js'
import type { UserListing } from '../hsm/hsm-client.js'
import { mayBeLocked } from '../hsm/listed-users.js'
import type { KeyListing } from '../regions/keys.js'
import { type Region, refusedCredentials } from '../regions/region.js'
import type { Findings } from './findings.js'

/**
 * The results of checking one Region. `checkRegion` creates this object, and later checks, such as
 * `checkSecrets` and `checkKeys`, add their findings to it.
 */
export interface RegionHealth {
  readonly family: OpenFamily
  readonly name: RegionName
  readonly findings: Findings
  /** The family's clusters in this Region, or null if AWS didn't list them. */
  readonly clusters: readonly Cluster[] | null
  /** How many HSMs AWS lists: 0 in a cold Region, and null if AWS didn't list the clusters. */
  readonly hsmCount: number | null
  /** Null unless the clusters, a valid state and the secrets could all be read. */
  region: Region | null
  /**
   * Whether every target accepted every password that was tried. Null if the check couldn't tell.
   */
  accepted: boolean | null
  /**
   * Whether every target accepted the passwords that the Region has published, which are those that its
   * applications get. If keys were listed, an alternating user must also see a key. Null if the
   * check couldn't tell.
   */
  works: boolean | null
  /** Whether the Region may be lost, because AWS or all HSMs of a cluster didn't answer. */
  isUnreachable: boolean
  readonly listings: UserListing[]
  readonly keys: KeyListing[]
  /** The Regions and HSMs that this run skips. */
  readonly skip: Skip
}

/** Options for checking a Region. */
export interface RegionCheckOptions {
  /** The Regions and HSMs to leave out. */
  readonly skip?: Skip | undefined
  /** Whether passwords that were refused may be tried once more. */
  readonly retry?: boolean | undefined
  /**
   * Whether to list the users' keys. Only CloudHSM CLI can do that. With CMU, `true` causes a
   * finding, while `if-possible` leaves the keys out without one. `of-applications` leaves out the
   * inactive one of two alternating users.
   */
  readonly keys?: boolean | 'if-possible' | 'of-applications' | undefined
  readonly adminLogin?: boolean | undefined
}

/** Returns what the logins in these Regions have shown, for choosing the next step. */
export function factsOf(checked: readonly RegionHealth[]): RunFacts {
  function where(test: (health: RegionHealth) => boolean | null): RegionName[] {
    return checked.filter(test).map(({ name }) => name)
  }
  return {
    working: where(({ accepted }) => accepted),
    refusing: where(({ findings }) => findings.has('LOGIN_REFUSED')),
    testable: checked.flatMap(testableUsers),
    unreachable: where(({ isUnreachable }) => isUnreachable),
  }
}

/** Returns the users whose password a Region refuses, except those that are locked on all its targets. */
function testableUsers({ family, region, listings }: RegionHealth): HsmUserRef[] {
  const refused = region ? refusedCredentials(family.settings, region) : []
  return refused
    .map(({ user }) => user)
    .filter((user) => listings.length === 0 || !listings.every((one) => mayBeLocked(one, user)))
}

/** Returns the Regions whose clusters, state and secrets could be read. */
export function regionsOf(checked: readonly RegionHealth[]): Map<RegionName, Region> {
  return new Map(checked.flatMap(({ region }) => (region ? [[region.name, region]] : [])))
}
