import { statSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { usageError } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { isPerhapsQuoted, mistakeIn } from './mistaken-password.js'
import type { SecretUse } from './secret-source.js'

/**
 * Refuses the path of a secret in the place of the secret, as variables that end with `_FILE` hold it, and warns where
 * quotes around a password may have been meant for a shell.
 * @throws {OperatorError} `PASSWORD_RULES` (exit 2)
 */
export const requireSecretItself = (secret: Secret, use: SecretUse, warn: (text: string) => void): void => {
  const text = secret.reveal()
  if (isFile(text)) {
    throw usageError('PASSWORD_RULES', `the ${use.what} is the path of a file that exists`, [
      `${use.flag} file:PATH   reads what it holds`,
    ])
  }
  if (isPerhapsQuoted(text) && mistakeIn(text, '') === null) {
    warn(`Warning: the ${use.what} begins and ends with a quote; both are taken as part of it`)
  }
}

/** A word alone may be a password and by chance the name of a file. */
const isFile = (text: string): boolean => {
  if (!/^[^\0\n]*[/.][^\0\n]*$/.test(text)) return false
  try {
    return statSync(text.startsWith('~/') ? join(homedir(), text.slice(2)) : text).isFile()
  } catch {
    return false
  }
}
