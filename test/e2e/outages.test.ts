import { expect, test } from '@jest/globals'
import { EU, EU_1, EU_2, endOf, openSite, type Site, US, US_2, USER } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'
import { expectCompleted, expectRolledBack } from './expectations.js'
import { openReadySite } from './faults/ready-site.js'

/** The Region's API and its HSMs stop answering. @returns a function that restores them */
const loseRegion = async (site: Site, region: string) => {
  const faults = [
    await site.fault(`silent --region ${region}`),
    await site.fault(`aws-error --region ${region}`),
  ]
  return () => Promise.all(faults.map((repair) => repair()))
}

test("a rotation skips the source's lost Region, which is repaired while applications stay logged in", async () => {
  await using site = await openSite({ third: 1 })
  const repair = await loseRegion(site, 'us-east-1')
  const started = await site.start(['--skip=us-east-1', '--reason=outage'])
  expect(endOf(started)).toBe('6 completed HSMS_SKIPPED')
  expect(started.json.skipped).toEqual([{ clusterId: US, hsmId: null }])
  expect(await site.passwords()).toBe('old new new')

  await repair()
  await site.fault(`logged-in --user ${USER} --region eu-west-1`)
  await expectCompleted(site, await site.repair())
})

test("a rollback doesn't ask a lost Region that wasn't changed", async () => {
  await using site = await openSite()
  await site.start(['--pause-before=canary'])
  // Waiting for its HSMs would take longer than a test may.
  await loseRegion(site, 'eu-west-1')
  await expectRolledBack(site, await site.rollback())
})

test('an HSM that AWS calls DEGRADED can be skipped', async () => {
  await using site = await openSite({ source: 2 })
  await site.start(['--pause-before=source'])
  await site.fault(`degraded --hsm ${US_2}`)
  await site.fault(`unreachable --hsm ${US_2}`)
  expect(endOf(await site.resume([`--skip=${US_2}`]))).toBe('6 completed HSMS_SKIPPED')
  expect(await site.passwords()).toBe('new old new')
})

test("an HSM under construction in an unchanged cluster doesn't block a rollback", async () => {
  await using site = await openSite()
  await site.start(['--pause-before=canary'])
  await site.fault(`joining --cluster ${EU}`)
  await expectRolledBack(site, await site.rollback())
})

test('an HSM that AWS adds from an old backup during a pause gets the new password', async () => {
  await using site = await openSite()
  await site.start(['--pause-before=finalize'])
  await site.fault(`added --cluster ${US} --users original`)
  await expectCompleted(site, await site.resume())
  expect(await site.passwords()).toBe('new new new')
})

test('a rotation continues after its HSMs got new addresses', async () => {
  await using site = await openSite()
  await site.start(['--pause-before=canary'])
  // Each simulator has its own addresses.
  await using moved = await openSite({
    sourceFields: { users: [{ type: 'CU', name: 'app_crypto', password: NEW_PASSWORD }] },
  })
  expect(endOf(await site.resume([], { env: moved.fleet.env }))).toBe('0 completed')
  expect(await moved.passwords()).toBe('new new')
})

test("admin logins that got no answer don't block the admin's next login", async () => {
  await using site = await openSite()
  const repair = await site.fault(`drop --operation login --user CO:admin --hsm ${EU_1}`)
  for (const _run of [1, 2]) expect(endOf(await site.start())).toMatch(/^3 refused HSM_/)
  await repair()
  await expectCompleted(site, await site.start())
})

test('a rollback in an outage restores the HSMs that answer, and names the one that is down', async () => {
  await using site = await openSite({ destination: 2 })
  await site.start(['--pause-before=finalize'])
  const repair = await site.fault(`unreachable --hsm ${EU_2}`)
  const paused = await site.rollback()
  expect(endOf(paused)).toBe('4 paused HSM_UNREACHABLE')
  expect(paused.json.error.next.at(-1).command).toMatch(
    new RegExp(`rotate rollback .*--skip ${EU_2}`),
  )
  expect(await site.passwords()).toBe('old new new')
  await repair()
  await expectRolledBack(site, await site.resume())
})

test("a check doesn't first advise a resume that needs the silent primary", async () => {
  await using site = await openReadySite()
  await site.rotate('start', '--new-password=generate', '--pause-before=canary')
  await site.fault('region-lost --region us-east-1 --fast')
  const [family] = (await site.run(['check', 'payments', '--json'])).json.families
  expect(family.findings[0].code).toBe('ROTATION_PAUSED')
  expect(family.findings[0].next[0].command).toBe('lockstep dr failover payments --lost us-east-1')
  expect(family.notChecked).toContain('logins (a rotation is open)')
})
