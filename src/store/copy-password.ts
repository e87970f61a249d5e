import { refusal, usageError } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { formatFileError, UnusableFile } from '../host/files/file-error.js'
import { requireReplaceable } from '../host/files/replaceable.js'
import { writeAtomically } from '../host/files/write-atomically.js'
import { absolutePath } from '../host/folders.js'
import { runShell } from '../host/shell/run-shell.js'

/** The value of `--to`. It's never the screen, because scrollback and logs would keep the password. */
export interface Destination {
  readonly kind: 'file' | 'command'
  readonly value: string
}

/** @throws {OperatorError} `TO_MALFORMED` */
export const parseDestination = (text: string): Destination => {
  const [, kind, value = ''] = /^(\w+):(.*\S.*)$/s.exec(text) ?? []
  if (kind === 'command' || (kind === 'file' && value !== '-')) return { kind, value }
  throw usageError('TO_MALFORMED', `--to "${text}" isn't a file or a command; lockstep never prints a password`, [
    '--to file:/run/secrets/hsm-password',
    "--to 'command:systemd-creds encrypt - /etc/credstore/hsm'",
  ])
}

/**
 * Writes the password without a newline, to a file that only its owner can read or to the stdin of a command.
 * @throws {OperatorError} `FILE_EXISTS`, `TO_UNWRITABLE`, `TO_COMMAND`
 */
export const copyPassword = (password: Secret, { kind, value }: Destination, force: boolean): Promise<void> =>
  kind === 'file' ? toFile(password, absolutePath(value), force) : toCommand(password, value)

const toCommand = async (password: Secret, command: string): Promise<void> => {
  const { error } = await runShell(command, { input: password.reveal(), timeoutMs: 60_000 })
  if (error === null) return
  throw refusal('TO_COMMAND', `the command of --to ${error}`, ['To see its error, run it yourself with other input.'])
}

const toFile = async (password: Secret, path: string, force: boolean): Promise<void> => {
  try {
    // First, so that --force isn't advised for a file that it won't replace.
    await requireReplaceable(path, 'secret')
    await writeAtomically(path, password.reveal(), { mode: 0o600, exclusive: !force })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') {
      throw refusal('FILE_EXISTS', `${path} already exists`, ['To replace it, add --force.'])
    }
    const subject = error instanceof UnusableFile ? 'it' : 'it, or its folder,'
    throw refusal('TO_UNWRITABLE', `can't write ${path}: ${subject} ${formatFileError(error)}`, ['Check --to.'])
  }
}
