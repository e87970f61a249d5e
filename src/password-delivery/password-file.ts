// Writes the file of `password get --to file:`, so that only this account and root can read it.

import { lstat, readlink, realpath } from 'node:fs/promises'
import { dirname, isAbsolute } from 'node:path'
import { LockstepError } from '../core/errors/errors.js'
import { fileError, requireReplaceable, writeFileAtomically } from '../core/os/files.js'
import { shellQuote } from '../core/text/format.js'
import type { Secret } from '../core/text/secret.js'

const PRIVATE_MODE = 0o600

/**
 * Writes a password to a new file with mode 0600, and renames that into place. It replaces an
 * existing file only if that has the same mode and owner, because the readers of any other file
 * would lose their access.
 * @param path an absolute path
 * @throws {LockstepError} `FILE_UNUSABLE`, and then nothing has changed
 */
export async function writePasswordFile(path: string, password: Secret): Promise<void> {
  try {
    // This fails for a loop of links, which `requireTrustedLinks` would follow forever.
    await realpath(dirname(path))
    await requireTrustedLinks(dirname(path))
    await requirePrivateOrNew(path)
    await writeFileAtomically(path, password.reveal(), { mode: PRIVATE_MODE })
  } catch (error) {
    throw fileError(error, 'write', path)
  }
}

/**
 * Throws unless every symbolic link in a folder's path belongs to this account or to root. Another
 * account's link could lead to any folder, in which lockstep would then replace a file.
 */
async function requireTrustedLinks(folder: string): Promise<void> {
  let path = ''
  for (const name of folder.split('/').filter(Boolean)) {
    path += `/${name}`
    const entry = await lstat(path)
    if (!entry.isSymbolicLink()) continue
    if (entry.uid !== 0 && entry.uid !== process.geteuid?.())
      throw new LockstepError(
        'FILE_UNUSABLE',
        `the link ${path} belongs to another account`,
        'Name the folder that you mean without that link.',
      )
    const target = await readlink(path)
    await requireTrustedLinks(isAbsolute(target) ? target : `${dirname(path)}/${target}`)
  }
}

async function requirePrivateOrNew(path: string): Promise<void> {
  const old = await requireReplaceable(path)
  if (old === null || (old.uid === process.geteuid?.() && (old.mode & 0o777) === PRIVATE_MODE))
    return
  const sink = shellQuote(`command:install -m 640 -g app /dev/stdin ${shellQuote(path)}`)
  throw new LockstepError(
    'FILE_UNUSABLE',
    `${path} isn't your own file with mode 0600, so lockstep doesn't replace it`,
    `Name a new file. For another owner or mode, use a command such as --to ${sink}.`,
  )
}
