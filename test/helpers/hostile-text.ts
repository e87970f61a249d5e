/** Moves the cursor, sets the title, makes a link, turns the reading direction round: each with a mark of its own. */
export const HOSTILE = [
  'x\u001b[2J\u001b[1;1Hy',
  'x\u001b]0;TITLE\u0007y',
  'x\u001b]8;;http://evil\u001b\\y',
  'x\u009b31my',
  '\u202eyx',
  'x\ry',
]

/** As an operator may see them. */
export const SHOWN = [
  'x\\x1b[2J\\x1b[1;1Hy',
  'x\\x1b]0;TITLE\\x07y',
  'x\\x1b]8;;http://evil\\x1b\\y',
  'x\\x9b31my',
  '\\u202eyx',
  'x\\ry',
]

/** What is left of a screen without line ends and without the colours of this program and its framework. */
export const steeringIn = (screen: string): string[] => {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are looked for
  const own = screen.replaceAll(/\r\n|\u001b\[(?:0|1|22|31|39|90)m|\u001b\[\?25[hl]/g, '')
  return own.match(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu) ?? []
}
