// Writes the file of `password get --to file:`, so that only the intended accounts can read it.
//
// A new file is private to this account, which is safe in any folder. An existing file passes on
// its owner, group and mode, and a link chooses the folder. So a link, or a file that lets in
// another account, is used only if no stranger can have put it there. A stranger is any account
// other than root and this one. The one exception is `isApplicationFolder`.

import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { constants, type Stats } from 'node:fs'
import { type FileHandle, lstat, open, readlink, rename, statfs, unlink } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { promisify } from 'node:util'
import { ExternalCommand } from '../advice/command.js'
import type { Step } from '../advice/step.js'
import { LockstepError } from '../common/errors.js'
import { errnoOf, fileError, requireReplaceable, syncFolder } from '../common/files.js'
import type { Secret } from '../common/secret.js'
import { shellWord } from '../common/text.js'

/** Opens a folder that this account may enter but not list. Node has no name for this flag. */
const O_PATH = 0o10000000

const STICKY = 0o1000

/** Linux gives up after as many links. */
const MAX_LINKS = 40

/**
 * The file systems on which a server or a program decides who may read a file, whatever its mode
 * says. The numbers are from statfs(2).
 */
const OPAQUE_FILE_SYSTEMS = new Map([
  [0x6969, 'NFS'],
  [0xff534d42, 'SMB'],
  [0xfe534d42, 'SMB'],
  [0x5346414f, 'AFS'],
  [0x6b414653, 'AFS'],
  [0x65735546, 'FUSE'],
])

/** A folder that is held open, so that a stranger can't swap it after it has been checked. */
interface Folder {
  /** Its path without links. */
  readonly path: string
  /** A path under /proc that leads to this very folder, even if it's renamed. */
  readonly pinned: string
  readonly stats: Stats
  /** The first folder above it in which a stranger can have changed the way, if there is one. */
  readonly sharedAbove: string | null
}

/**
 * Writes a password to a new file with mode 0600, or replaces a file and keeps its owner, group and
 * mode. Readers see either the old content or the new. A refusal changes nothing.
 * @param path an absolute path
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function writePasswordFile(path: string, password: Secret): Promise<void> {
  const handles: FileHandle[] = []
  try {
    const folder = await openFolder(dirname(path), handles)
    await requireMeaningfulModes(folder)
    const old = await checkOldFile(folder, basename(path))
    await replaceFile(folder, basename(path), old, password)
  } catch (error) {
    throw fileError(error, 'write', path).withRemedy(
      'To store the password with a program of your own, use --to command:CMD.',
    )
  } finally {
    await Promise.all(handles.map((handle) => handle.close()))
  }
}

/**
 * Walks from / to a folder, one name at a time, and refuses a link that a stranger may have made.
 * @param handles receives what the caller must close
 */
async function openFolder(path: string, handles: FileHandle[]): Promise<Folder> {
  async function pin(location: string): Promise<Pick<Folder, 'pinned' | 'stats'>> {
    const handle = await open(location, O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW)
    handles.push(handle)
    return { pinned: `/proc/self/fd/${handle.fd}`, stats: await handle.stat() }
  }

  const root: Folder = { ...(await pin('/')), path: '/', sharedAbove: null }
  const names = path.split('/')
  let folder = root
  let links = 0
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    if (name === '') continue
    const location = `${folder.pinned}/${name}`
    const entryPath = join(folder.path, name)
    const entry = await lstat(location)
    if (entry.isSymbolicLink()) {
      requireTrustedLink(folder, entry, entryPath)
      if (++links > MAX_LINKS) throw refusal(`${path} leads through too many links`)
      const target = await readlink(location)
      names.unshift(...target.split('/'))
      if (isAbsolute(target)) folder = root
    } else {
      const next = await pin(location)
      folder = { ...next, path: entryPath, sharedAbove: sharedFolder(folder, next.stats) }
    }
  }
  return folder
}

function requireTrustedLink(folder: Folder, link: Stats, path: string): void {
  if (isTrusted(link) && sharedFolder(folder, link) === null) return
  throw refusal(
    `another account may have made or moved the link ${path}`,
    'Name the folder that you mean without that link.',
  )
}

/**
 * Returns the path of the first folder in which a stranger can have changed the way to an entry of
 * `folder`, or null if there is none.
 */
function sharedFolder({ path, stats, sharedAbove }: Folder, entry: Stats): string | null {
  if (sharedAbove !== null) return sharedAbove
  if (!isTrusted(stats)) return path
  if (onlyOwnerWrites(stats)) return null
  // In a sticky folder such as /tmp, strangers can't replace our folders. That isn't enough for our
  // files and links, which they can move or hard-link there from elsewhere.
  if (stats.mode & STICKY && entry.isDirectory() && isTrusted(entry)) return null
  return path
}

/**
 * Tells whether root has given this folder to one account, as systemd does with a service's
 * RuntimeDirectory. An operator who names such a folder means that account. The working folder
 * doesn't count, because the operator may just happen to be there.
 */
function isApplicationFolder({ path, stats, sharedAbove }: Folder): boolean {
  const isWorkingThere = `${process.cwd()}/`.startsWith(`${path}/`)
  return sharedAbove === null && onlyOwnerWrites(stats) && !isWorkingThere
}

function isTrusted({ uid }: Stats): boolean {
  return uid === 0 || uid === process.geteuid?.()
}

