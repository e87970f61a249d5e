import type { Command } from '@oclif/core'
import { HELP_GROUPS, VALUE_FORMS } from '../options/option.js'

type Candidate = readonly [word: string, meaning: string]

/** What you can type at the cursor. */
export interface Completion {
  readonly words: readonly Candidate[]
  /** The offset in the word at which a path starts; null if the word can't have one. */
  readonly pathFrom: number | null
}

export interface Choices {
  /** As in `oclif.manifest.json`. */
  readonly commands: Readonly<Record<string, Pick<Command.Cached, 'summary' | 'args' | 'flags'>>>
  readonly topics: Readonly<Record<string, { readonly description: string }>>
  /** The values of placeholders such as `ID` or `FAMILY`. */
  readonly values: Readonly<Record<string, () => readonly string[]>>
}

const PATHS = ['FILE', 'PATH', 'DIR']

/**
 * @param typed the words after `lockstep`, up to the cursor; the last one is incomplete or empty
 */
export const complete = (typed: readonly string[], choices: Choices): Completion => {
  const { commands, values } = choices
  const word = typed.at(-1) ?? ''
  const before = typed.slice(typed[0] === 'help' ? 1 : 0, -1)
  const command = commands[before.slice(0, 2).join(':')] ?? commands[before[0] ?? '']
  if (command === undefined) return startingWith(word, commandsAfter(before, choices))
  if (before.at(-1) === '--help')
    return startingWith(word, Object.entries({ ...HELP_GROUPS, all: 'All flags' }))

  const { flags, args } = command
  const [, name, value = word] =
    /^--([a-z-]+)=(.*)$/s.exec(word) ?? /^--([a-z-]+)$/.exec(before.at(-1) ?? '') ?? []
  const flag = flags[name ?? '']
  if (flag?.type === 'option')
    return completeValue(flag.options?.join('|') ?? `${flag.helpValue}`, word, value, values)

  const [[arg, { options = [] }] = ['', {}]] = Object.entries(args)
  const placeholder = arg.toUpperCase()
  if (!word.startsWith('-') && PATHS.includes(placeholder)) return { words: [], pathFrom: 0 }
  const unused = Object.entries(flags).filter(
    ([name, flag]) => (flag.type === 'option' && flag.multiple) || !before.includes(`--${name}`),
  )
  return startingWith(word, [
    ...(values[placeholder]?.() ?? options).map((value): Candidate => [value, '']),
    ...unused.map(([name, { description = '' }]): Candidate => [`--${name}`, description]),
  ])
}

/** The topics and the commands without one, or the commands of a topic. */
const commandsAfter = (
  before: readonly string[],
  { commands, topics }: Choices,
): readonly Candidate[] => {
  const prefix = before.map((word) => `${word}:`).join('')
  return [
    ...Object.entries(topics).map(([name, { description }]): Candidate => [name, description]),
    ...Object.entries(commands).map(([id, { summary = '' }]): Candidate => [id, summary]),
  ]
    .filter(([id]) => id.startsWith(prefix) && !id.includes(':', prefix.length))
    .map(([id, meaning]) => [id.slice(prefix.length), meaning])
}

const startingWith = (word: string, candidates: readonly Candidate[]): Completion => ({
  words: candidates.filter(([candidate]) => candidate.startsWith(word)),
  pathFrom: null,
})

/**
 * @param syntax as help shows it, e.g. `[CLUSTER=]SECRET|generate`
 * @param word includes the flag if it's written as `--flag=value`
 */
const completeValue = (
  syntax: string,
  word: string,
  value: string,
  values: Choices['values'],
): Completion => {
  const start = word.length - value.length + (syntax.includes('=') ? value.lastIndexOf('=') + 1 : 0)
  const typed = word.slice(start)
  const forms = syntax
    .replace(/^.*=\]?/, '')
    .split('|')
    .flatMap((form) => (form === 'TIME' ? [] : (VALUE_FORMS[form] ?? form)))
  const literalPart = (form: string) => form.replace(/[A-Z].*/, '')
  const candidates = forms.flatMap(
    (form) => values[form]?.() ?? (/^[a-z]/.test(form) ? literalPart(form) : []),
  )
  const beforePath = forms
    .filter((form) => PATHS.includes(form.replace(/^[a-z]+:/, '')))
    .map(literalPart)
    .find((prefix) => typed.startsWith(prefix))
  return {
    words: candidates
      .filter((candidate) => candidate.startsWith(typed) && candidate !== typed)
      .map((candidate) => [`${word.slice(0, start)}${candidate}`, '']),
    pathFrom: beforePath === undefined ? null : start + beforePath.length,
  }
}
