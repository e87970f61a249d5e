import { hideCommand } from '../../common/text.js'
import type { ErrorReport, NextStep } from '../error-report.js'

/** One word of a command that `formatCommand` has written. */
const WORD = /(?:'[^']*'|\\'|[^\s'])+/g

const HOOK_FLAGS = ['--before-change', '--after-change']

/**
 * A document for others than the operator who typed the command: events, notifications and reports.
 * Hooks and `command:` values may contain tokens, so it has `CMD` in their place. A command with
 * that in it fails if it's pasted, whereas one without the flag would run without its hook.
 */
export const forOthers = <Document extends { readonly error: ErrorReport | null }>(
  document: Document,
): Document => {
  const { error } = document
  if (error === null) return document
  return {
    ...document,
    error: { ...error, message: hideCommand(error.message), next: error.next.map(stepForOthers) },
  }
}

/** The same for one step. */
export const stepForOthers = ({ text, command }: NextStep): NextStep => {
  const words = command?.match(WORD) ?? []
  const hidden = words.map((word, index) => hideWord(word, words[index - 1] ?? ''))
  if (hidden.every((word, index) => word === words[index]))
    return { text: hideCommand(text), command }
  return {
    text: `${hideCommand(text)} (with your command in place of CMD)`,
    command: hidden.join(' '),
  }
}

const hideWord = (word: string, previous: string): string => {
  // lockstep itself advises `--after-change true`, for a hook whose work was done by hand. That has
  // no token.
  if (HOOK_FLAGS.includes(previous)) return word === 'true' ? word : 'CMD'
  // What precedes a command is a name or a cluster, which needs no quotes.
  return word.includes('command:') ? hideCommand(word).replace(/[^\w@%+=:,./-]/g, '') : word
}
