import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { CheckedFamily } from '../../src/cli/check/document.js'
import { cmuFamily, OLD_PASSWORD, type TestFamily, testFamily } from '../helpers/families.js'
import type { Ended } from '../helpers/lockstep.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const FAMILIES = {
  well: testFamily('well'),
  older: cmuFamily('older', { source: 2 }),
  typed: testFamily('typed'),
  admin: testFamily('admin'),
  wider: testFamily('wider', { third: 1 }),
  users: testFamily('users'),
  unseen: testFamily('unseen'),
}
const fleet = sharedFleet(FAMILIES)
const USER = '--user=CU:app_crypto'

/** A workplace in which a check may log in without a terminal. */
const prepared = async (name: keyof typeof FAMILIES): Promise<Workplace> => {
  const place = await fleet.at(name)
  await place.run(['doctor'])
  return place
}

const checkByFlags = (place: Workplace, ...flags: string[]) =>
  place.run(['check', ...place.clusterFlags, '--json', ...flags])

/** The exit code, then each finding of the first family: `6 error LOGIN_REFUSED eu-west-1`. */
const briefly = ({ exitCode, json }: Ended): readonly (string | number | null)[] => [
  exitCode,
  ...(json.families[0] as CheckedFamily).findings.map(({ severity, code, region }) =>
    [severity, code, region].filter(Boolean).join(' '),
  ),
]

const entryOf = ({ source, destination }: TestFamily) => ({
  source,
  destination,
  user: 'CU:app_crypto',
  'current-password': 'env:OLD',
  region: ['us-east-1', 'eu-west-1'],
})

test('check without a name takes every family, by either utility, and a broken one stops no other', async () => {
  const place = await prepared('well')
  const families = {
    well: entryOf(FAMILIES.well),
    broken: { ...entryOf(FAMILIES.typed), evry: '3d' },
    older: entryOf(FAMILIES.older),
    bare: {
      source: FAMILIES.well.source,
      destination: FAMILIES.well.destination,
      region: 'us-east-1',
    },
  }
  await place.write('lockstep.yaml', JSON.stringify({ version: 1, families }))
  const { exitCode, stdout } = await place.run(['check', '--out=check.json'])
  const written = JSON.parse(await readFile(join(place.folder, 'check.json'), 'utf8'))

  expect(exitCode).toBe(3)
  expect(stdout).toMatch(/^well +ready +-\nolder +ready +-$/m)
  // The worst is last, where it stays on the screen.
  expect(stdout).toMatch(/^bare +ready +- +no login was tried\nbroken +unknown +- +.*"evry"$/m)
  // With --out, it would replace the file of all families.
  expect(stdout).toMatch(/^ +lockstep check broken$/m)
  expect(written).toMatchObject({
    schemaVersion: 1,
    families: [
      { family: 'well', state: 'ready', findings: [] },
      { family: 'broken', state: 'unknown', findings: [{ code: 'BAD_FAMILIES' }] },
      {
        family: 'older',
        regions: [
          { region: 'us-east-1', login: 'accepted', hsms: { listed: 2, answered: 2 } },
          { region: 'eu-west-1', login: 'accepted', state: 'ready' },
        ],
      },
      { family: 'bare' },
    ],
  })
})

test.each([
  'table',
  'json',
  'html',
])('check --format %s replaces its own file, and no other', async (format) => {
  const place = await fleet.at('well')
  const write = () =>
    place.run(['check', ...place.clusterFlags, `--format=${format}`, '--out=result'])
  expect([(await write()).exitCode, (await write()).exitCode]).toEqual([0, 0])
  const notes = await place.write('result', 'my notes')
  expect([(await write()).exitCode, await readFile(notes, 'utf8')]).toEqual([2, 'my notes'])
})

test("check isn't green without the login that was asked for, and says so if none was", async () => {
  const place = await fleet.at('well')
  const forgetful = await checkByFlags(place, USER, '--current-password=env:OLD')
  await place.run(['doctor'])
  const withoutPassword = await checkByFlags(place, USER)
  const unasked = await place.run(['check', ...place.clusterFlags, USER, '--no-login'])

  expect(briefly(forgetful)).toEqual([3, 'unknown STATE_NOT_PREPARED'])
  expect(briefly(withoutPassword)).toEqual([3, 'unknown PASSWORD_NOT_GIVEN'])
  expect(unasked.exitCode).toBe(0)
  expect(unasked.stdout).toMatch(/no login was tried.*Not checked: logins/s)
})

