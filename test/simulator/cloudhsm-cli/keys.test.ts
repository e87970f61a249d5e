import { afterEach, expect, test } from '@jest/globals'
import { parseFleet } from '../../../src/simulator/fleet/read-fleet.js'
import { type RunningFleet, simulate } from '../../harness/simulator.js'
import { A, ADMIN, B, cliFleet, runProgram, writeCliConfig } from '../support/cloudhsm-cli.js'

const PASSWORDS = { app_crypto: 'TEST-old-1', app_batch: 'TEST-old-2' }
const SIGNING = { label: 'signing', owner: 'app_crypto' }

const TO_BATCH = '--filter attr.label=signing --username app_batch --role crypto-user'

function fleetWith(keys: readonly object[], behaviour = {}) {
  const fleet = cliFleet(behaviour)
  return { ...fleet, families: fleet.families.map((family) => ({ ...family, keys })) }
}

let sim: RunningFleet | undefined
afterEach(async () => {
  await sim?.stop()
  sim = undefined
})

/**
 * Runs a command without a client config.
 * @returns its `data`
 */
async function runAs(user: keyof typeof PASSWORDS, line: string, clusterId = A) {
  const env = { CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: `${user}:${PASSWORDS[user]}` }
  const args = [...line.split(' '), '--cluster-id', clusterId]
  return JSON.parse((await runProgram(sim?.ready.cloudhsmCli ?? '', args, env)).stdout).data
}

async function listLabels(user: keyof typeof PASSWORDS, clusterId = A): Promise<string[]> {
  const { matched_keys } = await runAs(user, 'key list', clusterId)
  return matched_keys.map((key: { attributes: { label: string } }) => key.attributes.label)
}

async function readKeyInfo(user: keyof typeof PASSWORDS) {
  return (await runAs(user, 'key list --filter attr.label=signing -v')).matched_keys[0]['key-info']
}

test('a user sees a private key only while it is shared with it, and only in that cluster', async () => {
  sim = await simulate(fleetWith([SIGNING]))
  expect(await listLabels('app_batch')).toEqual(['signing-public'])
  expect(await runAs('app_crypto', `key share ${TO_BATCH}`)).toEqual({
    message: 'Key shared successfully',
  })
  expect(await listLabels('app_batch')).toContain('signing')
  expect(await listLabels('app_batch', B)).toEqual(['signing-public'])
  expect(await runAs('app_crypto', `key unshare ${TO_BATCH}`)).toEqual({
    message: 'Key unshared successfully',
  })
  expect(await listLabels('app_batch')).toEqual(['signing-public'])
})

test('only the owner shares or deletes, one key at a time, and only with a crypto user that exists', async () => {
  sim = await simulate(fleetWith([{ ...SIGNING, sharedWith: ['app_batch'] }]))
  expect(await runAs('app_batch', `key unshare ${TO_BATCH}`)).toMatch(/Only the owner/)
  expect(await runAs('app_batch', 'key delete --filter attr.label=signing')).toMatch(
    /Only the owner/,
  )
  expect(
    await runAs('app_crypto', `key share ${TO_BATCH.replace('label=signing', 'token=true')}`),
  ).toMatch(/Refine/)
  expect(await runAs('app_crypto', `key share ${TO_BATCH.replace('app_batch', 'admin')}`)).toMatch(
    /does not exist/,
  )
})

test('the owner or an admin replicates a key that all HSMs of the source have', async () => {
  sim = await simulate(fleetWith([]))
  async function replicate(login: object) {
    const line = `key replicate --filter attr.label=made-in-us-east-1 --source-cluster-id ${A} --destination-cluster-id ${B}`
    const env = { ...ADMIN, ...login }
    return (await runProgram(sim?.ready.cloudhsmCli ?? '', line.split(' '), env)).answer?.data
  }
  const [{ hsmId = '' } = {}] = (await sim.state()).hsms
  await sim.fault('extra-key', '--hsm', hsmId, '--user', 'CU:app_crypto')
  expect(await replicate({})).toMatch(/not synchronized/)
  await sim.fault('extra-key', '--cluster', A, '--user', 'CU:app_crypto')
  const otherUserEnv = { CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: 'app_batch:TEST-old-2' }
  expect(await replicate(otherUserEnv)).toBe('No key matches the filter')
  expect(await listLabels('app_crypto', B)).toEqual([])
  expect(await replicate({})).toMatchObject({ message: 'Successfully replicated key' })
  expect(await listLabels('app_crypto', B)).toEqual(['made-in-us-east-1'])
})

