import { mkdir, readdir, rename, rmdir, unlink, writeFile } from 'node:fs/promises'
import { HeldFolder } from '../host/files/held-folder.js'
import { readFileAt } from '../host/files/open-file.js'
import { type Content, writeAt } from '../host/files/write-atomically.js'

// Others write these folders, and a link in one that was copied or unpacked belongs to the account
// that did so. So nothing here follows a link, whichever account owns it. All throw `UnusableFile`
// and the system's own errors.

/** Reads a regular file in a request's folder. */
export const readInFolder = (path: string, name: string, maxBytes: number): Buffer => {
  using folder = HeldFolder.openExactly(path)
  return readFileAt({ folder, name }, maxBytes).bytes
}

/** Replaces a file or a link in a request's folder. */
export const writeInFolder = async (
  path: string,
  name: string,
  content: Content,
): Promise<void> => {
  using folder = HeldFolder.openExactly(path)
  await writeAt({ folder, name }, content, { mode: 0o644 })
}

/** The names in a request's folder. */
export const listFiles = async (path: string): Promise<readonly string[]> => {
  using folder = HeldFolder.openExactly(path)
  return await readdir(folder.pathOf('.'))
}

/** Creates a request's folder, which appears with all of its files at once. */
export const createFolder = async (
  directory: string,
  name: string,
  files: Record<string, Content>,
): Promise<void> => {
  using parent = HeldFolder.openExactly(directory)
  const draftName = `.${name}`
  await mkdir(parent.pathOf(draftName))
  using draft = parent.openFolder(draftName)
  const written: string[] = []
  try {
    for (const [file, content] of Object.entries(files)) {
      await writeFile(draft.pathOf(file), content, { flag: 'wx' })
      written.push(file)
    }
    await rename(parent.pathOf(draftName), parent.pathOf(name))
  } catch (error) {
    // Not recursively: that could be led elsewhere.
    await Promise.allSettled(written.map((file) => unlink(draft.pathOf(file))))
    await rmdir(parent.pathOf(draftName)).catch(() => undefined)
    throw error
  }
}
