import { chmod, open, readdir, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, jest, test } from '@jest/globals'
import { errnoOf, readText, writeFileAtomically } from '../../../src/core/os/files.js'
import { errorOf } from '../../assertions/errors.js'
import { tempFolders } from '../../harness/temp-folder.js'

const newFolder = tempFolders()

afterEach(() => {
  jest.restoreAllMocks()
})

describe('files', () => {
  test("a file that isn't text is refused", async () => {
    const path = await newFile(Buffer.from('caf\u00e9', 'latin1'))
    expect((await errorOf(readText(path))).code).toBe('FILE_UNUSABLE')
  })

  test('a file may have 4 MB, or 100 MB if lockstep has stored it', async () => {
    expect(await readText(await newFile('x'.repeat(4_000_000)))).toHaveLength(4_000_000)
    const path = await newFile('x'.repeat(4_000_001))
    for (const oversized of [path, '/dev/zero'])
      expect((await errorOf(readText(oversized))).message).toContain('limit of 4 MB')
    expect(await readText(path, { isStored: true })).toHaveLength(4_000_001)
    expect((await errorOf(readText('/dev/zero', { isStored: true }))).message).toContain('100 MB')
  })

  test('a replaced file keeps its mode', async () => {
    const path = await newFile('old')
    await chmod(path, 0o660)
    await writeFileAtomically(path, 'new')
    expect(await readText(path)).toBe('new')
    expect((await stat(path)).mode & 0o777).toBe(0o660)
  })

  test("a write doesn't follow a link", async () => {
    const path = await newFile('old')
    await symlink(path, `${path}.link`)
    await errorOf(writeFileAtomically(`${path}.link`, 'new'))
    expect(await readText(path)).toBe('old')
  })

  test('an exclusive write leaves an existing file, and no temporary one', async () => {
    const path = await newFile('old')
    const error = await errorOf(writeFileAtomically(path, 'new', { exclusive: true }))
    expect(errnoOf(error)).toBe('EEXIST')
    expect(await readText(path)).toBe('old')
    expect(await readdir(join(path, '..'))).toEqual(['file'])
  })

  test.each([
    ['EINVAL', 'succeeds'],
    ['EIO', 'fails'],
  ])('if flushing its folder gives %s, a write %s', async (code, outcome) => {
    const path = await newFile('old')
    await using handle = await open(path)
    jest
      .spyOn(Object.getPrototypeOf(handle) as typeof handle, 'sync')
      .mockResolvedValueOnce()
      .mockRejectedValueOnce({ code })
    expect(
      await writeFileAtomically(path, 'new').then(
        () => 'succeeds',
        () => 'fails',
      ),
    ).toBe(outcome)
  })
})

async function newFile(content: string | Buffer): Promise<string> {
  const path = join(await newFolder(), 'file')
  await writeFile(path, content)
  return path
}
