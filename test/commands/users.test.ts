import { expect, test } from '@jest/globals'
import type { WordedFinding } from '../../src/cli/check/document.js'
import { cmuFamily, OLD_PASSWORD, testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { APPROVERS, signingFlags } from '../helpers/signers.js'
import { EU, openSite, US } from '../helpers/site.js'
import type { Workplace } from '../helpers/workplace.js'

const USER = 'CU:app_crypto'
const ADMIN = ['--admin=admin', '--admin-password=env:ADMIN', '--yes']
const withoutUser = { users: [{ type: 'CU', name: 'app_crypto', absent: true }] }
const signers = [
  { type: 'CO', name: 'admin', password: 'TEST-admin-1', mfaKey: 'generate' },
  ...APPROVERS.map((name) => ({
    type: 'CO',
    name,
    password: 'TEST-admin-1',
    quorumKey: 'generate',
  })),
]

const fleet = sharedFleet({
  missing: testFamily('missing', { destination: 2, destinationFields: withoutUser }),
  numbered: cmuFamily('numbered', { source: 1, destination: 2 }),
  planned: testFamily('planned', { destination: 2, destinationFields: withoutUser }),
  down: testFamily('down'),
  drifted: cmuFamily('drifted', { source: 2 }),
  quorum: cmuFamily('quorum', {
    users: signers,
    destinationFields: { ...withoutUser, cloningQuorum: 2 },
  }),
})

const usersAt =
  (place: Workplace) =>
  (command: string, ...flags: readonly string[]) =>
    place.run(['users', command, ...place.clusterFlags, '--json', ...flags])

const checkAt = async (place: Workplace, ...flags: readonly string[]) => {
  const { exitCode, json } = await place.run(['check', ...place.clusterFlags, '--json', ...flags])
  const findings = json.families[0].findings as readonly WordedFinding[]
  return { exitCode, errors: findings.filter(({ severity }) => severity === 'error') }
}

const LOGIN = [`--user=${USER}`, '--current-password=env:OLD']

test('with CloudHSM CLI, the command that check prints creates a missing user once', async () => {
  const place = await fleet.at('missing')
  const { exitCode, errors } = await checkAt(place)
  expect([exitCode, errors]).toMatchObject([6, [{ code: 'USER_DIFFERS', region: 'eu-west-1' }]])

  const [, ...advised] = errors[0]?.next[0]?.command?.split(' ') ?? []
  const sync = () => place.run([...advised, ...ADMIN.slice(1), '--json'])
  expect(await sync()).toMatchObject({
    exitCode: 0,
    json: { to: [{ existed: false, result: 'replicated' }], error: null },
  })
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true])
  expect(await sync()).toMatchObject({ exitCode: 3, json: { error: { code: 'USER_EXISTS' } } })

  await place.run(['doctor'])
  expect((await checkAt(place, ...LOGIN)).exitCode).toBe(0)
})

test("users list shows the clusters that answer, and names the HSM that doesn't", async () => {
  const place = await fleet.at('down')
  const { source, destination } = await place.hsmIds()
  await fleet.fault('unreachable', '--hsm', `${source[0]}`)
  const { exitCode, json } = await usersAt(place)('list')
  expect([exitCode, json.error]).toMatchObject([
    3,
    { code: 'HSM_UNREACHABLE', message: expect.stringContaining(`${source[0]}`) },
  ])
  expect(json.lists).toMatchObject([
    {
      hsmIds: destination,
      users: expect.arrayContaining([expect.objectContaining({ name: 'app_crypto' })]),
    },
  ])
})

test('with CMU, users list and check find single HSMs, and sync fixes them', async () => {
  const place = await fleet.at('drifted')
  const users = usersAt(place)
  const [right = '', changed = '', missing = ''] = (await place.hsmStates()).map(
    ({ hsmId }) => hsmId,
  )
  await fleet.fault(
    'set-password',
    '--user',
    USER,
    '--password',
    `file:${await place.write('other', 'TEST-other-1')}`,
    '--hsm',
    changed,
  )
  await fleet.fault('missing-user', '--user', USER, '--hsm', missing)

  expect((await place.run(['users', 'list', ...place.clusterFlags])).stdout).toMatch(
    /CU:app_crypto +ID \d+ +missing/,
  )
  await place.run(['doctor'])
  const { errors } = await checkAt(place, ...LOGIN)
  expect(errors.map(({ message }) => message).sort()).toEqual([
    expect.stringContaining(`is missing on ${missing}`),
    expect.stringMatching(`^${changed} .* refused the password`),
  ])

  expect(await users('sync', `--user=${USER}`, `--from=${right}`, ...ADMIN)).toMatchObject({
    exitCode: 0,
  })
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true])
})

