import { expect, test } from '@jest/globals'
import { USER } from '../../helpers/cli-rotation.js'
import { endOf, mostFailures, onHsms } from '../../helpers/observed.js'
import { cmuFamily, OLD_PASSWORD } from '../../helpers/payments.js'
import { expectRefused } from '../../helpers/refusal.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'

const fleet = sharedFleet({
  drifted: cmuFamily('drifted', { source: 2 }),
  near: cmuFamily('near'),
  stale: cmuFamily('stale'),
})

test('users drift, prove and repair find and fix single HSMs through CMU', async () => {
  const place = await fleet.at('drifted')
  const [right = '', changed = '', missing = ''] = (await place.truth()).map(({ hsmId }) => hsmId)
  const path = await place.write('by-hand', 'TEST-by-hand-1')
  await fleet.fault('set-password', '--user', USER, '--password', `file:${path}`, '--hsm', changed)
  await fleet.fault('missing-user', '--user', USER, '--hsm', missing)
  const users = (...args: string[]) => place.run(['users', ...args, ...place.clusterFlags, '--json'])

  expect(await users('drift')).toMatchObject({ exitCode: 6, stdout: expect.stringContaining(missing) })
  const { exitCode, json } = await users('prove', `--user=${USER}`, '--password=env:OLD')
  expect([exitCode, json.hsms]).toMatchObject([6, [{ match: true }, { match: false }, { match: null }]])

  expect(endOf(await place.repair([`--from=${right}`]))).toEqual([0, 'completed', undefined])
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true])
})

test.each([USER, 'CO:admin'])('a start tries no login if CMU shows %s near the lockout limit', async (user) => {
  const place = await fleet.at('near')
  const failures = ['failures', '--user', user, ...onHsms((await place.hsmIds()).source), '--count']
  await fleet.fault(...failures, '3')
  await expectRefused(place, () => place.start(), { exitCode: 3, code: 'NEAR_LOCKOUT', naming: user })
  for (const { logins } of await place.truth({ counters: true })) expect(logins).toEqual({})
  await fleet.fault(...failures, '0')
})

test('repeated resumes with a wrong password never lock the admin', async () => {
  const place = await fleet.at('stale')
  expect((await place.start(['--pause-before=canary'])).exitCode).toBe(4)
  for (let time = 1; time <= 5; time += 1) {
    expect((await place.resume(['--retry-officer'], { env: { OFFICER: 'TEST-wrong-1' } })).exitCode).toBe(4)
  }
  expect(await mostFailures(place, 'admin')).toBe(3)
})
