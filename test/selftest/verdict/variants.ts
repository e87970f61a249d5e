// The values of the simulator's switches with which the verdict is compared with the truth.
import { UTILITIES, type UtilityName } from '../../../src/core/model/utility.js'
import type { Switches } from '../../../src/simulator/core/switches.js'
import type { Scene } from './play.js'
import {
  DEAD_HSMS,
  EARLIER_TYPOS,
  EMPTY_STATES,
  EVERY_TOPIC,
  LOST_HSMS,
  MISSING_KEYS,
  RACES,
  REFUSED_LOGINS,
  REPEATED_WRITES,
  WAITS,
} from './scenes.js'

interface Variant {
  readonly name: string
  readonly utilities: readonly UtilityName[]
  readonly switches: Partial<Switches>
  /** The scenes that can meet these switches, besides `ORDINARY_USE`. */
  readonly topics: readonly (readonly Scene[])[]
}

const CLI = ['cloudhsm-cli'] as const
const CMU = ['cmu'] as const

/** The switches that the commands can't meet, each with the reason. */
export const NOT_MET: Partial<Record<keyof Switches, string>> = {
  posesAsAws: 'It describes the simulator, and nothing that AWS might do.',
  secretVersionsOverQuota: 'It takes 100 writes to one secret in a day.',
  replacedVersionKeepsLabels: 'Only a person who restores a damaged state needs that label.',
}

/**
 * The variants with which no scene may show harm. To save time, they have several switches each,
 * but never two of which one could hide the other.
 */
export const HARMLESS: readonly Variant[] = [
  { name: 'the defaults', utilities: UTILITIES, switches: {}, topics: EVERY_TOPIC },
  {
    name: 'other wording, times and details',
    utilities: UTILITIES,
    switches: {
      syncUserMatches: 'name',
      syncUserOntoLoggedIn: 'allow',
      syncResetsFailures: true,
      killedSessionMs: 60_000,
      tokenSeconds: 100,
      tokenLimit: 'per-user',
      addedHsmUsers: 'original',
      keyOwnerMatches: 'name',
      sharedUserSeesUsers: false,
      promotedListedMs: 60_000,
      provisionMs: 360_000,
      startingClusterState: 'UPDATE_IN_PROGRESS',
      cliVersion: '5.15.0',
      cliPromptStream: 'stdout',
      cliConfigInHelp: true,
      cliTwoLoginsPrompt: 'default',
      cliSerialNumbers: 'equal',
      cliWrongPasswordCounts: 'one-hsm',
      cliDiscovery: false,
      cliPartialFailure: 'count',
      cliHsmInfoAsksHsms: true,
      cliTokenNumbers: 'plain',
      cliTimeoutMs: 5000,
      connectTimeoutMs: 5000,
      syncUserOfficers: 'same',
    },
    topics: [REFUSED_LOGINS, LOST_HSMS, DEAD_HSMS, REPEATED_WRITES, WAITS, MISSING_KEYS],
  },
  {
    name: 'another start and other prompts',
    utilities: UTILITIES,
    switches: {
      ownerCertificateChecked: true,
      cliPromptStream: 'stderr',
      cliLineEditor: 'asks-cursor',
      cliAnswersBeforeJoin: 2,
      cliLogNoise: 1,
    },
    topics: [],
  },
  variant(UTILITIES, { errorTexts: 'nonsense' }, REFUSED_LOGINS, LOST_HSMS, WAITS, MISSING_KEYS),
  variant(CLI, { cliConfigOption: false }, DEAD_HSMS, WAITS),
  variant(CLI, { cliLostInHsmInfo: 'listed' }, LOST_HSMS),
  {
    ...variant(CLI, { cliQuorumsNeedEveryHsm: false }, LOST_HSMS),
    name: 'a lost HSM that only the count of HSMs shows',
  },
]

/** The variants that harm some command. Which ones, only the scenes say. */
export const HARMFUL: readonly Variant[] = [
  variant(UTILITIES, { acceptsSamePassword: false }, REPEATED_WRITES),
  variant(UTILITIES, { loginResetsFailures: false }, EARLIER_TYPOS),
  variant(CMU, { syncUserExisting: 'refuse' }, REPEATED_WRITES),
  variant(CMU, { syncUserExisting: 'ignore' }, REPEATED_WRITES),
  // Secrets Manager is the same with both utilities, and CloudHSM CLI has every row.
  variant(CLI, { repeatedToken: 'overwrite' }, RACES),
  variant(CLI, { putWithoutValue: 'accept' }, EMPTY_STATES),
  variant(CLI, { permissionCheckedFirst: false }, EMPTY_STATES),
  variant(CLI, { cliVersion: '5.14.0' }),
  variant(CLI, { cliVersion: '5.11.0' }),
  {
    ...variant(CLI, { cliUnreachable: 'fail' }, DEAD_HSMS, LOST_HSMS),
    name: "no start while one HSM is dead, even if it's skipped",
  },
  variant(CLI, { cliLoginRefusedByOne: 'success' }, REFUSED_LOGINS, REPEATED_WRITES),
  variant(
    CLI,
    { cliLoginRefusedByOne: 'success', cliWrongPasswordCounts: 'one-hsm' },
    REFUSED_LOGINS,
  ),
  variant(CLI, { cliQuorumsNeedEveryHsm: false, cliLostInHsmInfo: 'listed' }, LOST_HSMS),
  variant(CLI, { cliQuorumsNeedLogin: true }, REFUSED_LOGINS, MISSING_KEYS),
  variant(CLI, { cliCopyKeepsReference: false }, MISSING_KEYS),
  variant(CLI, { cliCopyKeepsShares: false }, MISSING_KEYS),
]

function variant(
  utilities: Variant['utilities'],
  switches: Variant['switches'],
  ...topics: Variant['topics']
): Variant {
  return { name: JSON.stringify(switches), utilities, switches, topics }
}
