import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  openSync,
  unlinkSync,
} from 'node:fs'
import { readdir, rename } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { tryOrNull } from '../common/errors.js'
import { sha256Of } from '../common/sha256.js'
import { UnusableFile } from './files/file-error.js'
import { HeldFolder, O_PATH } from './files/held-folder.js'
import { isOwn } from './files/owners.js'
import { bootId } from './process-identity.js'

// A lock is a socket file on which its process listens, so the kernel says whether that process
// still exists. It reaches the accounts and containers of this host that share the folder, but no
// other host. See docs/adr/0006.

/** The name of the lock, the time in base 36, a random number, the host's boot, and the label. */
const FILE = /^\.lockstep-lock-([\w-]+),([0-9a-z]{9}),[0-9a-f]{12},([0-9a-f]{8}),([\w.-]*)$/

/** How long a process waits for later ones to withdraw. One that stays has got the lock. */
const PATIENCE_MS = 2_000
const POLL_MS = 5
const RETRY_MS = 40

/**
 * A process that holds a lock, or is trying to. Any account that can write the folder can make one
 * up.
 */
export interface Claim {
  readonly file: string
  readonly name: string
  readonly label: string
  /** The owner of the socket, as the kernel says. */
  readonly uid: number
  readonly since: Date
}

/** A lock that ends with `release`, or with this process. Child processes don't inherit it. */
export interface SocketLock {
  /** False if its file was removed, so that other processes can't see it. */
  isVisible(): boolean
  release(): void
}

/**
 * What to lock. Name and label have only letters, digits, `_` and `-`; a label may also have dots.
 */
export interface LockRequest {
  readonly folder: string
  readonly name: string
  readonly label?: string
  /** Which claims of other processes count. By default, all do. */
  readonly counts?: (claim: Claim) => boolean
}

/**
 * Takes a lock. A process shows its claim before it looks for others, so two never both get it. If
 * several try at once, the later ones withdraw.
 * @returns the lock, or the claim that is in the way
 * @throws {UnusableFile} and the system's own errors, also if the folder takes no sockets
 */
export const tryLock = async (request: LockRequest): Promise<SocketLock | Claim> => {
  const { folder, name, label = '', counts = () => true } = request
  const time = Date.now().toString(36).padStart(9, '0')
  const file = `.lockstep-lock-${name},${time},${randomBytes(6).toString('hex')},${thisBoot()},${label}`
  const lock = await showClaim(folder, file)
  const isRival = (claim: Claim) => claim.name === name && claim.file !== file && counts(claim)
  try {
    for (const start = performance.now(); ; await sleep(POLL_MS)) {
      const [first] = await findClaims(folder, isRival)
      if (first === undefined) return lock
      if (first.file > file && performance.now() - start < PATIENCE_MS) continue
      lock.release()
      return first
    }
  } catch (error) {
    lock.release()
    throw error
  }
}

/**
 * Whether an error of `tryLock` means that the folder's file system has no sockets, as on some
 * shares.
 */
export const takesNoSockets = (error: unknown): boolean => {
  const { syscall, code = '' } = error as NodeJS.ErrnoException
  return syscall === 'listen' && ['EPERM', 'ENOTSUP', 'ENOSYS', 'EINVAL'].includes(code)
}

/** Like `tryLock`, but it tries again until the time is up, and then returns null. */
export const waitForLock = async (
  request: LockRequest,
  timeoutMs: number,
): Promise<SocketLock | null> => {
  for (
    const start = performance.now();
    performance.now() - start < timeoutMs;
    await sleep(Math.random() * RETRY_MS)
  ) {
    const result = await tryLock(request)
    if ('release' in result) return result
  }
  return null
}

/**
 * The claims of running processes, by name and then the earliest first. It removes those of
 * processes that have ended.
 * @throws {UnusableFile} and the system's own errors
 */
export const findClaims = async (
  path: string,
  counts: (claim: Claim) => boolean,
): Promise<readonly Claim[]> => {
  using folder = HeldFolder.open(path)
  const claims: Claim[] = []
  for (const file of (await readdir(folder.pathOf('.'))).sort()) {
    const [, name, time = '', boot, label = ''] = FILE.exec(file) ?? []
    if (name === undefined) continue
    using socket = holdSocket(folder, file)
    if (socket === null) continue
    const claim = { file, name, label, uid: socket.uid, since: new Date(Number.parseInt(time, 36)) }
    if (!counts(claim)) continue
    if (await isListening(socket.path)) claims.push(claim)
    // On a share, the socket of another host refuses too, but that host still needs it.
    else if (boot === thisBoot()) tryOrNull(() => unlinkSync(folder.pathOf(file)))
  }
  return claims
}

/** Hides another process's claim, if this account may. That process sees it by `isVisible`. */
export const removeClaim = (path: string, { file }: Claim): void => {
  tryOrNull(() => {
    using folder = HeldFolder.open(path)
    unlinkSync(folder.pathOf(file))
  })
}

const showClaim = async (path: string, file: string): Promise<SocketLock> => {
  const folder = HeldFolder.open(path)
  const server = createServer((socket) => socket.destroy()).unref()
  let isReleased = false
  const release = () => {
    if (isReleased) return
    isReleased = true
    // If this fails, it wasn't created, or the next reader removes it.
    tryOrNull(() => unlinkSync(folder.pathOf(file)))
    server.close()
    folder.close()
  }
  try {
    // Under another name first: until it listens, it would look abandoned. A socket's path can have
    // only 107 bytes.
    const draft = `.${randomBytes(12).toString('hex')}`
    await once(server.listen(folder.pathOf(draft)), 'listening')
    using socket = holdSocket(folder, draft)
    if (socket === null) throw new UnusableFile({ kind: 'changing' })
    // Only an account that may write a socket can ask whether its process runs.
    if (isOwn(socket)) tryOrNull(() => chmodSync(socket.path, 0o666))
    await rename(folder.pathOf(draft), folder.pathOf(file))
  } catch (error) {
    release()
    throw error
  }
  return { isVisible: () => existsSync(join(folder.path, file)), release }
}

/**
 * Refers to a socket, whatever happens to its name. Null if the name is gone, or is a link or any
 * other file.
 */
const holdSocket = (folder: HeldFolder, name: string) => {
  let fd: number
  try {
    fd = openSync(folder.pathOf(name), O_PATH | constants.O_NOFOLLOW)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
  const stats = fstatSync(fd)
  if (stats.isSocket())
    return { path: `/proc/self/fd/${fd}`, uid: stats.uid, [Symbol.dispose]: () => closeSync(fd) }
  closeSync(fd)
  return null
}

/**
 * Only a refusal shows that the process has ended. A stopped one with a full backlog fails with
 * EAGAIN.
 */
const isListening = async (path: string): Promise<boolean> => {
  const socket = connect(path)
  try {
    await once(socket, 'connect')
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ECONNREFUSED'
  } finally {
    socket.destroy()
  }
}

const thisBoot = (): string => sha256Of(bootId() ?? '').slice(0, 8)
