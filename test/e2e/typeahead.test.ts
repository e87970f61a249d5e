import { expect, test } from '@jest/globals'
import { fleetFixture, simulate } from '../harness/simulator.js'
import { startLockstepInTerminal } from './terminal.js'

const TERMINALS = ['xterm-256color', 'dumb']

test.each(TERMINALS)("on %s, what was typed early isn't tried as a password", async (TERM) => {
  await using fleet = await simulate(fleetFixture('two-regions.yaml'))
  const host = { cwd: fleet.dir, env: { ...fleet.env, TERM } }
  const screen = startLockstepInTerminal(['users', 'verify', '--user', 'app_crypto'], host)
  screen.type('lockstep check\rhalf a line')
  await screen.until(/\? .*password/)
  screen.type('TEST-old-1\r')
  expect(await screen.ended).toBe(0)
  const users = (await fleet.state()).hsms.flatMap((hsm) => hsm.users)
  expect(users.filter(({ failures }) => failures > 0)).toEqual([])
})

test.each(TERMINALS)('on %s, an early "y" confirms nothing', async (TERM) => {
  await using fleet = await simulate(fleetFixture('two-regions.yaml'))
  const host = { cwd: fleet.dir, env: { ...fleet.env, TERM } }
  const screen = startLockstepInTerminal(['init', 'payments', '--user', 'app_crypto'], host)
  screen.type('y\r')
  await screen.until(/Create them empty/)
  screen.type('n\r')
  await screen.ended
  expect(screen.text()).toContain('Canceled.')
})
