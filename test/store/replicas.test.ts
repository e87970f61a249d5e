import {
  CreateSecretCommand,
  PutSecretValueCommand,
  ReplicateSecretToRegionsCommand,
  SecretsManagerClient,
  StopReplicationToReplicaCommand,
} from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeEach, expect, test } from '@jest/globals'
import { ReplicaFallback } from '../../src/aws/replica-fallback.js'
import { readStore, storeFindings } from '../../src/check/store.js'
import { formatNotice } from '../../src/cli/catalog/catalog.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RegionName } from '../../src/common/ids.js'
import type { Where } from '../../src/hsm/target.js'
import { findWrongSecret, readDue } from '../../src/rotation/due.js'
import { secretSource } from '../../src/secrets/secret-source.js'
import { noteSchema } from '../../src/store/note.js'
import { parseCheckpoints } from '../../src/store/secrets-manager/checkpoints.js'
import {
  type SecretsOptions,
  secretsManagerStore,
} from '../../src/store/secrets-manager/secrets-manager-store.js'
import { REUSE_MS, type Store } from '../../src/store/store.js'
import { awsContext, secretSources } from '../helpers/aws-context.js'
import { REGION as PRIMARY, startSecretsServer } from '../helpers/secrets-server.js'
import { APP, idOf, passwordsOf, stateOf, versionOf } from '../helpers/stores.js'

const REPLICA = 'us-east-1'
const SCHEDULE = {
  users: [APP],
  alternate: false,
  clusterIds: versionOf('old').clusters,
  everyMs: null,
}

/** Only the store's waits make time pass. */
let now = 0
const server = await startSecretsServer(() => now, { promotedListedMs: 0 })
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
  server.faults.remove('region-denied', null)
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

const failIn = (region: string, kind: 'aws-error' | 'region-denied' = 'aws-error') =>
  server.faults.add({ kind, region, action: null, times: null, ms: 0 })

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

test('the plan warns of another secret that has the same name', async () => {
  await server.client(OTHER).send(new CreateSecretCommand({ Name: SecretId }))
  expect(await open().warnings([APP], [PRIMARY, REPLICA, OTHER])).toMatchObject([
    { code: 'COPY_SEPARATE', replica: { region: OTHER } },
  ])
})

test('a failed try to replicate over a separate secret is noted, because it blocks the next', async () => {
  await server.client(REPLICA).send(new StopReplicationToReplicaCommand({ SecretId }))
  const AddReplicaRegions = [{ Region: PRIMARY }]
  const there = server.client(REPLICA)
  await there.send(new ReplicateSecretToRegionsCommand({ SecretId, AddReplicaRegions }))
  const promoted = open({ region: REPLICA, client: there })
  await promoted.read(APP)
  expect(await promoted.readCopy(APP, PRIMARY)).toMatchObject({ ref: { hasFailedTry: true } })
})

