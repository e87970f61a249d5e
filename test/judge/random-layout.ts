import type { RegionName } from '../../src/common/ids.js'
import { AP, EU, type Layout, US, USER } from '../world/layout.js'
import type { Random } from './random.js'
import { EVERY_MS } from './schedule.js'

const MINUTE_MS = 60_000

/** Makes up a family, and how its HSMs behave in all that AWS doesn't document. */
export function randomLayout(random: Random): Layout {
  const utility = random.pick(['cmu', 'cloudhsm-cli'])
  const alternate = utility === 'cloudhsm-cli' && random.chance(0.4)
  const otherRegions = random.pick([[EU], [EU], [EU, AP], [EU, AP], [US, EU], [EU, EU]])
  // Admins, signers and jobs each make a story about twice as long, so most stories have none.
  const secondAdmin = random.chance(0.15) && random.pick([true, true, 'existing'])
  return {
    utility,
    alternate,
    clusters: [
      { region: US, hsms: random.upTo(2) },
      ...otherRegions.map((region) => ({ region, hsms: random.pick([0, 1, 1, 1, 2, 2]) })),
      // Reading certificates would take a sixth of a story's time.
    ].map((cluster) => ({ ...cluster, certificate: 'absent' })),
    backupRegions: random.chance(0.05) ? ['eu-north-1' as RegionName] : [],
    users: alternate || random.chance(0.25) ? [USER, 'app_second'] : [USER],
    secrets: random.chance(0.7) ? 'regional' : random.pick(['none', 'none', 'empty']),
    hooks: random.chance(0.7),
    secondAdmin,
    ...(random.chance(0.06) && { quorum: 2 }),
    // An admin with MFA isn't rotated.
    mfa: !secondAdmin && random.chance(0.02),
    settings: {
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
}
