import { existsSync, mkdirSync, mkdtempSync, rmdirSync, statSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { allSettled } from '../common/all-settled.js'
import { LockstepError, tryOrNull } from '../common/errors.js'
import { faultOf, UnusableFile } from './files/file-error.js'
import { findPlace, HeldFolder } from './files/held-folder.js'
import { isRoot, isTrusted, othersCanWrite } from './files/owners.js'
import { probeFolderOf, writeAtomically } from './files/write-atomically.js'
import { accountName } from './system-user.js'

/** The home of accounts that have none, by Debian's convention. */
const NO_HOME = '/nonexistent'

/** A container may run under a user ID that has no account, and without HOME. */
export const homeFolder = (): string => tryOrNull(homedir) || NO_HOME

/** @throws {LockstepError} `WORKING_FOLDER_MISSING` */
export const checkWorkingFolder = (): void => {
  if (tryOrNull(() => process.cwd()) !== null) return
  throw new LockstepError({ code: 'WORKING_FOLDER_MISSING' })
}

/** A shell doesn't expand `~/` after `file:`. */
export const absolutePath = (path: string): string =>
  path.startsWith('~/') ? join(homeFolder(), path.slice(2)) : resolve(path)

/**
 * The folder for journals and failed logins. It isn't created here. XDG says to ignore a relative
 * `XDG_STATE_HOME`.
 */
export const stateDirectory = (env: NodeJS.ProcessEnv = process.env): string => {
  const { LOCKSTEP_STATE_DIR: own, XDG_STATE_HOME: xdg } = env
  if (own) return resolve(own)
  return join(xdg && isAbsolute(xdg) ? xdg : join(homeFolder(), '.local', 'state'), 'lockstep')
}

/** The folder for this host's locks. It isn't created here. */
export const locksFolder = (): string => join(stateDirectory(), 'locks')

/**
 * Checks that the state folder can be written, or created.
 * @throws {LockstepError} `STATE_UNWRITABLE`
 */
export const checkStateFolder = async (): Promise<void> => {
  const folder = stateDirectory()
  if (folder.startsWith(`${NO_HOME}/`)) {
    throw new LockstepError({ code: 'STATE_UNWRITABLE', reason: 'no-home' })
  }
  const paths = [folder, join(folder, 'rotations'), join(folder, 'failed-logins'), locksFolder()]
  const existing = new Set(paths.map(nearestExisting))
  await allSettled([...existing].map((path) => checkPartOf(folder, path)))
}

const checkPartOf = async (folder: string, path: string): Promise<void> => {
  const owner = ownerLockedOut(path)
  if (owner !== null)
    throw new LockstepError({ code: 'STATE_UNWRITABLE', reason: 'root', folder, path, owner })
  await probeFolderOf(join(path, 'probe')).catch((error: unknown) => {
    const fault = faultOf(error)
    throw new LockstepError({ code: 'STATE_UNWRITABLE', reason: 'folder', path, fault })
  })
}

const nearestExisting = (path: string): string =>
  existsSync(path) ? path : nearestExisting(dirname(path))

/**
 * If root runs lockstep and the folder is another account's: that account's name. What lockstep
 * creates is private.
 */
const ownerLockedOut = (folder: string): string | null => {
  const stats = isRoot() ? tryOrNull(() => statSync(folder)) : null
  return stats === null || isTrusted(stats) ? null : accountName(String(stats.uid))
}

/** Only `doctor` writes this file, so a folder that has it has outlived a run. */
const preparedMark = (): string => join(stateDirectory(), 'prepared')

export const prepareStateFolder = async (): Promise<void> => {
  makeFolder(stateDirectory())
  if (!existsSync(preparedMark())) await writeAtomically(preparedMark(), '', { mode: 0o600 })
}

/** @throws {LockstepError} `STATE_NOT_PREPARED` */
export const requirePreparedStateFolder = (): void => {
  if (existsSync(preparedMark())) return
  throw new LockstepError({ code: 'STATE_NOT_PREPARED', folder: stateDirectory() })
}

/** In a folder with this bit, only a file's owner can rename or remove it. */
export const STICKY = 0o1000

/**
 * Whether no other account can rename what this one creates in a folder, or swap the folder itself.
 */
export const isProtected = (folder: string): boolean => {
  const isProtectedFrom = (path: string): boolean => {
    const stats = statSync(path)
    if (!isTrusted(stats) || (othersCanWrite(stats) && !(stats.mode & STICKY))) return false
    return path === '/' || isProtectedFrom(dirname(path))
  }
  return tryOrNull(() => isProtectedFrom(realFolder(nearestExisting(folder)))) ?? false
}

const realFolder = (path: string): string => {
  using folder = HeldFolder.open(path)
  return folder.path
}

/**
 * Creates a private folder in TMPDIR or else in the state folder, and prefers one that is
 * protected. If neither is, that can't be an error: Kubernetes lets all accounts write a volume,
 * although its pod has only one.
 * @throws {LockstepError} `TEMP_UNWRITABLE`
 */
export const makeTempFolder = (prefix: string): string => {
  const [temp, state] = [tmpdir(), stateDirectory()]
  let tempError: unknown
  for (const parent of !isProtected(temp) && isProtected(state) ? [state, temp] : [temp, state]) {
    try {
      if (parent === state) makeFolder(state)
      return mkdtempSync(join(realFolder(parent), prefix))
    } catch (error) {
      if (parent === temp) tempError = error
    }
  }
  throw tempUnwritable(tempError)
}

/**
 * Creates a private folder and its parents, by the rule for links. Node's own `recursive` never
 * returns below `/proc`. Root is refused in another account's folder, even if nothing is left to
 * create.
 * @throws {UnusableFile} and the system's own errors
 */
export const makeFolder = (path: string): void => {
  if (existsSync(path)) {
    const owner = ownerLockedOut(path)
    if (owner !== null) throw new UnusableFile({ kind: 'not-for-root', owner })
    return
  }
  makeFolder(dirname(path))
  using place = findPlace(path)
  try {
    mkdirSync(place.folder.pathOf(place.name), { mode: 0o700 })
  } catch (error) {
    // Another process was first.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}

export const tempUnwritable = (error: unknown): LockstepError =>
  new LockstepError({ code: 'TEMP_UNWRITABLE', folder: tmpdir(), fault: faultOf(error) })

/**
 * @returns the folder that gets temporary files
 * @throws {LockstepError} `TEMP_UNWRITABLE`
 */
export const checkTempFolder = (): string => {
  const folder = makeTempFolder('lockstep-probe-')
  rmdirSync(folder)
  return dirname(folder)
}
