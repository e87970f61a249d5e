import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { lstat, readdir, rm } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { tryOrNull } from '../../common/errors.js'
import { sha256Of } from '../../common/sha256.js'
import { atExit } from '../../host/at-exit.js'
import { isOwn } from '../../host/files/owners.js'
import { isProtected, makeTempFolder, tempUnwritable } from '../../host/folders.js'
import { isRunning } from '../../host/process-identity.js'
import { NotUnderstood } from '../hsm-client.js'

const PREFIX = 'lockstep-session-'
/**
 * Hosts and containers can share a temporary folder, and a process ID means something only in its
 * own namespace.
 */
const NAMESPACE = sha256Of(
  `${hostname()} ${statSync('/proc/self/ns/pid', { throwIfNoEntry: false })?.ino}`,
).slice(0, 8)
/** When a folder of another namespace counts as abandoned. */
const ABANDONED_AFTER_MS = 24 * 3_600_000

/**
 * The folder that a utility runs in, with its client config, log and tokens. It's removed at exit
 * at the latest, or after `kill -9` by the next run. The constructor and `write` throw
 * `TEMP_UNWRITABLE`.
 */
export class SessionFolder {
  readonly path = makeTempFolder(`${PREFIX}${process.pid}-${NAMESPACE}-`)
  #tokens = 0
  readonly #cancelCleanup = atExit(() => this.remove())

  newTokenName(): string {
    this.#tokens += 1
    return `token-${this.#tokens}`
  }

  /** @throws {NotUnderstood} if the utility hasn't written the file */
  read(name: string): Uint8Array {
    const content = tryOrNull(() => readFileSync(join(this.path, name)))
    if (content === null) throw new NotUnderstood(`the utility didn't write ${name} for signing`)
    return content
  }

  /** @returns the file's path */
  write(name: string, content: string | Uint8Array): string {
    const path = join(this.path, name)
    try {
      writeFileSync(path, content, { mode: 0o600 })
    } catch (error) {
      throw tempUnwritable(error)
    }
    return path
  }

  /**
   * Replaces a token that the utility wrote with its signed form. @returns the name, for the
   * utility's prompt
   */
  async sign(name: string, signed: (file: Uint8Array) => Promise<string>): Promise<string> {
    this.write(name, await signed(this.read(name)))
    return name
  }

  remove(): void {
    try {
      rmSync(this.path, { recursive: true, force: true })
      this.#cancelCleanup()
    } catch {
      // It holds no password, and a later run removes it.
    }
  }
}

const SHARED = 0o077

/**
 * Removes the folders of this account's processes that were killed. A recursive removal can be led
 * elsewhere by an account that can change the folder meanwhile, so it leaves all such folders
 * alone.
 */
export const removeAbandoned = async (parent: string): Promise<void> => {
  if (!isProtected(parent)) return
  for (const name of await readdir(parent)) {
    const [pid, namespace] = name.startsWith(PREFIX) ? name.slice(PREFIX.length).split('-') : []
    if (!/^\d+$/.test(pid ?? '') || isRunning(Number(pid))) continue
    const path = join(parent, name)
    try {
      if (await isAbandoned(path, namespace)) await rm(path, { recursive: true, force: true })
    } catch {
      // Another run has removed it.
    }
  }
}

/** A process ID says nothing about another namespace, so there the folder's age decides. */
const isAbandoned = async (path: string, namespace: string | undefined): Promise<boolean> => {
  const stats = await lstat(path)
  if (!stats.isDirectory() || !isOwn(stats) || stats.mode & SHARED) return false
  return namespace === NAMESPACE || Date.now() - stats.mtimeMs > ABANDONED_AFTER_MS
}
