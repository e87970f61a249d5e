import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import type { ClusterId, HsmId } from '../../src/common/ids.js'
import { sharedFailures } from '../../src/locks/dynamodb/shared-failures.js'
import { FailureFiles } from '../../src/locks/failed-logins/failure-files.js'
import { type FailedLogins, NO_FAILURES } from '../../src/locks/failed-logins/failures.js'
import { startLockTables } from '../helpers/dynamodb.js'
import { lockTables, openTable } from '../helpers/lock-tables.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
const tables = lockTables()
const USER = { type: 'CU', name: 'app' } as const
const TARGET = { id: 'hsm-aaaaaaaaaaa' as HsmId, clusterId: 'cluster-aaaaaaaaaaa' as ClusterId }

const refuse = (memory: FailedLogins) =>
  memory.update(USER, TARGET, (failures) => ({ ...failures, refused: failures.refused + 1 }))
const clear = (memory: FailedLogins) => memory.update(USER, TARGET, () => NO_FAILURES)
const counts = (...memories: FailedLogins[]) =>
  Promise.all(memories.map(async (memory) => (await memory.read(USER, TARGET)).refused))

describe('failed logins in the state folder', () => {
  test('failures count for one user, in any case, on one target', async () => {
    const files = new FailureFiles(await newFolder())
    await refuse(files)
    expect(await files.read({ ...USER, name: 'APP' }, TARGET)).toMatchObject({ refused: 1 })
    expect(await files.read({ ...USER, name: 'other' }, TARGET)).toEqual(NO_FAILURES)
    expect(await files.read(USER, { id: TARGET.clusterId })).toEqual(NO_FAILURES)
  })

  test('simultaneous updates lose no failure, and clearing leaves no file', async () => {
    const folder = await newFolder()
    await Promise.all(Array.from({ length: 5 }, () => refuse(new FailureFiles(folder))))
    expect(await counts(new FailureFiles(folder))).toEqual([5])
    await clear(new FailureFiles(folder))
    expect(await readdir(folder)).toEqual([])
  })

  test.each([
    '',
    '{"refused":',
    'null',
    '{}',
    '{"refused":-9,"unanswered":0,"refusedAt":null,"sharedIn":null}',
    '{"refused":1,"unanswered":0,"refusedAt":"$(reboot)","sharedIn":null}',
  ])('a file that has only %j is an error, not a count of zero', async (text) => {
    const folder = await newFolder()
    await refuse(new FailureFiles(folder))
    for (const name of await readdir(folder)) await writeFile(join(folder, name), text)
    await expect(counts(new FailureFiles(folder))).rejects.toMatchObject({
      code: 'FAILED_LOGINS_UNREADABLE',
    })
  })
})

describe('failed logins in the lock table', () => {
  const host = async (table: string, env = tables.env) => {
    const files = new FailureFiles(await newFolder())
    return { files, shared: sharedFailures(openTable(table, env), files) }
  }

  test('simultaneous failures of two hosts add up, and a login on one clears them for both', async () => {
    const table = await tables.create()
    const [clusterA, clusterB] = [await host(table), await host(table)]
    await Promise.all([clusterA, clusterB, clusterA, clusterB].map(({ shared }) => refuse(shared)))
    expect(await counts(clusterA.shared, clusterB.shared)).toEqual([4, 4])
    await clear(clusterB.shared)
    expect(await counts(clusterA.shared, clusterB.shared)).toEqual([0, 0])
  })

  test('failures with and without --lock add up on one host', async () => {
    const table = await tables.create()
    const [clusterA, clusterB] = [await host(table), await host(table)]
    await refuse(clusterA.shared)
    await refuse(clusterA.files)
    expect(await counts(clusterA.files, clusterA.shared, clusterB.shared)).toEqual([2, 2, 1])
    await refuse(clusterA.shared)
    expect(await counts(clusterA.files, clusterA.shared, clusterB.shared)).toEqual([3, 3, 3])
  })

  test("a failure that the table doesn't take is an error, and still counts on this host", async () => {
    const own = await startLockTables()
    const { files, shared } = await host(await own.create(), own.env)
    await own.stop()
    await expect(refuse(shared)).rejects.toMatchObject({ code: 'LOCK_UNREACHABLE' })
    expect(await counts(files)).toEqual([1])
  })
})
