import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from '@jest/globals'
import { packetFolder } from '../../src/adapters/signers/packet-folder.js'
import { sha256 } from '../../src/domain/sha256.js'
import type { Packet } from '../../src/domain/signing/packet.js'
import type { AskedSigner } from '../../src/domain/signing/signer.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { keptLockstep } from '../helpers/kept-lockstep.js'
import { packetOf } from '../helpers/packet.js'
import { isSignedBy, keysOf } from '../helpers/rsa-keys.js'
import { signByHand } from '../helpers/signers.js'
import { tempFolders } from '../helpers/temp-folder.js'

const DIGEST = sha256('records of all HSMs')
const TOKEN = JSON.stringify({
  version: '2.0',
  service: 'user-management',
  approval_data: Buffer.from('records of all HSMs').toString('base64'),
  token: DIGEST.toString('base64'),
  signatures: [],
})
const later = () => new Date(Date.now() + 600_000).toISOString()
const packet = (fields: object = {}): Packet =>
  packetOf({ digests: [{ hsmId: null, sha256: DIGEST.toString('hex') }], expiresAt: later(), ...fields })

const newFolder = tempFolders()
let root = ''
const folder = () => root
const keyPath = (name: string) => join(folder(), `${name}.key`)

beforeAll(async () => {
  root = await newFolder()
  for (const name of ['alice', 'bob']) await writeFile(keyPath(name), keysOf(name).privateKey)
})

let count = 0
/** Puts a packet there as a run does. @returns where it lies */
const lay = async (fields: object = {}, token = TOKEN): Promise<readonly [AskedSigner, string]> => {
  count += 1
  const dir = join(folder(), `stick-${count}`)
  await mkdir(dir)
  const { signal } = new AbortController()
  const asked = await packetFolder(dir).ask(packet(fields), Buffer.from(token), 'alice', signal)
  return [asked, asked.place ?? '']
}

const laid = async (fields?: object, token?: string): Promise<string> => (await lay(fields, token))[1]

const approve = (path: string, key = keyPath('alice')) =>
  keptLockstep(['approve', path, '--as', 'alice', '--key', key, '--yes', '--json'], { cwd: folder() })

const signatureIn = async (path: string): Promise<Buffer> => Buffer.from(await readFile(path, 'utf8'), 'base64')

test('signs a packet, and says before what it is', async () => {
  const path = await laid()
  const ended = await approve(path)
  expect([ended.exitCode, ended.json]).toEqual([0, { path, name: 'alice', signature: join(path, 'alice.sig') }])
  expect(ended.stderr).toContain('admin asks 2 of alice, bob to approve that CU:app_crypto gets a new password')
  expect(isSignedBy(keysOf('alice').publicKey, DIGEST, await signatureIn(join(path, 'alice.sig')))).toBe(true)
})

test('a program has the key, and the line of openssl in the packet makes the same signature', async () => {
  const path = await laid()
  const command = `command:openssl pkeyutl -sign -inkey ${keyPath('alice')} -pkeyopt digest:sha256`
  expect((await approve(path, command)).exitCode).toBe(0)
  const ours = await signatureIn(join(path, 'alice.sig'))
  await signByHand(path, 'alice', keyPath('alice'))
  expect((await signatureIn(join(path, 'alice.sig'))).equals(ours)).toBe(true)
})

describe('what is not to be signed is refused, and nothing is written', () => {
  const refused = async (path: string, key?: string) => {
    const ended = await approve(path, key)
    expect(await readFile(join(path, 'alice.sig')).catch(() => null)).toBeNull()
    return [ended.exitCode, ended.json.error.code, ended.json.error.message]
  }

  test.each(['request.json', 'WHAT.txt'])('a packet whose %s was edited on the way', async (file) => {
    const path = await laid()
    const edited = join(path, file)
    await writeFile(edited, (await readFile(edited, 'utf8')).replace('CU:app_crypto', 'CO:admin'))
    expect(await refused(path)).toEqual([
      3,
      'PACKET_CHANGED',
      expect.stringContaining('was changed since it was written'),
    ])
  })

  test('a folder with packets below it names them', async () => {
    const path = await laid()
    const stick = join(path, '../..')
    const ended = await approve(stick)
    expect([ended.exitCode, ended.json.error.code, ended.json.error.suggestions]).toEqual([
      2,
      'PACKET_UNREADABLE',
      [`lockstep approve ${path} --as NAME --key FILE`],
    ])
  })

  test('the public half of the key', async () => {
    await writeFile(join(folder(), 'alice.pem'), keysOf('alice').publicKey)
    expect((await refused(await laid(), join(folder(), 'alice.pem'))).slice(0, 2)).toEqual([2, 'KEY_IS_PUBLIC'])
  })

  test('one that nobody needs any more', async () => {
    const [asked, path] = await lay()
    await asked.settle('given up: the run has stopped')
    expect(await refused(path)).toEqual([3, 'PACKET_OVER', `the packet ${path} is given up: the run has stopped`])
  })

  test('one that asks for something else than its token', async () => {
    const path = await laid({ digests: [{ hsmId: null, sha256: sha256('another').toString('hex') }] })
    expect(await refused(path)).toEqual([3, 'PACKET_CHANGED', expect.stringContaining('something else than its token')])
  })

  test('one whose time is over', async () => {
    const path = await laid({ expiresAt: '2026-03-01T04:00:00.000Z' })
    expect((await refused(path)).slice(0, 2)).toEqual([3, 'PACKET_EXPIRED'])
  })

  test('one that is for others', async () => {
    const path = await laid({ approvers: ['bob'] })
    expect((await refused(path)).slice(0, 2)).toEqual([3, 'NOT_ASKED'])
  })

  test('a folder that is none, and a key that is none', async () => {
    expect((await refused(folder())).slice(0, 2)).toEqual([2, 'PACKET_UNREADABLE'])
    expect((await refused(await laid(), join(folder(), 'nobody.key'))).slice(0, 2)).toEqual([2, 'KEY_UNREADABLE'])
  })

  test('a program that signs something else', async () => {
    expect((await refused(await laid(), 'command:echo no')).slice(0, 2)).toEqual([3, 'SIGNER_FAILED'])
  })
})

test('no packet is put below a link: whoever made it says who signs', async () => {
  const [real, link] = [join(folder(), 'real'), join(folder(), 'link')]
  await mkdir(real)
  await symlink(real, link)
  const { signal } = new AbortController()
  const error = await operatorErrorOf(() => packetFolder(link).ask(packet(), Buffer.from(TOKEN), 'alice', signal))
  expect([error.code, error.message]).toEqual(['PACKET_UNWRITABLE', expect.stringContaining('is a link')])
})
