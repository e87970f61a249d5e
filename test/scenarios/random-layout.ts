import type { RegionName } from '../../src/core/ids.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { AP, EU, type Layout, US, USER } from '../world/layout.js'
import type { Random } from './random.js'
import { EVERY_MS } from './schedule-checker.js'

const MINUTE_MS = 60_000
const SECOND_USER = 'app_second'

/**
 * Returns a random family, with random choices for the HSMs' behavior that AWS doesn't document.
 */
export function randomLayout(random: Random): Layout {
  const utility = random.pick(['cmu', 'cloudhsm-cli'])
  const alternate = utility === 'cloudhsm-cli' && random.chance(0.4)
  const otherRegions = random.pick([[EU], [EU], [EU, AP], [EU, AP], [US, EU], [EU, EU]])
  // Admins, signers and jobs each make a scenario about twice as long, so most scenarios have none.
  const secondAdmin = random.chance(0.15) && random.pick([true, true, 'existing'])
  const regions = [...new Set([US, ...otherRegions])]
  const layout: Layout = {
    utility,
    alternate,
    clusters: [
      { region: US, hsms: random.upTo(2) },
      ...otherRegions.map((region) => ({ region, hsms: random.pick([0, 1, 1, 1, 2, 2]) })),
      // Reading certificates would take a sixth of a scenario's time.
    ].map((cluster) => ({ ...cluster, certificate: 'absent' })),
    backupRegions: random.chance(0.05) ? ['eu-north-1' as RegionName] : [],
    ...randomUsers(random, utility, alternate),
    secrets: random.chance(0.7) ? 'regional' : random.pick(['none', 'none', 'empty']),
    hooks: randomHooks(random, alternate),
    secondAdmin,
    ...(random.chance(0.06) && { quorum: 2 }),
    // An admin with MFA isn't rotated.
    mfa: !secondAdmin && random.chance(0.02),
    settings: {
      stages: random.chance(0.25) ? randomStages(random, regions) : undefined,
      everyMs: random.chance(0.15) ? EVERY_MS : undefined,
      bakeTimeMs: random.pick([0, 0, 0, 2, 20]) * MINUTE_MS,
      waitForLogoutMs: random.pick([0, 0, 12_000]),
    },
    switches: {
      secretVersionsOverQuota: 'refuse',
      syncUserExisting: random.pick(['overwrite', 'overwrite', 'refuse', 'ignore']),
      syncUserMatches: random.pick(['id', 'name']),
      syncUserOntoLoggedIn: random.pick(['deny', 'allow']),
      syncResetsFailures: random.chance(0.5),
      loginResetsFailures: random.chance(0.7),
      addedHsmUsers: random.pick(['sibling', 'original']),
      errorTexts: random.pick(['known', 'known', 'nonsense']),
      cliWrongPasswordCounts: random.pick(['every-hsm', 'one-hsm']),
      cliDiscovery: random.chance(0.5),
      cliPartialFailure: random.pick(['one-refusal', 'count']),
      cliLoginRefusedByOne: utility !== 'cmu' && random.chance(0.15) ? 'success' : 'failure',
    },
  }
  // If a family waits for a logout, its HSMs keep the applications' logins for most of that time.
  const killedSessionMs = layout.settings?.waitForLogoutMs ? 8_000 : 0
  return { ...layout, switches: { ...layout.switches, killedSessionMs } }
}

/** Returns the users, and the key that every cluster begins with, if any. */
function randomUsers(random: Random, utility: UtilityName, alternate: boolean): Layout {
  const others = alternate || random.chance(0.25) ? [SECOND_USER] : []
  // The second user mostly has the key. If it doesn't, that is a reason for a pause.
  const key = { label: 'signing', owner: USER, sharedWith: random.chance(0.85) ? others : [] }
  const hasKey = alternate || (utility !== 'cmu' && random.chance(0.7))
  return { users: [USER, ...others], keys: hasKey ? [key] : [] }
}

/**
 * Chooses the hooks. Alternating users needn't stop, so such a family often has only
 * `after-change`.
 */
function randomHooks(random: Random, alternate: boolean): boolean | 'only-after' {
  return alternate && random.chance(0.4) ? 'only-after' : random.chance(0.7)
}

/** Chooses `stages`: the last Region alone, the last two together, or all in reverse order. */
function randomStages(random: Random, regions: readonly RegionName[]): RegionName[][] {
  return random.pick([
    [regions.slice(-1)],
    [regions.slice(-2)],
    regions.toReversed().map((region) => [region]),
  ])
}
