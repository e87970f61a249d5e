import * as z from 'zod'

/** The schema of a duration in milliseconds, of at most an hour. */
export const milliseconds = z.number().min(0).max(3_600_000)

/** The switches that change what an HSM does. */
const HSM_SWITCHES = {
  /** What `syncUser` does to an existing user. */
  syncUserExisting: z.enum(['overwrite', 'refuse', 'ignore']).default('overwrite'),
  /** How `syncUser` finds an existing user. */
  syncUserMatches: z.enum(['id', 'name']).default('id'),
  /** Whether `syncUser` or `user replicate` overwrites a logged-in user. */
  syncUserOntoLoggedIn: z.enum(['deny', 'allow']).default('deny'),
  /** Whether overwriting a user resets its failed logins and unlocks it. */
  syncResetsFailures: z.boolean().default(false),
  /** Whether a user's password can be set to the one that it has. */
  acceptsSamePassword: z.boolean().default(true),
  /** Whether a successful login resets failed logins. */
  loginResetsFailures: z.boolean().default(true),
  /** How long an HSM keeps the login of a client whose connection ended without a logout or quit. */
  killedSessionMs: milliseconds.default(0),
  /** How long a quorum token is valid. */
  tokenSeconds: z.number().min(0).max(86_400).default(600),
  /**
   * Whether an admin's quorum token keeps other admins from generating one with CloudHSM CLI. AWS's
   * pages differ.
   */
  tokenLimit: z.enum(['per-service', 'per-user']).default('per-service'),
  /** Whether an added HSM gets the cluster's current users or those of the fleet file. */
  addedHsmUsers: z.enum(['sibling', 'original']).default('sibling'),
  /**
   * How an HSM finds a key's owner. With `id`, a user that is created again has its former keys only if
   * it gets the same ID.
   */
  keyOwnerMatches: z.enum(['id', 'name']).default('id'),
  /** Whether `key list --verbose` shows a key's owner and shares to other users than the owner. */
  sharedUserSeesUsers: z.boolean().default(true),
}

/** The switches that change AWS's APIs. */
const AWS_SWITCHES = {
  /**
   * Whether the endpoint hides that it's the simulator. Only for tests of production: lockstep then
   * lets it overwrite a real `file:` state.
   */
  posesAsAws: z.boolean().default(false),
  /** What happens to a secret's 101st version if none is old enough to be deleted. */
  secretVersionsOverQuota: z.enum(['keep', 'refuse']).default('keep'),
  /**
   * Whether a put with a used `ClientRequestToken` is compared with that version, or replaces it.
   * AWS documents the first, but says nothing of races.
   */
  repeatedToken: z.enum(['compare', 'overwrite']).default('compare'),
  /** Whether a version that loses AWSCURRENT keeps its other labels. In moto, it doesn't. */
  replacedVersionKeepsLabels: z.boolean().default(true),
  /** Whether `PutSecretValue` without a value fails, or stores an empty text. */
  putWithoutValue: z.enum(['reject', 'accept']).default('reject'),
  /** Whether `action-denied` is reported before a put's missing value. */
  permissionCheckedFirst: z.boolean().default(true),
  /**
   * How long the old primary still lists a promoted replica, with its last status. Tests against
   * AWS allow 60 to 180 s.
   */
  promotedListedMs: milliseconds.default(1000),
  /**
   * How long it takes to create or delete an HSM, create a cluster, or copy a backup. AWS takes
   * over five minutes for an HSM.
   */
  provisionMs: milliseconds.default(1000),
  /** The state of a cluster whose only HSMs are being created. */
  startingClusterState: z.enum(['ACTIVE', 'UPDATE_IN_PROGRESS']).default('ACTIVE'),
}

/** The switches that change both utilities. */
const UTILITY_SWITCHES = {
  /**
   * Which error messages the utilities print. `nonsense` replaces each line of every error message
   * by the same meaningless words. Prompts and JSON stay.
   */
  errorTexts: z.enum(['known', 'nonsense']).default('known'),
  /**
   * Whether a missing `owner_cert_path` puts CMU in limited commands mode. CloudHSM CLI then also
   * needs `hsm_ca_file`.
   */
  ownerCertificateChecked: z.boolean().default(false),
}

