// Turns errors into text and exit codes. It also rewords oclif's usage errors, because they quote
// what was typed, which may be a misplaced password.

import type { Command, Config } from '@oclif/core'
import { ExternalCommand, LockstepCommand } from '../advice/command.js'
import type { Step } from '../advice/step.js'
import { stepLines } from '../advice/step.js'
import { LockstepError, Message } from '../common/errors.js'
import { formatList, nearest } from '../common/text.js'
import { type Line, labeled, paragraphs } from './lines.js'
import { paint } from './style.js'

/** An error as `--json` prints it. */
interface ErrorReport {
  readonly code: string
  readonly message: Message
  readonly remedy: Step | null
}

/**
 * Returns the parts of an error that are safe to show. Anything but a `LockstepError` is a bug, and
 * shows only its name and stack frames, since its message may quote a password.
 */
export function reportOf(error: unknown): ErrorReport {
  if (error instanceof LockstepError)
    return { code: error.code, message: error.text, remedy: error.remedy }
  const { name = 'error', message = '', stack = '' } = Object(error) as Partial<Error>
  const frames = stack.replace(message, '').match(/^ +at .*/gm) ?? []
  return {
    code: 'BUG',
    message: new Message(`unexpected ${name}`, ...frames),
    remedy: {
      instruction: 'Please report this bug. To see whether anything has changed:',
      command: new LockstepCommand('status'),
    },
  }
}

/** Renders an error for people, so that it ends with what to do. */
export function renderError(error: unknown): Line[] {
  return paragraphs([renderErrorMessage(error), stepLines(reportOf(error).remedy)])
}

/**
 * Renders what is wrong and the error's code, without the remedy.
 * @param prefix words before the headline, such as the family's name
 */
export function renderErrorMessage(error: unknown, prefix = ''): Line[] {
  const { code, message } = reportOf(error)
  return [
    ...labeled(paint('failed', 'Error:'), message.withPrefix(prefix)),
    paint('detail', `Code: ${code}`),
  ]
}

/**
 * Turns an error of oclif's parser into a `USAGE` error. oclif's own message isn't shown, because
 * it quotes what was typed, which may be a misplaced password.
 */
export function usageError(error: Error, command: Command.Class): LockstepError {
  const message = describeMistake(error, command)
  const help = helpStep('For the arguments and flags:', `${command.id.replace(':', ' ')} --help`)
  if (error instanceof LockstepError)
    return new LockstepError('USAGE', message, error.remedy ?? help)
  if (!/^Missing|Missing required flag/.test(error.message))
    return new LockstepError('USAGE', message, help)
  const example = helpStep('For example:', exampleOf(command))
  return new LockstepError('USAGE', message, { ...example, alternative: help })
}

/**
 * Returns a step that shows how a command is written. The command line couldn't be parsed, so there
 * are no flags to repeat.
 * @param words what follows "lockstep"
 */
function helpStep(instruction: string, words: string): Step {
  return { instruction, command: ExternalCommand.of<string>('lockstep', words) }
}

/** An example's Region may be one of the user's own, so it must not look like advice to paste. */
function exampleOf({ examples }: Command.Class): string {
  return String(examples[0])
    .replace('lockstep ', '')
    .replace(/(?<=--(lost|to) )[a-z]+-[a-z]+-\d/, 'REGION')
}

