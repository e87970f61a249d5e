import { stripVTControlCharacters } from 'node:util'

/** Removes terminal sequences and control characters, except tab and line feed. */
export const plainText = (text: string): string => {
  const plain = text.includes('\u001b') || text.includes('\u009b') ? stripVTControlCharacters(text) : text
  // biome-ignore lint/suspicious/noControlCharactersInRegex: removing them is the point
  return plain.replace(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/g, '')
}

/** Removes only the carriage returns before line feeds. */
export const withPlainLineEnds = (text: string): string => text.replace(/\r+\n/g, '\n')
