import { showCluster } from '../../clusters/cluster.js'
import type { AwsFailure } from '../../common/problems/aws-failure.js'
import { refusalOf } from '../../common/problems/aws-failure.js'
import { counted, firstLine, shellWord } from '../../common/text.js'
import type {
  AwsFact,
  Caught,
  ClusterFact,
  Fact,
  HostFact,
  Identity,
  InstalledUtility,
  SecretFact,
  UtilityFact,
} from '../../doctor/finding.js'
import type { Checked } from '../../doctor/run-checks.js'
import type { CommandLine } from '../command-line.js'
import type { Advice } from '../error-report.js'
import { wordsOfFailure } from './aws-failures.js'
import { formatWarning, wordsFor } from './catalog.js'
import { formatFault } from './file-faults.js'
import { explainNetwork, formatConnections } from './network.js'
import { formatProblems, problemAdvice } from './regions.js'
import type { Words } from './row.js'
import { formatPurpose } from './secrets.js'
import { Situation } from './situation.js'

interface Context {
  /** The ID of the check. */
  readonly id: string
  /** The line of the `rotate start` that doctor is run for. */
  readonly start: CommandLine
}

/** The first line of the message names what was checked. It may continue "not checked: ". */
type Table<F extends Fact> = {
  readonly [Code in F['code']]: (fact: F & { readonly code: Code }, context: Context) => Words
}

/** These checks' IDs don't read well at the beginning of a message. */
const SUBJECTS: Readonly<Record<string, string>> = { clock: 'AWS', clusters: 'the clusters' }

const CAUGHT: Table<Caught> = {
  PROBLEM: ({ problem }, { start }) => wordsFor(problem, new Situation(null, start, [problem])),
  NOTICE: ({ notice }, { start }) => [formatWarning(notice, start)],
  FAMILY_IN_THE_WAY: ({ problem, summary }, { start }) => {
    const [message, first] = wordsFor(problem, new Situation(summary, start, [problem]))
    // A change of the settings ends these two. For any other, `check` has the advice.
    const isSetting =
      problem.code === 'CLONE_NOT_LISTED' ||
      ('state' in problem && problem.state === 'without HSMs')
    return [
      `a rotation would stop on any host, with ${problem.code}\nReason: ${firstLine(message)}`,
      isSetting && (first ?? false),
    ]
  },
  AWS_FAILED: ({ failure, identity }, { id }) => {
    const [message, ...next] = wordsOfFailure(failure)
    const subject = identity === undefined ? (SUBJECTS[id] ?? id) : nameOf(identity)
    return [`${subject}: ${message}`, ...(next.length > 0 ? next : [adviceOn(failure)])]
  },
  TIMED_OUT: ({ limitMs }, { id }) => [`the ${id} check didn't finish in ${limitMs / 1000} s`],
  BUG: ({ error }, { id }) => [
    `can't check ${SUBJECTS[id] ?? id}: ${error}`,
    'This is a bug in lockstep. Please report it.',
  ],
}

const HOST: Table<HostFact> = {
  NO_TERMINAL: () => ['there is no terminal, so a rotation needs --yes'],
  TERMINAL: () => ['the terminal can prompt'],
  SSH_MAY_DROP: () => [
    'a rotation pauses if this SSH connection drops',
    { text: 'Work in tmux', command: 'tmux new -s lockstep' },
  ],
  VARIABLES_FINE: () => ['found no misspelled or conflicting variables'],
  VARIABLE_MISSPELLED: ({ name, meant }) => [`unknown variable ${name}`, `Did you mean ${meant}?`],
  LOCK_VARIABLE_DIFFERS: () => [
    'LOCKSTEP_LOCK differs from --lock',
    'Use the same table for every run.',
  ],
  STATE_RELATIVE: ({ folder }) => [
    'LOCKSTEP_STATE_DIR depends on the working directory',
    { text: 'Use an absolute path', command: `export LOCKSTEP_STATE_DIR=${shellWord(folder)}` },
  ],
  STATE_PREPARED: ({ folder }) => [`prepared the state folder ${folder}`],
  STATE_SHARED: ({ folder, keeper }) => [
    `other users have access to the state folder ${folder}`,
    keeper === 'operator'
      ? { text: 'Make it private', command: `chmod 700 ${shellWord(folder)}` }
      : "You can't change its mode. Unless this host or container has only one account, set LOCKSTEP_STATE_DIR to a new folder in it, and move the contents there.",
  ],
  TEMP_WRITABLE: ({ folder }) => [`can write temporary files in ${folder}`],
  TEMP_SHARED: ({ folder }) => [
    `other users can replace temporary files in ${folder}`,
    'Unless this host or container has only one account, set TMPDIR to a private folder.',
  ],
  STORE_FOLDER_SHARED: ({ folder, keeper }) => [
    `other users can replace the store in ${folder}`,
    keeper === 'operator'
      ? { text: 'Protect the folder', command: `chmod go-w ${shellWord(folder)}` }
      : "You can't change its mode. Unless this host or container has only one account, move the store to a folder of your own.",
  ],
}

