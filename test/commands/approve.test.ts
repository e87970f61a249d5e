import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { directorySigner } from '../../src/approvals/signers.js'
import { codeOf, type SigningRequest } from '../../src/approvals/signing-request.js'
import { DIGEST, requestOf, TOKEN } from '../approvals/fixtures.js'
import { lockstepInWorker } from '../helpers/lockstep.js'
import { isSignedBy, keysOf } from '../helpers/rsa-keys.js'
import { signByHand } from '../helpers/signers.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
let cwd = ''

beforeAll(async () => {
  cwd = await newFolder()
  const { key, privateKey, publicKey } = keysOf('alice')
  const encrypted = key.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'TEST-key-1' })
  const files = { 'alice.key': privateKey, 'alice.pem': publicKey, 'encrypted.key': encrypted }
  for (const [name, content] of Object.entries(files)) await writeFile(join(cwd, name), content)
})

const post = async (fields: Partial<SigningRequest> = {}) =>
  (await directorySigner(await newFolder())).post(requestOf(fields), TOKEN)

const approve = (folder: string, key = 'alice.key', passphrase = 'TEST-key-1') =>
  lockstepInWorker(
    ['approve', folder, '--as=alice', `--key=${key}`, '--key-passphrase=env:PHRASE', '--yes', '--json'],
    {
      cwd,
      env: { PHRASE: passphrase },
    },
  )

const isSigned = async (folder: string) =>
  isSignedBy(keysOf('alice').publicKey, DIGEST, await readFile(join(folder, 'alice.sig')))

const refusalOf = async (folder: string, key?: string, passphrase?: string) => {
  const { exitCode, json } = await approve(folder, key, passphrase)
  expect(existsSync(join(folder, 'alice.sig'))).toBe(false)
  return [exitCode, json.error.code]
}

test.each([
  'alice.key',
  'encrypted.key',
  'command:openssl pkeyutl -sign -inkey alice.key -pkeyopt digest:sha256',
])('approve shows the request and its code, and signs with %s', async (key) => {
  const { folder } = await post()
  const { exitCode, json, stderr } = await approve(folder, key)
  expect([exitCode, json]).toEqual([0, { path: folder, name: 'alice', signature: join(folder, 'alice.sig') }])
  expect(stderr).toContain('to set a new password for CU:app on us-east-1/cluster-aaaaaaaaaaa')
  expect(stderr).toContain(codeOf(requestOf()))
  expect(await isSigned(folder)).toBe(true)
})

test('the openssl line in REQUEST.txt signs without lockstep', async () => {
  const { folder } = await post()
  await signByHand(folder, 'alice', join(cwd, 'alice.key'))
  expect(await isSigned(folder)).toBe(true)
})

test.each(['request.json', 'REQUEST.txt'])('approve refuses a request whose %s was edited', async (file) => {
  const { folder } = await post()
  await writeFile(join(folder, file), (await readFile(join(folder, file), 'utf8')).replace('CU:app', 'CO:admin'))
  expect(await refusalOf(folder)).toEqual([3, 'REQUEST_MODIFIED'])
})

test.each([
  ['REQUEST_MODIFIED', { digests: [{ hsmId: null, sha256: 'ab'.repeat(32) }] }],
  ['REQUEST_EXPIRED', { expiresAt: '2020-03-01T04:00:00.000Z' }],
  ['NOT_ASKED', { signers: ['bob'] }],
])('approve refuses with %s a request with %j', async (code, fields) => {
  expect(await refusalOf((await post(fields)).folder)).toEqual([3, code])
})

test.each([
  ['alice.pem', 2, 'KEY_IS_PUBLIC'],
  ['missing.key', 2, 'KEY_UNREADABLE'],
  ['encrypted.key', 2, 'KEY_INVALID'],
  ['command:echo no', 3, 'SIGNER_FAILED'],
])("approve can't sign with %s and a wrong passphrase", async (key, exitCode, code) => {
  expect(await refusalOf((await post()).folder, key, 'TEST-key-2')).toEqual([exitCode, code])
})

test('approve names the requests in a directory, and refuses one that is closed', async () => {
  const { folder, close } = await post()
  const { error } = (await approve(dirname(folder))).json
  expect(error.next).toMatchObject([
    { command: `lockstep approve ${folder} --as alice --key alice.key --key-passphrase env:PHRASE --yes` },
  ])
  await close('canceled')
  expect(await refusalOf(folder)).toEqual([3, 'REQUEST_CLOSED'])
})
