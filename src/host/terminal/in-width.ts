import stringWidth from 'fast-string-width'

/**
 * What is never wrapped, so that it can be pasted: a command up to its explanation, flags with their values, and single words.
 */
const TOGETHER =
  /\b(?:lockstep|aws) [a-z](?:\S| (?! ))*|--[a-z][\w-]*(?:[ =](?!--)\S+)?(?: --[a-z][\w-]*(?: (?!--)\S+)?)*|(?:# )?\S+/g

/**
 * A text in lines that are no longer than `width`, but for what has to stay together.
 * @param width how many columns of the terminal a line may take
 */
export const broken = (text: string, width: number): readonly string[] => {
  if (stringWidth(text) <= width) return [text]
  const lines: string[] = []
  let end = 0
  for (const { 0: words, index } of text.matchAll(TOGETHER)) {
    const last = lines.at(-1)
    const longer = `${last}${text.slice(end, index)}${words}`
    end = index + words.length
    // What is too long for any line is left to the terminal, from which it is copied as one.
    if (last === undefined || (stringWidth(longer) > width && stringWidth(words) <= width)) lines.push(words)
    else lines[lines.length - 1] = longer
  }
  return lines
}

/** Where the text of a line begins: behind its blanks, and the mark of a point. */
const INDENT = /^ *(?:\* )?/

/**
 * Sentences for a terminal: broken between words, and set in as their first line is. Lines of a table or of a file stay as
 * they are.
 * @param columns how many the terminal has; undefined where there is none, and nothing is broken
 */
export const inWidth = (text: string, columns = Number.POSITIVE_INFINITY): string =>
  text
    .split('\n')
    .flatMap((line) => {
      const indent = INDENT.exec(line)?.[0] ?? ''
      if (!/^\p{L}/u.test(line.slice(indent.length)) || stringWidth(line) <= columns) return [line]
      const [first = '', ...others] = broken(line.slice(indent.length), columns - indent.length)
      return [`${indent}${first}`, ...others.map((other) => `${' '.repeat(indent.length)}${other}`)]
    })
    .join('\n')
