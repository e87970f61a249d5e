import type { Stats } from 'node:fs'
import { lstat, open, stat } from 'node:fs/promises'
import { UnusableFile } from './file-error.js'

/** What is known by its content, so that nothing else takes its place. */
const KNOWN = {
  // First, because it contains the marks of other kinds.
  bundle: { is: 'an evidence bundle', mark: /^r-\d{8}-\d{6}-[a-z0-9]{4}\/SHA256SUMS/ },
  store: { is: 'a password store', mark: /^(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED FILE)/ },
  key: { is: 'a private key', mark: /^(AGE-SECRET-KEY-1|-----BEGIN [A-Z ]*PRIVATE KEY)/m },
  plan: { is: 'a plan', mark: /^\{\s*"schemaVersion".*"outcome": "planned"/s },
  runbook: { is: 'a runbook', mark: /^# Change the password of / },
  // Also one that was damaged by hand. Lists that this program prints name HSM IDs.
  configuration: { is: 'a configuration', mark: /^(?!.*"hsmId").*"servers"\s*:/s },
  // In any of its formats. A journal, too, names its rotation, and begins otherwise.
  report: { is: 'a report', mark: /^(<|\*\*|\{\n).*\br-\d{8}-\d{6}-[a-z0-9]{4}\b/s },
} as const

/**
 * What is written where an operator says. All but a secret replaces its own kind alone; a secret replaces what none of
 * the others is.
 */
export type Written = Exclude<keyof typeof KNOWN, 'key'> | 'secret'

/** In bytes: the mark of each kind is at its beginning. */
const HEAD = 64 * 1024

/**
 * Refuses to put a file in the place of something that is no file, or of another kind. A link counts as what it leads
 * to. What is absent or empty can be replaced by anything.
 * @param written where it is absent the content does not matter: the file is this program's own
 * @throws {UnusableFile} saying what is there, and the system's own errors
 */
export const requireReplaceable = async (path: string, written?: Written): Promise<void> => {
  const found = await statsOf(path)
  if (found === null) return
  if (!found.isFile()) throw new UnusableFile(`is ${kindOf(found)}`)
  if (written === undefined) return
  const text = await headOf(path)
  if (text !== '') requireSameKind(text, written)
}

const requireSameKind = (text: string, written: Written): void => {
  const kind = Object.entries(KNOWN).find(([, { mark }]) => mark.test(text))
  if (kind?.[0] === written || (kind === undefined && written === 'secret')) return
  const wanted = written === 'secret' ? 'a password' : KNOWN[written].is
  throw new UnusableFile(
    kind === undefined
      ? `is there already and is not ${wanted}, so it is not replaced`
      : `is ${kind[1].is}, which ${wanted} does not replace`,
  )
}

const statsOf = async (path: string): Promise<Stats | null> => {
  const itself = await lstat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null
    throw error
  })
  if (itself?.isSymbolicLink() !== true) return itself
  return stat(path).catch((error: NodeJS.ErrnoException) => {
    // Perhaps a disk that is not mounted: a new file in the place of the link would hide the one that counts.
    if (error.code === 'ENOENT') throw new UnusableFile('is a link to something that does not exist')
    throw error
  })
}

const kindOf = (stats: Stats): string => {
  if (stats.isDirectory()) return 'a folder'
  if (stats.isFIFO()) return 'a pipe'
  return stats.isSocket() ? 'a socket' : 'a device'
}

/**
 * The beginning of a file as one reads it. In UTF-16 each second byte is empty, and after a power failure all may be.
 */
const headOf = async (path: string): Promise<string> => {
  const file = await open(path, 'r')
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD), 0, HEAD, 0)
    return buffer.toString('latin1', 0, bytesRead).replaceAll('\0', '')
  } finally {
    await file.close()
  }
}
