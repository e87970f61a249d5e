import { EXIT, OperatorError } from '../domain/errors.js'

/** One thing that the operator can do. `command` is ready to paste. */
export interface NextStep {
  readonly text: string
  readonly command: string | null
}

/** The `error` of every JSON document. */
export interface ErrorReport {
  readonly code: string
  readonly message: string
  readonly next: readonly NextStep[]
}

/** An error's own exit code, or 1. oclif's parser errors carry 2. */
export const exitCodeOf = (error: unknown): number => {
  const exit = (error as { oclif?: { exit?: unknown } } | null)?.oclif?.exit
  return typeof exit === 'number' ? exit : EXIT.unexpected
}

export const reportOf = (error: Error): ErrorReport => {
  if (!(error instanceof OperatorError)) {
    return { code: exitCodeOf(error) === EXIT.usage ? 'USAGE' : 'UNEXPECTED', message: error.message, next: [] }
  }
  const { code, message, suggestions } = error
  return { code, message, next: suggestions.map(nextStepOf) }
}

/** A suggestion is a sentence, a `lockstep` command, or any command followed by three spaces and what it does. */
export const nextStepOf = (suggestion: string): NextStep => {
  const [first = '', text] = suggestion.split(/ {3,}/)
  if (first.startsWith('-')) return { text: text === undefined ? first : `${first}: ${text}`, command: null }
  if (text !== undefined) return { text: `${text.charAt(0).toUpperCase()}${text.slice(1)}`, command: first }
  const isCommand = /^lockstep (?:rotate|users|clusters|families|config|store|approve|report|doctor|completion|--)/
  return isCommand.test(first) ? { text: 'Run', command: first } : { text: first, command: null }
}

export const renderError = ({ code, message, next }: ErrorReport): string =>
  [
    `Error: ${message}`,
    ...renderNext(next),
    ...(code === 'UNEXPECTED' ? ['This is a bug in lockstep. Run it again with DEBUG=1 and report the output.'] : []),
    `Code: ${code}`,
  ].join('\n')

/** Each command is on a line of its own, so that you can paste it. */
export const renderNext = (next: readonly NextStep[]): readonly string[] =>
  next.flatMap(({ text, command }) => (command === null ? [text] : [`${text}:`, `  ${command}`]))
