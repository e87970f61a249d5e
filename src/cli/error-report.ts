import type { FlagChanges } from './command-line.js'
import { paint } from './terminal/style.js'

/**
 * What to do about an error: a sentence, a command to paste, or the typed command with other flags.
 * `text` introduces the command and gets a colon after it.
 */
export type Advice = string | NextStep | { readonly text: string; readonly flags: FlagChanges }

/** One thing that the operator can do. `command` is ready to paste. */
export interface NextStep {
  readonly text: string
  readonly command: string | null
}

/** The `error` of every JSON document. The first line of `message` is a fragment. */
export interface ErrorReport {
  readonly code: string
  readonly message: string
  readonly next: readonly NextStep[]
}

/**
 * Turns advice into commands to paste. Advice that is `false` is dropped.
 * @param retyped returns the typed command with other flags
 */
export const resolveAdvice = (
  advice: readonly (Advice | false)[],
  retyped?: (flags: FlagChanges) => string,
): NextStep[] =>
  advice
    .filter((step) => step !== false)
    .map((step) => {
      if (typeof step === 'string') return { text: step, command: null }
      return {
        text: step.text,
        command: 'command' in step ? step.command : (retyped?.(step.flags) ?? null),
      }
    })

/** An error as people see it, with its code in the last line. */
export const renderError = ({ code, message, next }: ErrorReport): string =>
  [
    `${paint('failed', 'Error:')} ${message}`,
    ...renderNext(next),
    ...(code === 'UNEXPECTED'
      ? ['This is a bug in lockstep. Run it again with DEBUG=1 and report the output.']
      : []),
    `Code: ${code}`,
  ].join('\n')

/** Something that is wrong, and doesn't stop the command. */
export type Warning = Omit<ErrorReport, 'code'>

/** A warning as people see it. */
export const renderWarning = ({ message, next }: Warning): string =>
  [`Warning: ${message}`, ...renderNext(next)].join('\n')

/**
 * Each command is on a line of its own, so that you can paste it. Commands with the same text share
 * it.
 */
export const renderNext = (next: readonly NextStep[]): readonly string[] =>
  next.flatMap(({ text, command }, index) => {
    if (command === null) return [text]
    return text === next[index - 1]?.text ? [`  ${command}`] : [`${text}:`, `  ${command}`]
  })
