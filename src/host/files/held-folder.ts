import { closeSync, constants, lstatSync, openSync, readlinkSync, type Stats } from 'node:fs'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { UnusableFile } from './file-error.js'
import { isTrusted } from './owners.js'

// The rule for links: lockstep follows one only if it's this account's or root's. Between a check
// of a path and its use, another account could swap a folder for a link. So each folder is held
// open, and the next name is looked up in it.

/** Opens a folder or a socket only to refer to it. Source: `man 2 open`. */
export const O_PATH = 0o10000000

/** As many as Linux follows in one path. */
const MAX_LINKS = 40

/** A folder that stays the same one, whatever happens to its path. */
export class HeldFolder implements Disposable {
  readonly #fd: number

  /** @param path where it was when it was opened, without links */
  private constructor(
    readonly path: string,
    openAs: string,
  ) {
    this.#fd = openSync(openAs, O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW)
  }

  /**
   * Opens a folder by the rule for links.
   * @throws {UnusableFile} and the system's own errors
   */
  static open(path: string): HeldFolder {
    const names = path.split('/')
    let folder = isAbsolute(path) ? new HeldFolder('/', '/') : new HeldFolder(process.cwd(), '.')
    let links = 0
    const moveTo = (next: HeldFolder) => {
      folder.close()
      folder = next
    }
    const followLink = (target: string) => {
      links += 1
      if (links > MAX_LINKS) throw new UnusableFile({ kind: 'behind-link-loop' })
      names.unshift(...target.split('/'))
      if (isAbsolute(target)) moveTo(new HeldFolder('/', '/'))
    }
    try {
      for (let name = names.shift(); name !== undefined; name = names.shift()) {
        if (name === '' || name === '.') continue
        const target = folder.readTrustedLink(name)
        if (target !== null) followLink(target)
        else if (folder.stat(name)?.isSymbolicLink()) {
          throw new UnusableFile({ kind: 'foreign-link', link: join(folder.path, name) })
        } else moveTo(folder.openFolder(name))
      }
      return folder
    } catch (error) {
      folder.close()
      throw error
    }
  }

  /**
   * Opens a folder whose own name must not be a link, whichever account owns that.
   * @throws {UnusableFile} and the system's own errors
   */
  static openExactly(path: string): HeldFolder {
    using parent = HeldFolder.open(dirname(path))
    return parent.openFolder(basename(path))
  }

  /**
   * Opens a folder in this one. It follows no link.
   * @throws {UnusableFile} and the system's own errors
   */
  openFolder(name: string): HeldFolder {
    if (this.stat(name)?.isSymbolicLink())
      throw new UnusableFile({ kind: 'folder-is-link', link: name })
    return new HeldFolder(join(this.path, name), this.pathOf(name))
  }

  /**
   * A short path to a name in this folder. It's valid in this process, until the folder is closed.
   */
  pathOf(name: string): string {
    return `/proc/self/fd/${this.#fd}/${name}`
  }

  /** Describes a link itself, not its target. Null if the name doesn't exist. */
  stat(name: string): Stats | null {
    return lstatSync(this.pathOf(name), { throwIfNoEntry: false }) ?? null
  }

  /** The target of a link that lockstep may follow. Null for any other link or file. */
  readTrustedLink(name: string): string | null {
    const before = this.stat(name)
    if (!before?.isSymbolicLink() || !isTrusted(before)) return null
    const target = readlinkSync(this.pathOf(name))
    // Otherwise another link could have been in its place for a moment. A rename changes this time.
    const after = this.stat(name)
    return after?.ino === before.ino && after.ctimeMs === before.ctimeMs ? target : null
  }

  close(): void {
    closeSync(this.#fd)
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

/** A name in a folder. If a link has that name, it's one that must not be followed. */
export interface Place {
  readonly folder: HeldFolder
  readonly name: string
}

/**
 * Finds where a file is, or would be created, by the rule for links.
 * @throws {UnusableFile} and the system's own errors
 */
export const findPlace = (path: string, links = 0): Place & Disposable => {
  if (links > MAX_LINKS) throw new UnusableFile({ kind: 'link-loop' })
  // Only a folder's name can end with a slash.
  const [parent, name] = path.endsWith('/') ? [path, '.'] : [dirname(path), basename(path)]
  const folder = HeldFolder.open(parent)
  let target: string | null
  try {
    target = folder.readTrustedLink(name)
  } catch (error) {
    folder.close()
    throw error
  }
  if (target === null) return { folder, name, [Symbol.dispose]: () => folder.close() }
  folder.close()
  return findTarget(isAbsolute(target) ? target : `${folder.path}/${target}`, links + 1)
}

/** A link may lead to a disk that isn't mounted. A new file there would hide the real one. */
const findTarget = (path: string, links: number): Place & Disposable => {
  try {
    lstatSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    // Where /dev/stdout leads if it's piped.
    throw new UnusableFile({ kind: /\/(pipe|socket):\[\d+\]$/.test(path) ? 'pipe' : 'broken-link' })
  }
  return findPlace(path, links)
}
