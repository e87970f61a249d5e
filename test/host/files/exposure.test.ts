import { chmod, chown, mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, jest, test } from '@jest/globals'
import { findModeKeeper, isExposed, isReadOnly } from '../../../src/host/files/exposure.js'
import { OTHER_UID, testAsRoot } from '../../helpers/other-account.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const posix = process as Required<typeof process>
afterEach(() => void jest.restoreAllMocks())

/** Returns a link, in a folder that all can enter, to a file in a folder below. */
const linkTo = async (folderMode: number, mode: number, folder = 'credentials') => {
  const top = await newFolder()
  const file = join(top, folder, 'admin')
  await mkdir(join(top, folder))
  await writeFile(file, '')
  await Promise.all([chmod(top, 0o755), chmod(join(top, folder), folderMode), chmod(file, mode)])
  await symlink(file, join(top, 'admin'))
  return join(top, 'admin')
}

test('a readable file is exposed only if others can enter the folder that it really is in', async () => {
  expect(isExposed(await linkTo(0o711, 0o444), 'read')).toBe(true)
  expect(isExposed(await linkTo(0o744, 0o444), 'read')).toBe(false)
})

testAsRoot("a credential of systemd, with root's group, isn't exposed", async () => {
  expect(isExposed(await linkTo(0o550, 0o440), 'read')).toBe(false)
})

testAsRoot("a group's file is exposed, unless that is the fsGroup of this process", async () => {
  const path = await linkTo(0o755, 0o440)
  await chown(path, 0, OTHER_UID)
  expect(isExposed(path, 'read')).toBe(true)
  jest.spyOn(posix, 'getgroups').mockReturnValue([OTHER_UID])
  expect(isExposed(path, 'read')).toBe(false)
})

test("the operator can't set the mode in a Kubernetes volume, or of another account's file", async () => {
  expect(findModeKeeper(await linkTo(0o755, 0o644, '..2026_12_01_03_00_00.123'))).toBe('mount')
  jest.spyOn(posix, 'geteuid').mockReturnValue(OTHER_UID)
  expect(findModeKeeper(await linkTo(0o755, 0o644))).toBe('owner')
})

test('the nearest mount decides whether a file is read-only', () => {
  const mounts =
    'overlay / overlay ro 0 0\na /run ext4 rw,errors=remount-ro 0 0\nb /run/a\\040b tmpfs ro,nosuid 0 0'
  expect(isReadOnly('/run/a b', mounts)).toBe(true)
  expect(isReadOnly('/run/a bc', mounts)).toBe(false)
  expect(isReadOnly('/runner', mounts)).toBe(true)
})
