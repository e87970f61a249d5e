import { LockstepError } from '../../common/errors.js'
import { decodeText } from './decode-text.js'
import { findModeKeeper } from './exposure.js'
import { findPlace } from './held-folder.js'
import { readFileAt } from './open-file.js'
import { isTrusted, othersCanWrite } from './owners.js'

const MAX_BYTES = 16 * 1024 * 1024

/**
 * Reads settings that the operator didn't name. They can run commands, so they must not be another
 * account's.
 * @throws {LockstepError} `FAMILIES_UNTRUSTED`
 * @throws {UnusableFile} and the system's own errors
 */
export const readSettingsFile = (path: string): string => {
  const untrusted = (reason: 'owner' | 'writable') =>
    new LockstepError({ code: 'FAMILIES_UNTRUSTED', reason, path, keeper: findModeKeeper(path) })
  using place = findPlace(path)
  if (place.folder.stat(place.name)?.isSymbolicLink()) throw untrusted('owner')
  const { bytes, stats } = readFileAt(place, MAX_BYTES)
  if (!isTrusted(stats)) throw untrusted('owner')
  if (othersCanWrite(stats)) throw untrusted('writable')
  return decodeText(bytes)
}
