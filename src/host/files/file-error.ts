import type { FileFault } from '../../common/problems/host.js'

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "doesn't exist",
  ENOTDIR: 'has a file in place of a folder in its path',
  EISDIR: 'is a folder',
  EEXIST: 'already exists',
  EACCES: 'denies access to this account',
  EPERM: "doesn't permit this operation",
  EROFS: 'is on a read-only file system',
  ENOSPC: 'is on a full file system',
  EDQUOT: 'is over its disk quota',
  ENAMETOOLONG: 'has too long a name',
  ELOOP: 'is a link to itself',
}

/** The file is there, but isn't what's needed. The message continues its path. */
export class UnusableFile extends Error {
  override readonly name = 'UnusableFile'
}

/** The file has its new content, but a power failure could still undo that. */
export class NotFlushed extends UnusableFile {}

/** What is wrong with a file, as the rest of a sentence that begins with its path. */
export const formatFileError = (error: unknown): string => {
  if (error instanceof UnusableFile) return error.message
  const { code = 'an unknown error', syscall = 'access' } = error as NodeJS.ErrnoException
  return REASONS[code] ?? `fails on ${syscall} with ${code}`
}

/** What a problem keeps of an error of the file system. */
export const faultOf = (error: unknown): FileFault => {
  if (error instanceof UnusableFile)
    return { unusable: error.message, isWritten: error instanceof NotFlushed }
  const { code = 'an unknown error', syscall = 'access' } = error as NodeJS.ErrnoException
  return { errno: code, syscall }
}
