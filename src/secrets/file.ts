import type { Stats } from 'node:fs'
import { open } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { OperatorError, usageError } from '../common/errors.js'
import type { Secret } from '../common/secret.js'
import { decodeText } from '../host/files/decode-text.js'
import { fileTrouble } from '../host/files/trouble.js'
import type { SecretUse } from './secret-source.js'
import { secretIn } from './secret-text.js'

/** In bytes. No password and no list of identities is longer; the wrong file may be. */
const LARGEST = 64 * 1024

/**
 * What a file holds, as `secretIn` reads it. A leading `~/` is the home folder: a shell does not expand it behind `file:`.
 * @param warn told when other users of this machine can read the file
 * @throws {OperatorError} `SECRET_FILE` (exit 2)
 */
export const fromFile = async (path: string, use: SecretUse, warn: (text: string) => void): Promise<Secret> => {
  const { text, stats } = await readSecretFile(path, use)
  if (stats.isFile() && (stats.mode & 0o044) !== 0) {
    warn(`Warning: ${path} can be read by other users of this machine; chmod 600 ${path}`)
  }
  const secret = secretIn(text, use)
  if (secret === null) throw unusable(path, use, text === '' ? 'is empty' : 'has an empty first line')
  return secret
}

const readSecretFile = async (path: string, use: SecretUse): Promise<{ text: string; stats: Stats }> => {
  try {
    const file = await open(path.startsWith('~/') ? join(homedir(), path.slice(2)) : path, 'r')
    try {
      const stats = await file.stat()
      if (stats.size > LARGEST) throw unusable(path, use, `has ${stats.size} bytes, more than any password`)
      const chunks: Buffer[] = []
      // A device may have no end.
      for await (const chunk of file.createReadStream({ end: LARGEST, autoClose: false })) chunks.push(chunk)
      const bytes = Buffer.concat(chunks)
      if (bytes.length > LARGEST) throw unusable(path, use, `has more than ${LARGEST} bytes, more than any password`)
      return { text: decodeText(bytes), stats }
    } finally {
      await file.close()
    }
  } catch (error) {
    if (error instanceof OperatorError) throw error
    throw unusable(path, use, fileTrouble(error))
  }
}

const unusable = (path: string, use: SecretUse, why: string) =>
  usageError('SECRET_FILE', `${use.flag} takes the ${use.what} from the file ${path}, which ${why}`, [
    'write it as the first line of a file that only you can read',
  ])
