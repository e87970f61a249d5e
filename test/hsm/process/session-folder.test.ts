import { mkdir, mkdtemp, readdir, rm, utimes } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { removeLeft, sessionFolder } from '../../../../src/adapters/utilities/process/session-folder.js'

/** No process has such a number: Linux counts to 2²². */
const GONE = 2 ** 23

test('what a program left that was killed is removed later, and nothing else', async () => {
  const below = await mkdtemp(join(tmpdir(), 'lockstep-left-'))
  try {
    const made = async (name: string, hoursOld: number) => {
      await mkdir(join(below, name))
      const then = Date.now() / 1000 - hoursOld * 3600
      await utimes(join(below, name), then, then)
    }
    await made(`lockstep-session-${GONE}-old`, 30)
    await made(`lockstep-session-${GONE}-new`, 0)
    await made(`lockstep-session-${process.pid}-old`, 30)
    await made('lockstep-session-of-somebody-else', 30)
    await removeLeft(below)
    const left = [`${GONE}-new`, `${process.pid}-old`, 'of-somebody-else'].map((name) => `lockstep-session-${name}`)
    expect(new Set(await readdir(below))).toEqual(new Set(left))
    const folder = sessionFolder(below)
    await folder.remove()
    expect(await readdir(below)).toHaveLength(3)
  } finally {
    await rm(below, { recursive: true })
  }
})
