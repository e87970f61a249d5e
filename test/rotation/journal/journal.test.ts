import { execSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { appendFile, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import type { UserKey } from '../../../src/common/hsm-user.js'
import type { ClusterId, RotationId } from '../../../src/common/ids.js'
import type { Entry } from '../../../src/rotation/journal/events.js'
import { journalDirectory, journalPath } from '../../../src/rotation/journal/journal-directory.js'
import { EMPTY, JournalFile } from '../../../src/rotation/journal/journal-file.js'
import type { Checkpoint } from '../../../src/rotation/record/pending-record.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { chained } from '../../helpers/journals.js'
import { tempFolders } from '../../helpers/temp-folder.js'
import { A, begin, recordOf, stop } from '../../report/rotations.js'

const newFolder = tempFolders()
const ID = 'r-20260301-031500-k7q2' as RotationId
const AT = '2026-03-01T03:15:00.000Z'
const RECORD = recordOf({ rotationId: ID, owner: { ...recordOf().owner, since: AT } })
const OTHER = { region: A.region, clusterId: 'cluster-other' as ClusterId, hsmIds: [] }
const entry = (reason: string, record = RECORD): Entry => ({
  at: AT,
  event: begin('start', record, { reason })[0] as Entry['event'],
})

const directoryWith = async (...texts: string[]) => {
  const folder = join(await newFolder(), 'rotations')
  const journals = journalDirectory(folder)
  const append = async (...more: string[]) => {
    const journal = await journals.open(ID)
    return Promise.all(more.map((text) => journal.append(entry(text)))).finally(() =>
      journal.close(),
    )
  }
  const read = async (after?: Checkpoint) => {
    const entries: Entry[] = []
    await journals.read(ID, (found) => entries.push(found), after)
    return entries
  }
  return {
    folder,
    path: journalPath(ID, folder),
    journals,
    append,
    read,
    checkpoints: await append(...texts),
  }
}

describe('the journal directory', () => {
  test('each line of a private file has the hash of the line before it', async () => {
    const { path, checkpoints } = await directoryWith('a', 'b')
    const lines = (await readFile(path, 'utf8')).trimEnd().split('\n')
    const [first, second] = lines.map((line) => createHash('sha256').update(line).digest('hex'))
    expect(lines.map((line) => JSON.parse(line))).toEqual([
      { seq: 1, ...entry('a'), previous: '0'.repeat(64) },
      { seq: 2, ...entry('b'), previous: first },
    ])
    expect(checkpoints.at(-1)).toEqual({ entries: 2, sha256: second })
    expect((await stat(path)).mode & 0o777).toBe(0o600)
  })

  test('read returns long entries whole, and only those after a checkpoint', async () => {
    const texts = ['a', 'ü'.repeat(400_000), 'c']
    const { read, checkpoints } = await directoryWith(...texts)
    expect(await read()).toEqual(texts.map((text) => entry(text)))
    expect(await read(checkpoints[1])).toEqual([entry('c')])
  })

  test('a missing folder has no journals and no entries', async () => {
    const journals = journalDirectory(join(await newFolder(), 'missing'))
    expect(await journals.list()).toEqual([])
    await journals.read(ID, () => expect('an entry').toBe('none'))
  })

  test('a torn last line is ignored, and the next writer removes it', async () => {
    const { path, append, read } = await directoryWith('a')
    await appendFile(path, '{"seq":2,"at')
    expect(await read()).toEqual([entry('a')])
    await append('b')
    expect(await read()).toEqual([entry('a'), entry('b')])
  })

  test.each([
    ['modified', (text: string) => text.replace('"a"', '"x"'), 2],
    ['removed', (text: string) => text.slice(text.indexOf('\n') + 1), 1],
    ['not JSON', (text: string) => `${text}null\n`, 3],
  ])('a journal with a line that is %s is broken, and the next writer keeps it', async (_, damage, line) => {
    const { folder, path, journals, append, read } = await directoryWith('a', 'b')
    const damaged = damage(await readFile(path, 'utf8'))
    await writeFile(path, damaged)
    expect(await operatorErrorOf(() => read())).toMatchObject({
      code: 'JOURNAL_BROKEN',
      message: expect.stringMatching(`^line ${line} `),
    })
    await append('c')
    expect([await journals.list(), await read()]).toEqual([[ID], [entry('c')]])
    const kept = (await readdir(folder)).find((name) => name.includes('.broken-'))
    expect(await readFile(join(folder, kept ?? ''), 'utf8')).toBe(damaged)
  })

  test.each<[string, readonly object[]]>([
    ['a first entry that is no run', [{ at: AT, event: { type: 'step', step: 'store' } }]],
    [
      'a run of another rotation',
      [entry('a', { ...RECORD, rotationId: 'r-20260301-031500-else' as RotationId })],
    ],
    ['an incomplete event', [entry('a'), { at: AT, event: { type: 'login' } }]],
    [
      'a problem of another cluster',
      [entry('a'), { at: AT, event: stop({ code: 'CLUSTER_NOT_FOUND', where: OTHER }) }],
    ],
    ['a time that is none', [{ ...entry('a'), at: 'x' }]],
    [
      'a later record of other users',
      [entry('a'), entry('b', { ...RECORD, users: ['CO:other' as UserKey] })],
    ],
  ])('a journal with a valid chain and %s is broken, and the error says how to set it aside', async (_, entries) => {
    const { path, journals, read } = await directoryWith()
    await writeFile(path, chained(entries))
    const error = await operatorErrorOf(read)
    expect(error).toMatchObject({
      code: 'JOURNAL_BROKEN',
      message: expect.stringMatching(`^line ${entries.length} `),
    })
    execSync((error.next.at(-1) as { command: string }).command)
    expect(await journals.list()).toEqual([])
  })

  test('a writer stops if another process has appended since it opened the journal', async () => {
    const { journals, append, read } = await directoryWith('a')
    const stale = await journals.open(ID)
    await append('b')
    await expect(stale.append(entry('c'))).rejects.toMatchObject({ code: 'JOURNAL_UNWRITABLE' })
    await stale.close()
    expect(await read()).toEqual([entry('a'), entry('b')])
  })

  test('a file instead of the journal directory is an error for the operator', async () => {
    const journals = journalDirectory((await directoryWith('a')).path)
    await expect(journals.list()).rejects.toMatchObject({ code: 'JOURNAL_UNREADABLE' })
    await expect(journals.open(ID)).rejects.toMatchObject({ code: 'JOURNAL_UNWRITABLE' })
  })
})

describe('a journal file', () => {
  const onDisk = () => {
    const disk = { calls: [] as string[], size: 0, isFull: false }
    const file = {
      stat: async () => ({ size: disk.size }),
      appendFile: async (data: string | Uint8Array) => {
        if (disk.isFull) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' })
        disk.size += data.length
        disk.calls.push('write')
      },
      datasync: () => new Promise(setImmediate).then(() => void disk.calls.push('synced')),
      close: async () => undefined,
    }
    return { disk, journal: new JournalFile('path', file, { checkpoint: EMPTY, bytes: 0 }) }
  }

  test('overlapping appends share one fsync, and return after it', async () => {
    const { disk, journal } = onDisk()
    await Promise.all(
      ['a', 'b'].map((text) => journal.append(entry(text)).then(() => disk.calls.push(text))),
    )
    expect(disk.calls).toEqual(['write', 'synced', 'a', 'b'])
  })

  test('nothing is written after a failed write, even if the disk has room again', async () => {
    const { disk, journal } = onDisk()
    disk.isFull = true
    await expect(journal.append(entry('a'))).rejects.toMatchObject({ code: 'JOURNAL_UNWRITABLE' })
    disk.isFull = false
    await expect(journal.append(entry('b'))).rejects.toMatchObject({ code: 'JOURNAL_UNWRITABLE' })
    expect(disk.calls).toEqual([])
  })
})
