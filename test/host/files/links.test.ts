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
  await expect(use(join(shared, 'folder'))).rejects.toThrow("is behind another account's link")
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
  await expect(writeAtomically(join(folder, name), 'new', PRIVATE)).rejects.toThrow(
    'a link to itself',
  )
})

test('a pipe and a huge file are refused without being read', async () => {
  const folder = await newFolder()
  const [pipe, huge] = [join(folder, 'pipe'), join(folder, 'huge')]
  execFileSync('mkfifo', [pipe])
  await writeFile(huge, '')
  await truncate(huge, 2 ** 33)
  await expect(openFile(pipe, 'read')).rejects.toThrow('is a pipe')
  expect(() => readWholeFile(pipe, 1024)).toThrow('is a pipe')
  expect(() => readWholeFile(huge, 1024)).toThrow('is larger than 1 KiB')
})

testAsRoot("--events doesn't append through another account's link", async () => {
  const { shared } = await scene()
  expect(() => openEventLog(join(shared, 'file'), () => {})).toThrow(
    "a link that lockstep doesn't follow",
  )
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
