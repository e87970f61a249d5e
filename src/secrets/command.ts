import { refusal } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { decodeText } from '../host/files/decode-text.js'
import { fileTrouble } from '../host/files/trouble.js'
import { childEnvironment } from '../host/shell/child-environment.js'
import { runShell } from '../host/shell/run-shell.js'
import type { SecretUse } from './secret-source.js'
import { secretIn } from './secret-text.js'

/** In bytes of output. */
const LARGEST = 64 * 1024

/** How a command is run. */
export interface CommandSettings {
  readonly env: NodeJS.ProcessEnv
  /** The words of the command line: they tell which variables hold passwords. */
  readonly argv: readonly string[]
  readonly timeoutMs: number
}

/**
 * What a shell command prints, as `secretIn` reads it.
 * @throws {OperatorError} `SECRET_COMMAND` (exit 3); never with the output
 */
export const fromCommand = async (command: string, use: SecretUse, settings: CommandSettings): Promise<Secret> => {
  const { env, argv, timeoutMs } = settings
  const { ending, stdout } = await runShell(command, { env: childEnvironment(env, argv), timeoutMs, largest: LARGEST })
  const read = ending === null ? secretOrTrouble(stdout, use) : ending
  if (typeof read !== 'string') return read
  throw refusal('SECRET_COMMAND', `the command that ${use.flag} names for the ${use.what} ${read}`, [
    'run it by hand: it must print the password as its first line, without asking anything, and end with status 0',
  ])
}

const secretOrTrouble = (stdout: Buffer, use: SecretUse): Secret | string => {
  try {
    return secretIn(decodeText(stdout), use) ?? 'printed no first line'
  } catch (error) {
    return `printed something that ${fileTrouble(error)}`
  }
}
