import { describe, expect, test } from '@jest/globals'
import { endOf, falseClaims, openSite, US_1, USER } from '../helpers/site.js'

const NONSENSE = { behaviour: { errorTexts: 'nonsense' } }

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s with nonsense for every error', (utility) => {
  test('a wrong admin password is tried once, however often the command is repeated', async () => {
    await using site = await openSite({ utility, fleet: NONSENSE })
    const wrong = { env: { ADMIN: 'TEST-wrong-1' } }
    expect((await site.start([], wrong)).json.error.code).toBe('ADMIN_LOGIN_FAILED')
    expect((await site.start([], wrong)).json.error.code).toBe('ADMIN_LOGIN_FAILED')
    expect(await site.failedLogins()).toBe(1)
  })

  test('a logged-in application pauses a rotation without a false claim, and its rollback ends', async () => {
    await using site = await openSite({ utility, source: 2, fleet: NONSENSE })
    await site.fault(`logged-in --user ${USER}`)
    const paused = await site.start()
    expect(paused.exitCode).toBe(4)
    expect(await falseClaims(site, paused)).toEqual([])
    expect((await site.rollback()).exitCode).toBe(0)
    expect(await site.passwords()).toBe('old old old')
  })
})

test("one HSM's refusal doesn't hide from a rollback that the other HSM has changed", async () => {
  await using site = await openSite({ source: 2 })
  const logOut = await site.fault(`logged-in --user ${USER} --hsm ${US_1}`)
  const paused = await site.start()
  expect(await site.passwords()).toContain('new')
  expect(await falseClaims(site, paused)).toEqual([])
  await logOut()
  expect(endOf(await site.rollback())).toBe('0 rolled-back')
  expect(await site.passwords()).toBe('old old old')
})
