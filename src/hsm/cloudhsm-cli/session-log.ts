import { closeSync, fstatSync, openSync, readdirSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { plainText } from '../process/plain-text.js'

const NAME = 'session.log'
/** A program that keeps retrying may log without end, so only this many bytes are read. */
const MOST = 16 * 1024
const LINES = 2

export const sessionLog = (folder: string): string => join(folder, NAME)

/** The last errors in the program's log. They may name a certificate or a route that its answer doesn't. */
export const loggedErrors = (folder: string): readonly string[] => {
  try {
    // The program may add a date to the name.
    const logs = readdirSync(folder).filter((name) => name.startsWith(NAME))
    const lines = logs.sort().flatMap((name) => endOf(join(folder, name)).split('\n'))
    const errors = lines.flatMap((line) => /Z\s+ERROR\s+(.*\S)/.exec(line)?.[1] ?? [])
    return [...new Set(errors)].slice(-LINES).map((error) => `its log: ${plainText(error)}`)
  } catch {
    return []
  }
}

const endOf = (path: string): string => {
  const file = openSync(path, 'r')
  try {
    const bytes = Buffer.alloc(MOST)
    const read = readSync(file, bytes, 0, MOST, Math.max(0, fstatSync(file).size - MOST))
    return bytes.toString('utf8', 0, read)
  } finally {
    closeSync(file)
  }
}
