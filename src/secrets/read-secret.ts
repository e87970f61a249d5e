import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { refusal, usageError } from '../common/errors.js'
import { Secret } from '../common/secret.js'
import { shellWord } from '../common/text.js'
import { decodeText } from '../host/files/decode-text.js'
import { formatFileError, UnusableFile } from '../host/files/file-error.js'
import { absolutePath } from '../host/folders.js'
import { runShell } from '../host/shell/run-shell.js'
import { secretVariable } from '../host/shell/secret-variables.js'
import type { SecretUse } from './secret-form.js'

/** No password or identity file is longer, but the wrong file may be. */
const MAX_BYTES = 64 * 1024
const READABLE_BY_OTHERS = 0o044

/** An empty line, or a note such as `user: admin`, which `pass` keeps below a password. */
const NOTE = /^(?!.*(?:pass|pin|secret))(?:\w[\w .-]*:.*)?$/i

/**
 * The first line, or null if it's empty. If an HSM password has other lines than notes, it keeps
 * them, to be refused.
 */
export const secretIn = (text: string, use: SecretUse): Secret | null => {
  const [first = '', ...rest] = text.split(/\r?\n/)
  const isWhole =
    use.wholeText || (use.ofUser && first !== '' && !rest.every((line) => NOTE.test(line)))
  const secret = isWhole ? text : first
  return secret === '' ? null : new Secret(secret)
}

/** @throws {OperatorError} `SECRET_VARIABLE` */
export const fromEnvironment = (name: string, use: SecretUse): Secret => {
  const text = secretVariable(name)
  const secret = secretIn(text ?? '', use)
  if (secret !== null) return secret
  const reason = text === undefined ? "isn't set" : 'is empty'
  throw usageError('SECRET_VARIABLE', `can't read ${use.flag}: the variable ${name} ${reason}`, [
    `Export ${name} with the ${use.what}.`,
  ])
}

/** @throws {OperatorError} `SECRET_FILE` */
export const fromFile = async (
  name: string,
  use: SecretUse,
  warn: (text: string) => void,
): Promise<Secret> => {
  try {
    const path = absolutePath(name)
    const stats = await stat(path)
    // A device may have no end.
    const secret = secretInBytes(
      Buffer.concat(await createReadStream(path, { end: MAX_BYTES }).toArray()),
      use,
    )
    if (stats.isFile() && stats.mode & READABLE_BY_OTHERS) {
      warn(
        `Warning: other accounts can read ${name}. To protect it:\n  chmod 600 ${shellWord(path)}`,
      )
    }
    return secret
  } catch (error) {
    throw usageError('SECRET_FILE', `can't read ${use.flag}: ${name} ${formatFileError(error)}`, [
      `Put the ${use.what} in a plain text file that only you can read.`,
    ])
  }
}

/** @throws {OperatorError} `SECRET_COMMAND`, which never has the output */
export const fromCommand = async (
  command: string,
  use: SecretUse,
  timeoutMs: number,
): Promise<Secret> => {
  const failed = (reason: string) =>
    refusal('SECRET_COMMAND', `can't read ${use.flag}: ${reason}`, [
      `The command must print the ${use.what} without prompting. To see its errors, run it yourself.`,
    ])
  const { error, stdout } = await runShell(command, { timeoutMs, maxBytes: MAX_BYTES })
  if (error !== null) throw failed(`the command ${error}`)
  try {
    return secretInBytes(stdout, use)
  } catch (unusable) {
    throw failed(`the command's output ${formatFileError(unusable)}`)
  }
}

/** @throws {UnusableFile} */
const secretInBytes = (bytes: Buffer, use: SecretUse): Secret => {
  if (bytes.length > MAX_BYTES) throw new UnusableFile(`is larger than ${MAX_BYTES / 1024} KiB`)
  if (/^\s*(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED)/.test(bytes.toString('latin1'))) {
    throw new UnusableFile('is encrypted, which is not supported by lockstep')
  }
  const secret = secretIn(decodeText(bytes), use)
  if (secret === null)
    throw new UnusableFile(bytes.length === 0 ? 'is empty' : 'begins with an empty line')
  return secret
}