test('users sync takes the server IDs of the merged config, and says which HSMs they are', async () => {
  const place = await fleet.at('numbered')
  const config = await place.run(['config', 'generate', ...place.clusterFlags, '--out=-', '--json'])
  const { hsmId } = config.json.servers[2]
  await fleet.fault('missing-user', '--user', USER, '--hsm', hsmId)
  const flags = [...place.clusterFlags, `--user=${USER}`, ...ADMIN, '--from=0']
  expect((await place.run(['users', 'sync', ...flags, '--to=3'])).exitCode).toBe(2)

  const { stdout } = await place.run(['users', 'sync', ...flags, '--to=2'])
  expect(stdout).toContain('replicated as a new user')
  expect(stdout).toContain(`Server 2 of the merged config is ${hsmId} (eu-west-1)`)
  expect(stdout).toMatch(/Sent syncUser \d+ 1 /)
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true, true])
})

test('users sync names all missing signers at once, and then gets MFA and a quorum signed', async () => {
  const place = await fleet.at('quorum')
  const flags = [`--user=${USER}`, `--from=${(await place.hsmIds()).source[0]}`, ...ADMIN, '--json']
  const sync = (...more: readonly string[]) =>
    place.run(['users', 'sync', ...place.clusterFlags, ...flags, ...more], {
      env: { ADMIN: 'TEST-admin-1' },
    })
  expect((await sync()).json.error.next[0].text).toMatch(
    /--admin-mfa .*--approver .*--approver-key /,
  )
  expect((await sync(...signingFlags(fleet.running.dir))).json.error).toBeNull()
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true])
})

test('the plan of users sync has a line for each cluster, the account and the next command', async () => {
  const place = await fleet.at('planned')
  const [source = ''] = place.clusterFlags.map((flag) => flag.split('/')[1])
  const flags = [...place.clusterFlags, `--user=${USER}`, `--from=${source}`, ...ADMIN, '--dry-run']
  expect((await place.run(['users', 'sync', ...flags])).stdout.trimEnd().split('\n')).toEqual([
    'CU:app_crypto will be replicated, with its password, to 2 HSMs',
    expect.stringMatching(/^ {2}us-east-1 {2}cluster-\w+ {2}1 HSM +source$/),
    expect.stringMatching(/^ {2}eu-west-1 {2}cluster-\w+ {2}2 HSMs {2}will be created$/),
    'Command  user replicate',
    'Account  SIMULATOR 111122223333',
    'Nothing changed. To replicate it:',
    expect.stringMatching(/^ {2}lockstep users sync .* --yes$/),
  ])
})

test("users sync doesn't call a cluster of several HSMs unchanged after a refusal", async () => {
  await using site = await openSite({ destination: 2 })
  await site.fault(`missing-user --user ${USER} --cluster ${EU}`)
  await site.fault(`refuse --operation replicate --cluster ${EU}`)
  const flags = [...site.clusterFlags, `--user=${USER}`, `--from=${US}`, ...ADMIN, '--json']
  const { exitCode, json } = await site.run(['users', 'sync', ...flags])
  expect(exitCode).toBe(6)
  expect(json.to).toMatchObject([{ clusterId: EU, result: 'unknown' }])
})

test("a check doesn't log in as a user with MFA", async () => {
  const place = await fleet.at('quorum')
  await place.run(['doctor'])
  const flags = ['--user=CO:admin', '--current-password=env:ADMIN', '--json']
  const { json } = await place.run(['check', ...place.clusterFlags, ...flags])
  const codes = json.families[0].findings.map(({ code }: WordedFinding) => code)
  expect(codes).toContain('LOGIN_NEEDS_MFA')
  expect(codes).not.toContain('LOGIN_REFUSED')
})

test("a check tries the password of a user that isn't the family's without the family's store", async () => {
  const place = await fleet.at('numbered')
  const clusters = Object.fromEntries(place.clusterFlags.map((flag) => flag.slice(2).split('=')))
  const payments = { ...clusters, user: 'CU:other', store: 'file:none.age' }
  await place.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
  await place.run(['doctor'])
  const { json } = await place.run(['check', 'payments', ...LOGIN, '--json'])
  expect(json.families[0]).toMatchObject({
    state: 'ready',
    notChecked: expect.arrayContaining(['the secret (--store)']),
  })
})
