import {
  CreateSecretCommand,
  ReplicateSecretToRegionsCommand,
  StopReplicationToReplicaCommand,
} from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeEach, expect, test } from '@jest/globals'
import { formatNotice } from '../../src/cli/catalog/catalog.js'
import {
  type SecretsOptions,
  secretsManagerStore,
} from '../../src/store/secrets-manager/secrets-manager-store.js'
import type { Store } from '../../src/store/store.js'
import { awsContext } from '../helpers/aws-context.js'
import { REGION as PRIMARY, startSecretsServer } from '../helpers/secrets-server.js'
import { APP, idOf, versionOf } from '../helpers/stores.js'

const REPLICA = 'us-east-1'

/** Only the store's waits make time pass. */
let now = 0
const server = await startSecretsServer(() => now)
const aws = server.client()
Object.assign(process.env, server.env)
afterAll(() => server.stop())

let secrets = 0
let SecretId: string
beforeEach(async () => {
  server.intercept = null
  server.secrets.setDelay('replica-lag', null, 0)
  server.secrets.setDelay('stale-reads', null, 0)
  server.faults.remove('aws-error', null)
  SecretId = `hsm/secret${++secrets}`
  await aws.send(new CreateSecretCommand({ Name: SecretId }))
  await open().put(APP, 'current', versionOf('old'), null)
  await replicate(REPLICA, 'alias/hsm')
})

const replicate = (Region: string, KmsKeyId?: string) =>
  aws.send(
    new ReplicateSecretToRegionsCommand({ SecretId, AddReplicaRegions: [{ Region, KmsKeyId }] }),
  )

const open = (options: Partial<SecretsOptions> = {}) =>
  secretsManagerStore(SecretId, {
    aws: awsContext(),
    client: server.client(),
    region: PRIMARY,
    profile: null,
    family: null,
    users: [APP],
    clock: {
      now: () => new Date(now),
      wait: async (ms) => {
        now += ms
      },
    },
    ...options,
  }) as Required<Store>

const change = (store = open()) => store.put(APP, 'current', versionOf('new'), idOf('old'))

/** A Region's copy in a few words. */
const copyIn = async (region: string, store = open()) => {
  await store.read(APP)
  const copy = await store.readCopy(APP, region)
  if (copy.kind === 'unreadable') return `unreadable ${copy.problem.code}`
  if (copy.kind === 'none') return `none ${copy.replication}`
  return `${copy.kind} ${copy.password?.reveal().replace('TEST-SECRET-', '')} ${copy.replication}`
}

test('each Region tells what it serves', async () => {
  await change()
  expect(await copyIn(PRIMARY)).toBe('primary new null')
  expect(await copyIn(REPLICA)).toBe('replica new in-sync')
  expect(await copyIn('ap-south-1')).toBe('none null')
})

test.each([
  ['Failed', 'replica old failed'],
  ['InProgress', 'replica old in-progress'],
])('a replica that stopped as %s keeps serving the old password', async (status, copy) => {
  server.secrets.stopReplicas(REPLICA, status)
  await change()
  expect(await copyIn(REPLICA)).toBe(copy)
})

test('a promoted replica is a separate secret', async () => {
  const store = open()
  await server.client(REPLICA).send(new StopReplicationToReplicaCommand({ SecretId }))
  expect(await copyIn(REPLICA, store)).toBe('separate old null')
})

test("a Region that fails is unreadable, and doesn't fall back", async () => {
  server.faults.add({ kind: 'aws-error', region: REPLICA, action: null, times: null, ms: 0 })
  expect(await copyIn(REPLICA)).toBe('unreadable STORE_UNREADABLE')
})

const rotate = async (store = open()) => {
  await store.put(APP, 'pending', versionOf('new'), null)
  await store.promote(APP, idOf('new'), idOf('old'))
  await store.discard(APP, idOf('new'))
}

test("a rotation's labels move slowly enough for a replica that lags", async () => {
  server.secrets.setDelay('replica-lag', REPLICA, 3_000)
  const notices: string[] = []
  await rotate(open({ notify: ({ code }) => notices.push(code) }))
  now += 3_000
  expect(await copyIn(REPLICA)).toBe('replica new in-sync')
  expect(notices).toEqual(['REPLICA_SLOW'])
})

test.each([
  ['in sync', null, 0],
  ['failed', 'Failed', 0],
  ['stuck', 'InProgress', 10_000],
])('a move waits for a replica that is %s (%s) for %d ms', async (_, status, ms) => {
  if (status) server.secrets.stopReplicas(REPLICA, status)
  const startedAt = now
  await open().put(APP, 'pending', versionOf('new'), null)
  expect(now - startedAt).toBe(ms)
})

test('reading back asks only replicas for a pending password, and the primary too for the current one', async () => {
  const store = open()
  const ask = async (label: 'pending' | 'current') => {
    const wanted = { label, version: versionOf('new') }
    const answers = await store.readBack(APP, wanted, [PRIMARY, REPLICA, 'ap-south-1'])
    return answers.map(({ ref, hasPassword }) => `${ref.region} ${hasPassword}`)
  }
  await store.put(APP, 'pending', versionOf('new'), null)
  expect(await ask('pending')).toEqual([`${REPLICA} true`])
  server.secrets.stopReplicas(REPLICA, 'InSync')
  await store.promote(APP, idOf('new'), idOf('old'))
  expect(await ask('current')).toEqual([`${REPLICA} false`, `${PRIMARY} true`])
})

test('each Region without a replica is a warning, and so is a failed one, with its KMS key', async () => {
  const warnings = async (...regions: string[]) =>
    (await open().warnings([APP], regions)).map((notice) => formatNotice(notice)).join()
  expect(await warnings(PRIMARY, REPLICA)).toBe('')
  expect(await warnings(PRIMARY, REPLICA, 'ap-south-1')).toContain('Region=ap-south-1 ')
  server.secrets.stopReplicas(REPLICA, 'Failed')
  expect(await warnings(PRIMARY)).toContain(`Region=${REPLICA},KmsKeyId=alias/hsm `)
})
