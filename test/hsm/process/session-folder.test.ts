import { chmod, mkdir, readdir, utimes } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { removeAbandoned, SessionFolder } from '../../../src/hsm/process/session-folder.js'
import { giveAway, testAsRoot } from '../../helpers/other-account.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
/** Linux has no process ID above 2²². */
const GONE = 2 ** 23

test("a killed process's folder is removed at once, and one of another host or container after a day", async () => {
  const parent = await newFolder()
  const own = new SessionFolder()
  own.remove()
  const namespace = basename(own.path).split('-')[3]
  const named = (...names: string[]) => names.map((name) => `lockstep-session-${name}`)
  const kept = named(`${GONE}-elsewhere-new`, `${process.pid}-${namespace}-old`, 'other-old')
  for (const name of [...kept, ...named(`${GONE}-elsewhere-old`, `${GONE}-${namespace}-new`)]) {
    await mkdir(join(parent, name), { mode: 0o700 })
    if (name.endsWith('old')) await utimes(join(parent, name), 0, 0)
  }
  await removeAbandoned(parent)
  expect(new Set(await readdir(parent))).toEqual(new Set(kept))
})

/** What is left of a folder that looks abandoned, after `change` and a sweep. */
const leftAfter = async (change: (folder: string) => Promise<void>) => {
  const folder = join(await newFolder(), `lockstep-session-${GONE}-elsewhere-old`)
  await mkdir(folder, { mode: 0o700 })
  await utimes(folder, 0, 0)
  await change(folder)
  await removeAbandoned(dirname(folder))
  return readdir(dirname(folder))
}

testAsRoot("the sweep leaves another account's folder alone", async () => {
  expect(await leftAfter(giveAway)).toHaveLength(1)
})

test.each([
  ['change', (folder: string) => chmod(folder, 0o777)],
  ['rename', (folder: string) => chmod(dirname(folder), 0o777)],
])('the sweep leaves a folder alone that other accounts can %s', async (_, change) => {
  expect(await leftAfter(change)).toHaveLength(1)
})
