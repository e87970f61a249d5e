import { existsSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Searches upward, because the compiled file and the bundle are at different depths. */
export const packageRoot = (): string => {
  let folder = dirname(fileURLToPath(import.meta.url))
  while (!existsSync(`${folder}/package.json`)) folder = dirname(folder)
  return folder
}

/**
 * Reads UTF-8, or UTF-16 as Windows saves it, and drops the byte order mark.
 * @throws {TypeError} if the file is neither
 */
export const readText = (path: string): string => {
  const bytes = readFileSync(path)
  const mark = bytes.toString('hex', 0, 2)
  const encoding = mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8'
  return new TextDecoder(encoding, { fatal: true }).decode(bytes)
}

export const shellQuote = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`
