import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isRunning } from '../../host/process-identity.js'
import { NotUnderstood } from '../hsm-client.js'

const PREFIX = 'lockstep-session-'
/** By then no utility needs its files, however long it outlived lockstep. */
const ABANDONED_AFTER_MS = 24 * 3_600_000

const openFolders = new Set<SessionFolder>()
let isFirst = true

/** The folder that a utility runs in, with its client config, log and tokens. It's removed at exit at the latest. */
export class SessionFolder {
  readonly path = mkdtempSync(join(tmpdir(), `${PREFIX}${process.pid}-`))
  #tokens = 0

  constructor() {
    openFolders.add(this)
    if (!isFirst) return
    isFirst = false
    process.once('exit', () => {
      for (const folder of openFolders) folder.remove()
    })
    removeAbandoned(tmpdir()).catch(() => undefined)
  }

  newTokenName(): string {
    this.#tokens += 1
    return `token-${this.#tokens}`
  }

  /** @throws {NotUnderstood} if the utility hasn't written the file */
  read(name: string): Uint8Array {
    try {
      return readFileSync(join(this.path, name))
    } catch {
      throw new NotUnderstood(`the utility didn't write ${name} for signing`)
    }
  }

  /** @returns the file's path */
  write(name: string, content: string | Uint8Array): string {
    const path = join(this.path, name)
    writeFileSync(path, content, { mode: 0o600 })
    return path
  }

  remove(): void {
    try {
      rmSync(this.path, { recursive: true, force: true })
      openFolders.delete(this)
    } catch {
      // It holds no password, and a later run removes it.
    }
  }
}

/** Removes the old folders of processes that were killed. */
export const removeAbandoned = async (parent: string): Promise<void> => {
  for (const name of await readdir(parent)) {
    const pid = name.startsWith(PREFIX) ? Number.parseInt(name.slice(PREFIX.length), 10) : Number.NaN
    if (Number.isNaN(pid) || isRunning(pid)) continue
    await removeIfOld(join(parent, name)).catch(() => undefined)
  }
}

const removeIfOld = async (path: string): Promise<void> => {
  const { mtimeMs } = await stat(path)
  if (Date.now() - mtimeMs > ABANDONED_AFTER_MS) await rm(path, { recursive: true, force: true })
}
