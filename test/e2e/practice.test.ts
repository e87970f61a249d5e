import { readFile } from 'node:fs/promises'
import { expect, test } from '@jest/globals'
import { SignIn } from '../../src/aws/sign-in/credentials.js'
import { openContext } from '../../src/family/services/open-services.js'
import { US } from '../helpers/events.js'
import { openSecretSite, SecretId } from '../helpers/secret-site.js'
import { BATCH_USER, endOf, openSite, type Site } from '../helpers/site.js'

const AS_AWS = { fleet: { behaviour: { posesAsAws: true } } }

const storeOf = ({ storePath }: Site) => `--store=file:${storePath}`

test.each([
  ['a rehearsal refuses a real store', AS_AWS, {}, '3 STORE_OF_AWS'],
  ['a run on AWS refuses a practice store', {}, AS_AWS, '3 STORE_OF_SIMULATOR'],
])('%s, also for another user, and changes nothing', async (_, ownerOptions, otherOptions, refused) => {
  await using owner = await openSite(ownerOptions)
  await using other = await openSite(otherOptions)
  expect(endOf(await owner.start(['--pause-before=finalize']))).toBe('4 paused PAUSE_REQUESTED')
  const before = await readFile(owner.storePath)
  const [source, destination] = other.clusterFlags.map((flag) => flag.split('=')[1])
  const payments = { source, destination: [destination], every: '30d' }
  await other.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))

  expect(endOf(await other.resume([storeOf(owner)]))).toBe(refused)
  expect(endOf(await other.rollback([storeOf(owner)]))).toBe(refused)
  expect(
    endOf(
      await other.start([storeOf(owner), 'payments', '--due', '--lock=dynamodb:us-east-1/locks']),
    ),
  ).toBe(refused)
  expect(endOf(await other.start([storeOf(owner), `--user=${BATCH_USER}`]))).toBe(refused)
  expect(await readFile(owner.storePath)).toEqual(before)
  expect(await other.passwords()).toBe('old old')
})

test('a rehearsal refuses a real secret that lockstep has never written', async () => {
  await using aws = await openSite({ fleet: { ...AS_AWS.fleet, secrets: [SecretId] } })
  const practice = await openSecretSite()
  await using _ = practice
  const env = { AWS_ENDPOINT_URL_SECRETS_MANAGER: aws.fleet.ready.endpoint }
  const flags = ['--yes', '--json', '--current-password=env:OLD', '--new-password=env:NEW']
  expect(endOf(await practice.run(['rotate', 'start', 'payments', ...flags], { env }))).toBe(
    '3 ENDPOINTS_MIXED',
  )
  expect(await practice.passwords()).toBe('old old')
})

test("an endpoint that may be the simulator and doesn't answer stops a rollback, but not a status", async () => {
  await using site = await openSite(AS_AWS)
  await site.start(['--pause-before=finalize'])
  const nowhere = '--endpoint-url=http://127.0.0.1:1'
  expect(endOf(await site.rollback([nowhere]))).toBe('3 ENDPOINT_UNKNOWN')
  expect(endOf(await site.status([nowhere, ...site.storeFlags]))).toBe('4 paused PAUSE_REQUESTED')
})

test.each([
  ['the simulator', {}, true],
  ['AWS', AS_AWS, false],
])('on %s, the plan and the notifications say whether it is a rehearsal', async (_, options, simulator) => {
  await using site = await openSite(options)
  const path = `${site.storePath}.messages`
  const notify = `--notify=command:cat >> ${path}`
  await site.start([notify, '--store=file:/proc/missing/store.age', '--admin-password=env:UNSET'])
  const { stderr } = await site.start([notify, '--before-change=true'])
  expect(stderr.includes('--before-change will really run')).toBe(simulator)
  const lines = (await readFile(path, 'utf8')).trimEnd().split('\n')
  const marks = lines
    .map((line) => JSON.parse(line))
    .map((sent) => [sent.simulator, sent.text.startsWith('SIMULATOR')])
  expect(marks).toEqual(Array(3).fill([simulator, simulator]))
})

test("a rehearsal's failed logins are counted apart from those of a real cluster with the same ID", async () => {
  await using site = await openSite({})
  process.env['LOCKSTEP_STATE_DIR'] = `${site.storePath}.state`
  const countsAt = (endpointUrl: string) =>
    openContext({ endpointUrl }, {}, new SignIn()).services.openFailedLogins()
  const practice = await countsAt(site.fleet.ready.endpoint)
  const real = await countsAt('https://aws.example')
  const [admin, target] = [
    { type: 'CO', name: 'admin' } as const,
    { id: US.clusterId, clusterId: US.clusterId },
  ]
  await practice.update(admin, target, (failures) => ({ ...failures, refused: 1 }))
  expect([await practice.read(admin, target), await real.read(admin, target)]).toMatchObject([
    { refused: 1 },
    { refused: 0 },
  ])
})