test("a password that is given is tried instead of the store's, and only once unless it's retried", async () => {
  const place = await prepared('typed')
  await place.start()
  const withStore = (...flags: string[]) => checkByFlags(place, USER, ...place.storeFlags, ...flags)
  const refused = [6, 'error LOGIN_REFUSED us-east-1', 'error LOGIN_REFUSED eu-west-1']
  expect(briefly(await withStore('--current-password=env:OLD'))).toEqual(refused)

  const cluster = FAMILIES.typed.source.split('/')[1] ?? ''
  const byHand = ['--user=CU:app_crypto', '--password=env:BY_HAND', `--cluster=${cluster}`]
  process.env['BY_HAND'] = OLD_PASSWORD
  await fleet.fault('set-password', ...byHand)
  expect(briefly(await withStore('--current-password=env:OLD'))).toEqual(refused)
  expect(briefly(await withStore('--current-password=env:OLD', '--retry'))).toEqual([
    6,
    'error STORE_HAS_OTHER_PASSWORD',
    'error LOGIN_REFUSED eu-west-1',
  ])
})

test("only --admin-login reads the admin's password, and tries a wrong one on one cluster, once", async () => {
  const place = await prepared('admin')
  const asAdmin = (password: string, ...flags: string[]) =>
    checkByFlags(place, '--admin=admin', `--admin-password=env:${password}`, ...flags)
  expect(briefly(await asAdmin('UNSET'))).toEqual([0])
  expect(briefly(await asAdmin('ADMIN', '--admin-login'))).toEqual([0])

  for (const _ of ['first', 'second'])
    expect((await asAdmin('OLD', '--admin-login')).exitCode).toBe(6)
  const failures = (await place.hsmStates()).map(
    ({ users }) => users.find(({ name }) => name === 'admin')?.failures,
  )
  expect(failures.toSorted()).toEqual([0, 1])
})

test("check finds a clone that the family doesn't list, and a cluster that is no clone", async () => {
  const { source, destination } = FAMILIES.wider
  const flags = [`--source=${source}`, `--destination=${destination}`, '--region=ap-south-1']
  const place = await fleet.at('wider')
  const unlisted = await place.run(['check', ...flags, '--json'])
  expect(briefly(unlisted)).toEqual([6, 'error CLONE_NOT_LISTED ap-south-1'])
  const other = `--destination=${FAMILIES.well.destination}`
  const mixed = await place.run(['check', ...flags, other, '--json'])
  expect(briefly(mixed)).toContain('error NOT_A_CLONE eu-west-1')
})

test('check advises to replicate a user that a clone lacks, but never one that only a clone has', async () => {
  const place = await fleet.at('users')
  const [source, destination] = [FAMILIES.users.source, FAMILIES.users.destination].map(
    (ref) => `--cluster=${ref.split('/')[1]}`,
  )
  await fleet.fault('missing-user', '--user=CU:app_batch', source ?? '')
  await fleet.fault('missing-user', '--user=CU:app_crypto', destination ?? '')
  const checked = await checkByFlags(place)

  expect(briefly(checked)).toEqual([
    6,
    'error USER_DIFFERS eu-west-1',
    'warning USER_ONLY_HERE eu-west-1',
  ])
  expect(JSON.stringify(checked.json).match(/users sync .*?--user \S+/g)).toEqual([
    expect.stringContaining('CU:app_crypto'),
  ])
})

test.each([
  ['--format=emf', 'stderr'],
  ['--out=check.prom', 'stdout'],
] as const)('the log of check %s has no command that was typed for a password', async (flag, log) => {
  const place = await fleet.at('older')
  const typed = [USER, '--current-password=command:echo TEST-wrong-1 # TOKEN', flag]
  const ended = await place.run([
    'check',
    ...place.clusterFlags,
    ...typed,
    '--keys',
    '--utility=cmu',
  ])
  expect(ended[log]).toContain('command:CMD')
  expect(ended[log]).not.toContain('TOKEN')
})

test("a rotation isn't said to be killed while the lock table can't be read", async () => {
  const place = await fleet.at('unseen')
  await place.start(['--before-change=kill -9 $PPID'], { ownProcess: true })
  const check = (...flags: string[]) =>
    checkByFlags(place, USER, ...place.storeFlags, '--no-login', ...flags)
  expect(briefly(await check())).toEqual([6, 'error ROTATION_STOPPED'])
  expect(briefly(await check('--lock=dynamodb:us-east-1/missing'))).toEqual([
    3,
    'unknown ROTATION_STOPPED',
  ])
})