/** The switches that change CloudHSM CLI. */
const CLI_SWITCHES = {
  /**
   * The version of CloudHSM CLI. `user replicate` needs 5.15.0, `--cluster-id` 5.12.0, and `quorum`
   * in listings 5.8.0.
   */
  cliVersion: z
    .string()
    .regex(/^\d+\.\d+\.\d+$/, 'must be a version such as 5.17.1')
    .default('5.17.1'),
  /**
   * Where password prompts go. With `stdout` or `stderr`, the answer is read from standard input.
   */
  cliPromptStream: z.enum(['terminal', 'stdout', 'stderr']).default('terminal'),
  /** Whether `--config` exists. */
  cliConfigOption: z.boolean().default(true),
  /** Whether the help lists `--config`, if it exists. */
  cliConfigInHelp: z.boolean().default(false),
  /**
   * How interactive mode reads a line. `asks-cursor` asks the terminal for the cursor's position
   * before each command prompt, exits after 2 s without an answer, and repaints the line as you
   * type. That is the harder case for lockstep, but not the default, because scripts that drive the
   * utility with `expect` don't answer.
   */
  cliLineEditor: z.enum(['plain', 'asks-cursor']).default('plain'),
  /** Whether the prompt shows all logins with commas, or only the default cluster's. */
  cliTwoLoginsPrompt: z.enum(['both', 'default']).default('both'),
  /**
   * Whether `cluster hsm-info` shows one serial number for all HSMs, as shared hardware might. That
   * is the harder case, but not the default: lockstep notices a replaced HSM only by its number, so
   * the fault `replaced` would go unseen.
   */
  cliSerialNumbers: z.enum(['distinct', 'equal']).default('distinct'),
  /**
   * Which HSMs count a wrong password. With `one-hsm`, a login begins on a random HSM, and ends
   * there if that one rejects it.
   */
  cliWrongPasswordCounts: z.enum(['every-hsm', 'one-hsm']).default('every-hsm'),
  /** Whether one HSM in the config leads to the rest of its cluster. */
  cliDiscovery: z.boolean().default(true),
  /** How many answers of `cluster hsm-info` show only one HSM, as if the others joined later. */
  cliAnswersBeforeJoin: z.int().min(0).default(0),
  /** What happens if an HSM is unreachable at startup. */
  cliUnreachable: z.enum(['skip', 'fail']).default('skip'),
  /**
   * What a write shows if only some HSMs refuse it: the reason of one of them, or "failed on 1 of 3
   * connections". With `one-refusal`, one busy HSM also hides that others rejected a login.
   * `user replicate` always shows the count.
   */
  cliPartialFailure: z.enum(['one-refusal', 'count']).default('one-refusal'),
  /** The result of a login that only some HSMs accept. */
  cliLoginRefusedByOne: z.enum(['failure', 'success']).default('failure'),
  /** Whether `cluster hsm-info` waits for each HSM, or shows what it learned when it connected. */
  cliHsmInfoAsksHsms: z.boolean().default(false),
  /** Whether `cluster hsm-info` lists an HSM whose connection was lost. */
  cliLostInHsmInfo: z.enum(['left-out', 'listed']).default('left-out'),
  /** Whether `quorum token-sign list-quorum-values` fails if an HSM's connection was lost. */
  cliQuorumsNeedEveryHsm: z.boolean().default(true),
  /** Whether that command needs a login. AWS says that it doesn't, but no transcript shows it. */
  cliQuorumsNeedLogin: z.boolean().default(false),
  /** Whether `quorum token-sign list` wraps its numbers in objects. */
  cliTokenNumbers: z.enum(['plain', 'wrapped']).default('wrapped'),
  /**
   * Whether the copy that `key replicate` makes has the original's reference. If not, each repeated
   * command makes another key.
   */
  cliCopyKeepsReference: z.boolean().default(true),
  /** Whether that copy is shared with the same users as the original. */
  cliCopyKeepsShares: z.boolean().default(true),
  /** How many log lines appear in the middle of each piece of output. */
  cliLogNoise: z.int().min(0).default(0),
  /** How long CloudHSM CLI waits for an HSM. */
  cliTimeoutMs: milliseconds.default(87_200),
}

/** The switches that change CMU. */
const CMU_SWITCHES = {
  /**
   * How long CMU waits for an HSM that is silent at the start. Version 3.4.4 gives up after five
   * seconds once it has a TLS connection, and waits much longer for that connection.
   */
  connectTimeoutMs: milliseconds.default(120_000),
  /** Whether `syncUser` needs the same admin on both servers. */
  syncUserOfficers: z.enum(['any', 'same']).default('any'),
}

/**
 * The schemas of the switches under a fleet file's `behaviour`. They decide what AWS doesn't
 * publish about real HSMs and utilities. The utilities import only the type, so that they start
 * without loading zod.
 */
export const SWITCHES = {
  ...HSM_SWITCHES,
  ...AWS_SWITCHES,
  ...UTILITY_SWITCHES,
  ...CLI_SWITCHES,
  ...CMU_SWITCHES,
}

/** All switches, with their defaults filled in. */
export type Switches = Readonly<z.infer<z.ZodObject<typeof SWITCHES>>>
