import { randomBytes } from 'node:crypto'
import { link, open, realpath, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { requireReplaceable, type Written } from './replaceable.js'

/** Who may use a file. */
interface Kept {
  /** Permission bits of the new file, whatever those of the old one were. */
  readonly mode: number
  /** Whose it becomes, where that is not who writes it; only root can give a file away. */
  readonly owner?: { readonly uid: number; readonly gid: number }
}

export type Content = string | Uint8Array

/** How a file is written. */
export interface AtomicWrite extends Kept {
  /** What is written, where an operator named the file: it replaces its own kind alone. See `requireReplaceable`. */
  readonly written?: Written
  /** Fails with EEXIST where the file is there already. */
  readonly exclusive?: boolean
  /** Reads the finished file before it takes the place of the old one; throwing keeps the old one. */
  readonly verify?: (path: string) => Promise<void>
}

/**
 * Replaces a file as a whole: a reader sees the old content or the new one, and after a crash one of them is there.
 * A link is followed. On return both the content and the folder's entry are on the disk.
 * @throws {UnusableFile} the path isn't a file, or is one of another kind
 * @throws {NodeJS.ErrnoException} the system's own; nothing is left behind
 */
export const writeAtomically = async (
  path: string,
  data: Content,
  { written, verify, exclusive = false, ...kept }: AtomicWrite,
): Promise<void> => {
  if (!exclusive) await requireReplaceable(path, written)
  const target = await realpath(path).catch(() => path)
  const folder = dirname(target)
  const draft = join(folder, `.${basename(target)}.${process.pid}.${randomBytes(4).toString('hex')}`)
  try {
    await writeNew(draft, data, kept)
    await verify?.(draft)
    if (exclusive) {
      await link(draft, target)
      await rm(draft)
    } else {
      await rename(draft, target)
    }
  } catch (error) {
    await rm(draft, { force: true }).catch(() => undefined)
    throw error
  }
  await syncFolder(folder)
}

/**
 * Makes a file, which is on the disk on return.
 * @throws {NodeJS.ErrnoException} the system's own, EEXIST where it is there already; nothing is left behind
 */
const writeNew = async (path: string, data: Content, { mode, owner }: Kept): Promise<void> => {
  const file = await open(path, 'wx', mode)
  try {
    await writeFile(file, data)
    if (owner !== undefined) {
      await file.chown(owner.uid, owner.gid)
      // After the owner, whose change clears some of them; and the umask has taken others away.
      await file.chmod(mode)
    }
    await file.sync()
  } catch (error) {
    await rm(path, { force: true })
    throw error
  } finally {
    await file.close()
  }
}

/**
 * Whether a file can be made beside `path`; asking for permission bits would not notice a read-only file system.
 * @throws {NodeJS.ErrnoException} the system's own
 */
export const probeFolderOf = async (path: string): Promise<void> => {
  const target = await realpath(path).catch(() => path)
  const probe = join(dirname(target), `.${basename(target)}.${process.pid}.${randomBytes(4).toString('hex')}`)
  await (await open(probe, 'wx', 0o600)).close()
  await rm(probe, { force: true })
}

/** A new or renamed file survives a power failure only if its folder is on disk too. */
export const syncFolder = async (folder: string): Promise<void> => {
  const handle = await open(folder, 'r')
  try {
    await handle.sync()
  } catch (error) {
    // Some network shares can't sync a folder.
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error
  } finally {
    await handle.close()
  }
}
