import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { OFFICER_PASSWORD, OLD_PASSWORD, type TestFamily, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { APPROVERS, packetsIn, peopleAt, signingFlags } from '../helpers/signers.js'
import { NEW_PASSWORD, type Workplace } from '../helpers/workplace.js'

const USER = 'CU:app_crypto'

/** A quorum of two on every cluster, three who may approve, and an officer with a second factor. */
const family = (name: string): TestFamily =>
  testFamily(name, {
    source: 2,
    destination: 2,
    sourceFields: { quorum: 2 },
    destinationFields: { quorum: 2 },
    users: [
      { type: 'CO', name: 'admin', password: OFFICER_PASSWORD, mfaKey: 'generate' } as never,
      ...APPROVERS.map(
        (approver) => ({ type: 'CO', name: approver, password: OFFICER_PASSWORD, quorumKey: 'generate' }) as never,
      ),
    ],
  })

const families = {
  program: family('program'),
  people: family('people'),
  back: family('back'),
  repair: family('repair'),
}

const fleet = sharedFleet(families)

const clean = async (place: Workplace): Promise<void> => {
  const hsms = await place.truth()
  expect(hsms.flatMap(({ openApprovals }) => openApprovals ?? [])).toEqual([])
  expect(hsms.flatMap(({ users }) => users.filter(({ sessions, failures }) => sessions + failures > 0))).toEqual([])
}

/** Nothing that opens anything stands in what was handed out, or in what is kept. */
const withoutSecrets = async (folder: string, dir: string): Promise<void> => {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true })
  const texts = await Promise.all(
    entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => readFile(join(parentPath, name), 'latin1')),
  )
  const key = await readFile(join(dir, 'keys/alice.key'), 'utf8')
  const secrets = [OFFICER_PASSWORD, OLD_PASSWORD, NEW_PASSWORD, key.split('\n')[1] ?? '', 'PRIVATE KEY']
  for (const text of texts) for (const secret of secrets) expect(text.includes(secret)).toBe(false)
}

test('a rotation with a quorum and MFA completes if programs sign, and names the approvers', async () => {
  const place = await fleet.at('program')
  const { dir } = fleet.running
  const started = await place.start([...signingFlags(dir)])
  expect([started.json.error, started.exitCode, started.json.outcome]).toEqual([undefined, 0, 'completed'])
  expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, true, true, true])
  const approved = started.json.packets.filter((one: { operation: string }) => one.operation !== 'login')
  expect(approved).toHaveLength(2)
  for (const { signedBy, end } of approved) {
    expect([signedBy.map(({ name }: { name: string }) => name).sort(), end]).toEqual([['alice', 'bob'], 'done'])
  }
  await clean(place)
  await withoutSecrets(join(place.stateDir, 'rotations'), dir)
})

test('a rotation with a quorum completes if people run the openssl line of each request', async () => {
  const place = await fleet.at('people')
  const { dir } = fleet.running
  const folder = join(place.folder, 'stick')
  const people = await peopleAt(folder, dir, { paceMs: 0, who: ['admin', 'bob', 'carol'] })
  try {
    const started = await place.start([...signingFlags(dir, () => `packet:${folder}`)])
    expect([started.json.error, started.exitCode, started.json.outcome]).toEqual([undefined, 0, 'completed'])
    expect(people.signed).toContain('admin login')
    expect(people.signed).toContain('carol change-password')
    for (const packet of await packetsIn(folder)) {
      expect(await readFile(join(packet, 'WHAT.txt'), 'utf8')).toContain('This packet is signed')
    }
  } finally {
    await people.leave()
  }
  await clean(place)
  await withoutSecrets(folder, dir)
})

test('a rollback is approved as well, and gives every HSM what it held', async () => {
  const place = await fleet.at('back')
  const signing = signingFlags(fleet.running.dir)
  const paused = await place.start(['--pause-before=finalize', ...signing])
  expect([paused.exitCode, paused.json.error.code]).toEqual([4, 'PAUSED_AS_ASKED'])
  const back = await place.rollback(signing)
  expect([back.json.error, back.exitCode, back.json.outcome]).toEqual([undefined, 0, 'rolled-back'])
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true, true])
  await clean(place)
})

test('a repair with a quorum is approved and completes', async () => {
  const place = await fleet.at('repair')
  const { destination } = await place.hsmIds()
  process.env['TEST_DRIFTED'] = 'TEST-by-hand-1'
  const drifted = destination.flatMap((hsmId) => ['--hsm', hsmId])
  await fleet.fault('set-password', '--user', USER, '--password', 'env:TEST_DRIFTED', ...drifted)
  const source = families.repair.source
  const repaired = await place.repair([`--from=${source}`, '--password=env:OLD', ...signingFlags(fleet.running.dir)])
  expect([repaired.json.error, repaired.exitCode, repaired.json.outcome]).toEqual([undefined, 0, 'completed'])
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true, true])
  await clean(place)
})
