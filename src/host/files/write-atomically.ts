import { randomBytes } from 'node:crypto'
import { constants, type Stats } from 'node:fs'
import { link, open, rename, unlink, writeFile } from 'node:fs/promises'
import type { FileContentKind } from '../../common/problems/host.js'
import { UnusableFile } from './file-error.js'
import { findPlace, type Place } from './held-folder.js'
import { readHeadAt, requireRegular } from './open-file.js'

export type Content = string | Uint8Array

export interface AtomicWrite {
  readonly mode: number
  /** Only root can give a file to another account. */
  readonly owner?: { readonly uid: number; readonly gid: number }
  /** If the operator chose the path: the kind of file that may be replaced. */
  readonly written?: Written
  /** Fails with EEXIST if the file exists. */
  readonly exclusive?: boolean
  /** Gets the finished draft. If it throws, the old file stays. */
  readonly verify?: (draft: Place) => Promise<void>
}

/**
 * These mean that data may be lost. Shares that lack an operation answer with EINVAL, ENOTSUP,
 * EPERM and others.
 */
const DISK_ERRORS = ['EIO', 'ENOSPC', 'EDQUOT']

const ignoreUnsupported = (error: NodeJS.ErrnoException): void => {
  if (DISK_ERRORS.includes(error.code ?? '')) throw error
}

/**
 * Replaces a file. It follows a link of this account or root, and replaces any other. Readers see
 * the old content or the new, even after a crash.
 * @throws {UnusableFile} and the system's own errors; no draft is left behind
 */
export const writeAtomically = async (
  path: string,
  content: Content,
  options: AtomicWrite,
): Promise<void> => {
  using place = findPlace(path)
  await writeAt(place, content, options)
}

/** Like `writeAtomically`, but it follows no link. */
export const writeAt = async (
  place: Place,
  content: Content,
  options: AtomicWrite,
): Promise<void> => {
  if (!options.exclusive) requireReplaceableAt(place, options.written)
  const { folder, name } = place
  const draftName = draftOf(name)
  const [draft, target] = [folder.pathOf(draftName), folder.pathOf(name)]
  try {
    await writeDraft(draft, content, options)
    await options.verify?.({ folder, name: draftName })
    await (options.exclusive ? moveIfMissing(draft, target) : rename(draft, target))
  } finally {
    await unlink(draft).catch(() => undefined)
  }
  await syncFolder(folder.pathOf('.')).catch(({ code = '' }: NodeJS.ErrnoException) => {
    throw new UnusableFile({ kind: 'not-flushed', errno: code })
  })
}

/**
 * Does beside `path` what `writeAtomically` does. Permission bits wouldn't reveal a full or
 * read-only file system.
 * @throws {UnusableFile} and the system's own errors
 */
export const probeFolderOf = async (path: string): Promise<void> => {
  using place = findPlace(path)
  const { folder, name } = place
  const [draft, renamed] = [folder.pathOf(draftOf(name)), folder.pathOf(draftOf(name))]
  try {
    await writeDraft(draft, '\n', { mode: 0o600 })
    await rename(draft, renamed)
    await syncFolder(folder.pathOf('.'))
  } finally {
    for (const file of [draft, renamed]) await unlink(file).catch(() => undefined)
  }
}

/** A new or renamed file survives a power failure only if its folder is on disk too. */
export const syncFolder = (folder: string): Promise<void> =>
  open(folder, constants.O_RDONLY | constants.O_DIRECTORY)
    .then((handle) => handle.sync().finally(() => handle.close()))
    .catch(ignoreUnsupported)

/** Random, because processes in different containers can have the same ID. */
const draftOf = (name: string): string => `.${name}.${randomBytes(6).toString('hex')}`

