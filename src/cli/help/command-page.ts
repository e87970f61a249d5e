import type { Command } from '@oclif/core'
import { LockstepError } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { USUAL_WIDTH } from '../terminal/style.js'
import { wrap } from '../terminal/wrap.js'
import { rows } from './rows.js'

type Flag = Command.Flag.Cached

/** What each `helpGroup` is about, in the order of the page. A flag without one is in `main`. */
const GROUPS: Readonly<Record<string, string>> = {
  main: 'The flags that matter most',
  pace: 'No downtime (--alternate), schedulers (--due), plans, pauses',
  failures: 'HSMs to skip, missing users, lockout limit',
  approvals: 'Quorum and MFA',
  hooks: 'Your commands, notifications',
  client: 'AWS accounts and Regions, utility, timeout, lock, store keys',
  output: 'JSON, events, details, ticket',
}

/** What the placeholders in a `helpValue` mean. */
const PLACEHOLDERS = {
  SECRET: 'prompt, env:NAME, file:PATH, command:CMD or secretsmanager:ID[#KEY]',
  STORE: 'file:PATH, secretsmanager:ID or command:CMD',
  SIGNER: 'dir:DIR or command:CMD',
  TIME: '90s, 10m, 1h or the like',
}

/** Examples are shown only if the page stays within this. */
const MOST_LINES = 28
/** A command with more flags shows only its main ones at first. */
const MOST_FLAGS = 8

/**
 * Returns what `--help` shows for a command, or `--help GROUP`, or `--help all`.
 * @throws {LockstepError} `USAGE` for an unknown group
 */
export const commandPage = (command: Command.Cached, width: number, group?: string): string => {
  if (group === undefined) return shortPage(command, width)
  const groups = groupsOf(command)
  const section = (name: string, flags: readonly Flag[]) =>
    [`${name.toUpperCase()} FLAGS`, ...rows(flags.map(detailedRow), width)].join('\n')
  if (group === 'all') {
    const sections = [...groups].map(([name, flags]) => section(name, flags))
    return page(command, width, [
      ...sections,
      legend([...groups.values()].flat()),
      examples(command),
    ])
  }
  const flags = groups.get(group)
  if (flags !== undefined) return `${section(group, flags)}\n${legend(flags)}`.trim()
  throw new LockstepError({
    code: 'USAGE',
    reason: 'unknown-group',
    command: nameOf(command),
    groups: [...groups.keys()],
  })
}

const nameOf = ({ id }: Command.Cached): string => id.replaceAll(':', ' ')

const groupsOf = (command: Command.Cached): ReadonlyMap<string, readonly Flag[]> => {
  const flags = Object.values(command.flags).filter(({ hidden }) => !hidden)
  // oclif gives its --json the group GLOBAL.
  const groups = groupBy(flags, ({ helpGroup = 'main' }) => helpGroup.replace('GLOBAL', 'output'))
  const order = Object.keys(GROUPS)
  const placeOf = (name: string) => (name in GROUPS ? order.indexOf(name) : order.length)
  return new Map([...groups].sort(([a], [b]) => placeOf(a) - placeOf(b)))
}

const shortPage = (command: Command.Cached, width: number): string => {
  const groups = groupsOf(command)
  const all = [...groups.values()].flat()
  const isShort = all.length <= MOST_FLAGS
  const shown = isShort ? all : (groups.get('main') ?? [])
  const title =
    'family' in command.args
      ? "FLAGS (they override the family's settings in lockstep.yaml)"
      : 'FLAGS'
  const flags = [title, ...rows(shown.map(shortRow), width), legend(shown)].join('\n').trim()
  const sections = [shown.length === 0 ? '' : flags, isShort ? '' : moreFlags(command, width)]
  const withExamples = page(command, width, [...sections, examples(command)])
  const fits = wrap(withExamples, USUAL_WIDTH).split('\n').length <= MOST_LINES
  return fits ? withExamples : page(command, width, sections)
}

