import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { checkStateFolder, makeFolder, stateDirectory } from '../../src/host/folders.js'
import { faultFrom, operatorErrorOf } from '../helpers/errors.js'
import { giveAway, OTHER_UID, testAsRoot } from '../helpers/other-account.js'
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
  expect(await operatorErrorOf(() => checkStateFolder())).toMatchObject({
    code: 'STATE_UNWRITABLE',
    message: expect.stringContaining(message),
  })
})

testAsRoot.each(['.', 'not/yet'])(
  "root creates nothing in another account's state folder: %s",
  async (name) => {
    const home = await newFolder()
    await giveAway(home)
    const folder = join(home, name)
    process.env['LOCKSTEP_STATE_DIR'] = folder
    expect(await operatorErrorOf(() => checkStateFolder())).toMatchObject({
      code: 'STATE_UNWRITABLE',
      next: expect.arrayContaining([
        expect.stringContaining(`sudo -u '#${OTHER_UID}' LOCKSTEP_STATE_DIR=${folder}`),
      ]),
    })
    expect(await faultFrom(() => makeFolder(folder))).toContain('not for root')
    expect(await readdir(home)).toEqual([])
  },
)
