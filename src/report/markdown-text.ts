import { printable } from '../common/printable.js'

/** Inline code. Its fence is longer than any run of backticks in it. */
export const code = (literal: string): string => {
  const runs = [...literal.matchAll(/`+/g)].map(([run]) => run.length)
  const fence = '`'.repeat(Math.max(0, ...runs) + 1)
  const space = runs.length === 0 ? '' : ' '
  return `${fence}${space}${printable(literal)}${space}${fence}`
}

/** Plain text, in which nothing is Markdown and `@name` mentions no one. */
export const text = (plain: string): string =>
  printable(plain)
    .replace(/[\\`*[\]<>|~#&$]|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu, '\\$&')
    .replace(/(^|\W)@(?=\w)/g, '$1@<!-- -->')

/** A table in GitHub's Markdown, of plain text. */
export const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map(text).join(' | ')} |`)
    .join('\n')

export const codeBlock = (lines: readonly string[], language = ''): string =>
  [`\`\`\`${language}`, ...lines.map(printable), '```'].join('\n')