const page = (command: Command.Cached, width: number, sections: readonly string[]): string => {
  const { summary = '', description = '' } = command
  const parts = [
    `${summary}\n${description}`.trim(),
    usage(command, width),
    ...sections,
    exitCodes(command, width),
  ]
  return parts.filter((part) => part !== '').join('\n\n')
}

const usage = (command: Command.Cached, width: number): string => {
  const args = Object.values(command.args)
  const words = args.map(({ name, multiple, required }) => {
    if (!multiple && command.strict !== false) return name.toUpperCase()
    return required ? `${name.toUpperCase()}...` : `[${name.toUpperCase()}...]`
  })
  const meanings = args
    .filter(({ name }) => name !== 'family')
    .map(({ name, description = '' }) => [name.toUpperCase(), description] as const)
  return [
    ['  lockstep', nameOf(command), ...words, '[FLAGS]'].join(' '),
    ...rows(meanings, width),
  ].join('\n')
}

const helpValueOf = (flag: Flag): string => {
  if (flag.type === 'boolean') return ''
  return String(flag.helpValue ?? flag.options?.join('|') ?? 'VALUE')
}

/**
 * Leaves out the rarer forms: `[USER=]SECRET|generate` is `SECRET`, and isn't called repeatable.
 */
const shortRow = (flag: Flag) => {
  const value = helpValueOf(flag)
  const unscoped = value.replace(/^\[\w+=\]/, '')
  const isRepeatable = flag.type === 'option' && flag.multiple && unscoped === value
  return row(flag, unscoped.replace(/^SECRET\|.*/, 'SECRET'), [
    isRepeatable && 'repeatable',
    defaultOf(flag),
  ])
}

const detailedRow = (flag: Flag) =>
  row(flag, helpValueOf(flag), [
    flag.type === 'option' && flag.multiple && 'repeatable',
    defaultOf(flag),
    flag.env && `or ${flag.env}`,
  ])

const defaultOf = (flag: Flag) =>
  flag.type === 'option' && flag.default !== undefined && `default: ${flag.default}`

const row = (flag: Flag, value: string, facts: readonly (string | false | undefined)[]) => {
  const term = [flag.char && `-${flag.char},`, `--${flag.name}`, value].filter(Boolean).join(' ')
  const text = flag.summary ?? flag.description ?? ''
  const known = facts.filter(Boolean)
  return [term, known.length === 0 ? text : `${text} (${known.join('; ')})`] as const
}

const legend = (flags: readonly Flag[]): string =>
  Object.entries(PLACEHOLDERS)
    .filter(([word]) => flags.some((flag) => helpValueOf(flag).includes(word)))
    .map(([word, meaning]) => `  ${word} is ${meaning}`)
    .join('\n')

/** A group with few flags names them, because its description would promise more. */
const moreFlags = (command: Command.Cached, width: number): string => {
  const others = [...groupsOf(command)].filter(([name]) => name !== 'main')
  const [first] = others
  if (first === undefined) return ''
  const terms = others.map(([name, flags]) => {
    const names = flags.map((flag) => `--${flag.name}`).join(', ')
    return [name, flags.length < 4 ? names : (GROUPS[name] ?? names)] as const
  })
  const title = `MORE FLAGS (add a group, or all: lockstep ${nameOf(command)} --help ${first[0]})`
  return [title, ...rows(terms, width)].join('\n')
}

const examples = ({ examples = [] }: Command.Cached): string => {
  const lines = examples.map((example) => (typeof example === 'string' ? example : example.command))
  return lines.length === 0 ? '' : ['EXAMPLES', ...lines].join('\n  ')
}

const exitCodes = (command: Command.Cached, width: number): string => {
  const codes = Object.entries(command['exitCodes'] ?? {}).map((entry) => entry.join(' '))
  if (codes.length === 0) return ''
  const title = 'EXIT CODES'
  const lines = [title]
  for (const code of codes) {
    if (`${lines.at(-1)}  ${code}`.length > width) lines.push(' '.repeat(title.length))
    lines[lines.length - 1] += `  ${code}`
  }
  return lines.join('\n')
}