function describeMistake(error: Error, { flags = {}, args }: Command.Class): string | Message {
  const { message } = error
  // If a flag's `parse` threw the error, oclif has put the flag's name before its `message`.
  if (error instanceof LockstepError) {
    const flag = /^Parsing (\S+)/.exec(message)?.[1]
    return flag === undefined ? error.text : error.text.withPrefix(`${flag}: `)
  }
  if (message.startsWith('Unexpected argument')) return 'too many arguments'
  if (message.startsWith('Missing')) return `missing ${Object.keys(args).join(' ').toUpperCase()}`
  if (message.startsWith('Nonexistent flag'))
    return describeUnknownFlag(message, Object.keys(flags))
  if (message.startsWith('Flag --')) return message.replace('Flag ', '')
  const name = /--([\w-]+)/.exec(message)?.[1] ?? ''
  const flag = flags[name]
  if (message.startsWith('Expected --') && flag?.type === 'option') {
    return `--${name} takes ${formatList(flag.options ?? [], 'or')}`
  }
  const missing = message.match(/(?<=Missing required flag )[\w-]+/g)
  if (missing !== null) return `missing ${formatList(missing.map((each) => `--${each}`))}`
  const clash = /(--[\w-]+).* cannot also be provided when using (--[\w-]+)/.exec(message)
  if (clash !== null) return `${clash[2]} can't be used with ${clash[1]}`
  const needed = /must be provided when using (--[\w-]+): ([\w, -]+)/.exec(message)
  return needed === null ? 'a flag is missing or wrong' : `${needed[1]} needs ${needed[2]}`
}

/**
 * Describes an unknown flag, and suggests a similar one. To avoid showing a password, it quotes the
 * flag only if it's a single character or lowercase words, and never quotes the value.
 */
function describeUnknownFlag(message: string, known: readonly string[]): string {
  const typed = /: (--[a-z-]+|-\w)(?=[\s,=]|$)/.exec(message)?.[1]
  const similar = mostSimilar(/--?([\w-]+)/.exec(message)?.[1] ?? '', [...known, 'json'])
  const fault = typed === undefined ? 'unknown flag' : `unknown flag ${typed}`
  return similar === undefined ? fault : `${fault}; did you mean --${similar}?`
}

/**
 * Returns the error for an unknown command, with a suggestion. oclif's plugin-not-found isn't used,
 * because it quotes whatever was typed, even a misplaced password.
 */
export function unknownCommand([first = '', second = '']: string[], config: Config): LockstepError {
  const names = config.commandIDs.map((id) => id.replace(':', ' '))
  const inTopic = names.filter((name) => name.startsWith(`${first} `))
  const typed = inTopic.length > 0 && /^\w/.test(second) ? [first, second] : [first]
  const last = typed.at(-1) ?? ''
  const words = names.flatMap((name) => name.split(' '))
  const shown = isSafeToShow(last, words) ? ` "${typed.join(' ')}"` : ''
  const inOwnTopic = mostSimilar(
    last,
    inTopic.map((name) => name.slice(first.length + 1)),
  )
  if (inTopic.length > 0 && inOwnTopic === undefined) {
    const summaries = inTopic.map(
      (name) => `${name}: ${config.findCommand(name.replace(' ', ':'))?.summary}`,
    )
    const message = new Message(`"${first}" must be followed by one of its commands`, ...summaries)
    return new LockstepError('USAGE', message)
  }
  const similar = inOwnTopic
    ? `${first} ${inOwnTopic}`
    : (nearest(`${first} ${second}`, names)[0] ?? mostSimilar(first, names))
  return new LockstepError(
    'USAGE',
    `unknown command${shown}`,
    similar === undefined
      ? helpStep('To list the commands:', '--help')
      : helpStep('The nearest command is:', similar),
  )
}

/** Finds the name with the closest spelling, or else the one with the most words in `typed`. */
function mostSimilar(typed: string, names: readonly string[]): string | undefined {
  function sharedWords(name: string): number {
    const words = name.split(/[ -]/)
    return words.filter((word) => word.length > 2 && typed.toLowerCase().includes(word)).length
  }
  const sharing = names.filter(sharedWords).sort((a, b) => sharedWords(b) - sharedWords(a))
  return nearest(typed, names)[0] ?? sharing[0]
}

/**
 * Tells whether a typed word is safe to show. It must have only letters and hyphens, and either
 * resemble a known word or be shorter than seven characters, the minimum for an HSM password.
 */
function isSafeToShow(word: string, known: readonly string[]): boolean {
  return /^[a-z-]+$/i.test(word) && (word.length < 7 || nearest(word, known).length > 0)
}
