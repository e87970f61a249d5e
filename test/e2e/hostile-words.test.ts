import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { HOSTILE, steeringIn } from '../helpers/hostile-text.js'
import { lockstepOnTerminal } from '../helpers/lockstep-on-terminal.js'
import { testFamily } from '../helpers/payments.js'
import { SCRIPTS, type ScriptedHsm, type ScriptStep, scriptedUtility } from '../helpers/scripted-utility.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({
  hostile: testFamily('hostile'),
})

test('names, roles and errors of cloudhsm-cli reach the terminal escaped, or not at all', async () => {
  const place = await fleet.at('hostile')
  const { opening, listing, login, failedLogin } = SCRIPTS['cloudhsm-cli']
  const env = { ...place.env, LOCKSTEP_CLOUDHSM_CLI: await scriptedUtility(place.folder, 'cloudhsm-cli') }
  const servers = await place.truth()
  const shown = async (steps: (server: ScriptedHsm) => ScriptStep[], args: readonly string[]) => {
    const scripts = servers.map((server) => [server.eniIp, [...opening(server), ...steps(server)]])
    await place.write('utility.json', JSON.stringify(Object.fromEntries(scripts)))
    const ended = await lockstepOnTerminal([...args, ...place.clusterFlags], { env, cwd: place.folder })
    expect(ended.exitCode).not.toBe(0)
    expect(steeringIn(ended.screen)).toEqual([])
    return ended.screen
  }

  // JSON writes control characters as escapes: what it means is what counts.
  for (const name of [HOSTILE[0] ?? '', HOSTILE[4] ?? '']) {
    const screen = await shown((server) => listing(server, [name]), ['users', 'list'])
    expect(screen).toMatch(/does not have the known form|control characters stand in the JSON/)
  }
  const roles = (server: ScriptedHsm): ScriptStep[] =>
    listing(server, ['app_crypto']).map((step) => ({
      ...step,
      ...(step.say === undefined ? {} : { say: step.say.replace('crypto-user', 'x\\u001b[2J\\u202ey') }),
    }))
  expect(await shown(roles, ['users', 'list'])).toContain('unknown role "x\\x1b[2J\\u202ey"')

  const refused = (server: ScriptedHsm): ScriptStep[] => [
    ...listing(server, ['app_crypto']),
    ...login('app_crypto'),
    { hear: '.', echo: false },
    { say: failedLogin('x\u001b]0;TITLE\u0007\u202ey\nyes') },
  ]
  const prove = ['users', 'prove', '--user=CU:app_crypto', '--password=env:OLD']
  expect(await shown(refused, prove)).toContain('x | ]0;TITLE | \\u202ey | yes')
})

test('words of AWS and names of files reach the terminal escaped', async () => {
  const place = await fleet.at('hostile')
  const server = createServer((_, response) => {
    response.writeHead(400, { 'content-type': 'application/x-amz-json-1.1' })
    response.end(
      JSON.stringify({ __type: 'CloudHsmInvalidRequestException', Message: `no\nError: fake ${HOSTILE.join(' ')}` }),
    )
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  try {
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const env = { ...place.env, AWS_ENDPOINT_URL: endpoint }
    const list = await lockstepOnTerminal(['clusters', 'list', '--region=us-east-1'], { env, cwd: place.folder })
    const verify = await lockstepOnTerminal(
      ['clusters', 'verify', 'us-east-1/cluster-aaaaaaaaaaa', 'us-east-1/cluster-bbbbbbbbbbb'],
      { env, cwd: place.folder },
    )
    for (const { exitCode, screen } of [list, verify]) {
      expect(exitCode).not.toBe(0)
      expect(screen).toContain('x\\x1b[2J')
      expect(screen).not.toMatch(/^Error: fake/m)
      expect(steeringIn(screen)).toEqual([])
    }
  } finally {
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  }
  const path = join(place.folder, 'x\u001b]0;TITLE\u0007\u202ey.cfg')
  for (const args of [
    ['users', 'list', 'payments', `--file=${path}`],
    ['rotate', 'plan\u001b[2J'],
    ['users', 'list', '--fl\u001b[2Jag'],
  ]) {
    const { exitCode, screen } = await lockstepOnTerminal(args, { env: place.env, cwd: place.folder })
    expect(exitCode).not.toBe(0)
    expect(screen).toContain('\\x1b')
    expect(steeringIn(screen)).toEqual([])
  }
})
