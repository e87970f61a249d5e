import type { Stats } from 'node:fs'
import { readSystemTable, systemUser } from '../system-user.js'

const GROUP_WRITES = 0o020
const ALL_WRITE = 0o002

/** Whether root runs lockstep. */
export const isRoot = (): boolean => process.geteuid?.() === 0

/** Whether a file belongs to the account that runs lockstep. */
export const isOwn = ({ uid }: Pick<Stats, 'uid'>): boolean => uid === process.geteuid?.()

/** Whether a file belongs to this account or to root, who can do anything anyway. */
export const isTrusted = (stats: Pick<Stats, 'uid'>): boolean => isOwn(stats) || stats.uid === 0

/**
 * Whether the mode lets another account than the owner write. Node can't read access control lists.
 */
export const othersCanWrite = (stats: Stats): boolean => {
  if (stats.mode & ALL_WRITE) return true
  return (stats.mode & GROUP_WRITES) !== 0 && !(isOwn(stats) && isPrivateGroup(stats.gid))
}

/**
 * Many systems give each account a group of its own, with the same name or number, and then set the
 * umask to 002.
 */
export const isPrivateGroup = (gid: number): boolean => {
  const [name] = readGroup(gid)
  const isNamedAlike = name === undefined ? gid === process.geteuid?.() : name === systemUser()
  return gid === process.getegid?.() && isNamedAlike && !hasOtherMembers(gid)
}

/** Whether this host's own tables have another account in a group. */
export const hasOtherMembers = (gid: number): boolean => {
  const [, , , members = ''] = readGroup(gid)
  if (members.split(',').some((member) => member !== '' && member !== systemUser())) return true
  return readSystemTable('/etc/passwd').some(
    ([, , id, primary]) => primary === String(gid) && id !== String(process.geteuid?.()),
  )
}

const readGroup = (gid: number): readonly string[] =>
  readSystemTable('/etc/group').find(([, , id]) => id === String(gid)) ?? []
