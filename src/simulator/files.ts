import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const ENCODING_BY_MARK: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' }

/** Returns the folder that has `package.json`. This file runs in `dist/src/simulator`. */
export function packageRoot(): string {
  return fileURLToPath(new URL('../../..', import.meta.url))
}

/**
 * Reads UTF-8, or UTF-16 as Windows saves it, and drops the byte order mark.
 * @throws {TypeError} if the file is neither
 */
export function readText(path: string): string {
  const bytes = readFileSync(path)
  const mark = bytes.toString('hex', 0, 2)
  const encoding = ENCODING_BY_MARK[mark] ?? 'utf-8'
  return new TextDecoder(encoding, { fatal: true }).decode(bytes)
}

export function shellQuote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`
}