const SECRETS: Table<SecretFact> = {
  SECRET_FOUND: ({ purpose }) => [`found the ${formatPurpose(purpose)}`],
  SECRET_STORED: ({ purpose }) => [`the store has the ${formatPurpose(purpose)}`],
  SECRET_PROMPTED: ({ purpose }) => [`a rotation will prompt for the ${formatPurpose(purpose)}`],
  SECRET_NOT_RUN: ({ purpose }) => [
    `the ${formatPurpose(purpose)}, because doctor doesn't run its command`,
  ],
  SECRET_PROMPTED_INSTEAD: ({ problem }, { start }) => [
    wordsFor(problem, new Situation(null, start))[0],
    'A rotation will prompt for it instead.',
  ],
  STORE_READABLE: ({ store }) => [`can read the store ${store}`],
  STORE_CREATABLE: ({ store }) => [`can create the store ${store}`],
  STORE_NOT_OPENED: () => ["what the store contains, because doctor doesn't prompt for its key"],
}

const REPLACE_CA =
  "Copy the clusters' CA certificate (customerCA.crt) from a host that can use them."

const UTILITY: Table<UtilityFact> = {
  UTILITY_INSTALLED: ({ utility }) => [`${formatUtility(utility)} is installed`],
  CA_NOT_NEEDED: () => ['the simulator needs no CA certificate'],
  CA_UNREADABLE: ({ path, fault }) => [
    `can't read the CA certificate: ${path} ${formatFault(fault)}`,
    REPLACE_CA,
  ],
  CA_EMPTY: ({ path }) => [`the CA file ${path} contains no PEM certificate`, REPLACE_CA],
  CA_VALID: ({ path, day }) => [`the CA file ${path} is valid until ${day}`],
  CA_EXPIRING: ({ path, day }) => [`the CA file ${path} expires on ${day}`, REPLACE_CA],
  CA_EXPIRED: ({ path, day }) => [`the CA file ${path} expired on ${day}`, REPLACE_CA],
  CA_NOT_YET: ({ path, day }) => [
    `the CA file ${path} isn't valid before ${day}`,
    "Check this host's clock.",
  ],
  CA_FOREIGN: ({ path, clusters }) => [
    `the CA file ${path} didn't issue the certificate of ${clusters.map(showCluster).join(', ')}`,
    REPLACE_CA,
  ],
}

const RENEW = 'Renew them, or use a --profile that renews itself.'

