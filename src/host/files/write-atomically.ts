import { randomBytes } from 'node:crypto'
import { link, open, realpath, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { NotFlushed } from './file-error.js'
import { requireReplaceable, type Written } from './replaceable.js'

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
  readonly verify?: (draft: string) => Promise<void>
}

/** These mean that data may be lost. Shares that lack an operation answer with EINVAL, ENOTSUP, EPERM and others. */
const DISK_ERRORS = ['EIO', 'ENOSPC', 'EDQUOT']

const ignoreUnsupported = (error: NodeJS.ErrnoException): void => {
  if (DISK_ERRORS.includes(error.code ?? '')) throw error
}

/**
 * Replaces a file, or the target of a link. Readers see the old content or the new, even after a crash.
 * @throws {UnusableFile} and the system's own errors; no draft is left behind
 */
export const writeAtomically = async (path: string, content: Content, options: AtomicWrite): Promise<void> => {
  if (!options.exclusive) await requireReplaceable(path, options.written)
  const target = await realpath(path).catch(() => path)
  const draft = draftOf(target)
  try {
    await writeDraft(draft, content, options)
    await options.verify?.(draft)
    await (options.exclusive ? moveIfMissing(draft, target) : rename(draft, target))
  } finally {
    await rm(draft, { force: true }).catch(() => undefined)
  }
  await syncFolder(dirname(target)).catch(({ code }: NodeJS.ErrnoException) => {
    throw new NotFlushed(`was written, but flushing its folder failed with ${code}`)
  })
}

/**
 * Does beside `path` what `writeAtomically` does. Permission bits wouldn't reveal a full or read-only file system.
 * @throws {NodeJS.ErrnoException}
 */
export const probeFolderOf = async (path: string): Promise<void> => {
  const target = await realpath(path).catch(() => path)
  const [draft, renamed] = [draftOf(target), draftOf(target)]
  try {
    await writeDraft(draft, '\n', { mode: 0o600 })
    await rename(draft, renamed)
    await syncFolder(dirname(target))
  } finally {
    for (const file of [draft, renamed]) await rm(file, { force: true }).catch(() => undefined)
  }
}

/** A new or renamed file survives a power failure only if its folder is on disk too. */
export const syncFolder = (folder: string): Promise<void> =>
  open(folder, 'r')
    .then((handle) => handle.sync().finally(() => handle.close()))
    .catch(ignoreUnsupported)

/** Random, because processes in different containers can have the same ID. */
const draftOf = (path: string): string => join(dirname(path), `.${basename(path)}.${randomBytes(6).toString('hex')}`)

const writeDraft = async (path: string, content: Content, { mode, owner }: AtomicWrite): Promise<void> => {
  const file = await open(path, 'wx', mode)
  try {
    await writeFile(file, content)
    if (owner !== undefined) {
      // A share without owners and modes refuses to change them, but gives every file the same ones.
      const { uid, gid } = await file.stat()
      if (uid !== owner.uid || gid !== owner.gid) await file.chown(owner.uid, owner.gid)
      // chown and the umask clear some bits.
      if (((await file.stat()).mode & 0o7777) !== mode) await file.chmod(mode).catch(ignoreUnsupported)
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
