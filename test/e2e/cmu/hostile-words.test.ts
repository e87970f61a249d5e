import { expect, test } from '@jest/globals'
import { HOSTILE, SHOWN, steeringIn } from '../../helpers/hostile-text.js'
import { lockstepOnTerminal } from '../../helpers/lockstep-on-terminal.js'
import { cmuFamily } from '../../helpers/payments.js'
import { SCRIPTS, scriptedUtility } from '../../helpers/scripted-utility.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'

const fleet = sharedFleet({ hostile: cmuFamily('hostile') })

test('names from an HSM reach the terminal escaped: list, drift, JSON, and the conversation in an error', async () => {
  const place = await fleet.at('hostile')
  const cmu = await scriptedUtility(place.folder)
  const servers = await place.truth()
  const script = (names: (index: number) => readonly string[]) =>
    place.write(
      'utility.json',
      JSON.stringify(
        Object.fromEntries(
          servers.map((server, index) => [
            server.eniIp,
            [...SCRIPTS.cmu.opening(server), ...SCRIPTS.cmu.listing(server, names(index))],
          ]),
        ),
      ),
    )
  const env = { ...place.env, LOCKSTEP_CMU: cmu }
  const onTerminal = (args: readonly string[]) => lockstepOnTerminal(args, { env, cwd: place.folder })

  // Given: every HSM lists them, one HSM one fewer
  await script((index) => (index === 0 ? HOSTILE : HOSTILE.slice(1)))
  const list = await onTerminal(['users', 'list', ...place.clusterFlags])
  const drift = await onTerminal(['users', 'drift', ...place.clusterFlags])
  const json = await onTerminal(['users', 'list', ...place.clusterFlags, '--json'])
  expect([list.exitCode, drift.exitCode, json.exitCode]).toEqual([0, 6, 0])
  for (const shown of SHOWN) expect(list.screen).toContain(`CU:${shown}`)
  expect(drift.screen).toContain(`CU:${SHOWN[0]}`)
  for (const { screen } of [list, drift, json]) expect(steeringIn(screen)).toEqual([])
  const documented = JSON.parse(json.screen).servers[0].users.map(({ name }: { name: string }) => name)
  expect(documented).toEqual(HOSTILE)

  // Given: a row that cannot be read
  await script(() => ['bad name\u001b]0;TITLE\u0007\u202e'])
  const refused = await onTerminal(['users', 'list', ...place.clusterFlags])
  expect(refused.exitCode).not.toBe(0)
  expect(refused.screen).toContain('bad name\\x1b]0;TITLE\\x07\\u202e')
  expect(steeringIn(refused.screen)).toEqual([])
})