const AWS: Table<AwsFact> = {
  CLOCK_AGREES: () => ["the clock agrees with AWS's"],
  CLOCK_DIFFERS: ({ seconds, isBehind, allowedSeconds }) => [
    `the clock is ${seconds} s ${isBehind ? 'behind' : 'ahead of'} AWS, which allows ${allowedSeconds} s`,
    { text: 'Synchronize it', command: 'sudo timedatectl set-ntp true' },
  ],
  CLOCK_UNKNOWN: ({ failure }) => [`the clock: ${wordsOfFailure(failure)[0]}`],
  CREDENTIALS_VALID: ({ identity, caller }) => [`${nameOf(identity)} belong to ${caller}`],
  CREDENTIALS_EXPIRING: ({ identity, leftMs }) => [
    `${nameOf(identity)} expire in ${Math.floor(leftMs / 60_000)} min`,
    RENEW,
  ],
  CREDENTIALS_EXPIRED: ({ identity, at }) => [`${nameOf(identity)} expired at ${at}`, RENEW],
  CALLER_UNKNOWN: ({ identity, failure }) => [
    `the account of the ${nameOf(identity)}: ${wordsOfFailure(failure)[0]}`,
  ],
  CLUSTERS_LISTED: () => ['AWS lists the clusters and their backups'],
  CLUSTERS_NOT_LISTED: ({ problems }) => {
    const words: Words = [formatProblems(problems, 3).join('\n'), ...problemAdvice(problems)]
    if (!problems.some(({ failure }) => refusalOf(failure)?.why === 'not-allowed')) return words
    return [
      ...words,
      { text: 'To see the IAM policy that you need', flags: { 'print-policy': true } },
    ]
  },
  LOCK_TABLE_USABLE: ({ table }) => [`can read and write the lock table ${table}`],
  LOCK_TABLE_NOT_TRIED: () => ['the lock table, because no cluster is named'],
  RECEIVER_REACHED: ({ receiver }) => [`reached ${receiver}`],
  RECEIVER_FAILED: ({ receiver, problem }) => {
    const [message, ...next] = wordsFor(problem)
    return [`can't notify ${receiver}: ${message}`, ...next]
  },
  RECEIVERS_IN_ONE_REGION: ({ region }) => [
    `notifications go only to ${region}, so you get none if it's lost`,
    'Add a topic in another Region, or a webhook, to "notify".',
  ],
  RECEIVER_NOT_RUN: () => ["--notify, because doctor doesn't run its command"],
}

const PLAN_OBSTACLES = {
  'hsm-unreachable': 'an HSM is unreachable',
  'not-listed': "AWS didn't list the clusters",
  utility: "the utility can't be used",
}

const CLUSTERS: Table<Exclude<ClusterFact, { code: 'PLAN_STOPPED' }>> = {
  PORT_OPEN: ({ cluster, hsms, port }) => [
    `${showCluster(cluster)}: reached ${counted(hsms, 'HSM')} on port ${port}`,
  ],
  PORT_CLOSED: ({ cluster, hsms, port, securityGroup, unreachable }) => [
    [
      `${showCluster(cluster)}: can't reach ${unreachable.length} of ${counted(hsms, 'HSM')} on port ${port}`,
      ...unreachable.map(({ hsmId, failures }) => `${hsmId}: ${formatConnections(failures)}`),
      unreachable.length < hsms
        ? "Another HSM answers. AWS may be replacing this one, or its subnet's routes or network ACL differ."
        : explainNetwork({ port, securityGroup, failures: unreachable[0]?.failures ?? [] }),
    ].join('\n'),
    {
      text: 'Test the connection',
      command: `nc -vz ${unreachable[0]?.address} ${port}`,
    },
  ],
  PLAN_PASSED: () => ['the utility can use every HSM from here'],
  PLAN_NOT_RUN: ({ obstacle }) => [
    `the utility's connection to the HSMs, because ${PLAN_OBSTACLES[obstacle]}`,
  ],
  KEYS_NOT_TRIED: ({ needed }) => [`the approvers' keys; ${needed} admins must sign each change`],
}

const FINDINGS = { ...CAUGHT, ...HOST, ...SECRETS, ...UTILITY, ...AWS, ...CLUSTERS }

/** The message and the advice for what a check saw. A plan that stopped has a rotation's advice. */
export const wordsOfCheck = (
  check: Exclude<Checked, { code: 'PLAN_STOPPED' }>,
  start: CommandLine,
): Words => {
  const say = FINDINGS[check.code] as (fact: Fact, context: Context) => Words
  return say(check, { id: check.id, start })
}

/** For example `CloudHSM CLI 5.17.1`. */
export const formatUtility = ({ name, version }: InstalledUtility): string => {
  const utility = name === 'cmu' ? 'CMU' : 'CloudHSM CLI'
  return version === null ? utility : `${utility} ${version}`
}

const nameOf = ({ profile, roleArn }: Identity): string => {
  const name = [profile && `profile ${profile}`, roleArn].filter(Boolean).join(', ')
  return name === '' ? 'AWS credentials' : `AWS credentials (${name})`
}

const adviceOn = ({ kind }: AwsFailure): Advice => {
  if (kind === 'unreachable')
    return 'Give this host a route to AWS, a VPC endpoint, or HTTPS_PROXY.'
  if (kind === 'failed') return 'Try again in a minute.'
  return { text: 'Test your AWS credentials', command: 'aws sts get-caller-identity' }
}
