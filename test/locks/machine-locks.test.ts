import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir, rm } from 'node:fs/promises'
import { hostname, userInfo } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import { type SocketLock, tryLock } from '../../src/host/socket-file.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { giveAway, OTHER_UID, testAsRoot } from '../helpers/other-account.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { uniqueRotationId } from '../helpers/unique-names.js'

const [clusterA, clusterB] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'] as [
  ClusterId,
  ClusterId,
]

const newFolder = tempFolders()

const clustersInUse = async (folder: string) =>
  (await machineLocks(folder).find()).map(({ clusterId }) => clusterId)

describe('locks on clusters', () => {
  test("a second run on this host is refused with the lock's holder", async () => {
    const [folder, rotation] = [await newFolder(), uniqueRotationId()]
    const held = await machineLocks(folder).acquire([clusterA], rotation)
    const error = await operatorErrorOf(() =>
      machineLocks(folder).acquire([clusterB, clusterA], null),
    )
    expect([error.code, error.exitCode, error.message]).toEqual([
      'LOCKED',
      5,
      `${clusterA} is in use by ${rotation}`,
    ])
    expect(error.next[0]).toContain(
      `process ${process.pid} of ${userInfo().username} on ${hostname()}`,
    )
    await held.release()
  })

  test('a refused run leaves no lock behind, and a released lock can be taken', async () => {
    const folder = await newFolder()
    const held = await machineLocks(folder).acquire([clusterB], null)
    await operatorErrorOf(() => machineLocks(folder).acquire([clusterA, clusterB], null))
    expect(await clustersInUse(folder)).toEqual([clusterB])
    await held.release()
    expect(await clustersInUse(folder)).toEqual([])
    const again = await machineLocks(folder).acquire([clusterB, clusterA, clusterB], null)
    expect(await clustersInUse(folder)).toEqual([clusterA, clusterB])
    await again.release()
  })

  test("if many runs race for this host's lock, exactly one gets it", async () => {
    const folder = await newFolder()
    const results = await Promise.allSettled(
      Array.from({ length: 20 }, () => machineLocks(folder).acquire([clusterA, clusterB], null)),
    )
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    expect(won).toHaveLength(1)
    await won[0]?.release()
  })

  test("this host's locks are found by their rotation", async () => {
    const [folder, rotation] = [await newFolder(), uniqueRotationId()]
    const held = await machineLocks(folder).acquire([clusterB, clusterA], rotation)
    const found = await machineLocks(folder).find(rotation)
    expect(found.map(({ clusterId, process }) => [clusterId, process])).toEqual([
      [clusterA, 'runs'],
      [clusterB, 'runs'],
    ])
    await held.release()
    expect(await machineLocks(folder).find(rotation)).toEqual([])
  })

  test.each([
    '7.r-20260301-031500-k7q2.more',
    '7.not-a-rotation',
    '0.',
    '',
  ])("a socket with the label %j isn't a lock", async (label) => {
    const folder = await newFolder()
    const forged = (await tryLock({ folder, name: clusterA, label })) as SocketLock
    expect(await machineLocks(folder).find()).toEqual([])
    await (await machineLocks(folder).acquire([clusterA], null)).release()
    forged.release()
  })

  testAsRoot("a lock's holder is the account that owns its socket", async () => {
    const folder = await newFolder()
    const held = await machineLocks(folder).acquire([clusterA], null)
    for (const file of await readdir(folder)) await giveAway(join(folder, file))
    expect(await machineLocks(folder).find()).toMatchObject([
      { holder: { user: `uid ${OTHER_UID}` } },
    ])
    await held.release()
  })

  test("a lock in another state folder doesn't block a run", async () => {
    const folder = await newFolder()
    const held = await machineLocks(folder).acquire([clusterA], null)
    expect(await readdir(folder)).toHaveLength(1)
    await (await machineLocks(await newFolder()).acquire([clusterA], null)).release()
    await held.release()
  })

  test('a run whose lock was removed stops before its next write', async () => {
    const folder = await newFolder()
    const held = await machineLocks(folder).acquire([clusterA], null)
    await held.assertHeld()
    await rm(folder, { recursive: true })
    await expect(held.assertHeld()).rejects.toMatchObject({ code: 'LOCK_LOST' })
    await held.release()
  })

  test('a folder that takes no sockets is refused', async () => {
    await expect(machineLocks('/proc').acquire([clusterA], null)).rejects.toMatchObject({
      code: 'LOCK_UNAVAILABLE',
    })
  })
})

/** Takes the lock in another process, which then runs `then`. */
const takenElsewhere = (folder: string, then: string) => {
  const moduleAt = (path: string) =>
    JSON.stringify(new URL(`../../src/${path}`, import.meta.url).href)
  const program = `
    const { machineLocks } = await import(${moduleAt('locks/machine-locks.js')})
    const { startInTerminal } = await import(${moduleAt('hsm/process/terminal.js')})
    const locks = machineLocks('${folder}')
    await locks.acquire(['${clusterA}'], null)
    ${then}`
  return spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
}

describe('the lock of another process', () => {
  test("a lock is held while its process is stopped, and free once it's killed, even if its utility still runs", async () => {
    const folder = await newFolder()
    const holder = takenElsewhere(
      folder,
      `const options = { args: ['-c', 'echo $PPID; exec /bin/sleep 60'], cwd: '/', ignoredSignals: ['HUP'] }
      startInTerminal({ path: '/bin/sh', env: {} }, options).onOutput(console.log)`,
    )
    const [line] = await once(holder.stdout, 'data')
    const utility = Number(String(line))
    holder.kill('SIGSTOP')
    const error = await operatorErrorOf(() => machineLocks(folder).acquire([clusterA], null))
    expect(error.next[0]).toContain(`process ${holder.pid} `)
    holder.kill('SIGKILL')
    await once(holder, 'exit')
    const held = await machineLocks(folder).acquire([clusterA], null)
    expect(() => process.kill(utility, 0)).not.toThrow()
    await held.release()
    process.kill(utility, 'SIGKILL')
  })

  test("a held lock doesn't keep its process from exiting", async () => {
    expect(await once(takenElsewhere(await newFolder(), ''), 'exit')).toEqual([0, null])
  })
})
