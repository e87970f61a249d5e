import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { USER } from '../helpers/cli-rotation.js'
import { startLockTables } from '../helpers/lock-tables.js'
import { mostFailures } from '../helpers/observed.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const fleet = sharedFleet({
  limit: testFamily('limit'),
  current: testFamily('current'),
  officer: testFamily('officer'),
  proved: testFamily('proved'),
  shared: testFamily('shared'),
})

/** Failed logins of a user as each HSM counts them; cloudhsm-cli shows none of that. */
const failuresOf = async (place: Workplace, user: string) =>
  (await place.truth()).map(({ users }) => users.find(({ name }) => name === user)?.failures)

test('a wrong current password, given again and again, is asked twice in all', async () => {
  const place = await fleet.at('current')
  const wrong = () => place.start(['--current-password=env:OFFICER'])
  const codes: string[] = []
  for (let time = 1; time <= 4; time += 1) codes.push((await wrong()).json.error.code)
  expect(codes).toEqual(['CURRENT_REFUSED', 'CURRENT_REFUSED', 'LOGIN_BUDGET', 'LOGIN_BUDGET'])
  expect(Math.max(...(await failuresOf(place, 'app_crypto')).map(Number))).toBe(2)

  const right = await place.start(['--lockout-limit=6'])
  expect([right.exitCode, right.json.outcome]).toEqual([0, 'completed'])
})

test('a wrong officer password is tried twice in all, whatever the operator says', async () => {
  const place = await fleet.at('officer')
  const wrong = () => place.start(['--retry-officer'], { env: { OFFICER: 'TEST-officer-other' } })
  const codes: string[] = []
  for (let time = 1; time <= 4; time += 1) codes.push((await wrong()).json.error.code)
  expect(codes).toEqual(['OFFICER_REFUSED', 'OFFICER_REFUSED', 'LOGIN_BUDGET', 'LOGIN_BUDGET'])
  expect(Math.max(...(await failuresOf(place, 'admin')).map(Number))).toBe(2)
  for (const advised of [await wrong(), await place.start()]) {
    expect(advised.json.error.suggestions.join('\n')).toContain('--lockout-limit 6 --retry-officer')
    expect(advised.json.error.suggestions.join('\n')).not.toContain('--current-password')
  }

  const right = await place.start(['--retry-officer', '--lockout-limit=6'])
  expect([right.exitCode, right.json.outcome]).toEqual([0, 'completed'])
  // It logged in, so nothing is held against it any more.
  const again = await place.startWithoutOld(['--dry-run'])
  expect(again.exitCode).toBe(0)
})

test('users prove asks a cluster twice for wrong passwords, and a right one clears that', async () => {
  const place = await fleet.at('proved')
  const prove = async (secret: string, ...more: string[]) => {
    const user = ['--user=CU:app_crypto', `--password=env:${secret}`]
    const { exitCode, json } = await place.run(['users', 'prove', ...place.clusterFlags, ...user, '--json', ...more])
    return [exitCode, ...json.hsms.map(({ match }: { match: boolean | null }) => match)]
  }
  expect(await prove('OFFICER')).toEqual([6, false, false])
  expect(await prove('OLD')).toEqual([0, true, true])
  expect(await prove('OFFICER')).toEqual([6, false, false])
  expect(await prove('OFFICER')).toEqual([6, false, false])
  expect(await prove('OFFICER')).toEqual([6, null, null])
  expect(Math.max(...(await failuresOf(place, 'app_crypto')).map(Number))).toBe(2)
  expect(await prove('OLD', '--lockout-limit=6')).toEqual([0, true, true])
})

test('three machines that share a lock ask a cluster twice for wrong passwords, and not twice each', async () => {
  const place = await fleet.at('shared')
  const tables = await startLockTables()
  const table = await tables.create()
  const proveOn = async (machine: string) => {
    const args = ['users', 'prove', ...place.clusterFlags, '--user=CU:app_crypto', '--password=env:OFFICER', '--json']
    const env = {
      AWS_ENDPOINT_URL_DYNAMODB: tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? '',
      LOCKSTEP_LOCK: `dynamodb:${table}`,
      LOCKSTEP_STATE_DIR: join(place.folder, machine),
    }
    return (await place.run(args, { env })).json.hsms.map(({ match }: { match: boolean | null }) => match)
  }
  const asked = [await proveOn('one'), await proveOn('two'), await proveOn('three')]
  await tables.stop()
  expect(asked).toEqual([
    [false, false],
    [false, false],
    [null, null],
  ])
  expect(Math.max(...(await failuresOf(place, 'app_crypto')).map(Number))).toBe(2)
})

test('users prove and rotate start share one failed login with --lockout-limit 3', async () => {
  const place = await fleet.at('limit')
  const limit = '--lockout-limit=3'
  const prove = ['users', 'prove', ...place.clusterFlags, `--user=${USER}`, '--password=env:OFFICER', limit]
  expect((await place.run(prove)).exitCode).toBe(6)
  expect((await place.start(['--current-password=env:OFFICER', limit])).exitCode).toBe(3)
  expect((await place.run(prove)).exitCode).toBe(6)
  expect(await mostFailures(place)).toBe(1)
})
