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

/** What is wrong with a file, as the rest of a sentence that begins with its path. */
export const formatFault = (fault: FileFault): string => {
  if ('unusable' in fault) return fault.unusable
  return REASONS[fault.errno] ?? `fails on ${fault.syscall} with ${fault.errno}`
}

/** Files are replaced by renaming a draft, so the system's errors are about the folder. */
export const formatWriteFault = (path: string, fault: FileFault): string => {
  if ('errno' in fault) return `can't write ${path}: its folder ${formatFault(fault)}`
  return fault.isWritten
    ? `${path} ${formatFault(fault)}`
    : `can't write ${path}: it ${formatFault(fault)}`
}

/** Whether the system's error has this code, such as `ENOENT`. */
export const isErrno = (fault: FileFault, errno: string): boolean =>
  'errno' in fault && fault.errno === errno
