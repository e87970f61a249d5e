import { expect, test } from '@jest/globals'
import { OLD_PASSWORD } from '../helpers/families.js'
import { EU, endOf, openSite, type Site, US_2 } from '../helpers/site.js'
import { expectCompleted, expectRolledBack } from './expectations.js'

const FOUR_HSMS = { utility: 'cmu', source: 2, destination: 2 } as const

/** How often each HSM ran `changePswd`. */
const changes = async (site: Site) =>
  (await site.hsmStates({ counters: true })).map(({ operations }) => operations?.change ?? 0)

test('staged syncUser changes one HSM, then syncs the canary, then the rest', async () => {
  await using site = await openSite(FOUR_HSMS)
  await site.start(['--pause-before=canary'])
  expect(await site.passwords()).toBe('new old old old')
  await site.resume(['--pause-before=rollout'])
  expect(await site.passwords()).toBe('new old new old')
  await expectCompleted(site, await site.resume())
  expect((await changes(site)).slice(1)).toEqual([0, 0, 0])
  expect(await site.failedLogins()).toBe(0)
})

test('the progress and both reports name the commands that were typed', async () => {
  const users = [{ type: 'CU', name: 'app_crypto', id: 30, password: OLD_PASSWORD }]
  await using site = await openSite({ utility: 'cmu', users })
  const { stderr, json } = await site.start()
  expect(stderr).toMatch(/changePswd, login succeeded.*syncUser 30 1, login succeeded/s)
  const report = async (format: string) =>
    (await site.run(['report', `--rotation=${json.rotationId}`, `--format=${format}`])).stdout
  expect(await report('markdown')).toContain('changePswd (1 time), syncUser 30 1 (1 time)')
  expect(await report('html')).toContain('<code>syncUser 30 1</code>')
})

test('a CMU rollback restores the old password on every HSM', async () => {
  await using site = await openSite(FOUR_HSMS)
  await site.start(['--pause-before=finalize'])
  expect(await site.passwords()).toBe('new new new new')
  await expectRolledBack(site, await site.rollback())
})

test('a CMU rotation skips an unreachable HSM, which is repaired later', async () => {
  await using site = await openSite(FOUR_HSMS)
  const repair = await site.fault(`unreachable --hsm ${US_2}`)
  expect(endOf(await site.start([`--skip=${US_2}`]))).toBe('6 completed HSMS_SKIPPED')
  expect(await site.passwords()).toBe('new old new new')
  await repair()
  await expectCompleted(site, await site.repair())
})

test("syncUser doesn't overwrite another user who has the same ID on the destination", async () => {
  const user = (name: string, id: number) => ({ type: 'CU', name, id, password: OLD_PASSWORD })
  await using site = await openSite({
    utility: 'cmu',
    users: [user('app_crypto', 30), user('other', 31)],
    destination: [{ users: [user('app_crypto', 31), user('other', 30)] }],
  })
  await expectCompleted(site, await site.start())
  expect(await site.passwords('CU:other')).toBe('old old')
})

test.each([
  ['refuses an existing user', { syncUserExisting: 'refuse' }],
  ['reports success and changes nothing', { syncUserExisting: 'ignore' }],
  ['needs the same admin on both clusters', { syncUserOfficers: 'same' }],
])('if syncUser %s, the rotation uses changePswd', async (_condition, behaviour) => {
  await using site = await openSite({ utility: 'cmu', fleet: { behaviour } })
  const admins = ['--admin=admin', `--admin=${EU}=second_officer`]
  const passwords = ['--admin-password=env:ADMIN', `--admin-password=${EU}=env:SECOND`]
  await expectCompleted(
    site,
    await site.start([...admins, ...passwords], { env: { SECOND: 'TEST-officer-2' } }),
  )
  expect(await changes(site)).toEqual([1, 1])
})
