import { execFileSync } from 'node:child_process'
import { sign } from 'node:crypto'
import { mkdir, readdir, readFile, symlink, unlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from '@jest/globals'
import { renderSigningRequest } from '../../../src/cli/views/signing-request.js'
import { systemClock } from '../../../src/core/io/clock.js'
import { runShell } from '../../../src/core/os/shell.js'
import { sha256 } from '../../../src/core/sha256.js'
import { approveRequests } from '../../../src/hsm/approvals/approve.js'
import { SignatureCollector } from '../../../src/hsm/approvals/collector.js'
import {
  requestCodeOf,
  requestPathsOf,
  type SigningRequest,
} from '../../../src/hsm/approvals/request-files.js'
import { withApprovals } from '../../../src/hsm/approvals/session.js'
import type { Signer } from '../../../src/hsm/approvals/signers.js'
import { errorOf } from '../../assertions/errors.js'
import { expectScreen } from '../../assertions/screens.js'
import { RecordingIo } from '../../harness/io.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { keyPairOf } from '../../world/signers.js'
import { APP, idsOf, NEW, OLD, SEND, startFleet } from '../fleet.js'
import { RECORD, REQUEST } from './sample-request.js'

const newFolder = tempFolders()
const { privateKey, publicKey } = keyPairOf('alice')
const SIGNATURE = sign('sha256', RECORD, privateKey)
let folder: string
let key: string
let io: RecordingIo

beforeEach(async () => {
  folder = await newFolder()
  key = join(await newFolder(), 'alice.key')
  await writeFile(key, privateKey.export({ type: 'pkcs8', format: 'pem' }))
  io = new RecordingIo(['TEST-passphrase'])
})

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)("a person signs %s's own tokens, with the codes that the run shows, and no file is left", async (utility) => {
  const keys = { password: OLD.reveal(), quorumKey: publicKey, mfaKey: publicKey }
  const users = ['alice', 'bob'].map((name) => ({ type: 'CO', name, ...keys }))
  const { client, b, changed } = await startFleet(utility, { users, cluster: { quorum: 2 } })
  const codes: string[] = []
  const collector = collectorOf(() =>
    approve(async (request) => codes.push(requestCodeOf(request)) > 0),
  )
  const session = await withApprovals(client, collector).open([b], io.signal)
  try {
    await session.login(b, { type: 'CO', name: 'alice' }, OLD, SEND)
    await session.prepareWrites?.(b)
    await session.setPassword(b, APP, NEW, SEND)
  } finally {
    await session.close()
  }
  expect(await changed()).toEqual(idsOf(b))
  expect(io.events.filter(({ type }) => type === 'signatures-needed')).toMatchObject(
    codes.map((code) => ({ message: { headline: expect.stringContaining(code) } })),
  )
  expect(await readdir(folder)).toEqual([])
})

test.each([
  'cat',
  'base64',
])('a command gets the digest, and may print its signature as %s does', async (program) => {
  await writeFile(join(folder, 'signature'), SIGNATURE)
  const signatures = await collect(
    alice('command', `cd ${folder}; cat > digest; ${program} signature`),
  )
  expect(signatures).toEqual([SIGNATURE])
  expect(await readFile(join(folder, 'digest'))).toEqual(sha256(RECORD))
})

test("an encrypted key's passphrase is asked for once", async () => {
  const encryption = { cipher: 'aes-256-cbc', passphrase: 'TEST-passphrase' }
  await writeFile(key, privateKey.export({ type: 'pkcs8', format: 'pem', ...encryption }))
  const [signer, collector] = [alice('file', key), collectorOf()]
  await collect(signer, collector)
  expect(await collect(signer, collector)).toEqual([SIGNATURE])
  expect(io.questions).toHaveLength(1)
})

test.each<[string, (path: string) => unknown]>([
  [
    "another token's signature",
    (path) => writeFile(path, sign('sha256', Buffer.of(1), privateKey).toString('base64')),
  ],
  ['a pipe', (path) => execFileSync('mkfifo', [path])],
  [
    'a link',
    async (path) => {
      await writeFile(`${key}.sig`, SIGNATURE.toString('base64'))
      await symlink(`${key}.sig`, path)
    },
  ],
])('%s in the folder gets a warning, and the person can still sign', async (_, plant) => {
  const { signature } = requestPathsOf(folder, 'alice', REQUEST)
  await plant(signature)
  const collector = collectorOf(() => unlink(signature).then(() => approve()))
  expect(await collect(alice('dir', folder), collector)).toEqual([SIGNATURE])
  expect(io.warnings).toHaveLength(1)
})

describe('approve', () => {
  test('a request says that a signature allows any one change, and a no writes nothing', async () => {
    await plantRequest({})
    await approve(async (request) => {
      expectScreen('approve.txt', renderSigningRequest(request))
      return false
    })
    expect(await readdir(folder)).toHaveLength(1)
  })

  test.each<[string, object]>([
    ['a token for changing the quorum', { token: Buffer.from([0, 1, 0, 4]).toString('base64') }],
    [
      'a token for a key',
      { token: jsonToken({ service: 'key-usage', approval_data: REQUEST.token }) },
    ],
    [
      'a bare digest as a quorum token',
      { token: jsonToken({ token: sha256(RECORD).toString('base64') }) },
    ],
    ['a quorum token as MFA', { kind: 'mfa' }],
    ['an expired request', { expiresAt: '2020-01-01T00:00:00Z' }],
    ['a request for another key', { publicKey: 'another' }],
  ])("%s isn't signed", async (_, change) => {
    await plantRequest(change)
    expect((await errorOf(approve())).code).toBe('FILE_UNUSABLE')
    expect(await readdir(folder)).toHaveLength(1)
  })

  test("other people's requests and stray files are passed over", async () => {
    await plantRequest({})
    await plantRequest({ purpose: 'another' }, 'alice_b')
    await mkdir(join(folder, 'alice-folder.json'))
    expect(await approve()).toEqual([requestPathsOf(folder, 'alice', REQUEST).signature])
  })
})

function alice(kind: Signer['kind'], value: string): Signer {
  return { name: 'alice', publicKey, kind, value }
}

/** Returns a collector that calls `betweenPolls` instead of pausing while it polls the folder. */
function collectorOf(betweenPolls?: () => Promise<unknown>): SignatureCollector {
  async function wait(ms: number, signal?: AbortSignal): Promise<void> {
    await (ms < 1_000 ? betweenPolls?.() : systemClock.wait(60_000, signal))
  }
  const person = alice('dir', folder)
  const signers = {
    approvers: [person, { ...alice('file', key), name: 'bob' }],
    adminMfa: [person],
  }
  return new SignatureCollector(signers, { now: Date.now, wait }, io, runShell)
}

async function collect(signer: Signer, collector = collectorOf()) {
  const { kind, purpose, expiresAt } = REQUEST
  const token = { file: RECORD, digests: [sha256(RECORD)] }
  const requiredSigners = { kind, count: 1, signers: [signer] }
  return (await collector.collect(requiredSigners, purpose, token, Date.parse(expiresAt)))?.get(
    'alice',
  )
}

function approve(confirm = async (_: SigningRequest) => true): Promise<string[]> {
  return approveRequests(folder, { name: 'Alice', key, confirm }, io)
}

function plantRequest(change: object, name = 'alice'): Promise<void> {
  const request = { ...REQUEST, publicKey, ...change }
  return writeFile(requestPathsOf(folder, name, request).request, JSON.stringify(request))
}

function jsonToken(document: object): string {
  return Buffer.from(JSON.stringify(document)).toString('base64')
}
