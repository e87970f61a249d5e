import { execFileSync } from 'node:child_process'
import {
  lstat,
  mkdir,
  readdir,
  readFile,
  rename,
  symlink,
  truncate,
  writeFile,
} from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { openEventLog } from '../../../src/cli/progress/event-log.js'
import { openConfigFile } from '../../../src/client-config/config-file.js'
import type { RotationId } from '../../../src/common/ids.js'
import { openFile, readWholeFile } from '../../../src/host/files/open-file.js'
import { writeAtomically } from '../../../src/host/files/write-atomically.js'
import { makeFolder } from '../../../src/host/folders.js'
import { journalDirectory, journalPath } from '../../../src/rotation/journal/journal-directory.js'
import { faultFrom, operatorErrorOf } from '../../helpers/errors.js'
import { plantLink, testAsRoot } from '../../helpers/other-account.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const PRIVATE = { mode: 0o600 }

/**
 * The operator's folder with one file, and a folder in which another account has put links to both.
 */
const scene = async () => {
  const [home, shared] = [await newFolder(), await newFolder()]
  const victim = join(home, 'victim')
  await writeFile(victim, 'TEST-kept')
  await plantLink(victim, join(shared, 'file'))
  await plantLink(home, join(shared, 'folder'))
  const expectUnchanged = async () =>
    expect([await readdir(home), await readFile(victim, 'utf8')]).toEqual([['victim'], 'TEST-kept'])
  return { shared, victim, expectUnchanged }
}

testAsRoot(
  "a write replaces another account's link, also at the end of the operator's own link",
  async () => {
    const { shared, expectUnchanged } = await scene()
    await symlink('file', join(shared, 'own'))
    await writeAtomically(join(shared, 'own'), 'new', PRIVATE)
    await expectUnchanged()
    expect((await lstat(join(shared, 'file'))).isFile()).toBe(true)
  },
)

testAsRoot.each([
  ['a write', (path: string) => writeAtomically(join(path, 'victim'), 'new', PRIVATE)],
  ['a read', async (path: string) => readWholeFile(join(path, 'victim'), 1024)],
  ['a new folder', async (path: string) => makeFolder(join(path, 'new'))],
])("%s behind another account's link to a folder is refused", async (_, use) => {
  const { shared, expectUnchanged } = await scene()
  expect(await faultFrom(() => use(join(shared, 'folder')))).toContain(
    "is behind another account's link",
  )
  await expectUnchanged()
})

test("a write follows the operator's own links to folders", async () => {
  const folder = await newFolder()
  await mkdir(join(folder, 'a/b'), { recursive: true })
  await symlink(join(folder, 'a/b'), join(folder, 'absolute'))
  await symlink('absolute/..', join(folder, 'relative'))
  await writeAtomically(join(folder, 'relative/file'), 'new', PRIVATE)
  expect(await readFile(join(folder, 'a/file'), 'utf8')).toBe('new')
})

test('a folder that is swapped for a link during a write still gets the file', async () => {
  const [home, shared] = [await newFolder(), await newFolder()]
  await mkdir(join(shared, 'out'))
  const verify = async () => {
    await rename(join(shared, 'out'), join(shared, 'moved'))
    await symlink(home, join(shared, 'out'))
  }
  await writeAtomically(join(shared, 'out/file'), 'new', { ...PRIVATE, verify })
  expect([await readdir(home), await readdir(join(shared, 'moved'))]).toEqual([[], ['file']])
})

test.each(['loop', 'loop/file'])('the path %s with a link to itself is refused', async (name) => {
  const folder = await newFolder()
  await symlink('loop', join(folder, 'loop'))
  expect(await faultFrom(() => writeAtomically(join(folder, name), 'new', PRIVATE))).toContain(
    'a link to itself',
  )
})

test('a pipe and a huge file are refused without being read', async () => {
  const folder = await newFolder()
  const [pipe, huge] = [join(folder, 'pipe'), join(folder, 'huge')]
  execFileSync('mkfifo', [pipe])
  await writeFile(huge, '')
  await truncate(huge, 2 ** 33)
  expect(await faultFrom(() => openFile(pipe, 'read'))).toContain('is a pipe')
  expect(await faultFrom(() => readWholeFile(pipe, 1024))).toContain('is a pipe')
  expect(await faultFrom(() => readWholeFile(huge, 1024))).toContain('is larger than 1 KiB')
})

testAsRoot("--events doesn't append through another account's link", async () => {
  const { shared } = await scene()
  const { message } = await operatorErrorOf(() => openEventLog(join(shared, 'file'), () => {}))
  expect(message).toContain("a link that lockstep doesn't follow")
})

testAsRoot("config generate doesn't read what another account's link leads to", async () => {
  const { shared } = await scene()
  expect((await openConfigFile(join(shared, 'file'))).config).toBe(null)
})

testAsRoot(
  "another account's link in place of a journal isn't read, and a run sets it aside",
  async () => {
    const { shared, victim, expectUnchanged } = await scene()
    const rotationId = 'r-20260301-031500-k7q2' as RotationId
    await plantLink(victim, journalPath(rotationId, shared))
    const journals = journalDirectory(shared)
    await expect(journals.read(rotationId, () => {})).rejects.toMatchObject({
      code: 'JOURNAL_UNREADABLE',
    })
    await (await journals.open(rotationId)).close()
    await expectUnchanged()
  },
)
