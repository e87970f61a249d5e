import { readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { commandSigner, directorySigner } from '../../src/approvals/signers.js'
import { sha256 } from '../../src/common/sha256.js'
import { messageFrom } from '../helpers/errors.js'
import { plantLink, testAsRoot } from '../helpers/other-account.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { requestOf, TOKEN } from './fixtures.js'

const newFolder = tempFolders()

const digests = ['hsm-a', 'hsm-b'].map((hsmId) => ({
  hsmId,
  sha256: sha256(hsmId).toString('hex'),
}))
const runSigner = async (command: string) =>
  Buffer.from(
    await commandSigner(command).sign(
      requestOf({ digests }),
      'alice',
      new AbortController().signal,
    ),
  )

test('a signing command gets each digest on stdin and the request in its environment', async () => {
  expect(await runSigner('cat')).toEqual(Buffer.concat([sha256('hsm-a'), sha256('hsm-b')]))
  const printed = await runSigner('echo $LOCKSTEP_REQUEST_APPROVER $LOCKSTEP_REQUEST_HSM')
  expect(String(printed)).toBe('alice hsm-a\nalice hsm-b\n')
})

test('a signing command that exits with an error fails', async () => {
  await expect(runSigner('exit 3')).rejects.toMatchObject({ code: 'SIGNER_FAILED' })
})

test('only regular .sig files with content are answers, and their names are safe to show', async () => {
  const posted = await (await directorySigner(await newFolder())).post(requestOf(), TOKEN)
  const files = {
    'ALICE.SIG': 'signed',
    'empty.sig': '',
    '._alice.sig': 'by macOS',
    '\u001b[2J.sig': 'hostile',
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(posted.folder, name), text)
  await symlink('token', join(posted.folder, 'bob.sig'))
  expect([...(await posted.answers()).keys()].sort()).toEqual(['??2J', 'ALICE'])
})

test('a missing dir: is refused', async () => {
  await expect(directorySigner(join(await newFolder(), 'missing'))).rejects.toMatchObject({
    code: 'REQUEST_UNWRITABLE',
  })
})

test("dir: may be the operator's own link, which is followed only once", async () => {
  const [real, link] = [await newFolder(), join(await newFolder(), 'link')]
  await symlink(real, link)
  const signer = await directorySigner(link)
  await rm(link)
  await signer.post(requestOf(), TOKEN)
  expect(await readdir(real)).toHaveLength(1)
})

testAsRoot("dir: can't be another account's link", async () => {
  const link = join(await newFolder(), 'link')
  await plantLink(await newFolder(), link)
  expect(await messageFrom(directorySigner(link))).toContain("another account's link")
})

test.each([
  ['its folder', '.'],
  ['its REQUEST.txt', 'REQUEST.txt'],
])("a request follows no link in place of %s, even the operator's own", async (_, name) => {
  const home = await newFolder()
  for (const file of ['REQUEST.txt', 'alice.sig']) await writeFile(join(home, file), 'TEST-kept')
  const posted = await (await directorySigner(await newFolder())).post(requestOf(), TOKEN)
  await rm(join(posted.folder, name), { recursive: true })
  await symlink(join(home, name), join(posted.folder, name))
  expect((await posted.answers()).size).toBe(0)
  await posted.close('expired')
  expect(await readFile(join(home, 'REQUEST.txt'), 'utf8')).toBe('TEST-kept')
})
