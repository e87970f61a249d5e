import type { Stats } from 'node:fs'
import { lstat, open, stat } from 'node:fs/promises'
import { UnusableFile } from './file-error.js'

/** The kinds of files that lockstep recognizes by their content, so that it never replaces one with another. */
const KINDS = {
  // First, because it contains files of other kinds.
  bundle: { name: 'an evidence bundle', pattern: /^r-\d{8}-\d{6}-[a-z0-9]{4}\/SHA256SUMS/ },
  store: { name: 'a password store', pattern: /^(age-encryption\.org\/|\s*-----BEGIN AGE ENCRYPTED FILE)/ },
  key: { name: 'a private key', pattern: /^(AGE-SECRET-KEY-|AGE-PLUGIN-|-----BEGIN [A-Z ]*PRIVATE KEY)/m },
  plan: { name: 'a plan', pattern: /^\{\s*"schemaVersion".*"outcome": "planned"/s },
  runbook: { name: 'a runbook', pattern: /^# Change the password of / },
  // Even if its JSON is damaged. lockstep's own lists of servers have HSM IDs.
  configuration: { name: 'a client config', pattern: /^(?!.*"hsmId").*"servers"\s*:/s },
  // HTML, Markdown or JSON. A journal also names its rotation, but begins differently.
  report: { name: 'a report', pattern: /^(<|\*\*|\{\n).*\br-\d{8}-\d{6}-[a-z0-9]{4}\b/s },
} as const

/** What lockstep writes to a path of the operator. Each replaces only its own kind; a secret, only unknown content. */
export type Written = Exclude<keyof typeof KINDS, 'key'> | 'secret'

const HEAD_BYTES = 64 * 1024

/**
 * Checks that the path is missing, an empty file, or a file of this kind. It follows links.
 * @param written if omitted, any content is accepted
 * @throws {UnusableFile} and the system's own errors
 */
export const requireReplaceable = async (path: string, written?: Written): Promise<void> => {
  const stats = await statsOf(path)
  if (stats === null) return
  if (!stats.isFile()) throw new UnusableFile(`is ${typeOf(stats)}`)
  const head = written === undefined ? '' : await headOf(path)
  if (written === undefined || head === '') return
  const [kind = 'secret', found] = Object.entries(KINDS).find(([, { pattern }]) => pattern.test(head)) ?? []
  if (kind === written) return
  const wanted = written === 'secret' ? 'a password' : KINDS[written].name
  throw new UnusableFile(found ? `is ${found.name}, not ${wanted}` : `exists and isn't ${wanted}`)
}

const statsOf = async (path: string): Promise<Stats | null> => {
  try {
    return await stat(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    // The link may lead to a disk that isn't mounted. A new file in its place would hide the real one.
    if (await lstat(path).catch(() => null)) throw new UnusableFile('is a broken link')
    return null
  }
}

const typeOf = (stats: Stats): string => {
  if (stats.isDirectory()) return 'a folder'
  if (stats.isFIFO()) return 'a pipe'
  return stats.isSocket() ? 'a socket' : 'a device'
}

/** Without zero bytes: UTF-16 has them between letters, and a power failure can leave a file full of them. */
const headOf = async (path: string): Promise<string> => {
  const file = await open(path, 'r')
  const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0).finally(() => file.close())
  return buffer.toString('latin1', 0, bytesRead).replaceAll('\0', '')
}
