import { access, constants, mkdir, readdir, readFile, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { LockstepError } from '../../core/errors/errors.js'
import {
  errnoOf,
  fileError,
  nearestExisting,
  syncFolder,
  writeFileAtomically,
} from '../../core/os/files.js'
import type { Secret } from '../../core/text/secret.js'
import type { LabeledBackend, StateBackend, StateLabel, StateVersion } from './backend.js'
import type { FileKey } from './file-key.js'

/**
 * Keeps a Region's state in `REGION/NUMBER.age`, beside the key's file. The file with the highest
 * number is the current version. A file gets its name by a hard link, which fails if the name is
 * taken, so only one writer can create each version. A file is removed only after a higher number
 * exists. So a writer that read long ago may recreate a removed file, but never the current one.
 * A labeled text is kept in the same way, in `REGION/LABEL/`.
 */
export class FileBackend implements StateBackend {
  #key: Promise<FileKey> | undefined

  constructor(
    private readonly folderName: string,
    private readonly findKey: () => Promise<FileKey>,
  ) {}

  read(): Promise<StateVersion> {
    return this.#inFolder('read', readNewest)
  }

  async isEmpty(): Promise<boolean> {
    return (await this.#inFolder('read', findHighestNumber)) === 0
  }

  write(after: StateVersion, text: Secret): Promise<StateVersion> {
    return this.#inFolder('write', async (folder, key) => {
      if (await mkdir(folder, { recursive: true, mode: 0o700 })) await syncFolder(dirname(folder))
      const number = Number(after.id) + 1
      const bytes = await key.encrypt(text)
      try {
        await writeFileAtomically(join(folder, `${number}.age`), bytes, {
          mode: 0o600,
          exclusive: true,
        })
      } catch (error) {
        // Both errors mean that another writer was first: it has taken the name (EEXIST), and may
        // have removed this writer's temporary file (ENOENT).
        if (errnoOf(error) !== 'EEXIST' && errnoOf(error) !== 'ENOENT') throw error
      }
      const newest = await readNewest(folder, key)
      await removeOlder(folder, Number(newest.id))
      return newest
    })
  }

  async isLastWriteVisible(): Promise<boolean> {
    return true
  }

  requireWritable(): Promise<void> {
    return this.#inFolder('write', async (folder) => {
      await access(nearestExisting(folder), constants.W_OK)
    })
  }

  labeled(label: StateLabel): LabeledBackend {
    return new FileBackend(join(this.folderName, label), this.findKey)
  }

  /**
   * Runs `work` with the versions' folder and the key. A file system error is reported as a problem
   * of this host, not of the Region.
   */
  async #inFolder<T>(verb: string, work: (folder: string, key: FileKey) => Promise<T>): Promise<T> {
    this.#key ??= this.findKey()
    const key = await this.#key
    return work(join(dirname(key.path), this.folderName), key).catch((cause) => {
      throw fileError(cause, `${verb} this host's state folder`, dirname(key.path))
    })
  }
}

async function readNewest(folder: string, key: FileKey): Promise<StateVersion> {
  const number = await findHighestNumber(folder)
  if (number === 0) return { id: '0', text: null }
  const path = join(folder, `${number}.age`)
  const bytes = await readFile(path).catch((error) => fileError(error, 'read', path))
  // If a newer version has appeared meanwhile, start over. The file that was just read may have
  // been removed, or recreated by a late writer.
  if (number !== (await findHighestNumber(folder))) return readNewest(folder, key)
  if (bytes instanceof LockstepError) throw bytes
  const text = await key.decrypt(bytes)
  if (text !== null) return { id: String(number), text }
  throw new LockstepError(
    'STATE_UNUSABLE',
    `${path} is damaged`,
    'Restore its folder from a backup. Before you move it away instead, read "The state is damaged" in docs/troubleshooting.md.',
  )
}

async function findHighestNumber(folder: string): Promise<number> {
  const names = await readdir(folder).catch((error) => {
    if (errnoOf(error) === 'ENOENT') return []
    throw error
  })
  return Math.max(0, ...names.map((name) => Number(/^(\d+)\.age$/.exec(name)?.[1] ?? 0)))
}

/** Removes the earlier versions, and their temporary files that killed writers have left behind. */
async function removeOlder(folder: string, newest: number): Promise<void> {
  for (const name of await readdir(folder)) {
    const number = Number(/^(\d+)\.age(\..+\.tmp)?$/.exec(name)?.[1])
    if (number < newest) await rm(join(folder, name), { force: true })
  }
}