test("a Region that fails is unreadable, and doesn't fall back", async () => {
  failIn(REPLICA)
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

test('a stuck replica in a skipped Region is waited for only once', async () => {
  server.secrets.stopReplicas(REPLICA, 'InProgress')
  const [store, startedAt] = [open(), now]
  store.skipRegions?.([REPLICA])
  await rotate(store)
  expect(now - startedAt).toBe(10_000)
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

test.each([
  ['app', {}],
  ['standby', { users: [APP, 'CU:standby' as UserKey], alternate: true }],
])("a replica that still has a wrong PIN of %s doesn't serve the password", async (name, users) => {
  const value = { username: 'app', password: 'TEST-SECRET-old', pin: `${name}:TEST-SECRET-stale` }
  await aws.send(new PutSecretValueCommand({ SecretId, SecretString: JSON.stringify(value) }))
  server.secrets.setDelay('replica-lag', REPLICA, 60_000)
  const store = open(users)
  await store.alignKeys(APP)
  const [answer] = await store.readBack(APP, { label: 'current', version: versionOf('old') }, [
    REPLICA,
  ])
  expect(answer?.hasPassword).toBe(false)
  const regions = [PRIMARY, REPLICA] as RegionName[]
  const reading = await readStore(open(users), { ...SCHEDULE, ...users }, regions, new Date())
  expect(storeFindings(reading, () => null)).toMatchObject([
    { code: 'COPY_DIFFERS', region: REPLICA },
  ])
})

test('a replica that loses the pending version during a read still shows the open rotation', async () => {
  await open().put(APP, 'pending', versionOf('first'), null)
  server.intercept = async (_call, _input, pass) => {
    server.intercept = null
    const described = await pass()
    await open().put(APP, 'pending', versionOf('second'), idOf('first'))
    return described
  }
  const store = open({ client: server.client(REPLICA), region: REPLICA })
  expect(await passwordsOf(store)).toEqual({ pending: 'second', current: 'old' })
})

test('a check finds a stuck replica that still serves the right password', async () => {
  server.secrets.stopReplicas(REPLICA, 'InProgress')
  const reading = await readStore(open(), SCHEDULE, [REPLICA as RegionName], new Date())
  expect(storeFindings(reading, () => null)).toMatchObject([
    { code: 'REPLICA_STUCK', severity: 'error' },
  ])
})

test('a check and a scheduled run find a failed replica in a Region without a cluster', async () => {
  server.secrets.stopReplicas(REPLICA, 'Failed')
  failIn(REPLICA, 'region-denied')
  const store = open()
  const region = PRIMARY as RegionName
  const schedule = { users: [APP], clusterIds: versionOf('old').clusters, everyMs: null }
  const reading = await readStore(store, schedule, [region], new Date())
  expect(storeFindings(reading, () => null)).toMatchObject([
    { code: 'REPLICA_FAILED', region: REPLICA },
  ])
  const { secrets } = await readDue(store, schedule, new Date())
  expect(await findWrongSecret(store, secrets, [{ region, isSkipped: false }])).toEqual({
    code: 'REPLICA_NOT_IN_SYNC',
    regions: [REPLICA],
  })
  const skipped = [{ region: REPLICA as RegionName, isSkipped: true }]
  expect(await findWrongSecret(store, secrets, skipped)).toBeNull()
})

test('each Region without a replica is a warning, and so is a failed one, with its KMS key', async () => {
  const warnings = async (...regions: string[]) =>
    (await open().warnings([APP], regions)).map((notice) => formatNotice(notice)).join()
  expect(await warnings(PRIMARY, REPLICA)).toBe('')
  expect(await warnings(PRIMARY, REPLICA, 'ap-south-1')).toContain('Region=ap-south-1 ')
  server.secrets.stopReplicas(REPLICA, 'Failed')
  expect(await warnings(PRIMARY)).toContain(`Region=${REPLICA},KmsKeyId=alias/hsm `)
})

const OTHER = 'ap-south-1'
const ofFamily = awsContext({
  region: async () => PRIMARY,
  regions: () => [PRIMARY, REPLICA, OTHER],
})

/** A store of an action that only reads. */
const openToRead = (client = server.client(), patienceMs = 600_000) => {
  const notices: string[] = []
  const home = { client, region: PRIMARY, profile: null }
  const fallback = new ReplicaFallback(ofFamily, home, ({ code }) => notices.push(code), patienceMs)
  return { store: open({ client, waitFor: () => ({ fallback }) }), notices }
}

test('if the primary fails, a replica gives the labels and the state, with one warning', async () => {
  await rotate()
  await open().putState(APP, stateOf('kept'), null)
  failIn(PRIMARY)
  const { store, notices } = openToRead()
  expect(await passwordsOf(store)).toEqual({ current: 'new', previous: 'old' })
  expect((await store.readState(APP))?.ending).toBe('kept')
  expect(await copyIn(PRIMARY, store)).toBe('unreadable STORE_UNREADABLE')
  expect(await copyIn(REPLICA, store)).toBe('replica new null')
  expect(notices).toEqual(['READ_FROM_REPLICA'])
})

test('if the primary is silent, a replica is read', async () => {
  const requestHandler = { handle: () => new Promise<never>(() => {}) }
  const { store } = openToRead(new SecretsManagerClient({ region: PRIMARY, requestHandler }), 0)
  expect(await passwordsOf(store)).toEqual({ current: 'old' })
})

test.each([
  ['the primary denies access', () => failIn(PRIMARY, 'region-denied')],
  [
    'only another secret has that name',
    async () => {
      await server.client(REPLICA).send(new StopReplicationToReplicaCommand({ SecretId }))
      failIn(PRIMARY)
    },
  ],
])('no other Region is read if %s', async (_, arrange) => {
  await arrange()
  await expect(openToRead().store.read(APP)).rejects.toMatchObject({ code: 'STORE_UNREADABLE' })
})

const readValue = async () => {
  const form = { kind: 'secretsmanager', id: SecretId, key: 'password' } as const
  const source = secretSource(secretSources({ aws: ofFamily }))
  return (await source.resolve(form, { kind: 'store-identity' })).reveal()
}

test('a secretsmanager: value comes from the newest replica if the primary fails', async () => {
  await replicate(OTHER)
  server.secrets.stopReplicas(REPLICA, 'InProgress')
  await change()
  failIn(PRIMARY)
  expect(await readValue()).toBe('TEST-SECRET-new')
})

test('a secretsmanager: value is read under a policy that allows only AWSCURRENT', async () => {
  server.intercept = async (_, input, pass) =>
    input['VersionStage'] === 'AWSCURRENT' ? pass() : { __type: 'AccessDeniedException' }
  expect(await readValue()).toBe('TEST-SECRET-old')
})

/** Makes the new password current, and returns what the hook would get. */
const checkpointsAfterPromotion = async () => {
  const store = open()
  await store.put(APP, 'pending', versionOf('new'), null)
  await store.promote(APP, idOf('new'), idOf('old'))
  return parseCheckpoints(store.hookVariables()['LOCKSTEP_STORE_SEEN'])
}

test('in a hook, a read waits until stale labels have passed', async () => {
  server.secrets.setDelay('stale-reads', PRIMARY, 1_000)
  const checkpoints = await checkpointsAfterPromotion()
  // The run has seen its change. The next process gets the labels from before it.
  server.secrets.setDelay('stale-reads', PRIMARY, 5_000)
  expect(await passwordsOf(open())).toMatchObject({ current: 'old' })
  expect(await passwordsOf(open({ checkpoints }))).toMatchObject({ current: 'new' })
})

test("in a hook, a replica that is stuck isn't believed", async () => {
  server.secrets.stopReplicas(REPLICA, 'Failed')
  const checkpoints = await checkpointsAfterPromotion()
  const store = open({ checkpoints, client: server.client(REPLICA), region: REPLICA })
  await expect(store.read(APP)).rejects.toMatchObject({ code: 'STORE_STALE' })
})

test('a program that a hook has started reads later passwords too', async () => {
  const checkpoints = await checkpointsAfterPromotion()
  await open().discard(APP, idOf('new'))
  expect(await passwordsOf(open({ checkpoints }))).toMatchObject({ current: 'new' })
  await open().put(APP, 'current', versionOf('later'), idOf('new'))
  expect(await passwordsOf(open({ checkpoints }))).toMatchObject({ current: 'later' })
})

test("a primary that still lists a promoted replica can't be written", async () => {
  const listed = { ReplicationStatus: [{ Region: REPLICA, Status: 'InSync' }] }
  await server.client(REPLICA).send(new StopReplicationToReplicaCommand({ SecretId }))
  server.intercept = async (_call, _input, pass) => ({ ...(await pass()), ...listed })
  await expect(open().checkWritable([APP])).rejects.toMatchObject({ code: 'STORE_OUTDATED' })
})

const openInFamily = () => open({ clusterRegions: [PRIMARY, REPLICA, OTHER] })

const clusterIn = (region: string) =>
  ({ region, clusterId: 'cluster-aaaaaaaaaaa', hsmIds: [] }) as unknown as Where

/** Gives the secret of this Region a note that names it, and the password `new`. */
const takeOverIn = async (region: string) => {
  const there = open({ region, client: server.client(region) })
  const facts = { counter: 1, primary: region, lost: [PRIMARY], replicas: [] }
  const note = noteSchema.parse({ ...facts, at: '2026-12-01T00:00:00Z', user: 'ops', host: 'b' })
  await there.putState(APP, { versionId: idOf('note'), kept: [], ending: null, note }, null)
  const { current } = await there.read(APP)
  await there.put(APP, 'current', versionOf('new'), current?.versionId ?? null)
}

const failOver = async () => {
  await server.client(REPLICA).send(new StopReplicationToReplicaCommand({ SecretId }))
  await takeOverIn(REPLICA)
}

test('the copy with the highest note is the store, also while the old primary answers', async () => {
  await failOver()
  const store = openInFamily()
  expect(await passwordsOf(store)).toMatchObject({ current: 'new' })
  await expect(store.checkWritable([APP])).resolves.toBeUndefined()
})

test("a note in another secret of the same name doesn't count", async () => {
  await server.client(OTHER).send(new CreateSecretCommand({ Name: SecretId }))
  await takeOverIn(OTHER)
  expect(await passwordsOf(openInFamily())).toMatchObject({ current: 'old' })
})

test('a store that was opened before a failover may no longer change the other Regions', async () => {
  const store = openInFamily()
  await store.read(APP)
  await store.requireAuthority(APP, clusterIn(REPLICA))
  await failOver()
  now += REUSE_MS
  await expect(store.requireAuthority(APP, clusterIn(REPLICA))).rejects.toMatchObject({
    code: 'STORE_OUTDATED',
  })
})

test("a Region that doesn't answer is off limits only if it has a replica", async () => {
  failIn(REPLICA, 'region-denied')
  failIn(OTHER, 'region-denied')
  const store = openInFamily()
  await store.read(APP)
  await expect(store.requireAuthority(APP, clusterIn(REPLICA))).rejects.toMatchObject({
    code: 'COPY_NOT_RESPONDING',
  })
  await expect(store.requireAuthority(APP, clusterIn(OTHER))).resolves.toBeUndefined()
})

test("a replica that still follows the old primary doesn't pass for having the password", async () => {
  await replicate(OTHER)
  await failOver()
  const store = openInFamily()
  await store.read(APP)
  const answers = await store.readBack(APP, { version: versionOf('new'), label: 'current' }, [
    OTHER,
  ])
  expect(answers[0]).toMatchObject({ hasPassword: false, problem: { code: 'COPY_DETACHED' } })
})

test("without the home Region, two different secrets of the store's name are refused", async () => {
  await failOver()
  await server.client(OTHER).send(new CreateSecretCommand({ Name: SecretId }))
  await takeOverIn(OTHER)
  failIn(PRIMARY, 'region-denied')
  await expect(openInFamily().read(APP)).rejects.toMatchObject({ code: 'SECRET_AMBIGUOUS' })
})
