import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { LockstepError } from '../common/errors.js'
import type { Notify } from '../common/problems/problem.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import { Secret } from '../common/secret.js'
import { decodeText } from '../host/files/decode-text.js'
import { findModeKeeper, isExposed } from '../host/files/exposure.js'
import { faultOf, UnusableFile } from '../host/files/file-error.js'
import { absolutePath } from '../host/folders.js'
import { runShell } from '../host/shell/run-shell.js'

/** No password or identity file is longer, but the wrong file may be. */
const MAX_BYTES = 64 * 1024

/**
 * The secret in a text, or null if it's empty. It's the first line, since `pass` keeps notes below
 * it. Only an age identity has several lines.
 */
export const secretIn = (text: string, { kind }: SecretPurpose): Secret | null => {
  const secret = kind === 'store-identity' ? text : text.split(/\r?\n/)[0]
  return secret ? new Secret(secret) : null
}

/** @throws {LockstepError} `SECRET_VARIABLE` */
export const fromEnvironment = (
  name: string,
  purpose: SecretPurpose,
  env: NodeJS.ProcessEnv,
): Secret => {
  const text = Object.hasOwn(env, name) ? env[name] : undefined
  const secret = secretIn(text ?? '', purpose)
  if (secret !== null) return secret
  throw new LockstepError({ code: 'SECRET_VARIABLE', purpose, name, isSet: text !== undefined })
}

/** @throws {LockstepError} `SECRET_FILE` */
export const fromFile = async (
  path: string,
  purpose: SecretPurpose,
  notify: Notify,
): Promise<Secret> => {
  try {
    const stats = await stat(absolutePath(path))
    // A device may have no end.
    const chunks = await createReadStream(absolutePath(path), { end: MAX_BYTES }).toArray()
    const secret = secretInBytes(Buffer.concat(chunks), purpose)
    if (stats.isFile() && isExposed(absolutePath(path), 'read')) {
      notify({ code: 'SECRET_FILE_SHARED', path, keeper: findModeKeeper(absolutePath(path)) })
    }
    return secret
  } catch (error) {
    throw new LockstepError({ code: 'SECRET_FILE', purpose, path, fault: faultOf(error) })
  }
}

/** @throws {LockstepError} `SECRET_COMMAND`, which never has the output */
export const fromCommand = async (
  command: string,
  purpose: SecretPurpose,
  timeoutMs: number,
): Promise<Secret> => {
  const code = 'SECRET_COMMAND'
  const { error: ending, stdout } = await runShell(command, { timeoutMs, maxBytes: MAX_BYTES })
  if (ending !== null) throw new LockstepError({ code, reason: 'failed', purpose, ending })
  try {
    return secretInBytes(stdout, purpose)
  } catch (error) {
    throw new LockstepError({ code, reason: 'output', purpose, fault: faultOf(error) })
  }
}

/** @throws {UnusableFile} */
const secretInBytes = (bytes: Buffer, purpose: SecretPurpose): Secret => {
  if (bytes.length > MAX_BYTES) throw new UnusableFile({ kind: 'too-large', maxBytes: MAX_BYTES })
  if (/^\s*(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED)/.test(bytes.toString('latin1'))) {
    throw new UnusableFile({ kind: 'encrypted' })
  }
  const secret = secretIn(decodeText(bytes), purpose)
  if (secret === null) throw new UnusableFile({ kind: bytes.length === 0 ? 'empty' : 'empty-line' })
  return secret
}
