import { stripVTControlCharacters } from 'node:util'
import stringWidth from 'fast-string-width'
import { printableOn, type Stream, widthOf } from './style.js'

/** What is never split, so that you can paste it: a command, a flag with its value, a word. */
const UNBREAKABLE =
  /\b(?:lockstep (?:rotate|users|clusters|families|config|store|approve|report|doctor|check|repair|dr) |aws [a-z])(?:\S| (?! ))*|--[a-z][\w-]* (?:[A-Z]|\w+:)\S+|\S+/g

/**
 * Splits a line between words. What is too long for any line is left to the terminal, which copies
 * it in one piece.
 */
export const wrapLine = (text: string, width: number): readonly string[] => {
  if (stringWidth(text) <= width) return [text]
  const lines: string[] = []
  let end = 0
  for (const { 0: words, index } of text.matchAll(UNBREAKABLE)) {
    const last = lines.at(-1)
    const longer = `${last}${text.slice(end, index)}${words}`
    end = index + words.length
    if (last === undefined || stringWidth(longer) > width) lines.push(words)
    else lines[lines.length - 1] = longer
  }
  return lines
}

/** The least room in which text is wrapped beside other columns. */
export const READABLE = 24

const indentOf = (line: string): number => line.search(/\S|$/)

/**
 * The last column of a row wraps below itself, if it has room. A sentence wraps below its first
 * word.
 */
const wrapHanging = (line: string, width: number): readonly string[] => {
  const [beforeLastColumn = ''] = /^.*\S {2,}/.exec(line) ?? []
  const [indent = '', mark = ''] = /^ *(\S*[*✔✖!?]\S* )?/.exec(line) ?? []
  const isRow = beforeLastColumn !== '' && width - stringWidth(beforeLastColumn) >= READABLE
  const start = isRow ? beforeLastColumn : indent
  const margin = ' '.repeat(
    stringWidth(start) + (!isRow && beforeLastColumn !== '' && mark === '' ? 2 : 0),
  )
  return wrapLine(line.slice(start.length), width - margin.length).map(
    (part, index) => `${index === 0 ? start : margin}${part}`,
  )
}

/**
 * Wraps sentences and rows. Indented lines below a line that ends with a colon are commands, and
 * stay whole.
 */
export const wrap = (text: string, width: number): string => {
  let colonIndent = Number.POSITIVE_INFINITY
  const lines = text.split('\n').flatMap((line) => {
    const isIntroduced = indentOf(line) > colonIndent
    if (!isIntroduced) colonIndent = Number.POSITIVE_INFINITY
    if (stripVTControlCharacters(line).endsWith(':'))
      colonIndent = Math.min(colonIndent, indentOf(line))
    return isIntroduced || stringWidth(line) <= width ? [line] : wrapHanging(line, width)
  })
  return lines.join('\n')
}

/**
 * Text as it's written to a stream. Control characters from AWS, an HSM or a file never reach the
 * terminal.
 */
export const formatFor = (stream: Stream, text: string): string => {
  const lines = text.split('\n').map((line) => printableOn(stream, line))
  return wrap(lines.join('\n'), widthOf(stream))
}