function isPrivate(file: Stats): boolean {
  return isTrusted(file) && (file.mode & 0o077) === 0
}

/**
 * Unlike `othersMay`, this counts even a user's private group. With an ACL, the group's bits stand
 * for every account that the ACL names.
 */
function onlyOwnerWrites({ mode }: Stats): boolean {
  return (mode & 0o022) === 0
}

async function requireMeaningfulModes(folder: Folder): Promise<void> {
  const kind = OPAQUE_FILE_SYSTEMS.get((await statfs(folder.pinned)).type)
  if (kind === undefined) return
  throw refusal(
    `can't tell who could read a file in ${folder.path}, which is on ${kind}`,
    'Name a file on a local disk.',
  )
}

/**
 * Checks that whoever can read the existing file may have the password. lockstep doesn't tighten
 * the mode itself, because that could lock out the application that reads the file.
 * @returns the file's stats, or null if there is no file
 */
async function checkOldFile(folder: Folder, name: string): Promise<Stats | null> {
  const path = join(folder.path, name)
  await requireReplaceable(path)
  const old = await lstat(`${folder.pinned}/${name}`).catch((error) => {
    if (errnoOf(error) === 'ENOENT') return null
    throw error
  })
  if (old === null || isPrivate(old)) return old

  const shared = sharedFolder(folder, old)
  if (shared !== null && !isApplicationFolder(folder)) {
    throw refusal(
      `${path} isn't private to you, and another account may have put it there`,
      `Other accounts can write in ${shared}. Name a new file, or use a folder that they can't change.`,
    )
  }
  if (old.mode & 0o006) {
    throw refusal(`${path} is open to every account`, {
      instruction:
        "Name a new file. Or, if this is your application's password file, make it private:",
      command: ExternalCommand.of(`chmod o= ${shellWord(path)}`),
    })
  }
  return old
}

/** Gives an empty draft its final access, and only then the password and the file's name. */
async function replaceFile(
  folder: Folder,
  name: string,
  old: Stats | null,
  password: Secret,
): Promise<void> {
  const path = join(folder.path, name)
  const draftName = `${name}.${randomUUID()}.tmp`
  const draftLocation = `${folder.pinned}/${draftName}`
  const draft = await open(draftLocation, 'wx', 0o600)
  try {
    // With an ACL, the group's bits limit all of its entries, so it has no effect without them.
    if (old && old.mode & 0o070) await requireNoAcl(path, join(folder.path, draftName))
    await (old ? copyAccess(draft, old, path) : requirePrivate(draft, path))
    await draft.writeFile(password.reveal())
    await draft.sync()
    await rename(draftLocation, `${folder.pinned}/${name}`)
    await syncFolder(folder.pinned)
  } finally {
    await unlink(draftLocation).catch(() => undefined)
    await draft.close()
  }
}

/**
 * Refuses an old file with an ACL, whose mode would open the draft to the whole group. Also refuses
 * a draft that has inherited its folder's default ACL, which that mode would put into effect.
 */
async function requireNoAcl(path: string, draftPath: string): Promise<void> {
  if (await hasAcl(path)) {
    throw refusal(
      `${path} has an ACL, which lockstep can't keep`,
      `If getfacl shows only the right accounts, keep the ACL with --to ${shellWord(`command:dd conv=nocreat of=${shellWord(path)}`)}.`,
    )
  }
  if (await hasAcl(draftPath)) {
    throw refusal(
      `the default ACL of ${dirname(path)} could open ${path} to more accounts`,
      'Use a folder without a default ACL, or a file that only its owner can read.',
    )
  }
}

/**
 * Asks `ls`, which puts a "+" after the mode, because Node can't read an ACL. BusyBox's `ls` never
 * shows one, but it fails here, since it doesn't know these long options.
 */
async function hasAcl(path: string): Promise<boolean> {
  const args = ['--format=long', '--directory', '--', path]
  const listing = await promisify(execFile)('/bin/ls', args, { env: {} }).catch(() => null)
  const mark = listing?.stdout[10]
  if (mark === '+') return true
  // A dot stands for an SELinux label.
  if (mark === ' ' || mark === '.') return false
  throw refusal(
    `can't tell whether files in ${dirname(path)} have an ACL`,
    "lockstep needs GNU's /bin/ls for that. Or use a file that only its owner can read.",
  )
}

async function copyAccess(draft: FileHandle, old: Stats, path: string): Promise<void> {
  // The mode comes last, or it would let in the group that the draft was created with.
  await draft.chown(old.uid, old.gid).catch(() => undefined)
  await draft.chmod(old.mode).catch(() => undefined)
  const { uid, gid, mode } = await draft.stat()
  if (uid === old.uid && gid === old.gid && mode === old.mode) return
  throw refusal(
    `can't keep the owner, group and mode of ${path}`,
    'The file is unchanged. Write it as root, or as an owner who is in its group.',
  )
}

/** Some file systems, such as FAT, ignore the mode that a file is created with. */
async function requirePrivate(draft: FileHandle, path: string): Promise<void> {
  if (isPrivate(await draft.stat())) return
  throw refusal(
    `the file system of ${path} can't keep a file private`,
    'Name a file on another disk.',
  )
}

function refusal(message: string, remedy?: string | Step): LockstepError {
  return new LockstepError('FILE_UNUSABLE', message, remedy)
}
