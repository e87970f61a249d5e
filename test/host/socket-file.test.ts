import { spawnSync } from 'node:child_process'
import { mkdir, readdir, rename, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { findClaims, type SocketLock, tryLock } from '../../src/host/socket-file.js'
import { projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()

const lockIn = (folder: string) => tryLock({ folder, name: 'name' }) as Promise<SocketLock>
const namesIn = async (folder: string) =>
  (await findClaims(folder, () => true)).map(({ name }) => name)

/** A folder with the lock of a process that was killed. */
const abandoned = async () => {
  const folder = await newFolder()
  const script = `const { tryLock } = await import('${projectPath('dist/src/host/socket-file.js')}')
    await tryLock({ folder: '${folder}', name: 'name' })
    process.kill(process.pid, 'SIGKILL')`
  spawnSync(process.execPath, ['--input-type=module', '--eval', script])
  const [file = ''] = await readdir(folder)
  expect(file).toContain('name')
  return { folder, file }
}

test('a lock shows until it is released, even in a folder with a long path', async () => {
  const folder = join(await newFolder(), 'long'.repeat(40))
  await mkdir(folder)
  const lock = await lockIn(folder)
  expect(await namesIn(folder)).toEqual(['name'])
  lock.release()
  expect(await readdir(folder)).toEqual([])
})

test('the lock of a killed process is ignored and removed', async () => {
  const { folder } = await abandoned()
  expect([await namesIn(folder), await readdir(folder)]).toEqual([[], []])
})

test('the lock of another host on a share is ignored, but not removed', async () => {
  const { folder, file } = await abandoned()
  await rename(join(folder, file), join(folder, file.replace(/\w{8},$/, '00000000,')))
  expect(await namesIn(folder)).toEqual([])
  expect(await readdir(folder)).toHaveLength(1)
})

test("a link to a socket that listens isn't a lock", async () => {
  const [folder, other] = [await newFolder(), await newFolder()]
  const lock = await lockIn(other)
  const [file = ''] = await readdir(other)
  await symlink(join(other, file), join(folder, file))
  expect(await namesIn(folder)).toEqual([])
  lock.release()
})
