import { mkdir, readdir, utimes } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { removeAbandoned, SessionFolder } from '../../../src/hsm/process/session-folder.js'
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
    await mkdir(join(parent, name))
    if (name.endsWith('old')) await utimes(join(parent, name), 0, 0)
  }
  await removeAbandoned(parent)
  expect(new Set(await readdir(parent))).toEqual(new Set(kept))
})
