import type { Command } from '@oclif/core'
import { type Advice, usageError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { formatList, nearest } from '../../common/text.js'
import { USUAL_WIDTH, widthOf } from '../../host/terminal/style.js'
import { READABLE, wrap } from '../../host/terminal/wrap.js'
import { checkFlags } from '../options/check-flags.js'
import { HELP_GROUPS, type HelpGroup, type NamedOption, VALUE_FORMS } from '../options/option.js'
import { COMMANDS, optionsOf } from '../options/table.js'
import type { ReadFile } from '../quick-answers.js'

type Describe = (command: string) => Command.Cached

/**
 * The help for a command line that asks for it or names no command.
 * @throws {OperatorError} `USAGE` (exit 2) for an unknown command or group of flags
 */
export const helpFor = async (
  argv: readonly string[],
  command: string | undefined,
  read: ReadFile,
) => {
  const { commands } = JSON.parse(read('oclif.manifest.json')) as {
    commands: Record<string, Command.Cached>
  }
  const describe = (name: string) => commands[name.replace(' ', ':')] as Command.Cached
  const [topic = '', ...rest] = argv
  const isTopic = commandsIn(topic).length > 0 && rest.every((word) => word.startsWith('-'))
  if (command === undefined && !isTopic) throw await unknownCommand(argv, describe)
  const page =
    command === undefined
      ? topicPage(topic, describe, read)
      : commandPage(describe(command), groupIn(argv))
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
  const { oclif } = JSON.parse(read('package.json')) as {
    oclif: { topics: Record<string, { description: string }> }
  }
  return [
    `${oclif.topics[topic]?.description}\n`,
    `  lockstep ${topic} COMMAND [FLAGS]\n`,
    'COMMANDS (add --help)',
    ...rows(
      names.map((name) => [
        name.slice(topic.length + 1),
        describe(name).summary?.replace(/\.$/, '') ?? '',
      ]),
    ),
  ].join('\n')
}

/** Only words that look like a command are repeated. Others may be passwords. */
const unknownCommand = async (argv: readonly string[], describe: Describe) => {
  const [first = '', second = ''] = argv
  const isTopic = commandsIn(first).length > 0
  const help: Advice = {
    text: 'See all commands',
    command: isTopic ? `lockstep ${first} --help` : 'lockstep --help',
  }
  const typed = isTopic ? second : first
  if (typed.startsWith('-'))
    return usageError('USAGE', 'the command must come before its flags', [help])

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
  const [topic, words] =
    similarTopic === undefined ? ['rotate', argv] : [similarTopic, argv.slice(1)]
  const names = commandsIn(topic).map((name) => name.slice(topic.length + 1))
  if (names.length === 0) return { meant: topic, rest: words }
  const [name] = nearest(words[0] ?? '', names)
  return { meant: name && `${topic} ${name}`, rest: words.slice(1) }
}

/** Examples are shown only if the page stays within this. */
const MOST_LINES = 28
/** A command with more flags shows only its main ones at first. */
const MOST_FLAGS = 8
/** A longer term gets a line of its own. */
const LONGEST_TERM = 25

const pageWidth = (): number => (process.stdout.isTTY ? widthOf(process.stdout) : USUAL_WIDTH)

/**
 * What `--help` shows for a command, or `--help GROUP`, or `--help all`.
 * @throws {OperatorError} `USAGE` (exit 2) for an unknown group
 */
const commandPage = (command: Command.Cached, group?: string): string => {
  const name = command.id.replace(':', ' ')
  const takesFamily = 'file' in command.flags && Object.keys(command.args).length > 0
  const options = optionsOf(name).map((option) => ({
    ...option,
    key: takesFamily && option.key === true,
  }))
  const groups = Object.keys(HELP_GROUPS).filter((known) =>
    options.some((option) => option.group === known),
  )
  const groupSection = (title: string) => {
    const members = options.filter((option) => option.group === title)
    return flagSections(members, `${title.toUpperCase()} FLAGS`, true)
  }
  if (group !== undefined && groups.includes(group))
    return [groupSection(group), legend(options, group)].join('\n').trim()
  if (group !== undefined && group !== 'all') {
    const next = [
      `The groups are ${formatList(groups)}.`,
      { text: 'See all flags', command: `lockstep ${name} --help all` },
    ]
    throw usageError('USAGE', `${name} has no group of flags "${group}"`, next)
  }

  const { summary, description = '', exitCodes = {} } = command
  const head = [`${summary}\n${description}`.trim(), usageOf(name, command)]
  const codes = exitCodeLines(Object.entries(exitCodes as object).map((entry) => entry.join(' ')))
  const examples = ['EXAMPLES', ...(command.examples ?? []).map((example) => `  ${example}`)].join(
    '\n',
  )
  const page = (...sections: string[]) =>
    [...head, ...sections, codes].filter((text) => text !== '').join('\n\n')
  if (group === 'all') return page(...groups.map(groupSection), legend(options), examples)

  const isShort = options.length <= MOST_FLAGS
  const shown = options.filter((option) => isShort || option.group === 'main')
  const flags = [flagSections(shown, 'FLAGS', false), legend(shown)].join('\n').trim()
  const hidden = options.filter((option) => !shown.includes(option))
  const more = moreFlags(name, hidden)
  const withExamples = page(flags, more, examples)
  return wrap(withExamples, USUAL_WIDTH).split('\n').length <= MOST_LINES
    ? withExamples
    : page(flags, more)
}

const usageOf = (name: string, { args, strict }: Command.Cached): string => {
  const words = Object.keys(args).map(
    (arg) => `${arg.toUpperCase()}${strict === false ? '...' : ''}`,
  )
  const meanings = Object.entries(args).flatMap(([arg, { description = '' }]) =>
    arg === 'family' ? [] : [[arg.toUpperCase(), description] as const],
  )
  return [['  lockstep', name, ...words, '[FLAGS]'].join(' '), ...rows(meanings)].join('\n')
}

/** Terms and their meanings in two columns, or below each other on a narrow terminal. */
export const rows = (
  terms: readonly (readonly [term: string, meaning: string])[],
): readonly string[] => {
  const longest = Math.max(0, ...terms.map(([{ length }]) => (length > LONGEST_TERM ? 0 : length)))
  const column = pageWidth() - longest - 4 < READABLE ? 2 : Math.max(longest, 2)
  return terms.flatMap(([term, meaning]) =>
    term.length > column
      ? [`  ${term}`, `  ${' '.repeat(column)}  ${meaning}`]
      : `  ${term.padEnd(column)}  ${meaning}`,
  )
}

/** Says which of the flags are keys of the families file. */
const flagSections = (
  options: readonly NamedOption[],
  title: string,
  isDetailed: boolean,
): string => {
  if (options.length === 0) return ''
  const others = options.filter(({ key }) => !key).map(({ name }) => `--${name}`)
  const keys = options.filter(({ key }) => key).map(({ name }) => `--${name}`)
  const except = others.length === 0 ? 'all' : `all but ${formatList(others)}`
  const settable = keys.length < others.length ? formatList(keys) : except
  const heading = keys.length === 0 ? title : `${title} (lockstep.yaml can set ${settable})`
  return [heading, ...rows(options.map((option) => flagRow(option, isDetailed)))].join('\n')
}

/** @param isDetailed adds the rarer forms of the value, and the environment variable */
const flagRow = (option: NamedOption, isDetailed: boolean): readonly [string, string] => {
  const { name, char, help, choices, multiple, per, env, value = choices?.join('|') } = option
  const scope = multiple && per && !value?.startsWith(per) ? `[${per}=]` : ''
  const shown = isDetailed ? value && `${scope}${value}` : value?.replace(/^SECRET\|.*/, 'SECRET')
  const facts = [
    multiple && (isDetailed || !per) && 'repeatable',
    option.default !== undefined && `default: ${option.default}`,
    isDetailed && env && `or ${env}`,
  ].filter(Boolean)
  const term = [char && `-${char},`, `--${name}`, shown].filter(Boolean).join(' ')
  return [term, facts.length === 0 ? help : `${help} (${facts.join('; ')})`]
}

/** Explains the placeholders of these flags, or of one group of them. */
const legend = (options: readonly NamedOption[], group?: string): string => {
  const values = options.flatMap((option) =>
    group === undefined || option.group === group ? option.value : [],
  )
  const lines = Object.entries(VALUE_FORMS).filter(([word]) =>
    values.some((value) => value?.includes(word)),
  )
  return lines.map(([word, forms]) => `  ${word} is ${formatList(forms, 'or')}`).join('\n')
}

/** A group with few flags names them, because its description would promise more. */
const moreFlags = (name: string, options: readonly NamedOption[]): string => {
  const groups = groupBy(options, ({ group }) => group)
  const terms = (Object.keys(HELP_GROUPS) as HelpGroup[]).flatMap((group) => {
    const flags = groups.get(group)?.map((option) => `--${option.name}`)
    return flags === undefined
      ? []
      : [[group, flags.length < 4 ? flags.join(', ') : HELP_GROUPS[group]] as const]
  })
  const [[first] = []] = terms
  if (first === undefined) return ''
  return [
    `MORE FLAGS (add a group, or all: lockstep ${name} --help ${first})`,
    ...rows(terms),
  ].join('\n')
}

const exitCodeLines = (codes: readonly string[]): string => {
  const title = 'EXIT CODES'
  const lines = [title]
  for (const code of codes) {
    if (`${lines.at(-1)}  ${code}`.length > pageWidth()) lines.push(' '.repeat(title.length))
    lines[lines.length - 1] += `  ${code}`
  }
  return lines.join('\n')
}
