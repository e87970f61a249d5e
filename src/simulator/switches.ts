import * as z from 'zod'

export const milliseconds = z.number().min(0).max(3_600_000)

/** These switches change what an HSM does. */
const HSM_SWITCHES = {
  syncUserExisting: z.enum(['overwrite', 'refuse', 'ignore']).default('overwrite'),
  syncUserMatches: z.enum(['id', 'name']).default('id'),
  syncUserOntoLoggedIn: z.enum(['deny', 'allow']).default('deny'),
  syncResetsFailures: z.boolean().default(false),
  userReplicateExisting: z.enum(['overwrite', 'refuse', 'ignore']).default('overwrite'),
  acceptsSamePassword: z.boolean().default(true),
  loginResetsFailures: z.boolean().default(true),
  loginWithoutSecondFactor: z.enum(['refuse', 'count', 'accept']).default('refuse'),
  quorumGatesOwnPassword: z.boolean().default(false),
  quorumGatesReplicate: z.boolean().default(true),
  changeDropsRegistrations: z.boolean().default(true),
  tokenSeconds: z.number().min(0).max(86_400).default(600),
  tokenLimit: z.enum(['per-service', 'per-user']).default('per-service'),
  addedHsmUsers: z.enum(['sibling', 'original']).default('sibling'),
  sharedUserSeesUsers: z.boolean().default(true),
}

/** These switches change AWS's APIs. */
const AWS_SWITCHES = {
  posesAsAws: z.boolean().default(false),
  secretVersionsOverQuota: z.enum(['keep', 'refuse']).default('keep'),
  repeatedToken: z.enum(['compare', 'overwrite']).default('compare'),
  putWithoutValue: z.enum(['reject', 'accept']).default('reject'),
  permissionCheckedFirst: z.boolean().default(true),
  replicasHaveUnlabeled: z.boolean().default(false),
  quickLabelMoveMs: milliseconds.default(10_000),
  promotedListedMs: milliseconds.default(1000),
  promotedListedAfterOutage: z.boolean().default(true),
  addListedRegion: z.enum(['refuse', 'accept']).default('refuse'),
  removeUnlistedRegion: z.enum(['refuse', 'ignore']).default('refuse'),
  removalDeletesPromoted: z.boolean().default(true),
  removalMs: milliseconds.default(1000),
  overwritesOthersReplica: z.boolean().default(false),
  overwritesPrimary: z.boolean().default(false),
  overwritesPromoted: z.boolean().default(true),
  overwriteLeavesGap: z.boolean().default(true),
  overwriteMs: milliseconds.default(1000),
  provisionMs: milliseconds.default(1000),
  startingClusterState: z.enum(['ACTIVE', 'UPDATE_IN_PROGRESS']).default('ACTIVE'),
  createsHsmsAtOnce: z.boolean().default(false),
  restoresDeletedBackup: z.boolean().default(false),
  hsmQuota: z.int().min(0).default(6),
}

/** These switches change both utilities. */
const UTILITY_SWITCHES = {
  errorTexts: z.enum(['known', 'nonsense']).default('known'),
  ownerCertificateChecked: z.boolean().default(false),
}

/** These switches change CloudHSM CLI. */
const CLI_SWITCHES = {
  cliVersion: z
    .string()
    .regex(/^\d+\.\d+\.\d+$/, 'must be a version such as 5.17.1')
    .default('5.17.1'),
  cliExitStatus: z.enum(['error-code', 'zero']).default('error-code'),
  cliPromptStream: z.enum(['terminal', 'stdout', 'stderr']).default('terminal'),
  cliConfigOption: z.boolean().default(true),
  cliConfigInHelp: z.boolean().default(false),
  cliLineEditor: z.enum(['plain', 'asks-cursor']).default('plain'),
  cliTwoLoginsPrompt: z.enum(['both', 'default']).default('both'),
  cliSerialNumbers: z.enum(['distinct', 'equal']).default('distinct'),
  cliWrongPasswordCounts: z.enum(['every-hsm', 'one-hsm']).default('every-hsm'),
  cliDiscovery: z.boolean().default(true),
  cliUnreachable: z.enum(['skip', 'fail']).default('skip'),
  cliPartialFailure: z.enum(['one-refusal', 'count']).default('one-refusal'),
  cliLoginRefusedByOne: z.enum(['failure', 'success']).default('failure'),
  cliLostInHsmInfo: z.enum(['left-out', 'listed']).default('left-out'),
  cliQuorumsNeedEveryHsm: z.boolean().default(true),
  cliReadingLogsIn: z.boolean().default(true),
  cliTokenPath: z.enum(['filepath', 'path']).default('filepath'),
  cliTokenNumbers: z.enum(['plain', 'wrapped']).default('wrapped'),
  cliLogNoise: z.int().min(0).default(0),
  cliTimeoutMs: milliseconds.default(87_200),
}

/** These switches change CMU. */
const CMU_SWITCHES = {
  unreachableEndsUtility: z.boolean().default(true),
  connectTimeoutMs: milliseconds.default(120_000),
  listUsersInServerMode: z.boolean().default(true),
  promptStyle: z.enum(['compact', 'spaced', 'wide']).default('compact'),
  successLines: z.boolean().default(true),
  e2eLines: z.boolean().default(true),
  ignoringE2eLine: z.boolean().default(false),
  modeText: z.enum(['E2', 'E2E']).default('E2'),
  cautionWording: z.enum(['aws', 'cav']).default('aws'),
  cautionBlankLine: z.boolean().default(false),
  createUserWording: z.enum(['command', 'sentence']).default('command'),
  syncUserWording: z.enum(['aws', 'sibling']).default('aws'),
  syncRefusalLine: z.boolean().default(true),
  syncUserOfficers: z.enum(['any', 'same']).default('any'),
}

/**
 * The fleet file's `behaviour`: what AWS doesn't publish about real HSMs and utilities. README.md
 * explains each switch. The utilities import only the type, so that they start without loading zod.
 */
export const SWITCHES = {
  ...HSM_SWITCHES,
  ...AWS_SWITCHES,
  ...UTILITY_SWITCHES,
  ...CLI_SWITCHES,
  ...CMU_SWITCHES,
}

export type Switches = Readonly<z.infer<z.ZodObject<typeof SWITCHES>>>
