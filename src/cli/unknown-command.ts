import type { Interfaces } from '@oclif/core'
import { LockstepError } from '../common/errors.js'
import type { Mistake } from '../common/problems/command-line.js'
import { nearest } from '../common/text.js'

/** What people who come from AWS's pages type, in lowercase and without separators. */
const AWS_COMMANDS = [
  'syncuser',
  'changepswd',
  'changepassword',
  'userchangepassword',
  'userreplicate',
]

/**
 * The error for words that name no command. It repeats none of them, because one may be a password.
 * @param words what was typed before the first flag, or else that flag
 */
export const unknownCommand = (
  words: readonly string[],
  config: Interfaces.Config,
): LockstepError => new LockstepError({ code: 'USAGE', ...mistakeIn(words, config) })

const mistakeIn = (words: readonly string[], config: Interfaces.Config): Mistake => {
  const [first = '', second = ''] = words
  if (first.startsWith('-')) return { reason: 'flag-first' }
  const names = config.commandIDs.map((id) => id.replaceAll(':', ' '))
  // oclif takes the words after a command without arguments for a part of its name.
  const command = names.find((name) => name === first || name === `${first} ${second}`)
  if (command !== undefined) return { reason: 'stray-argument', command, argument: null }
  if ([first, second, `${first}${second}`].some(isAwsCommand)) return { reason: 'aws-command' }
  return {
    reason: 'unknown-command',
    similar: similarCommand(first, second, names) ?? null,
    topic: config.findTopic(first)?.name ?? null,
  }
}

const isAwsCommand = (word: string): boolean =>
  AWS_COMMANDS.includes(word.toLowerCase().replace(/[-_]/g, ''))

/** Finds `users list` for `user lst`, `doctor` for `doctr`, and `rotate status` for `status`. */
const similarCommand = (first: string, second: string, names: readonly string[]) => {
  const inTopic = (topic: string, word: string) => {
    const members = names.filter((name) => name.startsWith(`${topic} `))
    const verbs = members.map((name) => name.slice(topic.length + 1))
    const [verb] = nearest(word, verbs)
    return verb === undefined ? undefined : `${topic} ${verb}`
  }
  if (first === 'completion') return 'autocomplete'
  const firstWords = names.map((name) => name.replace(/ .*/, ''))
  const [start] = nearest(first, firstWords)
  if (start === undefined) return inTopic('rotate', first)
  return names.includes(start) ? start : inTopic(start, second)
}
