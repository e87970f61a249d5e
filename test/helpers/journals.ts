import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { readRotations } from '../../src/rotation/history/history.js'
import type { Entry } from '../../src/rotation/journal/events.js'
import { journalDirectory } from '../../src/rotation/journal/journal-directory.js'
import { EMPTY, formatLine } from '../../src/rotation/journal/journal-file.js'
import { wordingInto } from './errors.js'

/** The text of a journal with a valid chain of hashes, whatever its entries are. */
export const chained = (entries: readonly unknown[]): string => {
  let last = EMPTY
  const lines = entries.map((entry) => {
    const { line, checkpoint } = formatLine(Object(entry), last)
    last = checkpoint
    return `${line}\n`
  })
  return lines.join('')
}

/** Changes a journal as an account that can write the state folder would. */
export const forge = async (
  path: string,
  change: (entries: Entry[]) => readonly unknown[],
): Promise<void> => {
  const lines = (await readFile(path, 'utf8')).trimEnd().split('\n')
  await writeFile(path, chained(change(lines.map((line) => JSON.parse(line)))))
}

/**
 * The warnings about lines that follow from the one before, but don't pass. Tests that damage a
 * journal cause none.
 */
export const findRejectedLines = async (stateDir: string): Promise<string[]> => {
  const warnings: string[] = []
  await readRotations(journalDirectory(join(stateDir, 'rotations')), wordingInto(warnings)).catch(
    () => [],
  )
  return warnings.filter((text) => text.includes("isn't an entry"))
}

/** Replaces a text in all entries, so that they still agree with each other. */
export const replacing = (text: string, replacement: string) => (entries: readonly Entry[]) =>
  JSON.parse(JSON.stringify(entries).replaceAll(text, replacement)) as Entry[]
