import { usageError } from '../../common/errors.js'
import { shellWord } from '../../common/text.js'
import { decodeText } from './decode-text.js'
import { findPlace } from './held-folder.js'
import { readFileAt } from './open-file.js'
import { isTrusted, othersCanWrite } from './owners.js'

const MAX_BYTES = 16 * 1024 * 1024

/**
 * Reads settings that the operator didn't name. They can run commands, so they must not be another
 * account's.
 * @throws {OperatorError} `FAMILIES_UNTRUSTED` (exit 2)
 * @throws {UnusableFile} and the system's own errors
 */
export const readSettingsFile = (path: string): string => {
  const nameIt = {
    text: 'It can run commands as you. If you have read it and trust it',
    flags: { file: path },
  }
  const foreign = usageError('FAMILIES_UNTRUSTED', `${path} belongs to another account`, [nameIt])
  using place = findPlace(path)
  if (place.folder.stat(place.name)?.isSymbolicLink()) throw foreign
  const { bytes, stats } = readFileAt(place, MAX_BYTES)
  if (!isTrusted(stats)) throw foreign
  if (othersCanWrite(stats)) {
    const protect = {
      text: 'Or check it, and protect it as its owner',
      command: `chmod go-w ${shellWord(path)}`,
    }
    throw usageError('FAMILIES_UNTRUSTED', `other accounts can write ${path}`, [nameIt, protect])
  }
  return decodeText(bytes)
}
