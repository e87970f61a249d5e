import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { checkStateFolder, stateDirectory } from '../../src/host/folders.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()

test.each([
  [{ LOCKSTEP_STATE_DIR: '/own', XDG_STATE_HOME: '/xdg' }, /^\/own$/],
  [{ XDG_STATE_HOME: '/xdg' }, /^\/xdg\/lockstep$/],
  [{ XDG_STATE_HOME: 'relative' }, /\/\.local\/state\/lockstep$/],
])('with %j, the state folder is %s', (env, folder) => {
  expect(stateDirectory(env)).toMatch(folder)
})

test('checking a state folder that can be created leaves nothing behind', async () => {
  const parent = await newFolder()
  process.env['LOCKSTEP_STATE_DIR'] = join(parent, 'not', 'yet')
  await checkStateFolder()
  expect(await readdir(parent)).toEqual([])
})

test.each([
  ['/proc/lockstep', "can't write the state folder: /proc "],
  ['/nonexistent/.local/state/lockstep', 'this account has no home folder'],
])('the state folder %s is refused with "%s"', async (folder, message) => {
  process.env['LOCKSTEP_STATE_DIR'] = folder
  await expect(checkStateFolder()).rejects.toMatchObject({
    code: 'STATE_UNWRITABLE',
    message: expect.stringContaining(message),
  })
})
