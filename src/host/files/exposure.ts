import { realpathSync, type Stats, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { tryOrNull } from '../../common/errors.js'
import type { ModeKeeper } from '../../common/problems/host.js'
import { readSystemFile } from '../system-user.js'
import { hasOtherMembers, isOwn, isPrivateGroup, isRoot, isTrusted } from './owners.js'

// This decides only warnings and advice. A refusal goes by the file's own mode, because a hard link
// or another mount may lead around a closed folder.

const BITS = { read: 0o4, write: 0o2, enter: 0o1, use: 0o7 }

/**
 * Whether other accounts can get to a file or folder, and its mode lets them do this. It's false if
 * the path doesn't exist.
 */
export const isExposed = (path: string, access: keyof typeof BITS): boolean =>
  tryOrNull(() => letsOthers(statSync(path), access) && findClosedFolder(path) === null) ?? false

/** The outermost folder above a path that no other account can enter. It follows links. */
export const findClosedFolder = (path: string): string | null =>
  tryOrNull(() => foldersAbove(realpathSync(path)).find(isClosed)) ?? null

const foldersAbove = (path: string): readonly string[] =>
  path === dirname(path) ? [] : [...foldersAbove(dirname(path)), dirname(path)]

const isClosed = (folder: string): boolean => {
  const stats = statSync(folder)
  return isTrusted(stats) && !letsOthers(stats, 'enter')
}

const letsOthers = (stats: Stats, access: keyof typeof BITS): boolean => {
  if (stats.mode & BITS[access]) return true
  return ((stats.mode >> 3) & BITS[access]) !== 0 && isGroupShared(stats)
}

const isGroupShared = ({ uid, gid }: Stats): boolean => {
  // systemd's credentials have root's group, and an access control list that shows as its mode.
  if (gid === 0) return false
  // With fsGroup, Kubernetes hands root's files to a group that it adds to the process.
  const isHandedOver = uid === 0 && process.getgroups?.().includes(gid)
  return isHandedOver ? hasOtherMembers(gid) : !isPrivateGroup(gid)
}

/** Kubernetes writes each version of a volume's files into a new folder with such a name. */
const KUBERNETES_VERSION = /\/\.\.\d{4}_\d\d_\d\d_[\d_.]+\//

/** Finds out who can change the mode of a file or folder, so that the change lasts. */
export const findModeKeeper = (path: string): ModeKeeper => {
  const real = tryOrNull(() => realpathSync(path)) ?? path
  const mounts = readSystemFile('/proc/self/mounts') ?? ''
  if (KUBERNETES_VERSION.test(real) || isReadOnly(real, mounts)) return 'mount'
  return isRoot() || tryOrNull(() => isOwn(statSync(real))) ? 'operator' : 'owner'
}

/**
 * Whether a path without links is on a read-only mount. A later mount hides the earlier ones.
 * @param mounts the text of `/proc/self/mounts`. Source: `man 5 fstab`.
 */
export const isReadOnly = (path: string, mounts: string): boolean => {
  const points = [...foldersAbove(path), path].map((point) => point.replaceAll(' ', '\\040'))
  const rows = mounts.split('\n').map((line) => line.split(' '))
  const above = points.flatMap((point) => rows.filter((row) => row[1] === point))
  const [, , , options = ''] = above.at(-1) ?? []
  return options.split(',').includes('ro')
}
