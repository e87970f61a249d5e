import { readFile } from 'node:fs/promises'
import { UnusableFile } from './file-error.js'

/**
 * The text people wrote, in whatever their editor or shell saved it: UTF-8, or UTF-16 as Windows has it. A byte order
 * mark is no part of it.
 * @throws {UnusableFile} it is in neither, as Latin-1 with umlauts or a binary file is
 */
export const decodeText = (bytes: Uint8Array): string => {
  try {
    const text = new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes)
    if (!text.includes('\0')) return text
  } catch {
    // What the decoder says names a byte of the file, which may be one of a password.
  }
  throw new UnusableFile("isn't text in UTF-8 or UTF-16")
}

/** @throws {UnusableFile} as `decodeText`, and the system's own errors */
export const readText = async (path: string): Promise<string> => decodeText(await readFile(path))

/** UTF-16 shows by its mark, or by the empty half of the first character; UTF-8 has no empty bytes. */
const encodingOf = ([first, second]: Uint8Array): string => {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && second !== undefined)) return 'utf-16be'
  return 'utf-8'
}
