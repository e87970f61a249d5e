import { spawnSync } from 'node:child_process'
import { mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import { announce, announcedIn } from '../../src/host/socket-file.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import { projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { uniqueEndpoint } from '../helpers/unique-names.js'

const newFolder = tempFolders()

test('a name shows until it is closed, even in a folder with a long path', async () => {
  const folder = join(await newFolder(), 'long'.repeat(40))
  await mkdir(folder)
  const shown = await announce(folder, 'a/name')
  expect(await announcedIn(folder)).toEqual(['a/name'])
  shown.close()
  expect(await readdir(folder)).toEqual([])
})

test('the name of a killed process is ignored and removed', async () => {
  const folder = await newFolder()
  const script = `const { announce } = await import('${projectPath('dist/src/host/socket-file.js')}')
    await announce('${folder}', 'name')
    process.kill(process.pid, 'SIGKILL')`
  spawnSync(process.execPath, ['--input-type=module', '--eval', script])
  expect(await readdir(folder)).toHaveLength(1)
  expect([await announcedIn(folder), await readdir(folder)]).toEqual([[], []])
})

test('a folder that takes no sockets shows no names, without an error', async () => {
  const shown = await announce('/proc', 'name')
  expect(await announcedIn('/proc')).toEqual([])
  shown.close()
})

test("a cluster that another container has locked in the state folder is found, and can't be locked", async () => {
  const [folder, service] = [await newFolder(), uniqueEndpoint()]
  const clusterId = 'cluster-ofcontainer' as ClusterId
  const label = `lockstep/${clusterId}/${new URL(service).host}/${process.pid}/my3ihjx8/r-20261225-213740-3f0e/app`
  const otherLock = await announce(folder, label)
  const locks = machineLocks(service, folder)
  expect(await locks.find()).toContainEqual(expect.objectContaining({ clusterId }))
  await expect(locks.acquire([clusterId], null)).rejects.toMatchObject({ code: 'LOCKED' })
  otherLock.close()
  await (await locks.acquire([clusterId], null)).release()
})