test('with one HSM and the key availability check, key list is refused', async () => {
  sim = await simulate(fleetWith([SIGNING], { cliDiscovery: false }))
  const config = await writeCliConfig(sim, [A], 1)
  expect(await runAs('app_crypto', `key list --config ${config}`)).toMatch(/at least 2 HSMs/)
})

test('key list has pages of ten', async () => {
  sim = await simulate(fleetWith([{ ...SIGNING, type: 'aes', count: 12 }]))
  const first = await runAs('app_crypto', 'key list')
  expect(first).toMatchObject({ total_key_count: 12, returned_key_count: 10, next_token: '10' })
  expect(await runAs('app_crypto', 'key list --starting-token 10')).toEqual({
    matched_keys: [11, 12].map((n) => ({
      'key-reference': expect.any(String),
      attributes: { label: `signing-${n}` },
    })),
    total_key_count: 12,
    returned_key_count: 2,
  })
})

test('a generated key has its shares, and exists only in its cluster', async () => {
  sim = await simulate(fleetWith([]))
  await runAs(
    'app_batch',
    'key generate-symmetric aes --label data --key-length-bytes 32 --share-crypto-users app_crypto',
  )
  expect(await listLabels('app_crypto')).toEqual(['data'])
  expect(await listLabels('app_batch', B)).toEqual([])
})

test('a share that fails on one HSM is inconsistent until it is repeated, and an added HSM gets it', async () => {
  sim = await simulate(fleetWith([SIGNING]))
  async function coverage() {
    return (await readKeyInfo('app_crypto'))['shared-users'][0]['key-coverage']
  }
  await sim.fault('partial', '--cluster', A, '--operation', 'share', '--count', '1')
  expect(await runAs('app_crypto', `key share ${TO_BATCH}`)).toBe(
    'Key share failed on 1 of 3 connections',
  )
  expect(await coverage()).toBe('inconsistent')
  await sim.fault('partial', '--off', '--cluster', A)
  await runAs('app_crypto', `key share ${TO_BATCH}`)
  await sim.fault('added', '--cluster', A)
  expect(await coverage()).toBe('full')
})

test.each([
  ['id', ['signing-public']],
  ['name', ['signing-public', 'signing']],
])('with keyOwnerMatches %s, an owner that is created again sees %j', async (keyOwnerMatches, labels) => {
  sim = await simulate(fleetWith([SIGNING], { keyOwnerMatches }))
  await sim.fault('missing-user', '--user', 'CU:app_crypto', '--cluster', A)
  const create = `user create --username app_crypto --role crypto-user --password ${PASSWORDS.app_crypto} --cluster-id ${A}`
  await runProgram(sim.ready.cloudhsmCli, create.split(' '), ADMIN)
  expect(await listLabels('app_crypto')).toEqual(labels)
  expect(await listLabels('app_crypto', B)).toEqual(['signing-public', 'signing'])
})

test.each([
  [true, 1],
  [false, 0],
])('with sharedUserSeesUsers %s, a shared user sees %i owner', async (sharedUserSeesUsers, owners) => {
  sim = await simulate(
    fleetWith([{ ...SIGNING, sharedWith: ['app_batch'] }], { sharedUserSeesUsers }),
  )
  expect((await readKeyInfo('app_batch'))['key-owners']).toHaveLength(owners)
  expect((await readKeyInfo('app_crypto'))['key-owners']).toHaveLength(1)
})

test.each([
  [{ label: 'signing' }, 'needs an owner'],
  [{ ...SIGNING, sharedWith: ['admin'] }, 'the cluster has no CU:admin'],
])('a fleet file with the key %j is refused', (key, message) => {
  expect(() => parseFleet(JSON.stringify(fleetWith([key])))).toThrow(
    `families[0].keys[0]: ${message}`,
  )
})
