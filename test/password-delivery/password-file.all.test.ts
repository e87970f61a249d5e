// Only root can give a file to another account, which is 2001 here.

import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { writeFileAtomically } from '../../src/core/os/files.js'
import { isRoot } from '../harness/installed.js'
import { tempFolders } from '../harness/temp-folder.js'
import { expectRefused, PASSWORD, prepareFolder } from './password-folder.js'

const newFolder = tempFolders()
const asRoot = isRoot("password files among other accounts' files") ? describe : describe.skip

const FOREIGN_FILE = 'touch pin; chown 2001 pin'
const FOREIGN_LINK = 'mkdir a; touch a/pin; ln -s a foreign; chown -h 2001 foreign'

asRoot('a password file', () => {
  test.each([
    ["over another account's file", FOREIGN_FILE, 'pin', "isn't your own file"],
    ["behind another account's link", FOREIGN_LINK, 'foreign/pin', 'another account'],
    [
      "behind an own link that leads through another account's",
      `${FOREIGN_LINK}; ln -s foreign/ own`,
      'own/pin',
      'another account',
    ],
  ])('%s is refused', async (_, script, relative, reason) => {
    await expectRefused(prepareFolder(await newFolder(), script), relative, reason)
  })

  test("doesn't take the owner of a file that is planted after the check", async () => {
    const path = join(prepareFolder(await newFolder(), FOREIGN_FILE), 'pin')
    await writeFileAtomically(path, PASSWORD.reveal(), { mode: 0o600 })
    expect((await stat(path)).uid).toBe(0)
  })
})