const writeDraft = async (
  path: string,
  content: Content,
  { mode, owner }: AtomicWrite,
): Promise<void> => {
  const file = await open(path, 'wx', mode)
  try {
    await writeFile(file, content)
    if (owner !== undefined) {
      // A share without owners and modes refuses to change them, but gives every file the same
      // ones.
      const { uid, gid } = await file.stat()
      if (uid !== owner.uid || gid !== owner.gid) await file.chown(owner.uid, owner.gid)
      // chown and the umask clear some bits.
      if (((await file.stat()).mode & 0o7777) !== mode)
        await file.chmod(mode).catch(ignoreUnsupported)
    }
    await file.sync()
  } finally {
    await file.close()
  }
}

const moveIfMissing = (draft: string, target: string): Promise<void> =>
  link(draft, target).catch(async () => {
    // Some shares have no hard links. This fails too if the file exists.
    await (await open(target, 'wx', 0o600)).close()
    await rename(draft, target)
  })

/** How the result of a check begins: as JSON, the two tables, HTML, and the two kinds of metrics. */
const CHECK_FORMATS = [
  /^\{\s*"schemaVersion": 1,\s*"checkedAt"/,
  /^.{0,400}\(checked \d{4}-/,
  /^FAMILY +STATE /,
  /^<[\s\S]{0,100}"lockstep check"/,
  /^# HELP lockstep_/,
  /^\{"Famil(y|ies)":/,
]

/**
 * The kinds of files that lockstep recognizes by their content, so that it never replaces one with
 * another.
 */
const KINDS: Readonly<Record<Exclude<FileContentKind, 'secret'>, RegExp>> = {
  // First, because it contains files of other kinds.
  bundle: /^r-\d{8}-\d{6}-[a-z0-9]{4}\/SHA256SUMS/,
  transcript: /^# lockstep transcript: /,
  store: /^(age-encryption\.org\/|\s*-----BEGIN AGE ENCRYPTED FILE)/,
  key: /^(AGE-SECRET-KEY-|AGE-PLUGIN-|-----BEGIN [A-Z ]*PRIVATE KEY)/m,
  plan: /^\{\s*"schemaVersion".*"outcome": "planned"/s,
  runbook: /^# Disaster recovery runbook: /,
  // Even if its JSON is damaged. lockstep's own lists of servers have HSM IDs.
  configuration: /^(?!.*"hsmId").*"servers"\s*:/s,
  // It comes before a report, because it may name a rotation too.
  check: new RegExp(CHECK_FORMATS.map(({ source }) => source).join('|')),
  // HTML, Markdown or JSON. A journal also names its rotation, but begins differently.
  report: /^(<|\*\*|\{\n).*\br-\d{8}-\d{6}-[a-z0-9]{4}\b/s,
}

/**
 * What lockstep writes to a path of the operator. Each replaces only its own kind; a secret, only
 * unknown content.
 */
export type Written = Exclude<FileContentKind, 'key'>

const HEAD_BYTES = 64 * 1024

/**
 * Checks that the path is missing, another account's link, an empty file, or a file of this kind.
 * @param written if omitted, any content is accepted
 * @returns the file that a write would replace; null if there is none, or only such a link
 * @throws {UnusableFile} and the system's own errors
 */
export const requireReplaceable = async (
  path: string,
  written?: Written,
): Promise<Stats | null> => {
  try {
    using place = findPlace(path)
    return requireReplaceableAt(place, written)
  } catch (error) {
    const { code, syscall = 'access' } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return null
    throw code === undefined
      ? error
      : new UnusableFile({ kind: 'inaccessible', errno: code, syscall })
  }
}

const requireReplaceableAt = (place: Place, written?: Written): Stats | null => {
  const stats = place.folder.stat(place.name)
  if (stats === null || stats.isSymbolicLink()) return null
  requireRegular(stats)
  if (written === undefined) return stats
  // Without zero bytes: UTF-16 has them between letters, and a power failure can leave a file full
  // of them.
  const head = readHeadAt(place, HEAD_BYTES).bytes.toString('latin1').replaceAll('\0', '')
  const [kind = 'secret'] = Object.entries(KINDS).find(([, pattern]) => pattern.test(head)) ?? []
  if (head === '' || kind === written) return stats
  const found = kind as FileContentKind
  throw new UnusableFile({ kind: 'other-content', found, wanted: written })
}
