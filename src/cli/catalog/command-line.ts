import { dirname } from 'node:path'
import type { CommandLineProblem, FlagValue } from '../../common/problems/command-line.js'
import type { FileFault } from '../../common/problems/host.js'
import { formatList } from '../../common/text.js'
import { formatFault, formatWriteFault, isErrno } from './file-faults.js'
import { failed, type Rows, usage } from './row.js'

/** The advice that fits every mistake in the flags of a command. */
export const seeHelp = (command: string) => ({
  text: 'See the flags',
  command: `lockstep ${command} --help`,
})

const seeCommands = (topic: string | null) => ({
  text: 'See all commands',
  command: topic === null ? 'lockstep --help' : `lockstep ${topic} --help`,
})

const formatTakes = (takes: FlagValue): string =>
  'oneOf' in takes
    ? `It takes ${formatList(takes.oneOf, 'or')}.`
    : `It takes a whole number from ${takes.min} to ${takes.max}.`

const whyNoEvents = (path: string, fault: FileFault): string => {
  if (isErrno(fault, 'ENXIO')) return 'it has no reader'
  return `${isErrno(fault, 'ENOENT') ? `the folder ${dirname(path)}` : 'it'} ${formatFault(fault)}`
}

export const COMMAND_LINE_ROWS: Rows<CommandLineProblem> = {
  USAGE: usage('A command, a flag or an argument is wrong', {
    'flag-first': () => ['the command must come before its flags', seeCommands(null)],
    'aws-command': () => [
      "that's a command of AWS's utilities, which lockstep runs for you",
      {
        text: 'To change a password on all clones (syncUser, user change-password)',
        command: 'lockstep rotate start --help',
      },
      {
        text: 'To replicate a user as it is (syncUser, user replicate)',
        command: 'lockstep users sync --help',
      },
    ],
    'unknown-command': ({ similar, topic }) => [
      'unknown command',
      similar === null &&
        topic === 'rotate' && {
          text: 'To change a password',
          command: 'lockstep rotate start --help',
        },
      similar === null
        ? seeCommands(topic)
        : { text: 'You may have meant', command: `lockstep ${similar} --help` },
    ],
    'unknown-group': ({ command, groups }) => [
      `${command} has no such group of flags`,
      `The groups are ${formatList(groups)}.`,
      { text: 'See all flags', command: `lockstep ${command} --help all` },
    ],
    'unknown-flag': ({ command, similar, place }) => [
      `${command} has no such flag`,
      similar === null
        ? `Check flag number ${place}. It isn't repeated here, because it may be a password.`
        : `Did you mean --${similar}?`,
      seeHelp(command),
    ],
    'stray-argument': ({ command, argument }) => [
      argument === null
        ? `${command} takes no argument`
        : `${command} takes only one argument, ${argument.toUpperCase()}`,
      argument === 'family' && 'For several families, run it once for each.',
      'Give each value its own flag, and put quotes around one with spaces.',
      seeHelp(command),
    ],
    'wrong-argument': ({ command, argument, options }) => [
      options.length === 0
        ? `${command} needs its argument ${argument.toUpperCase()}`
        : `${command} needs ${formatList(options, 'or')}`,
      seeHelp(command),
    ],
    'repeated-flag': ({ command, flag }) => [`--${flag} can be used only once`, seeHelp(command)],
    'switch-value': ({ command, flag }) => [
      `--${flag} takes no value`,
      'Write it alone to turn it on, or leave it out.',
      seeHelp(command),
    ],
    'missing-value': ({ command, flag, takes }) => [
      `--${flag} needs a value`,
      formatTakes(takes),
      seeHelp(command),
    ],
    'wrong-value': ({ command, flag, takes }) => [
      `--${flag} doesn't accept that value`,
      formatTakes(takes),
      seeHelp(command),
    ],
    'exclusive-flags': ({ command, flag, other }) => [
      `--${other} can't be used with --${flag}`,
      seeHelp(command),
    ],
    'dependent-flag': ({ command, flag, other }) => [
      `--${flag} needs --${other}`,
      seeHelp(command),
    ],
    'not-a-family': (_, situation) => [
      "an argument is neither a flag's value nor a family",
      'Give each value its own flag, and put quotes around one with spaces.',
      { text: 'See your families', command: situation.command('families list') },
    ],
    'due-needs-new-password': () => [
      '--due needs a new password, not one that the store has',
      { text: 'To set that password once', flags: { due: false } },
    ],
    'several-need-due': (_, { line }) => [
      `${line.command} takes only one argument, FAMILY, unless it has --due`,
      'Give each value its own flag, and put quotes around one with spaces.',
      seeHelp(line.command),
    ],
    'all-and-names': (_, situation) => [
      '--all takes no FAMILY',
      'Either name the families, or use --all.',
      { text: 'See your families', command: situation.command('families list') },
    ],
    'one-family': ({ flag }, situation) => [
      `--${flag} is for one family, not for several`,
      `Name one family, or leave out --${flag}.`,
      { text: 'See your families', command: situation.command('families list') },
    ],
    'check-needs-file': () => [
      '--check needs a file',
      { text: 'Name the file', flags: { out: 'merged.cfg' } },
    ],
    unparsable: ({ command }) => [
      `${command} can't use these flags and arguments`,
      seeHelp(command),
    ],
  }),
  EVENTS_AND_JSON: usage('`--events -` and `--json` would both write to stdout', () => [
    '--events - and --json both write to stdout',
    { text: 'The last event contains the JSON document, so run', flags: { events: '-' } },
  ]),
  EVENTS_UNWRITABLE: usage("The file of `--events` can't be written", ({ path, fault }) => [
    `can't write --events ${path}: ${whyNoEvents(path, fault)}`,
    'Name a file that you can write, or - for stdout.',
  ]),
  TRANSCRIPT_UNWRITABLE: usage("The file of `--transcript` can't be written", ({ path, fault }) => [
    formatWriteFault(path, fault),
    'For --transcript, name a new file in a folder that you can write.',
  ]),
  OUTPUT_UNWRITABLE: failed(
    "stdout can't be written; a command that has changed something, or has another error, keeps its exit code",
    ({ detail, isWorkDone }) => [
      `can't write to stdout: ${detail}`,
      isWorkDone && 'The command itself ran to its end. Only its output is lost.',
    ],
  ),
  DIAGNOSTICS_SHOW_SECRETS: usage('A debugging option of Node could reveal passwords', {
    'node-debug': ({ value }) => [
      `NODE_DEBUG="${value}" could make Node print passwords`,
      { text: 'Turn it off', command: 'unset NODE_DEBUG' },
    ],
    'memory-dump': ({ option }) => [
      `${option} could write passwords to a file`,
      "Remove it from NODE_OPTIONS or Node's arguments.",
    ],
  }),
}
