import { beforeEach, expect, test } from '@jest/globals'
import type { ClusterId } from '../../../src/common/ids.js'
import { locksFolder } from '../../../src/host/folders.js'
import { leaseTimes, sharedLocks } from '../../../src/locks/dynamodb/shared-locks.js'
import { machineLocks } from '../../../src/locks/machine-locks.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { lockTables, openTable } from '../../helpers/lock-tables.js'
import { run } from '../../helpers/run-command.js'
import { tempFolders } from '../../helpers/temp-folder.js'
import { uniqueRotationId } from '../../helpers/unique-names.js'

const [clusterA, clusterB] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'] as [
  ClusterId,
  ClusterId,
]
const tables = lockTables()
const newFolder = tempFolders()
beforeEach(async () => {
  process.env['LOCKSTEP_STATE_DIR'] = await newFolder()
})

const forceUnlock = async (...argv: string[]) => {
  const { stdout, exitCode } = await run(['rotate', 'force-unlock', '--json', ...argv])
  const { error, removed } = JSON.parse(stdout)
  return [exitCode, error?.code ?? removed]
}

test('force-unlock refuses while the rotation runs on this host', async () => {
  const rotation = uniqueRotationId()
  const held = await machineLocks(locksFolder()).acquire([clusterA], rotation)
  expect(await forceUnlock('--rotation', rotation, '--yes')).toEqual([5, 'LOCKED'])
  await held.release()
  expect(await forceUnlock('--rotation', rotation)).toEqual([0, []])
})

test("force-unlock removes another host's lease if you confirm, and no other", async () => {
  const table = openTable(await tables.create(), tables.env)
  const takenAt = (wall: number) =>
    sharedLocks({
      table,
      times: leaseTimes(0),
      self: {
        host: 'elsewhere',
        bootId: 'b',
        pid: 1,
        startTicks: '1',
        pidNamespace: null,
        user: 'u',
      },
      clock: { wall: () => wall, steady: () => 0, sleep: async () => {} },
    })
  const [other, killed] = [uniqueRotationId(), uniqueRotationId()]
  await takenAt(Date.now()).acquire([clusterA], other)
  await takenAt(Date.now()).acquire([clusterB], killed)
  const lock = ['--lock', `dynamodb:${table.name}`, '--source', clusterA, '--destination', clusterB]
  expect(await forceUnlock('--rotation', killed, ...lock.slice(0, 2))).toEqual([2, 'FLAG_MISSING'])
  expect(await forceUnlock('--rotation', killed, ...lock)).toEqual([3, 'DECLINED'])
  expect(await forceUnlock('--rotation', killed, ...lock, '--yes')).toEqual([0, [clusterB]])
  expect((await table.get(clusterA))?.holder?.rotationId).toBe(other)
})

test('force-unlock removes a lease of users sync, even if it names a process that runs on this host', async () => {
  const table = openTable(await tables.create(), tables.env)
  const locks = sharedLocks({ table, times: leaseTimes(0) })
  const forged = await locks.acquire([clusterA, clusterB], null)
  const { next } = await operatorErrorOf(() => locks.acquire([clusterA, clusterB], null))
  const { command } = next.at(-1) as { command: string }
  expect(await forceUnlock(...command.split(' ').slice(3), '--yes')).toEqual([
    0,
    [clusterA, clusterB],
  ])
  await forged.release()
})
