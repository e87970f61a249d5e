import { basename } from 'node:path'
import { showCluster } from '../../clusters/cluster.js'
import type {
  ConfigDifference,
  FixedConfig,
  HsmProblem,
  ProgramEnd,
  ProgramSetting,
} from '../../common/problems/hsm.js'
import { shellWord } from '../../common/text.js'
import { REPORT_DIALOG } from './command-words.js'
import { type Rows, refused } from './row.js'
import type { Situation } from './situation.js'

const WRAPPER_ADVICE =
  "If it's a wrapper, it must start AWS's utility without asking questions. " +
  'It gets only a few environment variables, such as PATH and HOME.'

const CHECK_ORIGIN = 'Check where it came from, and who can write there.'

export const HSM_ROWS: Rows<HsmProblem> = {
  UTILITY_NOT_FOUND: refused("AWS's utility isn't installed", ({ path, setBy }) => [
    `can't find ${path}`,
    `Install it from AWS's package. ${setVariable(setBy)}`,
  ]),
  UTILITY_NOT_EXECUTABLE: refused("This account can't start AWS's utility", {
    hidden: ({ path, setBy }) => [`no permission to open ${path}`, setVariable(setBy)],
    'no-file': ({ path, setBy }) => [`${path} isn't a file`, setVariable(setBy)],
    mode: ({ path }) => [
      `${path} isn't executable`,
      { text: 'Make it executable', command: `chmod +x ${shellWord(path)}` },
    ],
    forbidden: ({ path }) => [
      `${path} isn't executable`,
      'Check that your account may run it, and that its file system has no noexec option.',
    ],
  }),
  UTILITY_CANNOT_RUN: refused("AWS's utility can't run on this host", {
    host: ({ end, lacksLibraries }) => [
      `${basename(end.path)} can't run on this host\n${formatEnd(end)}`,
      "Check that AWS's package for this system and processor is installed.",
      lacksLibraries !== null && {
        text: 'See which libraries are missing',
        command: `ldd ${shellWord(lacksLibraries)}`,
      },
    ],
    'no-terminal': ({ detail }) => [
      `can't open a terminal for AWS's utility: ${detail}`,
      'Check that /dev/pts is mounted, and the limits on processes and open files.',
    ],
  }),
  UTILITY_NO_ANSWER: refused("The program didn't answer as AWS's utility does", {
    probe: ({ end }, situation) => [
      `${basename(end.path)} didn't answer "${end.args.join(' ')}"\n${formatEnd(end)}`,
      WRAPPER_ADVICE,
      { text: 'Try it yourself', command: [end.path, ...end.args].map(shellWord).join(' ') },
      !situation.has('transcript') && REPORT_DIALOG,
    ],
    session: ({ end }, situation) => [
      `${basename(end.path)} didn't start a session\n${formatEnd(end)}`,
      WRAPPER_ADVICE,
      !situation.has('transcript') && REPORT_DIALOG,
    ],
  }),
  CLI_TOO_OLD: refused(
    'This version of CloudHSM CLI lacks a command or an option',
    ({ path, version, feature, since }) => [
      `CloudHSM CLI is version ${version}, but "${feature}" needs ${since}`,
      `Upgrade ${path} with AWS's package, or set LOCKSTEP_CLOUDHSM_CLI to a newer program.`,
    ],
  ),
  CLI_CONFIG_DIFFERS: refused(
    "CloudHSM CLI reads only its own client config, which doesn't match the clusters",
    {
      hsms: ({ differences, ...config }, situation) => [
        "the client config of CloudHSM CLI doesn't match these clusters\n" +
          `${readsOnly(config)}, which ${differences.map(formatDifference).join('; ')}.`,
        differences.some(({ kind }) => kind === 'disables-hsm') &&
          'In that file, set "enable": true for each disabled HSM.',
        differences.some(({ kind }) => kind !== 'disables-hsm') && {
          text: "Update it with AWS's list of HSMs, from an account that can write it",
          command: generateCommand(config, situation),
        },
        differences.some(({ kind }) => kind === 'lacks-cluster') &&
          "Once it has several clusters, this host's other scripts must pass --cluster-id to cloudhsm-cli, and configure-cli can only add or remove clusters. To avoid that, run lockstep in a container.",
        'If the program reads another file, set LOCKSTEP_CLOUDHSM_CLI_CONFIG to its path.',
      ],
      'key-availability': ({ withOneHsm, ...config }, situation) => [
        "CloudHSM CLI won't list the keys of a cluster with one HSM\n" +
          `Alternating users need that list. ${readsOnly(config)}, which lacks disable_key_availability_check for ${withOneHsm.join(', ')}.`,
        {
          text: "Add a second HSM, or set that option for the family's clusters",
          command: `${generateCommand(config, situation)} --allow-one-hsm`,
        },
        "With that option, this host's other scripts can use keys that only one HSM has.",
      ],
    },
  ),
  NOT_TYPABLE: refused("A name or a password isn't safe to type into AWS's utility", {
    password: () => [
      "a password for AWS's utility has a control character",
      `lockstep didn't type it. ${CHECK_ORIGIN}`,
    ],
    command: () => [
      "a command for AWS's utility has a control character",
      `lockstep didn't type it. ${CHECK_ORIGIN}`,
    ],
    name: ({ text }) => [
      `${JSON.stringify(text)} isn't a name for AWS's utility`,
      `A name has only letters, digits and "_". ${CHECK_ORIGIN}`,
    ],
    role: ({ text }) => [
      `CloudHSM CLI doesn't accept the user ${text}`,
      'Name an admin (CO) or a crypto user (CU).',
    ],
  }),
}

const readsOnly = ({ path }: FixedConfig): string =>
  `The program rejected or ignored --config, so it only reads ${path}`

/** A family or the typed flags also have the profile of each cluster. */
const generateCommand = ({ path, clusters }: FixedConfig, situation: Situation): string => {
  const [source = false, ...destination] = clusters.map(showCluster)
  return situation.command('config generate', {
    ...(!situation.namesClusters && { source, destination }),
    out: path,
    utility: 'cloudhsm-cli',
  })
}

const setVariable = ({ variable, program }: ProgramSetting): string =>
  `Set ${variable} to the path of ${program}.`

/** How the program ended, and its last output. */
const formatEnd = ({ path, ending, exitCode, lines }: ProgramEnd): string => {
  const ended = {
    exited: `ended with exit code ${exitCode}`,
    crashed: 'crashed',
    asking: 'asked a question',
    overdue: "didn't finish in time",
  }[ending]
  if (lines.length === 0) return `${path} ${ended}, and printed nothing.`
  return [`${path} ${ended}. It printed:`, ...lines.map((line) => `  | ${line}`)].join('\n')
}

/** It continues "which". */
const formatDifference = (difference: ConfigDifference): string => {
  switch (difference.kind) {
    case 'lacks-cluster':
      return `lacks ${difference.clusterId}`
    case 'lacks-id':
      return `has ${difference.clusterId} without its ID`
    case 'lacks-hsm':
      return `lacks ${difference.address} of ${difference.clusterId}`
    case 'disables-hsm':
      return `disables ${difference.address}`
    case 'more-addresses':
      return `has more addresses in ${difference.clusterId} than AWS lists (${difference.addresses.join(', ')})`
  }
}
