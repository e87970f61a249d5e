import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { Secret } from '../../src/core/text/secret.js'
import { writePasswordFile } from '../../src/password-delivery/password-file.js'
import { stepText } from '../assertions/screens.js'
import { tempFolders } from '../harness/temp-folder.js'
import { expectRefused, PASSWORD, prepareFolder } from './password-folder.js'

const newFolder = tempFolders()

describe('a password file', () => {
  test.each([
    ['in a folder like /tmp', 'mkdir -m 1777 a', 'a/pin'],
    ['behind a link like /var/run', 'mkdir run var; ln -s ../run var/run', 'var/run/pin'],
    ['behind an absolute link', 'mkdir a; ln -s "$PWD/a" link', 'link/pin'],
  ])('%s is created with mode 0600, and can be replaced', async (_, script, relative) => {
    const path = join(prepareFolder(await newFolder(), script), relative)
    for (const password of [new Secret('TEST-earlier'), PASSWORD]) {
      await writePasswordFile(path, password)
      expect((await stat(path)).mode & 0o777).toBe(0o600)
    }
    expect(await readFile(path, 'utf8')).toBe(PASSWORD.reveal())
  })

  test.each([
    ['that is a link', 'touch a; ln -s a pin', 'pin', 'is a link'],
    ['that is a state', 'echo age-encryption.org/v1 > pin', 'pin', 'may be a state'],
    ['in a missing folder', '', 'a/pin', 'no such file'],
    ['behind a loop of links', 'ln -s a a', 'a/pin', 'too many symbolic links'],
  ])('%s is refused', async (_, script, relative, reason) => {
    await expectRefused(prepareFolder(await newFolder(), script), relative, reason)
  })

  test('with another mode is refused, and the error names the command that can write it', async () => {
    const folder = prepareFolder(await newFolder(), 'touch pin; chmod 640 pin')
    const { remedy } = await expectRefused(folder, 'pin', 'mode 0600')
    expect(stepText(remedy)).toContain(`'command:install -m 640 -g app /dev/stdin ${folder}/pin'`)
  })

  test("isn't readable through a hard link to the old file", async () => {
    const folder = prepareFolder(await newFolder(), 'echo old > pin; ln pin kept')
    await writePasswordFile(join(folder, 'pin'), PASSWORD)
    expect(await readFile(join(folder, 'kept'), 'utf8')).toBe('old\n')
  })
})
