import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals'
import { generateIdentity } from 'age-encryption'
import { Secret } from '../../src/core/text/secret.js'
import { emptyState, formatState } from '../../src/family/state/document.js'
import { newGeneration } from '../../src/family/state/history.js'
import { openInFolder } from '../family/context/open-in-folder.js'
import { RecordingIo } from '../harness/io.js'
import { tempFolders } from '../harness/temp-folder.js'
import { EU, USER } from '../world/layout.js'

const LOGIN = { user: { type: 'CU', name: USER }, password: new Secret('TEST-one') } as const
const newFolder = tempFolders()
let folder: string
let io: RecordingIo

beforeEach(async () => {
  folder = await newFolder()
  io = new RecordingIo()
  jest.replaceProperty(process, 'env', { PATH: process.env['PATH'], HOME: folder })
})

afterEach(() => {
  jest.restoreAllMocks()
})

describe('password get', () => {
  const generation = newGeneration([LOGIN], 'given', 0, '3fa9c1d2')
  const stateText = formatState({ ...emptyState(), generations: [generation] })

  test('a hook gets its own password from a file: state, in a private file without a newline', async () => {
    process.env['KEY'] = await generateIdentity()
    const hook = 'cd / && lockstep password get --to "file:$OLDPWD/out" > /dev/null'
    const family = await openInFolder(folder, io, { 'state-key': 'env:KEY', 'after-change': hook })
    await family.states.backendOf(EU).write(await family.states.backendOf(EU).read(), stateText)
    await family.hooks.run('after-change', {
      region: EU,
      users: [],
      generation: generation.id,
      isJob: false,
    })
    expect(await readFile(join(folder, 'out'), 'utf8')).toBe('TEST-one')
    expect((await stat(join(folder, 'out'))).mode & 0o777).toBe(0o600)
  })
})
