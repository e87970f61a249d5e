import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { keptLockstep } from '../helpers/kept-lockstep.js'
import { fleetFixture, type RunningFleet, simulate } from '../helpers/simulator.js'
import { tempFolders } from '../helpers/temp-folder.js'

const folder = tempFolders()
let fleet: RunningFleet
beforeAll(async () => {
  fleet = await simulate(fleetFixture('cmu-two-regions.yaml'))
})
afterAll(() => fleet.stop())

/** The program, against the simulator's AWS. */
const lockstep = (home: string, ...argv: readonly string[]) =>
  keptLockstep(argv, { env: { HOME: home, LOCKSTEP_STATE_DIR: home, ...fleet.env } })

test('a configuration generated from AWS is in order, until an HSM is replaced and another added', async () => {
  const home = await folder()
  const out = join(home, 'merged.cfg')
  const generate = [
    ...[
      'config',
      'generate',
      '--source',
      'us-east-1/cluster-aaaaaaaaaaa',
      '--destination',
      'eu-west-1/cluster-bbbbbbbbbbb',
    ],
    ...['--region', 'us-east-1', '--region', 'eu-west-1', '--out', out, '--json'],
  ]
  const generated = await lockstep(home, ...generate)
  expect(generated.exitCode).toBe(0)
  const truth = (await fleet.state()).hsms
  const { servers } = JSON.parse(generated.stdout)
  expect(servers.map(({ hsmId, eniIp }: { hsmId: string; eniIp: string }) => `${hsmId} ${eniIp}`).sort()).toEqual(
    truth.map(({ hsmId, eniIp }) => `${hsmId} ${eniIp}`).sort(),
  )
  expect(await lockstep(home, 'config', 'check', out, '--json')).toMatchObject({ exitCode: 0 })

  const old = servers[4].hsmId
  await fleet.fault('replaced', '--hsm', old, '--aws-too')
  await fleet.fault('added', '--cluster', 'cluster-aaaaaaaaaaa')
  const checked = await lockstep(home, 'config', 'check', out, '--json')
  expect(checked.exitCode).toBe(6)
  expect(JSON.parse(checked.stdout).differences).toMatchObject([
    {
      field: 'hsmId',
      expected: null,
      message: expect.stringContaining('of us-east-1/cluster-aaaaaaaaaaa is not listed'),
    },
    { hsmId: old, field: 'hsmId', expected: old, message: expect.stringContaining(`${old} was replaced`) },
  ])
  const again = await lockstep(home, ...generate)
  expect([again.exitCode, JSON.parse(again.stdout).servers.length]).toEqual([0, 6])
  expect(await lockstep(home, 'config', 'check', out)).toMatchObject({ exitCode: 0 })
})
