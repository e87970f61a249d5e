// Looks at Bash code for the mistakes that `bash -n` lets pass.

import { nonBlankLines } from './format.js'

const HERE_DOCUMENT =
  /^(?<=[^<]<<-? *['"\\]?(?<end>\w[\w.-]*)(?![\w.-]).*\n).*(?:\n.*)*?\n\t*\k<end>$/m
const ESCAPE_OR_SINGLE_QUOTES = /\\[!-~]|\$'(?:\\[\s\S]|[^'\\])*'|'[^']*'/
/** A `$(…)` in them may have quotes of its own. */
const DOUBLE_QUOTES = /"(?:\\[\s\S]|\$\([^()]*\)|(?!\$\([^()]*\))[^"\\])*"/
const COMMENT = /(?<=^|[ \t;&|])#.*/m

/** Matches the parts of Bash code that are only text. */
const TEXT = new RegExp(
  [HERE_DOCUMENT, ESCAPE_OR_SINGLE_QUOTES, DOUBLE_QUOTES, COMMENT]
    .map(({ source }) => source)
    .join('|'),
  'gm',
)

/**
 * Matches a space at which Bash doesn't split words, as text from web pages has them. The wide space
 * of East Asian text is left out, since it's visible, and typed on purpose.
 */
const NO_BREAK_SPACE = /(?![ \u3000])[\p{Zs}\u200b\ufeff]/u

/** Returns the number of the first line in which a no-break space is a part of a word, or null. */
export function lineOfNoBreakSpace(code: string): number | null {
  const lines = code.replace(TEXT, (text) => text.replace(/.+/g, '')).split('\n')
  const index = lines.findIndex((line) => NO_BREAK_SPACE.test(line))
  return index < 0 ? null : index + 1
}

/**
 * Returns the first word of some Bash code, after any blank lines and comments. Returns null unless
 * Bash would look that word up just as it's written. So there is none for an assignment, a
 * redirection, a function's definition, or a word with quotes, variables or wildcards.
 */
export function firstPlainWord(code: string): string | null {
  const line = nonBlankLines(code).find((text) => !text.trimStart().startsWith('#')) ?? ''
  const [, word = null, rest = ''] = /^([\w./+@:,-]+)([ \t;&|].*)?$/.exec(line.trim()) ?? []
  const definesFunction = rest.trimStart().startsWith('(')
  return definesFunction ? null : word
}
