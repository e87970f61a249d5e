import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { holdBeforeChange, until } from '../helpers/hold.js'
import { onHsms } from '../helpers/observed.js'
import { OFFICER_PASSWORD, OLD_PASSWORD, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { APPROVERS, keyFlags, keyOf, openssl, packetsIn, peopleAt, signingFlags } from '../helpers/signers.js'
import { NEW_PASSWORD, type Workplace } from '../helpers/workplace.js'

const USER = 'CU:app_crypto'

const officers = [
  { type: 'CO', name: 'admin', password: OFFICER_PASSWORD },
  ...APPROVERS.map((name) => ({ type: 'CO', name, password: OFFICER_PASSWORD, quorumKey: 'generate' })),
]
const crypto = { type: 'CU', name: 'app_crypto', password: OLD_PASSWORD, mfaKey: 'generate' }
/** A quorum stands before changes on both clusters, and the officer logs in with a password alone. */
const approved = (name: string) =>
  testFamily(name, {
    sourceFields: { quorum: 2 },
    destinationFields: { quorum: 2 },
    users: officers as never,
  })

const families = {
  expires: approved('expires'),
  left: approved('left'),
  other: approved('otherkey'),
  lost: approved('lost'),
  late: approved('late'),
  stopped: approved('stopped'),
  few: approved('few'),
  back: approved('back'),
  partly: testFamily('partly', {
    users: [{ type: 'CO', name: 'admin', password: OFFICER_PASSWORD, id: 1 }] as never,
    destinationFields: {
      users: [{ type: 'CO', name: 'admin', password: OFFICER_PASSWORD, id: 1, mfaKey: 'generate' }],
    },
  }),
  user: testFamily('userfactor', { users: [...officers, crypto] as never }),
}
const fleet = sharedFleet(families)

const all = async (place: Workplace): Promise<readonly string[]> =>
  (await place.truth()).flatMap(({ hsmId }) => ['--hsm', hsmId])

const approverFlags = (dir: string, signerOf = (name: string) => openssl(dir, name)): readonly string[] =>
  signingFlags(dir, signerOf).filter((flag) => !flag.startsWith('--officer-mfa') && !flag.includes('=admin='))

const atStick = (place: Workplace): string => join(place.folder, 'stick')

const requested = (folder: string, count: number) => until(async () => (await packetsIn(folder)).length >= count)

const isUnchanged = async (place: Workplace): Promise<void> => {
  expect(new Set(await place.holds(USER, OLD_PASSWORD))).toEqual(new Set([true]))
}

test('an approval that expires while people sign becomes a new packet', async () => {
  const place = await fleet.at('expires')
  const { dir } = fleet.running
  const hsms = await all(place)
  await fleet.fault('tokens-expire', '--ms', '1500', ...hsms)
  const folder = atStick(place)
  // One signature isn't enough, so the first request expires.
  const early = await peopleAt(folder, dir, { who: ['alice'] })
  const running = place.start(approverFlags(dir, () => `packet:${folder}`))
  await requested(folder, 2)
  await fleet.fault('tokens-expire', '--off', ...hsms)
  await early.leave()
  const late = await peopleAt(folder, dir)
  const started = await running
  await late.leave()
  expect([started.json.error, started.exitCode]).toEqual([undefined, 0])
  expect(started.json.packets[0]).toMatchObject({ number: 1, end: 'expired' })
  expect((await packetsIn(folder)).length).toBeGreaterThan(2)
}, 60_000)

test('an approval that an earlier login left open is seen, and deleted', async () => {
  const place = await fleet.at('left')
  await fleet.fault('left-token', '--user', 'CO:admin', ...(await all(place)))
  const started = await place.start([...approverFlags(fleet.running.dir)])
  expect([started.json.error, started.exitCode]).toEqual([undefined, 0])
  expect((await place.truth()).every(({ openApprovals }) => openApprovals === undefined)).toBe(true)
})

test('another key is registered than was given: the HSMs refuse, nothing has changed, and it can go on', async () => {
  const place = await fleet.at('other')
  const hsms = await all(place)
  const signing = approverFlags(fleet.running.dir)
  await fleet.fault('other-key', '--user', 'CO:alice', ...hsms)
  const refused = await place.start([...signing])
  expect([refused.exitCode, refused.json.error.code]).toEqual([4, 'APPROVAL_REFUSED'])
  await isUnchanged(place)
  await fleet.fault('other-key', '--user', 'CO:alice', '--off', ...hsms)
  expect((await place.resume(signing)).exitCode).toBe(0)
})

test('a login that is lost while people sign: nothing is written, and resume asks anew', async () => {
  const place = await fleet.at('lost')
  const { dir } = fleet.running
  const folder = atStick(place)
  const { source } = await place.hsmIds()
  const signing = approverFlags(dir, () => `packet:${folder}`)
  await peopleAt(folder, dir, { who: [] }).then((nobody) => nobody.leave())
  const running = place.start(signing)
  await requested(folder, 1)
  await fleet.fault('unreachable', ...onHsms(source))
  await fleet.fault('unreachable', '--off', ...onHsms(source))
  const people = await peopleAt(folder, dir)
  const started = await running
  expect(started.exitCode).toBe(4)
  await isUnchanged(place)
  const resumed = await place.resume(signing)
  await people.leave()
  expect([resumed.json.error, resumed.exitCode]).toEqual([undefined, 0])
}, 60_000)

test('--wait-for-approval is over before enough have signed: paused, and nothing is written', async () => {
  const place = await fleet.at('late')
  const { dir } = fleet.running
  const folder = atStick(place)
  const people = await peopleAt(folder, dir, { who: ['alice'] })
  const signing = approverFlags(dir, () => `packet:${folder}`)
  const paused = await place.start([...signing, '--wait-for-approval=1s'])
  await people.leave()
  expect([paused.exitCode, paused.json.error.code, paused.json.stage]).toEqual([4, 'NOT_SIGNED', 'change'])
  await isUnchanged(place)
  // A rollback has nothing to give back, and nobody has to approve that.
  expect((await place.rollback()).json.outcome).toBe('rolled-back')
})

test('a rollback that too few officers could approve is refused, and forward is still a way', async () => {
  const place = await fleet.at('back')
  const { dir } = fleet.running
  const onlyFirst = approverFlags(dir, (name) =>
    openssl(dir, name).replace('command:', 'command:[ "$LOCKSTEP_PACKET_NUMBER" = 1 ] && '),
  )
  const paused = await place.start([...onlyFirst])
  expect([paused.exitCode, paused.json.error.code]).toEqual([4, 'NOT_SIGNED'])
  const refused = await place.rollback(approverFlags(dir).filter((flag) => flag.includes('alice=')))
  expect([refused.exitCode, refused.json.error.code, refused.json.direction]).toEqual([3, 'QUORUM_REQUIRED', 'forward'])
  // It stands still for the reason it did before.
  expect((await place.status()).json.error).toEqual(paused.json.error)
  const back = await place.rollback(approverFlags(dir))
  expect([back.json.error, back.exitCode, back.json.outcome]).toEqual([undefined, 0, 'rolled-back'])
  await isUnchanged(place)
})

test('an officer whose second factor is registered on some clusters alone', async () => {
  const place = await fleet.at('partly')
  const { dir } = fleet.running
  const signing = [`--officer-mfa=${place.clusterFlags[1]?.split('=')[1]}=${openssl(dir, 'admin')}`]
  const started = await place.start([...signing, ...keyFlags(dir, ['admin'])])
  expect([started.json.error, started.exitCode]).toEqual([undefined, 0])
})

test('Ctrl-C while people sign pauses, and does not wait for them', async () => {
  const place = await fleet.at('stopped')
  const { dir } = fleet.running
  const folder = atStick(place)
  await peopleAt(folder, dir, { who: [] }).then((nobody) => nobody.leave())
  const hold = holdBeforeChange(place)
  const running = place.start([hold.flag, ...approverFlags(dir, () => `packet:${folder}`)], { ownProcess: true })
  const pid = await hold.reached()
  await hold.release()
  await requested(folder, 1)
  process.kill(pid, 'SIGINT')
  const paused = await running
  expect([paused.exitCode, paused.json.error.code]).toEqual([4, 'INTERRUPTED'])
  await isUnchanged(place)
})

describe('who cannot approve is told before anything is changed', () => {
  const refusedFor = async (flags: (dir: string) => readonly string[]) => {
    const place = await fleet.at('few')
    const ended = await place.start([...flags(fleet.running.dir)])
    const dry = await place.start([...flags(fleet.running.dir), '--dry-run'])
    await isUnchanged(place)
    // Nothing of it needs a login.
    expect([dry.exitCode, dry.json.error]).toEqual([ended.exitCode, ended.json.error])
    return [ended.exitCode, ended.json.error.code, ended.json.error.message]
  }

  test('fewer than it takes', async () => {
    const [exitCode, code] = await refusedFor((dir) => [
      `--approver=alice=${openssl(dir, 'alice')}`,
      ...keyFlags(dir, ['alice']),
    ])
    expect([exitCode, code]).toEqual([3, 'QUORUM_REQUIRED'])
  })

  test('somebody whom the cluster does not know, or who has no key there', async () => {
    const named = (stranger: string) => (dir: string) => [
      ...['alice', 'bob', stranger].map((name) => `--approver=${name}=${openssl(dir, 'carol')}`),
      ...keyFlags(dir, ['alice', 'bob']),
      `--approver-key=${stranger}=${keyOf(dir, 'carol', 'pem')}`,
    ]
    expect(await refusedFor(named('dave'))).toEqual([3, 'APPROVER_UNKNOWN', expect.stringContaining('dave')])
  })

  test.each([
    ['a private key', ['alice.key'], 'KEY_IS_PRIVATE'],
    ['no key at all', ['alice.txt'], 'KEY_UNFIT'],
    ['a file that is not there', ['nobody.pem'], 'KEY_UNREADABLE'],
  ])('%s in the place of a public one', async (_, [file = ''], code) => {
    await writeFile(join(fleet.running.dir, 'keys/alice.txt'), 'alice')
    const refused = await refusedFor((dir) => [
      `--approver=alice=packet:${dir}`,
      `--approver-key=alice=${dir}/keys/${file}`,
    ])
    expect(refused.slice(0, 2)).toEqual([2, code])
  })
})

test('a user with a second factor is rotated, and keeps it', async () => {
  const place = await fleet.at('user')
  const { dir } = fleet.running
  const signing = [`--user-mfa=${USER}=${openssl(dir, 'app_crypto')}`, ...keyFlags(dir, ['app_crypto'])]
  const alone = await place.start()
  expect([alone.exitCode, alone.json.error.code]).toEqual([3, 'USER_HAS_REGISTRATION'])
  const started = await place.start([...signing])
  expect([started.json.error, started.exitCode, started.json.outcome]).toEqual([undefined, 0, 'completed'])
  expect(new Set(await place.holds(USER, NEW_PASSWORD))).toEqual(new Set([true]))
  expect(started.json.packets.some(({ operation }: { operation: string }) => operation === 'register-factor')).toBe(
    true,
  )
  // Who has it still is refused without it.
  const again = await place.start(['--new-password=env:OLD', '--current-password=env:NEW'])
  expect([again.exitCode, again.json.error.code]).toEqual([3, 'USER_HAS_REGISTRATION'])
})
