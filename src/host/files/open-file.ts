import { closeSync, constants, fstatSync, openSync, readSync, type Stats } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { UnusableFile } from './file-error.js'
import { findPlace, type Place } from './held-folder.js'

/** Without O_NONBLOCK, opening a pipe waits for its other end. */
const SAFELY = constants.O_NOFOLLOW | constants.O_NONBLOCK | constants.O_NOCTTY

const FLAGS = {
  read: constants.O_RDONLY | SAFELY,
  append: constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | SAFELY,
}

/**
 * Opens a regular file by the rule for links. Appending creates a missing file, for this account
 * only.
 * @throws {UnusableFile} and the system's own errors
 */
export const openFile = async (path: string, purpose: keyof typeof FLAGS): Promise<FileHandle> => {
  using place = findPlace(path)
  const found = place.folder.stat(place.name)
  if (found !== null) requireRegular(found)
  const file = await open(place.folder.pathOf(place.name), FLAGS[purpose], 0o600)
  try {
    requireRegular(await file.stat())
    return file
  } catch (error) {
    await file.close()
    throw error
  }
}

/**
 * Opens a file, a pipe or a device by the rule for links, without waiting for a reader.
 * @returns the descriptor
 * @throws {UnusableFile} and the system's own errors
 */
export const openStream = (path: string): number => {
  // These links are the kernel's, and may lead to something that has no path.
  const isOwnDescriptor = /^\/(dev\/std(out|err)|(dev|proc\/self)\/fd\/\d+)$/.test(path)
  if (isOwnDescriptor) return openSync(path, FLAGS.append & ~constants.O_NOFOLLOW)
  using place = findPlace(path)
  if (place.folder.stat(place.name)?.isSymbolicLink()) throw new UnusableFile({ kind: 'link' })
  return openSync(place.folder.pathOf(place.name), FLAGS.append, 0o600)
}

/** The content of a file, and the owner and mode of that same file. */
export interface FileContent {
  readonly bytes: Buffer
  readonly stats: Stats
}

/**
 * Reads a regular file by the rule for links.
 * @throws {UnusableFile} and the system's own errors
 */
export const readWholeFile = (path: string, maxBytes: number): FileContent => {
  using place = findPlace(path)
  return readFileAt(place, maxBytes)
}

/**
 * Reads a regular file. It follows no link.
 * @throws {UnusableFile} and the system's own errors
 */
export const readFileAt = (place: Place, maxBytes: number): FileContent => {
  const content = readHeadAt(place, maxBytes)
  if (content.stats.size > maxBytes) throw new UnusableFile({ kind: 'too-large', maxBytes })
  return content
}

/** Like `readFileAt`, but of a larger file it returns the beginning. */
export const readHeadAt = ({ folder, name }: Place, maxBytes: number): FileContent => {
  // Before it's opened, because opening a device can have effects.
  const found = folder.stat(name)
  if (found !== null) requireRegular(found)
  const fd = openSync(folder.pathOf(name), FLAGS.read)
  try {
    const stats = fstatSync(fd)
    requireRegular(stats)
    const bytes = Buffer.alloc(Math.min(stats.size, maxBytes))
    let length = 0
    while (length < bytes.length) {
      const count = readSync(fd, bytes, length, bytes.length - length, length)
      if (count === 0) break
      length += count
    }
    return { bytes: bytes.subarray(0, length), stats }
  } finally {
    closeSync(fd)
  }
}

/** @throws {UnusableFile} */
export const requireRegular = (stats: Stats): void => {
  if (!stats.isFile()) throw new UnusableFile({ kind: typeOf(stats) })
}

const typeOf = (stats: Stats) => {
  if (stats.isSymbolicLink()) return 'link'
  if (stats.isDirectory()) return 'folder'
  if (stats.isFIFO()) return 'pipe'
  return stats.isSocket() ? 'socket' : 'device'
}
