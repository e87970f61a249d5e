import type { Command } from '@oclif/core'
import { type Advice, usageError } from '../../common/errors.js'
import { nearest } from '../../common/text.js'
import { USUAL_WIDTH } from '../../host/terminal/style.js'
import { wrap } from '../../host/terminal/wrap.js'
import { checkFlags } from '../options/check-flags.js'
import { COMMANDS } from '../options/table.js'
import type { ReadFile } from '../quick-answers.js'
import { commandPage, rows } from './command-page.js'

type Describe = (command: string) => Command.Cached

/**
 * The help for a command line that asks for it or names no command.
 * @throws {OperatorError} `USAGE` (exit 2) for an unknown command or group of flags
 */
export const helpFor = async (argv: readonly string[], command: string | undefined, read: ReadFile) => {
  const { commands } = JSON.parse(read('oclif.manifest.json')) as { commands: Record<string, Command.Cached> }
  const describe = (name: string) => commands[name.replace(' ', ':')] as Command.Cached
  const [topic = '', ...rest] = argv
  const isTopic = commandsIn(topic).length > 0 && rest.every((word) => word.startsWith('-'))
  if (command === undefined && !isTopic) throw await unknownCommand(argv, describe)
  const page = command === undefined ? topicPage(topic, describe, read) : commandPage(describe(command), groupIn(argv))
  // A terminal has its own width.
  return process.stdout.isTTY ? page : wrap(page, USUAL_WIDTH)
}

/** `--help pace` or `--help=pace`. */
const groupIn = (argv: readonly string[]): string | undefined => {
  const words = argv.flatMap((word) => (word.startsWith('--help=') ? word.split('=') : word))
  const group = words[words.findIndex((word) => word === '--help' || word === '-h') + 1]
  return group?.startsWith('-') ? undefined : group
}

const commandsIn = (topic: string) => COMMANDS.filter((name) => name.startsWith(`${topic} `))

const topicPage = (topic: string, describe: Describe, read: ReadFile): string => {
  const names = commandsIn(topic)
  const { oclif } = JSON.parse(read('package.json')) as { oclif: { topics: Record<string, { description: string }> } }
  return [
    `${oclif.topics[topic]?.description}\n`,
    `  lockstep ${topic} COMMAND [FLAGS]\n`,
    'COMMANDS (add --help)',
    ...rows(names.map((name) => [name.slice(topic.length + 1), describe(name).summary?.replace(/\.$/, '') ?? ''])),
  ].join('\n')
}

/** Only words that look like a command are repeated. Others may be passwords. */
const unknownCommand = async (argv: readonly string[], describe: Describe) => {
  const [first = '', second = ''] = argv
  const isTopic = commandsIn(first).length > 0
  const help: Advice = { text: 'See all commands', command: isTopic ? `lockstep ${first} --help` : 'lockstep --help' }
  const typed = isTopic ? second : first
  if (typed.startsWith('-')) return usageError('USAGE', 'the command must come before its flags', [help])

  const { meant, rest } = guessCommand(argv)
  const name = /^[a-z:-]+$/.test(typed) ? ` "${isTopic ? `${first} ${second}` : first}"` : ''
  if (meant === undefined) return usageError('USAGE', `unknown command${name}`, [help])
  const checked = await checkFlags(meant, rest, describe(meant)).catch(() => null)
  const command = checked?.retyped ?? `lockstep ${meant} --help`
  return usageError('USAGE', `unknown command${name}`, [{ text: 'You may have meant', command }])
}

const TOPICS = COMMANDS.map((name) => name.replace(/ .*/, ''))

/** `users list` for `user lst`, `doctor` for `doctr`, and `rotate status` for `status`. */
const guessCommand = (argv: readonly string[]) => {
  const [similarTopic] = nearest(argv[0] ?? '', TOPICS)
  const [topic, words] = similarTopic === undefined ? ['rotate', argv] : [similarTopic, argv.slice(1)]
  const names = commandsIn(topic).map((name) => name.slice(topic.length + 1))
  if (names.length === 0) return { meant: topic, rest: words }
  const [name] = nearest(words[0] ?? '', names)
  return { meant: name && `${topic} ${name}`, rest: words.slice(1) }
}
