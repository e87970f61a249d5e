import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { ADMIN_PASSWORD, CLONE, CLUSTER, type Fleet, startFleet } from './fleet.js'
import { RESULT } from './result.js'

const POSING = { posesAsAws: true, removalMs: 0 }
const NAMED = `--cluster ${CLUSTER.region}/${CLUSTER.clusterId}`
const CONFIRMED = `${NAMED} --confirm ${CLUSTER.clusterId}`
const SECRETS = '--secrets us-east-1,eu-west-1'

/** Runs `npm run contract` with only the simulator's environment. */
const rehearse = async (
  fleet: Fleet,
  args: string,
  { password = ADMIN_PASSWORD, interruptAt = '' } = {},
) => {
  const env = { ...fleet.env, HOME: fleet.dir, CONTRACT_ADMIN_PASSWORD: password }
  const program = projectPath('dist/test/contract/run.js')
  const child = spawn(process.execPath, [program, ...args.split(' ')], { cwd: fleet.dir, env })
  let screen = ''
  child.stderr.on('data', async (piece) => {
    screen += piece
    if (piece.includes('create-hsm')) await fleet.fault('joining', '--cluster', CLUSTER.clusterId)
    if (piece.includes('new HSM'))
      await fleet.fault('joining', '--cluster', CLUSTER.clusterId, '--off')
    if (interruptAt && piece.includes(interruptAt)) child.kill('SIGINT')
  })
  const [exitCode] = await once(child, 'close')
  const read = (name: string) => readFileSync(`${/txt to (.*)/.exec(screen)?.[1]}/${name}`, 'utf8')
  return { exitCode, screen, read }
}

test('a run against a simulator that poses as AWS is a rehearsal, and its files name nothing', async () => {
  await using fleet = await startFleet(POSING)
  const { exitCode, read } = await rehearse(fleet, `${CONFIRMED} ${SECRETS} --only lacks`)
  const result = RESULT.parse(JSON.parse(read('result.json')))
  expect(exitCode).toBe(0)
  expect(result).toMatchObject({
    against: 'rehearsal',
    cluster: { cliVersion: '5.17.1', hsmType: 'hsm2m.medium' },
    beliefs: [{ outcome: 'held' }, { outcome: 'held' }],
  })
  expect(read('transcript.txt')).toContain(`# ${result.beliefs[0]?.belief}`)
  expect(read('transcript.txt') + read('result.json')).not.toMatch(/TEST-|aaaa|127\.\d+\./)
})

test.each([
  ["the clone's ID", `${CONFIRMED} --clone ${CLONE.region}/${CLONE.clusterId}`],
  ["the account's ID", SECRETS],
])('a run without a confirmation of %s tries nothing', async (_, args) => {
  await using fleet = await startFleet(POSING)
  const { exitCode, screen } = await rehearse(fleet, args)
  expect(exitCode).toBe(3)
  expect(screen).toMatch(/add --confirm \S+\n$/)
})

test("the admin's first refused login ends the run", async () => {
  await using fleet = await startFleet(POSING)
  const { exitCode, read } = await rehearse(fleet, CONFIRMED, { password: 'TEST-wrong-1' })
  expect(exitCode).toBe(3)
  expect(read('transcript.txt').match(/ > login /g)).toHaveLength(1)
})

test("without --config, nobody logs in unless the host's config leads to the confirmed cluster", async () => {
  await using fleet = await startFleet({ ...POSING, cliConfigOption: false })
  const { exitCode, read } = await rehearse(fleet, CONFIRMED)
  expect(exitCode).toBe(3)
  expect(read('transcript.txt')).not.toContain(' > login ')
})

test('Ctrl-C cleans up, also on an HSM that is joining', async () => {
  await using fleet = await startFleet(POSING)
  const args = `${CONFIRMED} --guided --only cliLoginRefusedByOne`
  const { exitCode } = await rehearse(fleet, args, { interruptAt: 'create-hsm' })
  expect(exitCode).toBe(130)
  expect(await fleet.listThrowaways()).toEqual([])
})

test("a run names the user and the secret that it can't delete", async () => {
  await using fleet = await startFleet(POSING)
  await fleet.fault('refuse', '--operation', 'delete')
  await fleet.fault('action-denied', '--action', 'DeleteSecret')
  const { exitCode, screen } = await rehearse(fleet, `${CONFIRMED} ${SECRETS} --only same`)
  expect(exitCode).toBe(6)
  expect(screen).toContain(`crypto-user ${(await fleet.listThrowaways())[0]}`)
  expect(screen).toContain(`secret ${(await fleet.listSecrets())[0]?.Name}`)
})
