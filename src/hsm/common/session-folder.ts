import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileError } from '../../core/os/files.js'
import { tryOrNull } from '../../core/try-or-null.js'
import { UnexpectedOutputError } from '../api/hsm-client.js'

/**
 * The private temporary folder in which one session's utility runs. It holds the client config, the
 * log and tokens, but never a password. The constructor and `write` throw `FILE_UNUSABLE`.
 */
export class SessionFolder {
  readonly path = withTempFolderError(() => mkdtempSync(resolve(tmpdir(), 'lockstep-session-')))
  #tokenCount = 0

  /** Returns a file name that this session hasn't used. */
  newTokenName(): string {
    this.#tokenCount += 1
    return `token-${this.#tokenCount}`
  }

  /**
   * Reads a file that the utility wrote. It throws `UnexpectedOutputError` if the file is missing.
   */
  read(name: string): Uint8Array {
    const content = tryOrNull(() => readFileSync(join(this.path, name)))
    if (content === null)
      throw new UnexpectedOutputError(`the utility didn't write ${name} for signing`)
    return content
  }

  /** Writes a file, and returns its path. */
  write(name: string, content: string | Uint8Array): string {
    const path = join(this.path, name)
    withTempFolderError(() => writeFileSync(path, content, { mode: 0o600 }))
    return path
  }

  /** Replaces a token file with its signed version, and returns the name to type at the prompt. */
  async sign(name: string, addSignatures: (file: Uint8Array) => Promise<string>): Promise<string> {
    this.write(name, await addSignatures(this.read(name)))
    return name
  }

  /** Removes the folder, and ignores errors: a wrapper may have left files of another account. */
  remove(): void {
    tryOrNull(() => rmSync(this.path, { recursive: true, force: true }))
  }
}

/** Runs a write in the temporary folder, and turns its error into `FILE_UNUSABLE`. */
function withTempFolderError<T>(write: () => T): T {
  try {
    return write()
  } catch (error) {
    throw fileError(error, 'write temporary files in', tmpdir()).appendRemedy(
      'Set TMPDIR to a writable folder.',
    )
  }
}
