import { mkdir, readdir, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { removeAbandoned } from '../../../src/hsm/process/session-folder.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
/** Linux has no process ID above 2²². */
const GONE = 2 ** 23

test('only old folders of processes that have ended are removed', async () => {
  const parent = await newFolder()
  const kept = [`${GONE}-new`, `${process.pid}-old`, 'other-old'].map((name) => `lockstep-session-${name}`)
  for (const name of [...kept, `lockstep-session-${GONE}-old`]) {
    await mkdir(join(parent, name))
    if (name.endsWith('old')) await utimes(join(parent, name), 0, 0)
  }
  await removeAbandoned(parent)
  expect(new Set(await readdir(parent))).toEqual(new Set(kept))
})
