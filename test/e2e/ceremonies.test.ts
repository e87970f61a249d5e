import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { OFFICER_PASSWORD, OLD_PASSWORD, type TestFamily, cmuFamily as testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { APPROVERS, packetsIn, peopleAt, signingFlags } from '../helpers/signers.js'
import { NEW_PASSWORD, type Workplace } from '../helpers/workplace.js'

const USER = 'CU:app_crypto'

/** A quorum of two on every cluster, three who may approve, and an officer with a second factor. */
const family = (name: string, hsmType: string, fields = {}): TestFamily =>
  testFamily(name, {
    hsmType,
    source: 2,
    destination: 2,
    sourceFields: { quorum: 2, ...fields },
    destinationFields: { quorum: 2, ...fields },
    users: [
      { type: 'CO', name: 'admin', password: OFFICER_PASSWORD, mfaKey: 'generate' } as never,
      ...APPROVERS.map(
        (approver) => ({ type: 'CO', name: approver, password: OFFICER_PASSWORD, quorumKey: 'generate' }) as never,
      ),
    ],
  })

const UTILITIES = [
  ['cloudhsm-cli', 'hsm2m.medium'],
  ['cmu', 'hsm1.medium'],
] as const

const families = {
  ...Object.fromEntries(
    UTILITIES.flatMap(([utility, hsmType]) =>
      ['program', 'people', 'back', 'repair'].map((what) => [
        `${utility} ${what}`,
        family(`${utility.replace('cloudhsm-', '')}${what}`, hsmType),
      ]),
    ),
  ),
} as Readonly<Record<string, TestFamily>>

const fleet = sharedFleet(families)
const OLD = '--current-password=env:OLD'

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

describe.each(UTILITIES.map(([utility]) => utility))('a quorum of two and a second factor, by %s', (utility) => {
  test('signed by programs: every HSM holds the new password, and who approved it stands in the report', async () => {
    const place = await fleet.at(`${utility} program`)
    const { dir } = fleet.running
    const started = await place.start([OLD, ...signingFlags(dir)])
    expect([started.json.error, started.exitCode, started.json.outcome]).toEqual([undefined, 0, 'completed'])
    expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, true, true, true])
    const approved = started.json.packets.filter((one: { operation: string }) => one.operation !== 'login')
    // A copy that nobody has to approve brings it to the rest.
    expect(approved).toHaveLength(utility === 'cmu' ? 1 : 2)
    for (const { signedBy, end } of approved) {
      expect([signedBy.map(({ name }: { name: string }) => name).sort(), end]).toEqual([['alice', 'bob'], 'done'])
    }
    await clean(place)
    await withoutSecrets(join(place.stateDir, 'rotations'), dir)
  })

  test('signed by people, by the line of openssl in each packet', async () => {
    const place = await fleet.at(`${utility} people`)
    const { dir } = fleet.running
    const folder = join(place.folder, 'stick')
    const people = await peopleAt(folder, dir, { paceMs: 100, who: ['admin', 'bob', 'carol'] })
    try {
      const started = await place.start([OLD, ...signingFlags(dir, () => `packet:${folder}`)])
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
    const place = await fleet.at(`${utility} back`)
    const signing = signingFlags(fleet.running.dir)
    const paused = await place.start([OLD, '--pause-before=finalize', ...signing])
    expect([paused.exitCode, paused.json.error.code]).toEqual([4, 'PAUSED_AS_ASKED'])
    const back = await place.rollback(signing)
    expect([back.json.error, back.exitCode, back.json.outcome]).toEqual([undefined, 0, 'rolled-back'])
    expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true, true])
    await clean(place)
  })

  test('so is a repair', async () => {
    const place = await fleet.at(`${utility} repair`)
    const { destination } = await place.hsmIds()
    process.env['TEST_DRIFTED'] = 'TEST-by-hand-1'
    const drifted = destination.flatMap((hsmId) => ['--hsm', hsmId])
    await fleet.fault('set-password', '--user', USER, '--password', 'env:TEST_DRIFTED', ...drifted)
    const source = families[`${utility} repair`]?.source ?? ''
    const repaired = await place.repair([`--from=${source}`, '--password=env:OLD', ...signingFlags(fleet.running.dir)])
    expect([repaired.json.error, repaired.exitCode, repaired.json.outcome]).toEqual([undefined, 0, 'completed'])
    expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true, true])
    await clean(place)
  })
})
