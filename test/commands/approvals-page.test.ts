import { execFileSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { readPrivateKey, readPublicKey } from '../../src/adapters/signers/key-file.js'
import { Secret } from '../../src/domain/secret.js'
import { sha256 } from '../../src/domain/sha256.js'
import { codeOf, whatToDo } from '../../src/domain/signing/what-to-do.js'
import { projectPath } from '../helpers/lockstep.js'
import { packetOf } from '../helpers/packet.js'
import { isSignedBy } from '../helpers/rsa-keys.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()

/** The lines that the page for approvers gives a shell, in their order. */
const lines = async (): Promise<readonly string[]> => {
  const page = await readFile(projectPath('docs/approvals.md'), 'utf8')
  return [...page.matchAll(/```sh\n([\s\S]*?)```/g)].flatMap(([, block = '']) =>
    block.split('\n').flatMap((line) => (line.trim() === '' ? [] : [line.trim()])),
  )
}

test('the lines of openssl on the page for approvers make keys and a signature that are taken', async () => {
  const cwd = await newFolder()
  const digest = sha256('a packet')
  const packet = packetOf()
  await writeFile(join(cwd, 'WHAT.txt'), whatToDo(packet))
  const env = { ...process.env, DIGEST: digest.toString('base64') }
  const printed = (await lines()).map((line) =>
    execFileSync('/bin/sh', ['-c', line], { cwd, env, stdio: ['ignore', 'pipe', 'ignore'] }).toString(),
  )
  expect(printed).toHaveLength(4)
  expect(printed[2]?.trim()).toBe(codeOf(packet).replaceAll(' ', ''))
  const publicKey = await readPublicKey(join(cwd, 'alice.pem'), '--approver-key')
  expect(isSignedBy(publicKey, digest, Buffer.from(printed.at(-1) ?? '', 'base64'))).toBe(true)
})

test('a key that is protected by a passphrase is read by it', async () => {
  const cwd = await newFolder()
  const make = 'openssl genrsa -aes256 -passout pass:TEST-key-1 -out alice.key 2048'
  execFileSync('/bin/sh', ['-c', make], { cwd, stdio: 'ignore' })
  const read = (passphrase: string) =>
    readPrivateKey(join(cwd, 'alice.key'), '--key', async () => new Secret(passphrase))
  expect((await read('TEST-key-1')).asymmetricKeyType).toBe('rsa')
  await expect(read('TEST-key-2')).rejects.toThrow('holds no private key, or the passphrase is another one')
})
