import type { FileContentKind, FileFault } from '../../common/problems/host.js'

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

const WITHOUT_FACTS = {
  link: "is a link that lockstep doesn't follow",
  folder: 'is a folder',
  pipe: 'is a pipe',
  socket: 'is a socket',
  device: 'is a device',
  'broken-link': 'is a broken link',
  'link-loop': 'is a link to itself',
  'behind-link-loop': 'is behind a link to itself',
  changing: 'is being changed by another program',
  'not-text': "isn't text in UTF-8 or UTF-16",
  'long-line': 'has a line that is too long',
  encrypted: 'is encrypted, which is not supported by lockstep',
  empty: 'is empty',
  'empty-line': 'begins with an empty line',
}

const CONTENTS: Readonly<Record<FileContentKind, string>> = {
  bundle: 'an evidence bundle',
  store: 'a password store',
  key: 'a private key',
  plan: 'a plan',
  transcript: 'a transcript',
  runbook: 'a runbook',
  configuration: 'a client config',
  report: 'a report',
  check: 'the result of a check',
  secret: 'a password',
}

/** What is wrong with a file, as the rest of a sentence that begins with its path. */
export const formatFault = (fault: FileFault): string => {
  switch (fault.kind) {
    case 'system':
    case 'inaccessible':
      return REASONS[fault.errno] ?? `fails on ${fault.syscall} with ${fault.errno}`
    case 'not-flushed':
      return `was written, but flushing its folder failed with ${fault.errno}`
    case 'foreign-link':
      return `is behind another account's link, ${fault.link}`
    case 'folder-is-link':
      return `needs the folder ${fault.link}, which is a link`
    case 'not-for-root':
      return `is for ${fault.owner}, not for root`
    case 'too-large':
      return `is larger than ${fault.maxBytes / 1024} KiB`
    case 'other-content':
      return fault.found === 'secret'
        ? `exists and isn't ${CONTENTS[fault.wanted]}`
        : `is ${CONTENTS[fault.found]}, not ${CONTENTS[fault.wanted]}`
    default:
      return WITHOUT_FACTS[fault.kind]
  }
}

/** Files are replaced by renaming a draft, so the system's errors are about the folder. */
export const formatWriteFault = (path: string, fault: FileFault): string => {
  if (fault.kind === 'not-flushed') return `${path} ${formatFault(fault)}`
  return `can't write ${path}: ${fault.kind === 'system' ? 'its folder' : 'it'} ${formatFault(fault)}`
}

/** Whether the system's error has this code, such as `ENOENT`. */
export const isErrno = (fault: FileFault, errno: string): boolean =>
  fault.kind === 'system' && fault.errno === errno
