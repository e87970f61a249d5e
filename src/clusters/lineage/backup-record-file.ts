import { dirname, join } from 'node:path'
import * as z from 'zod'
import { parseJson, tryOrNull } from '../../common/errors.js'
import { readWholeFile } from '../../host/files/open-file.js'
import { writeAtomically } from '../../host/files/write-atomically.js'
import { makeFolder } from '../../host/folders.js'
import type { BackupRecordCache } from '../discovery/ports.js'
import { type BackupRecord, backupKey } from './backup.js'

const MAX_BYTES = 64 * 1024 * 1024

const Stored = z.object({
  backupId: z.string(),
  region: z.string(),
  account: z.string().nullable(),
  clusterId: z.string().nullable(),
  sourceRegion: z.string().nullable(),
  sourceBackup: z.string().nullable(),
  sourceCluster: z.string().nullable(),
})

/**
 * Keeps backup records after AWS has deleted the backups. If two runs write at once, a record may
 * be lost until the next run reads it from AWS again.
 */
export class BackupRecordFile implements BackupRecordCache {
  readonly #path: string

  constructor(stateDirectory: string) {
    this.#path = join(stateDirectory, 'backup-records.jsonl')
  }

  async load(): Promise<readonly BackupRecord[]> {
    const text = tryOrNull(() => readWholeFile(this.#path, MAX_BYTES).bytes.toString()) ?? ''
    return text.split('\n').flatMap(parseLine)
  }

  async add(records: readonly BackupRecord[]): Promise<void> {
    if (records.length === 0) return
    const before = new Map(
      (await this.load()).map((record) => [backupKey(record), formatLine(record)]),
    )
    const after = new Map(before)
    for (const record of records) after.set(backupKey(record), formatLine(record))
    if ([...after].every(([key, text]) => before.get(key) === text)) return
    const text = [...after.values()].sort().join('')
    try {
      makeFolder(dirname(this.#path))
      await writeAtomically(this.#path, text, { mode: 0o600 })
    } catch {
      // It's only a cache.
    }
  }
}

const formatLine = ({ seen: _, ...record }: BackupRecord): string =>
  `${JSON.stringify(record, Object.keys(Stored.shape))}\n`

/** Ignores a truncated or edited line. */
const parseLine = (text: string): BackupRecord[] => {
  const { data } = Stored.safeParse(parseJson(text))
  return data === undefined ? [] : [{ ...(data as Omit<BackupRecord, 'seen'>), seen: 'cached' }]
}
