import { stripVTControlCharacters } from 'node:util'
import { expect, test } from '@jest/globals'
import { USER } from '../helpers/cli-rotation.js'
import { lockstepOnTerminal } from '../helpers/lockstep-on-terminal.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet(
  {
    six: testFamily('six', {
      source: 2,
      sourceFields: { networkType: 'IPV6', hsmTypeRollbackHours: 20 },
      destinationFields: { networkType: 'DUALSTACK' },
    }),
  },
  { behaviour: { cliVersion: '5.16.2' } },
)

test('HSMs of IPv6 alone are rotated; told are a migration that can be rolled back and an old utility', async () => {
  const place = await fleet.at('six')
  expect((await place.truth()).map(({ eniIp }) => eniIp)).toEqual([
    expect.stringMatching(/^::ffff:/),
    expect.stringMatching(/^::ffff:/),
    expect.stringMatching(/^127\./),
  ])

  const args = ['--new-password=env:NEW', '--current-password=env:OLD', ...place.againFlags]
  const { exitCode, screen } = await lockstepOnTerminal(
    ['rotate', 'start', ...place.clusterFlags, `--user=${USER}`, ...args],
    { env: place.env, cwd: place.folder },
    [[/\(y\/N\)/, 'y']],
  )
  expect(exitCode).toBe(0)
  expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, true, true])

  const words = stripVTControlCharacters(screen).replace(/\s+/g, ' ')
  const revival = /migrated/
  const [plan = '', question = ''] = words.split(`Rotate ${USER} on 3 HSMs`)
  expect(plan).toContain('5.16.2')
  expect(plan).toMatch(revival)
  const outcome = words.slice(words.lastIndexOf(': completed;'))
  expect(question).toMatch(revival)
  expect(outcome).toMatch(revival)

  const { json } = await place.status()
  expect(json.migrations).toEqual([
    { clusterId: place.clusterFlags[0]?.split('/')[1], region: 'us-east-1', rollbackUntil: expect.any(String) },
  ])
})
