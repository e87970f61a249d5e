// Describes a flag that a command doesn't have. People follow a guess without reading the help, so
// only another spelling of the same word gets one.

import type { Command } from '@oclif/core'
import { distance } from 'fastest-levenshtein'
import { Message } from '../../core/errors/errors.js'

const OUTPUT_FLAGS = ['format', 'json', 'out']
const PASSWORD_FLAGS = ['password', 'new-password', 'current-password', 'admin-password']

/**
 * The words that people know from other programs or other commands, each with lockstep's flags on
 * the same matter. None of those means quite the same, so the error only shows their help.
 */
const RELATED_FLAGS = new Map(
  Object.entries({
    region: ['from', 'to', 'skip'],
    output: OUTPUT_FLAGS,
    o: OUTPUT_FLAGS,
    format: OUTPUT_FLAGS,
    f: ['file', 'yes'],
    config: ['file', 'base'],
    force: ['yes'],
    'auto-approve': ['yes'],
    'dry-run': ['check'],
    debug: ['verbose', 'transcript'],
    v: ['verbose', 'transcript'],
    ...Object.fromEntries(PASSWORD_FLAGS.map((name) => [name, PASSWORD_FLAGS])),
  }),
)

/** Matches an ending that only says what a flag's value is, as in `--cluster-id`. */
const ENDING = /[-_]?(ids?|names?|file|path)$/

/**
 * Rewords oclif's message about an unknown flag. To avoid showing a password, it quotes the flag
 * only if it's a single character or lowercase words, and never quotes the value.
 */
export function describeUnknownFlag(message: string, flags: Command.Loadable['flags']): Message {
  const safeToShow = /: (--[a-z-]+|-\w)(?=[\s,=]|$)/.exec(message)?.[1]
  const headline = safeToShow === undefined ? 'unknown flag' : `unknown flag ${safeToShow}`
  const typed = /--?([\w-]+)/.exec(message)?.[1]?.toLowerCase() ?? ''
  const related = RELATED_FLAGS.get(typed)?.flatMap((name) => flags[name] ?? [])
  if (related) {
    const lead = related.length > 0 && 'This command has:'
    return new Message(headline, lead, ...related.map(formatHelpLine))
  }
  const [meant, ...others] = Object.values(flags).filter((flag) => isSpellingOf(typed, flag))
  const isClear = meant !== undefined && others.length === 0
  return new Message(isClear ? `${headline}; did you mean --${meant.name}?` : headline)
}

/** Tells whether a word is a flag's name with a slip or a swap, cut short, or with an `ENDING`. */
function isSpellingOf(typed: string, flag: Command.Flag.Cached): boolean {
  const { name } = flag
  const takesRegion = flag.type === 'option' && String(flag.helpValue).startsWith('REGION')
  // A single letter could stand for any word.
  if (typed.length < 2) return false
  const swaps = [...name].map(
    (letter, at) => name.slice(0, at) + name.charAt(at + 1) + letter + name.slice(at + 2),
  )
  return (
    distance(typed, name) <= 1 ||
    swaps.includes(typed) ||
    name.startsWith(typed) ||
    typed.replace(takesRegion ? /-regions?$/ : ENDING, '') === name
  )
}

function formatHelpLine(flag: Command.Flag.Cached): string {
  const value = flag.type === 'option' ? ` ${flag.helpValue ?? flag.options?.join('|')}` : ''
  return `--${flag.name}${value}: ${flag.summary ?? flag.description}`
}
