// Turns errors into text. It also rewords oclif's usage errors, because they quote what was typed,
// which may be a misplaced password.

import type { Command, Config } from '@oclif/core'
import { LockstepError, Message } from '../../core/errors/errors.js'
import { isRegionName } from '../../core/ids.js'
import { ExternalCommand, LockstepCommand } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'
import { stepLines } from '../../core/steps/step.js'
import { closestMatches, formatList } from '../../core/text/format.js'
import type { Block } from '../render/blocks.js'
import { Headline, Marked, paragraphs } from '../render/blocks.js'
import { paint, type Text } from '../render/style.js'
import { translateCmuCommand } from './cmu-commands.js'
import { renderSteps } from './step.js'
import { describeUnknownFlag } from './unknown-flag.js'

/** Words that people type for a command, in lower case. Most are AWS's own commands. */
const SYNONYMS = new Map([
  ['syncuser', 'users sync --help'],
  ['users replicate', 'users sync --help'],
  ['user replicate', 'users sync --help'],
  ['listusers', 'users list'],
  ['changepswd', 'users set-password --help'],
  ['change-password', 'users set-password --help'],
  ['loginhsm', 'users verify --help'],
  ['login', 'users verify --help'],
  ['synckey', 'keys sync'],
  ['keys replicate', 'keys sync'],
  ['key replicate', 'keys sync'],
  ['describe-clusters', 'clusters list'],
  ['discover', 'clusters list'],
  ['completion', 'autocomplete'],
  ['rotate undo', 'rotate rollback'],
  ['rotate continue', 'rotate resume'],
])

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
export function toErrorReport(error: unknown): ErrorReport {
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

/**
 * Renders an error for people, so that it ends with what to do.
 * @param effect a sentence about what the command has changed, if a person would wonder
 */
export function renderError(error: unknown, effect = ''): Block[] {
  const { code, message, remedy } = toErrorReport(error)
  // A remedy without a command often only explains, so it isn't called a step.
  const advice = remedy?.command ? renderSteps(remedy) : stepLines(remedy)
  return paragraphs(
    [new Headline('failed', message.headline), ...message.details, codeLine(code)],
    effect,
    advice,
  )
}

/** Returns an error as one of a screen's problems, with its code. */
export function errorProblem({ code, text }: LockstepError, remedy: Step | null = null): Marked {
  return new Marked('failed', text.headline, [
    ...text.details,
    codeLine(code),
    ...stepLines(remedy),
  ])
}

/** Returns the line with an error's code. On every screen, it's right below the error's message. */
function codeLine(code: string): Text {
  return paint('detail', `Code: ${code}`)
}

/**
 * Turns an error of oclif's parser into a `USAGE` error. oclif's own message isn't shown, because
 * it quotes what was typed, which may be a misplaced password.
 */
export function usageError(error: Error, command: Command.Loadable): LockstepError {
  if (command.id === 'dr:failover' && triesToNameRegion(error)) return strayRegionError(command)
  const message = describeParseError(error, command)
  const help = helpStep('See the arguments and flags:', `${command.id.replace(':', ' ')} --help`)
  if (error instanceof LockstepError)
    return new LockstepError('USAGE', message, error.remedy ?? help)
  if (!/^Missing|Missing required flag/.test(error.message))
    return new LockstepError('USAGE', message, help)
  const example = helpStep('Put your own values into this example:', exampleOf(command))
  return new LockstepError('USAGE', message, { ...example, alternative: help })
}

/**
 * Returns the error for a Region that a failover was given in the wrong way. It doesn't ask whether
 * `--lost` was meant, because the person may have named the Region to which the traffic should go.
 */
export function strayRegionError(command: Pick<Command.Loadable, 'examples'>): LockstepError {
  return new LockstepError(
    'USAGE',
    new Message(
      'a failover takes the Regions that are down, and finds the others itself',
      'To give a flag several Regions, repeat the flag.',
    ),
    helpStep('Name each Region that is down with --lost, as in this example:', exampleOf(command)),
  )
}

/** Tells whether oclif has refused a Region as an argument, or a flag that would take one. */
function triesToNameRegion({ message }: Error): boolean {
  if (message.startsWith('Unexpected argument')) return message.split(/[\s,]/).some(isRegionName)
  return /^Nonexistent flag.* --(regions?|from|to)(?![\w-])/.test(message)
}

/**
 * Returns a step that shows how a command is written. The command line couldn't be parsed, so there
 * are no flags to repeat.
 * @param words what follows "lockstep"
 */
function helpStep(instruction: string, words: string): Step {
  return { instruction, command: ExternalCommand.of<string>('lockstep', words) }
}

/**
 * Returns a command's first example, without "lockstep". The Regions of `--lost`, `--from` and
 * `--to` become a placeholder, since a real one could look like advice to paste.
 */
function exampleOf({ examples = [] }: Pick<Command.Loadable, 'examples'>): string {
  return String(examples[0])
    .replace('lockstep ', '')
    .replace(/(?<=--(lost|from|to) )[a-z]+-[a-z]+-\d/g, 'REGION')
}

/** Rewords an error of oclif's parser, without any value that was typed. */
function describeParseError(error: Error, { flags, args }: Command.Loadable): string | Message {
  const { message } = error
  // If a flag's `parse` threw the error, oclif has put the flag's name before its `message`.
  if (error instanceof LockstepError) {
    const flag = /^Parsing (\S+)/.exec(message)?.[1]
    return flag === undefined ? error.text : error.text.withPrefix(`${flag}: `)
  }
  if (message.startsWith('Unexpected argument')) return 'too many arguments'
  if (message.startsWith('Missing')) return `missing ${Object.keys(args).join(' ').toUpperCase()}`
  if (message.startsWith('Nonexistent flag')) return describeUnknownFlag(message, flags)
  if (message.startsWith('Flag --')) return message.replace('Flag ', '')
  const name = /--([\w-]+)/.exec(message)?.[1] ?? ''
  const flag = flags[name]
  if (message.startsWith('Expected --') && flag?.type === 'option') {
    return `--${name} takes ${formatList(flag.options ?? [], 'or')}`
  }
  const missing = message.match(/(?<=Missing required flag )[\w-]+/g)
  if (missing !== null) return `missing ${formatList(missing.map((flagName) => `--${flagName}`))}`
  const clash = /(--[\w-]+).* cannot also be provided when using (--[\w-]+)/.exec(message)
  if (clash !== null) return `${clash[2]} can't be used with ${clash[1]}`
  const dependency = /must be provided when using (--[\w-]+): ([\w, -]+)/.exec(message)
  return dependency === null
    ? 'a flag is missing or wrong'
    : `${dependency[1]} needs ${dependency[2]}`
}

/** Returns the error for a command line that ends with a global flag, before it names a command. */
export function missingCommandError(): LockstepError {
  return noCommandError('missing command', 'A flag without its value may have taken the command.')
}

function noCommandError(headline: string, detail: string): LockstepError {
  const step = helpStep('See the commands:', '--help')
  return new LockstepError('USAGE', new Message(headline, detail), step)
}

/**
 * Returns the error for an unknown command, with a suggestion. oclif's plugin-not-found isn't used,
 * because it quotes whatever was typed, even a misplaced password.
 * @param families the names in lockstep.yaml, which are safe to repeat
 */
export function unknownCommandError(
  argv: readonly string[],
  config: Config,
  families: readonly string[] = [],
): LockstepError {
  const [first = '', second = ''] = argv
  if (first.startsWith('-'))
    return noCommandError('unknown command', 'Put the command first, and its flags after it.')
  const names = config.commandIDs.map((id) => id.replace(':', ' '))
  const isTopic = names.some((name) => name.startsWith(`${first} `))
  const typed = isTopic && /^\w/.test(second) ? [first, second] : [first]
  const words = [...names.flatMap((name) => name.split(' ')), ...SYNONYMS.keys()]
  const quotedCommand = isSafeToShow(typed.at(-1) ?? '', words, families)
    ? ` "${typed.join(' ')}"`
    : ''

  const family = families.includes(second) ? ` ${second}` : ''
  const subcommand = family || second.startsWith('-') ? '' : second
  // A guess from the topic alone could turn `rotate --yes rollback` into a new rotation.
  const lacksSubcommand = isTopic && (second.startsWith('-') || (family !== '' && argv.length > 2))
  const suggestion = lacksSubcommand ? `${first} --help` : guessCommand(first, subcommand, names)
  const step = helpStep(
    'Try this instead:',
    suggestion.endsWith('--help') ? suggestion : suggestion + family,
  )
  return new LockstepError(
    'USAGE',
    new Message(
      `unknown command${quotedCommand}`,
      lacksSubcommand && `Put a subcommand right after "${first}", before any family or flag.`,
    ),
    translateCmuCommand(argv) ?? step,
  )
}

/**
 * Returns the words after "lockstep" that a person has probably meant, or else those for the help.
 */
function guessCommand(first: string, second: string, names: readonly string[]): string {
  const bothWords = `${first} ${second}`
  const [synonym] = [bothWords, first, second].flatMap(
    (words) => SYNONYMS.get(words.toLowerCase()) ?? [],
  )
  if (synonym) return synonym
  const subcommands = names.flatMap((name) =>
    name.startsWith(`${first} `) ? name.slice(first.length + 1) : [],
  )
  if (subcommands.length === 0)
    return closestMatches(bothWords, names)[0] ?? mostSimilar(first, names) ?? '--help'
  if (first === 'rotate' && second === '') return 'rotate start'
  // In `rotate status`, the second word is a command of its own, and no misspelled `start`.
  if (names.includes(second)) return second
  return `${first} ${mostSimilar(second, subcommands) ?? '--help'}`
}

/** Finds the name with the closest spelling, or else the one with the most words in `typed`. */
function mostSimilar(typed: string, names: readonly string[]): string | undefined {
  function sharedWords(name: string): number {
    const words = name.split(/[ -]/)
    return words.filter((word) => word.length > 2 && typed.toLowerCase().includes(word)).length
  }
  const candidates = names.filter(sharedWords).sort((a, b) => sharedWords(b) - sharedWords(a))
  return closestMatches(typed, names)[0] ?? candidates[0]
}

/**
 * Tells whether a typed word is safe to show. Unless it's a family's name, it must have only letters
 * and hyphens, and either resemble a known word or be shorter than seven characters, the minimum for
 * an HSM password.
 */
function isSafeToShow(
  word: string,
  knownWords: readonly string[],
  families: readonly string[],
): boolean {
  if (families.includes(word)) return true
  return /^[a-z-]+$/i.test(word) && (word.length < 7 || closestMatches(word, knownWords).length > 0)
}
