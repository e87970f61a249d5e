import { describe, expect, test } from '@jest/globals'
import { expectCompleted, expectRolledBack, failuresOf, USER } from '../helpers/cli-rotation.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

describe('where one HSM in the file does not lead to the others', () => {
  const fleet = sharedFleet(
    { alone: testFamily('alone', { source: 2, destination: 2 }), wrong: testFamily('wrong', { source: 3 }) },
    { behaviour: { cliDiscovery: false, userReplicateExisting: 'ignore' } },
  )

  test('a rotation completes on every HSM', async () => {
    const place = await fleet.at('alone')
    const started = await place.start()
    await expectCompleted(place, started)
  })

  test('users list, drift and prove with a configuration of cloudhsm-cli', async () => {
    const place = await fleet.at('wrong')
    const list = await place.run(['users', 'list', ...place.clusterFlags, '--json'])
    expect(list.exitCode).toBe(0)
    for (const { users } of list.json.servers) {
      const user = users.find(({ name }: { name: string }) => name === 'app_crypto')
      expect(user).toMatchObject({ userId: null, type: 'CU', loginFailureCount: null, twoFactor: false })
    }
    expect((await place.run(['users', 'list', ...place.clusterFlags])).stdout).toMatch(/CU:app_crypto +there +there/)
    expect((await place.run(['users', 'drift', ...place.clusterFlags, '--json'])).exitCode).toBe(0)

    const { source } = await place.hsmIds()
    await fleet.fault('failures', '--user', USER, '--count', '5', '--hsm', source[1] ?? '')
    const drift = await place.run(['users', 'drift', ...place.clusterFlags, '--json'])
    expect(drift.exitCode).toBe(6)
    const { differences } = drift.json as { differences: readonly { user: string; field: string }[] }
    expect(new Set(differences.map(({ user, field }) => `${user} ${field}`))).toEqual(
      new Set([`${USER} locked`, `${USER} inconsistent`]),
    )
    await fleet.fault('failures', '--user', USER, '--count', '0', '--hsm', source[1] ?? '')

    const prove = (secret: string) =>
      place.run(['users', 'prove', ...place.clusterFlags, `--user=${USER}`, `--password=env:${secret}`, '--json'])
    const right = await prove('OLD')
    expect([right.exitCode, right.json.hsms.map(({ match }: { match: unknown }) => match)]).toEqual([
      0,
      [true, true, true, true],
    ])
    const wrong = await prove('NEW')
    expect([wrong.exitCode, wrong.json.hsms.map(({ match }: { match: unknown }) => match)]).toEqual([
      6,
      [false, null, null, false],
    ])
    expect(await failuresOf(place)).toEqual([1, 0, 0, 1])

    const started = await place.start(['--pause-before=change'])
    expect([started.exitCode, started.json.error.code]).toEqual([4, 'PAUSED_AS_ASKED'])
    const list2 = await place.run(['rotate', 'list', '--json'])
    expect([list2.exitCode, JSON.stringify(list2.json)]).toEqual([0, expect.stringContaining(started.json.rotationId)])
    const unlocked = await place.run(['rotate', 'unlock', '--rotation', started.json.rotationId, '--json'])
    expect(unlocked.exitCode).toBe(0)
  })
})

describe('a program that cannot be told another configuration', () => {
  const fleet = sharedFleet(
    { fixed: testFamily('fixed', { source: 2, destination: 2 }) },
    { behaviour: { cliConfigOption: false } },
  )

  test('reads its fixed file: refused while that does not list the clusters, proved per cluster once it does', async () => {
    const place = await fleet.at('fixed')
    const path = fleet.running.env['LOCKSTEP_SIM_CLOUDHSM_CLI_CONFIG'] ?? ''
    const env = { LOCKSTEP_CLOUDHSM_CLI_CONFIG: path }
    for (const cluster of place.clusterFlags.slice(0, 2)) {
      const refused = await place.start([], { env })
      expect([refused.exitCode, refused.json.error.code]).toEqual([3, 'CLI_CONFIG_DIFFERS'])
      expect(refused.json.error.message).toContain(path)
      const [advice] = refused.json.error.suggestions
      expect(advice).toContain(`lockstep config generate --source ${cluster.split('=')[1]} --out ${path}   `)
      expect((await place.run(advice.split('   ')[0].split(' ').slice(1))).exitCode).toBe(0)
    }
    await expectCompleted(place, await place.start([], { env }))
    const prove = ['users', 'prove', ...place.clusterFlags, `--user=${USER}`, '--password=env:NEW']
    const proved = await place.run(prove, { env })
    expect([proved.exitCode, proved.stdout.match(/ yes( \(cluster\))?/g)]).toEqual([0, Array(4).fill(' yes (cluster)')])
  })
})

describe.each([
  ['5.14.0', '5.15.0'],
  ['5.11.0', '5.12.0'],
])('version %s', (cliVersion, words) => {
  const fleet = sharedFleet({ old: testFamily('old', { source: 1 }) }, { behaviour: { cliVersion } })

  test('is too old for what is asked, and that is said before anything is changed', async () => {
    const place = await fleet.at('old')
    const before = await place.truth()
    const ended = await place.startWithoutOld(['--accept-no-way-back'])
    expect([ended.exitCode, ended.json.error.code]).toEqual([3, 'CLI_TOO_OLD'])
    expect(ended.json.error.message).toContain(words)
    expect(await place.truth()).toEqual(before)
  })
})

describe.each(['refuse', 'ignore'])('if user replicate treats an existing user with "%s"', (userReplicateExisting) => {
  const fleet = sharedFleet(
    { three: testFamily('three', { destination: 2, third: 1 }) },
    { behaviour: { userReplicateExisting } },
  )

  test('a rotation rolls back, and the next one completes', async () => {
    const place = await fleet.at('three')
    expect((await place.start(['--pause-before=finalize'])).exitCode).toBe(4)
    await expectRolledBack(place, await place.rollback())
    await expectCompleted(place, await place.start())
  })
})
