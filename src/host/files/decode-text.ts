import { readFile } from 'node:fs/promises'
import { tryOrNull } from '../../common/errors.js'
import { UnusableFile } from './file-error.js'

/**
 * Decodes UTF-8, or UTF-16 as Windows saves it, without a byte order mark.
 * @throws {UnusableFile} for anything else, such as Latin-1 or a binary file
 */
export const decodeText = (bytes: Uint8Array): string => {
  // The decoder's error may name a byte of a password.
  const text = tryOrNull(() => new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes))
  if (text !== null && !text.includes('\0')) return text
  throw new UnusableFile({ kind: 'not-text' })
}

/** @throws {UnusableFile} and the system's own errors */
export const readText = async (path: string): Promise<string> => decodeText(await readFile(path))

/** Without a byte order mark, UTF-16 shows by the zero byte of its first character. */
const encodingOf = ([first, second]: Uint8Array): string => {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && second !== undefined))
    return 'utf-16be'
  return 'utf-8'
}
