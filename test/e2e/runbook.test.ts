import { readFile } from 'node:fs/promises'
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { ADMIN_PASSWORD } from '../helpers/families.js'
import { hasProgram } from '../helpers/has-program.js'
import { BY_HAND, openReader } from '../helpers/runbook-reader.js'
import { fleetFixture } from '../helpers/simulator.js'

const pasting = hasProgram('aws') && hasProgram('jq') ? test : test.skip
const APP = 'CU:app_crypto'
const LOST = ['region-lost', '--region', 'us-east-1']

const FAMILY = {
  source: 'us-east-1/cluster-aaaaaaaaaaa',
  destination: ['eu-west-1/cluster-bbbbbbbbbbb'],
  region: ['us-east-1'],
  user: [APP],
  admin: 'admin',
  'admin-password': 'env:ADMIN',
}

const DRILL = {
  ...FAMILY,
  cold: ['ap-southeast-2/cluster-ccccccccccc'],
  store: 'secretsmanager:payments/app',
  'admin-password': 'secretsmanager:payments/admin-password',
  'second-admin': 'admin2',
  'admin-store': 'secretsmanager:payments/admins/{user}',
}

const fleetOf = async (name: string, changes: object) => ({
  ...parse(await readFile(fleetFixture(name), 'utf8')),
  ...changes,
})

pasting('a reader gets through every disaster by pasting the blocks of the runbook', async () => {
  const behaviour = { provisionMs: 0, overwriteMs: 0, removalMs: 0, promotedListedMs: 0 }
  await using reader = await openReader(await fleetOf('drill.yaml', { behaviour }), DRILL)
  const { fleet, paste } = reader
  expect(reader.warnings).toBe('')
  expect(reader.page).not.toContain('\\n')
  await paste('Have this ready')
  await paste('A password has leaked')
  await paste("Get the admin's", { except: /payments\/admins/, cluster: 'eu-west-1' })
  await paste('Rotate the admins')

  await fleet.fault(...LOST, '--fast')
  await paste("Get the admin's", { only: /payments\/admins/ })
  const mistyped = await paste('Save the new', { confirmation: 'TEST-typo-1' })
  expect(mistyped.match(/.*saved.*/gi)).toEqual(['Not saved: they differ'])
  await paste('Save the new', { only: /put-secret-value/ })
  await paste('Set it on the HSMs', { cluster: 'eu-west-1' })
  expect(await paste('Fail over', { only: /us-east-1/, exitCode: 6 })).toContain(
    'eu-west-1 is ready',
  )
  await paste('Start a cold cluster', { only: /create-hsm/ })
  await paste('Fail over', { only: /us-east-1/ })
  await paste('Every quarter', { only: /dr runbook/ })
  expect(await reader.read('runbook.md')).toMatch(
    /failed over without us-east-1.*secretsmanager:us-east-1:/s,
  )

  await fleet.fault(...LOST, '--off')
  await paste('Fail back')
  await paste('Go cold again')

  const restored = await paste('Restore a cluster from a backup', {
    except: /^(lockstep|rm)/,
    cluster: 'eu-west-1',
  })
  await reader.configure({
    ...DRILL,
    destination: [...DRILL.destination, /eu-west-1\/cluster-\w+/.exec(restored)?.[0]],
  })
  const refusal = await paste('Restore a cluster from a backup', {
    only: /lockstep repair/,
    exitCode: 3,
  })
  for (const advice of refusal.match(/(?<=^ +)lockstep .*file:.*/gm) ?? []) await reader.run(advice)
  await paste('Restore a cluster from a backup', { only: /^rm/ })
  expect(await reader.run('ls')).not.toContain('password')

  expect(await paste('Every quarter', { only: /check/ })).toContain('payments is ready')
  expect((await fleet.check(APP, BY_HAND)).hsms).toMatchObject(Array(6).fill({ match: true }))
  expect(reader.unpasted()).toEqual([
    'lockstep dr failover payments --lost eu-west-1',
    'lockstep dr failover payments --lost ap-southeast-2',
  ])
})

pasting(
  'with CMU and a file, a password that was set by hand can be rotated afterward',
  async () => {
    await using reader = await openReader(fleetFixture('cmu-two-regions.yaml'), {
      ...FAMILY,
      store: 'file:payments.age',
    })
    expect(reader.page).not.toMatch(/secretsmanager|Start a cold cluster|--keys/)
    for (const cluster of ['us-east-1', 'eu-west-1'])
      await reader.paste('Set it on the HSMs', { cluster })
    expect((await reader.fleet.check(APP, BY_HAND)).hsms).toMatchObject(
      Array(5).fill({ match: true }),
    )
    await reader.paste('When lockstep is back')
  },
)

test('the runbook warns of a missing replica, names the profile, and rotates alternating users twice', async () => {
  const users = { user: ['CU:app_a', 'CU:app_b'], alternate: true }
  const family = { ...FAMILY, ...users, store: 'secretsmanager:app', profile: ['prod'] }
  await using reader = await openReader(
    await fleetOf('alternate.yaml', { secrets: ['app'] }),
    family,
  )
  expect(reader.warnings).toContain('the secret app has no replica in eu-west-1')
  expect(reader.page).toContain('the secret app has no replica in eu-west-1')
  expect(reader.page.match(/^lockstep rotate start/gm)).toHaveLength(2)
  expect(reader.page.match(/aws \w+ [\w-]+ --(?!.*--profile).*/g)).toBeNull()
})

pasting(
  "the runbook warns of the jobs' role, and of a topic that is lost with the source",
  async () => {
    await using reader = await openReader(fleetFixture('drill.yaml'), {
      ...DRILL,
      'role-arn': 'arn:aws:iam::111122223333:role/lockstep',
      notify: 'sns:arn:aws:sns:us-east-1:111122223333:hsm',
    })
    expect(reader.warnings).toContain('notifications go only to us-east-1')
    expect(reader.warnings).toContain('--role-name lockstep-dr')

    const page = await reader.run('lockstep dr runbook payments --role-name lockstep-dr')
    expect(page).not.toMatch(/usual role|role\/lockstep(?!-dr)/)
    expect(page.match(/^lockstep (?!.*--role-name lockstep-dr).*/gm)).toBeNull()

    await reader.paste('A day without lockstep')
    const choice = { except: /payments\/admins/, cluster: 'eu-west-1' }
    expect(await reader.paste("Get the admin's", choice)).toContain(ADMIN_PASSWORD)
  },
)
