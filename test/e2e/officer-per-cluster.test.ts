import { expect, test } from '@jest/globals'
import { expectCompleted, expectRolledBack } from '../helpers/cli-rotation.js'
import { clusterIn } from '../helpers/observed.js'
import { testFamily } from '../helpers/payments.js'
import { expectRefused } from '../helpers/refusal.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const EU_PASSWORD = 'TEST-officer-eu'
const env = { EU: EU_PASSWORD }

const EU_ADMIN = [
  { type: 'CO', name: 'admin', absent: true },
  { type: 'CO', name: 'eu_admin', password: EU_PASSWORD },
]

/** `admin` works on the source alone, `eu_admin` on the destination alone. */
const separate = (name: string, hsms = 2) =>
  testFamily(name, { source: hsms, destination: hsms, destinationFields: { users: EU_ADMIN } })

/** `admin` has another password on the destination, and on the third cluster only `eu_admin` works. */
const mixed = (name: string) =>
  testFamily(name, {
    source: 2,
    destination: 2,
    destinationFields: { users: [{ type: 'CO', name: 'admin', password: EU_PASSWORD }] },
    third: 1,
    thirdFields: { users: EU_ADMIN },
  })

/** Officers by cluster, one of them by the plain flags. */
const officers = (place: Workplace): readonly string[] => [
  '--officer=admin',
  '--officer-password=env:OFFICER',
  ...officerOf(destinationOf(place), 'eu_admin', 'EU'),
]

const officerOf = (cluster: string, name: string, variable: string): readonly string[] => [
  `--officer=${cluster}=${name}`,
  `--officer-password=${cluster}=env:${variable}`,
]

const destinationOf = ({ clusterFlags }: Workplace): string => clusterFlags[1]?.split('=')[1] ?? ''
const thirdOf = ({ clusterFlags }: Workplace): string => clusterFlags[2]?.split('=')[1] ?? ''

/** The officers' failed logins as each HSM counts them; null where there is no such officer. */
const failures = async (place: Workplace) =>
  (await place.truth({ counters: true })).map(({ users }) =>
    users.flatMap((user) => (/admin$/.test(user.name) ? [`${user.name} ${user.failures}`] : [])).join(),
  )

const fleet = sharedFleet({
  flags: separate('flags', 1),
  back: separate('back'),
  refused: separate('refused'),
  mixed: mixed('mixed'),
})

test('a stopped run wants both again, and is rolled back with them', async () => {
  const place = await fleet.at('back')
  const paused = await place.start([...officers(place), '--pause-before=canary'], { env })
  expect(paused.exitCode).toBe(4)
  const without = await place.resume([])
  expect([without.exitCode, without.json.error.code]).toEqual([4, 'OFFICER_UNKNOWN'])
  expect(without.json.error.message).toContain(clusterIn(destinationOf(place)))
  const back = await place.rollback(officers(place), { env })
  await expectRolledBack(place, back)
})

test('a wrong password: one failed login on that cluster, remembered of that officer there', async () => {
  const place = await fleet.at('refused')
  const before = await failures(place)
  const wrong = { env: { EU: 'TEST-officer-not' } }
  const ended = await expectRefusedOnce(place, await place.start(officers(place), wrong), before)
  expect(ended.json.error.message).toContain(clusterIn(destinationOf(place)))
  const again = await place.start(officers(place), { env })
  expect([again.exitCode, again.json.error.code]).toEqual([3, 'OFFICER_REFUSED_BEFORE'])
  expect(again.json.error.message).toContain('eu_admin')
  // Another officer there is another matter.
  const other = ['--officer=admin', '--officer-password=env:OFFICER']
  other.push(...officerOf(destinationOf(place), 'second_officer', 'SECOND'), '--dry-run')
  const asked = await place.start(other, { env: { SECOND: 'TEST-officer-2' } })
  expect([asked.exitCode, asked.json.error]).toEqual([0, undefined])

  const paused = await place.start([...officers(place), '--retry-officer', '--pause-before=canary'], { env })
  expect(paused.exitCode).toBe(4)
  const resumed = await place.resume(officers(place), { env })
  await expectCompleted(place, resumed)
})

test('one officer with two passwords, and another one on a third cluster', async () => {
  const place = await fleet.at('mixed')
  const third = ['--officer=admin', ...officerOf(thirdOf(place), 'eu_admin', 'EU')]
  const before = await failures(place)
  // The plain password, wrong on one cluster alone, fails once there.
  await expectRefusedOnce(place, await place.start([...third, '--officer-password=env:OFFICER'], { env }), before)
  const passwords = ['--officer-password=env:OFFICER', `--officer-password=${destinationOf(place)}=env:EU`]
  const how = ['--current-password=env:OLD', '--retry-officer']
  const ended = await place.start([...third, ...passwords, ...how], { env })
  await expectCompleted(place, ended)
})

/** Refused by the destination after one login, and nothing else happened. */
const expectRefusedOnce = async (
  place: Workplace,
  ended: Awaited<ReturnType<Workplace['start']>>,
  before: readonly string[],
) => {
  expect([ended.exitCode, ended.json.error.code]).toEqual([3, 'OFFICER_REFUSED'])
  const after = await failures(place)
  const counted = after.flatMap((text, index) => (text === before[index] ? [] : [text]))
  // The CloudHSM CLI logs in on every HSM of a cluster at once.
  const reached = 2
  expect(counted).toEqual(Array(reached).fill(expect.stringMatching(/admin 1$/)))
  expect(await place.holds('CU:app_crypto', 'TEST-old-1')).toEqual(after.map(() => true))
  expect((await place.kept()).rotations).toEqual([])
  return ended
}

test.each([
  ['a cluster that takes no part', ['--officer=cluster-ccccccccccc=x'], 'OFFICER_FOR_NOBODY', 'cluster-ccccccccccc'],
  [
    'an officer without a password',
    ['--officer-password=cluster-flagsxxxxxxsrc=env:OFFICER'],
    'OFFICER_PASSWORD_MISSING',
    'dst',
  ],
  ['a password without an officer', ['--officer=cluster-flagsxxxxxxsrc=admin'], 'OFFICER_MISSING', 'dst'],
  [
    'one cluster twice',
    ['--officer=cluster-flagsxxxxxxsrc=a', '--officer=us-east-1/cluster-flagsxxxxxxsrc=b'],
    'OFFICER_TWICE',
    'src',
  ],
])('flags that name %s are refused (exit 2)', async (_what, args, code, naming) => {
  const place = await fleet.at('flags')
  await expectRefused(place, () => place.start(args), { exitCode: 2, code, naming })
})
