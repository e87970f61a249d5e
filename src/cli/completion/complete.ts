import type { Command } from '@oclif/core'

/** What may stand at the cursor. */
export interface Completion {
  /** Whole words, each with what it means. */
  readonly words: readonly (readonly [word: string, meaning: string])[]
  /** Where a path may stand: how many characters of the word come before it; null where none may. */
  readonly pathFrom: number | null
}

/** What there is to choose from. */
export interface Choices {
  /** As `oclif.manifest.json` has them. */
  readonly commands: Readonly<Record<string, Pick<Command.Cached, 'summary' | 'args' | 'flags'>>>
  readonly topics: Readonly<Record<string, { readonly description: string }>>
  /** What can stand for a word of the help, such as `ID` or `FAMILY`. */
  readonly values: Readonly<Record<string, () => readonly string[]>>
}

/** Words of the help that stand for several forms. */
const FORMS: Readonly<Record<string, string>> = {
  SECRET: 'prompt|env:NAME|file:PATH|command:CMD|secretsmanager:ID',
  STORE: 'file:PATH|secretsmanager:ID|command:CMD',
  SIGNER: 'dir:DIR|command:CMD',
}
const PATHS = ['FILE', 'PATH', 'DIR']

/**
 * What may be typed next.
 * @param typed the words behind `lockstep`, up to the cursor; the last one is begun, or empty
 */
export const complete = (typed: readonly string[], { commands, topics, values }: Choices): Completion => {
  const word = typed.at(-1) ?? ''
  const before = typed.slice(typed[0] === 'help' ? 1 : 0, -1)
  const id = [before.slice(0, 2).join(':'), before[0] ?? ''].find((name) => name in commands)
  if (id === undefined) return fitting(word, next(before, commands, topics))

  const { flags, args } = commands[id] ?? { flags: {}, args: {} }
  const [, name = '', value] = /^--([a-z-]+)=(.*)$/s.exec(word) ?? []
  const asked = value === undefined ? flagOf(before.at(-1), flags) : flags[name]
  if (asked?.type === 'option') {
    return formsOf(asked.options?.join('|') ?? String(asked.helpValue ?? ''), word, value ?? word, values)
  }
  const [[first, { options = [] }] = ['', {}]] = Object.entries(args)
  const arg = first.toUpperCase()
  if (!word.startsWith('-') && PATHS.includes(arg)) return { words: [], pathFrom: 0 }
  const free = Object.keys(flags).filter((flag) => isRepeatable(flags[flag]) || !before.includes(`--${flag}`))
  return fitting(word, [
    ...(values[arg]?.() ?? options).map((one) => [one, ''] as const),
    ...free.map((flag) => [`--${flag}`, brief(flags[flag]?.description)] as const),
  ])
}

/** The first sentence of an explanation, or the part before its semicolon. */
const brief = (description = ''): string => /^.*?(?=;|\.(?: [A-Z]|$)|$)/s.exec(description)?.[0] ?? ''

const isRepeatable = (flag: Command.Flag.Cached | undefined): boolean =>
  flag?.type === 'option' && flag.multiple === true

const flagOf = (word: string | undefined, flags: Command.Cached['flags']): Command.Flag.Cached | undefined =>
  word?.startsWith('--') ? flags[word.slice(2)] : undefined

/** Topics and commands, or the commands of a topic. */
const next = (
  before: readonly string[],
  commands: Choices['commands'],
  topics: Choices['topics'],
): Completion['words'] => {
  const known = Object.entries(commands).map(([id, { summary = '' }]) => [id.split(':'), summary] as const)
  if (before.length === 0) {
    const alone = known.filter(([words]) => words.length === 1).map(([[name = '']]) => name)
    const described = Object.entries(topics).map(([name, { description }]) => [name, brief(description)] as const)
    return [...described, ...alone.map((name) => [name, brief(commands[name]?.summary)] as const)]
  }
  return known.flatMap(([[topic, name], summary]) =>
    before.length === 1 && topic === before[0] && name !== undefined ? [[name, brief(summary)] as const] : [],
  )
}

const fitting = (word: string, words: Completion['words']): Completion => ({
  words: words.filter(([candidate]) => candidate.startsWith(word)),
  pathFrom: null,
})

/**
 * @param form how the help writes the value, e.g. `[CLUSTER=]SECRET|generate`
 * @param word all of it, including the flag if `=` follows that
 * @param value the part that is the value
 */
const formsOf = (form: string, word: string, value: string, values: Choices['values']): Completion => {
  const begins = form.includes('=') ? value.lastIndexOf('=') + 1 : 0
  const from = word.length - value.length + begins
  const forms = form
    .slice(form.lastIndexOf('=') + 1)
    .replace(/^\]/, '')
    .split('|')
    .flatMap((one) => (FORMS[one] ?? one).split('|'))
  const given = word.slice(from)
  const words = forms.flatMap((one) => values[one]?.() ?? (/^[a-z]/.exec(one) ? [one.replace(/:[A-Z]+$/, ':')] : []))
  const prefixes = forms
    .filter((one) => PATHS.includes(one.replace(/^[a-z]+:/, '')))
    .map((one) => one.replace(/[A-Z]+$/, ''))
  const prefix = prefixes.find((one) => given.startsWith(one))
  return {
    words: words
      .filter((one) => one.startsWith(given) && one !== given)
      .map((one) => [`${word.slice(0, from)}${one}`, '']),
    pathFrom: prefix === undefined ? null : from + prefix.length,
  }
}
