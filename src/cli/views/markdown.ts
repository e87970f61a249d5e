import { printable } from '../../adapters/terminal/printable.js'

/** The longest run of backticks in a text: what surrounds it has one more. */
const backticks = (text: string): number => Math.max(0, ...[...text.matchAll(/`+/g)].map(([run]) => run.length))

/** Literal words inside a line. */
export const code = (text: string): string => {
  const fence = '`'.repeat(backticks(text) + 1)
  return fence.length === 1 ? `\`${printable(text)}\`` : `${fence} ${printable(text)} ${fence}`
}

/** Words of others, in which nothing means something to Markdown. An underscore inside of a word is one. */
export const text = (plain: string): string =>
  printable(plain).replace(/[\\`*[\]<>|~#&$]|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu, '\\$&')
