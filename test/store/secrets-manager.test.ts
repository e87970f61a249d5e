import {
  CreateSecretCommand,
  DescribeSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  RemoveRegionsFromReplicationCommand,
  ReplicateSecretToRegionsCommand,
  StopReplicationToReplicaCommand,
  UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeEach, expect, test } from '@jest/globals'
import { connectToSecret } from '../../src/aws/secrets-manager.js'
import { onSecret } from '../../src/cli/catalog/secret-advice.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { Notice } from '../../src/common/problems/problem.js'
import { Secret } from '../../src/common/secret.js'
import * as parse from '../../src/family/values.js'
import { secretSource } from '../../src/secrets/secret-source.js'
import { AwsSecret } from '../../src/store/secrets-manager/aws-secret.js'
import {
  type SecretsOptions,
  secretsManagerStore,
} from '../../src/store/secrets-manager/secrets-manager-store.js'
import { awsContext, secretSources } from '../helpers/aws-context.js'
import { messageFrom, operatorErrorOf, shownParts } from '../helpers/errors.js'
import { type Answer, startSecretsServer } from '../helpers/secrets-server.js'
import { APP, idOf, NO_WAITS, passwordsOf, stateOf, versionOf } from '../helpers/stores.js'

const server = await startSecretsServer(Date.now, { promotedListedMs: 0 })
const aws = server.client()
Object.assign(process.env, server.env)
afterAll(() => server.stop())

let secrets = 0
let SecretId: string
beforeEach(async () => {
  server.intercept = null
  SecretId = `hsm/secret${++secrets}`
  await aws.send(new CreateSecretCommand({ Name: SecretId }))
})

const open = (options: Partial<SecretsOptions> = {}, id = SecretId) =>
  secretsManagerStore(id, {
    aws: awsContext(),
    client: server.client(),
    region: 'eu-west-1',
    profile: null,
    family: null,
    users: [APP],
    clock: NO_WAITS,
    ...options,
  })

const currentJson = async () =>
  JSON.parse((await aws.send(new GetSecretValueCommand({ SecretId }))).SecretString ?? '')

const labelsByVersion = async () =>
  (await aws.send(new DescribeSecretCommand({ SecretId }))).VersionIdsToStages ?? {}

const stages = async () =>
  Object.values(await labelsByVersion())
    .flat()
    .sort()

const AFTER_ROTATION = [
  'AWSCURRENT',
  'AWSPREVIOUS',
  'LOCKSTEP_CURRENT',
  'LOCKSTEP_NEW',
  'LOCKSTEP_PROMOTED',
]

const labelsOf = async (name: string) => (await labelsByVersion())[idOf(name)]

const moveCurrent = (RemoveFromVersionId: string | undefined, MoveToVersionId: string) => {
  const move = { SecretId, VersionStage: 'AWSCURRENT', RemoveFromVersionId, MoveToVersionId }
  return aws.send(new UpdateSecretVersionStageCommand(move))
}

const otherToolPuts = (value: object | string, VersionStages = ['AWSCURRENT']) => {
  const SecretString = typeof value === 'string' ? value : JSON.stringify(value)
  return aws.send(new PutSecretValueCommand({ SecretId, SecretString, VersionStages }))
}

/** Changes the answers to one kind of call. */
const intercept = (
  name: string,
  answer: (pass: () => Promise<Answer>, input: Answer) => Promise<Answer>,
) => {
  server.intercept = (call, input, pass) => (call === name ? answer(pass, input) : pass())
}

/** Expects that every step succeeds and makes "new" current. */
const rotate = async (store = open()) => {
  const { current } = await store.read(APP)
  expect([
    await store.put(APP, 'pending', versionOf('new'), null),
    await store.promote(APP, idOf('new'), current?.versionId ?? null),
    await store.discard(APP, idOf('new')),
  ]).toEqual([true, true, true])
  expect((await store.read(APP)).current?.versionId).toBe(idOf('new'))
}

test('after a rotation, applications and secretsmanager:ID#password read the new password', async () => {
  await rotate()
  expect(await currentJson()).toEqual({
    username: 'app',
    password: 'TEST-SECRET-new',
    pin: 'app:TEST-SECRET-new',
    lockstep: expect.not.stringContaining('TEST-SECRET'),
  })
  expect(await stages()).toEqual(AFTER_ROTATION)
  const form = parse.secret(
    `secretsmanager:${(await aws.send(new GetSecretValueCommand({ SecretId }))).ARN}#password`,
    { setting: 'password' },
  )
  expect(
    (
      await secretSource(secretSources()).resolve(form, { kind: 'current-password', users: [] })
    ).reveal(),
  ).toBe('TEST-SECRET-new')
})

test('neither a pending version nor the state becomes AWSCURRENT of an empty secret', async () => {
  await open().put(APP, 'pending', versionOf('new'), null)
  expect(await currentJson()).toEqual({ username: 'app' })
  SecretId += '-state'
  await aws.send(new CreateSecretCommand({ Name: SecretId }))
  await open().putState(APP, stateOf('end'), null)
  expect([await currentJson(), await stages()]).toEqual([
    { username: 'app' },
    ['AWSCURRENT', 'LOCKSTEP_NEW', 'LOCKSTEP_STATE'],
  ])
})

test("another tool's username and password are the old password, and its other keys are kept", async () => {
  await otherToolPuts({ username: 'App', password: 'TEST-SECRET-old', host: 'hsm.example' })
  const { current } = await open().read(APP)
  expect(current).toMatchObject({ rotationId: null, clusters: [] })
  expect(Date.now() - Date.parse(current?.createdAt ?? '')).toBeLessThan(60_000)
  expect(await open().users()).toEqual(['CU:App'])
  await rotate()
  expect(await currentJson()).toMatchObject({ password: 'TEST-SECRET-new', host: 'hsm.example' })
  expect(await passwordsOf(open())).toEqual({ current: 'new', previous: 'old' })
})

test("a password that was edited in AWS's console is a claim, with one warning", async () => {
  await rotate()
  const before = await open().read(APP)
  await otherToolPuts({ ...(await currentJson()), password: 'TEST-SECRET-edited' })
  const notices: Notice[] = []
  const store = open({ notify: (notice) => notices.push(notice) })
  expect(await passwordsOf(store)).toEqual({ current: 'new', claim: 'edited' })
  expect((await store.read(APP)).current).toEqual(before.current)
  expect(notices).toMatchObject([{ code: 'SECRET_CHANGED' }])
})

test("edits that keep the password keep its rotation and its age, and the editor's keys", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await rotate()
  const before = await open().read(APP)
  for (const host of ['one', 'two']) await otherToolPuts({ ...(await currentJson()), host })
  expect(await open().read(APP)).toEqual(before)
  await open().put(APP, 'pending', versionOf('newer'), null)
  await otherToolPuts({ ...(await currentJson()), host: 'three' })
  await open().promote(APP, idOf('newer'), idOf('new'))
  expect(await currentJson()).toMatchObject({ password: 'TEST-SECRET-newer', host: 'three' })
  expect(await passwordsOf(open())).toEqual({ pending: 'newer', current: 'newer', previous: 'new' })
})

test("lockstep's version keeps a label under any number of other versions, and comes back", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await rotate()
  for (const name of ['one', 'two', 'three'])
    await otherToolPuts({ username: 'app', password: `TEST-SECRET-${name}` })
  expect(await passwordsOf(open())).toEqual({ current: 'new', previous: 'old', claim: 'three' })
  expect(await labelsOf('new')).toContain('LOCKSTEP_CURRENT')
  await open().restoreCurrent?.(APP)
  expect(await passwordsOf(open())).toEqual({ current: 'new', previous: 'old' })
  expect(await labelsOf('old')).toEqual(['AWSPREVIOUS'])
})

test.each([
  [{}, { pin: 'app:TEST-SECRET-new' }],
  [
    { host: 'edited', HSM_PASSWORD: 'TEST-SECRET-theirs' },
    { host: 'edited', HSM_PASSWORD: 'TEST-SECRET-new', pin: 'app:TEST-SECRET-new' },
  ],
])('undoing a claim with the keys %j leaves %j', async (keys, left) => {
  await rotate()
  const before = await open().read(APP)
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-theirs', ...keys })
  await open().restoreCurrent?.(APP)
  expect(await currentJson()).toMatchObject({ password: 'TEST-SECRET-new', ...left })
  expect(await open().read(APP)).toEqual(before)
})

test('a secret that begins with a byte order mark is read, and keeps it', async () => {
  await otherToolPuts('\ufeff{"username":"app","password":"TEST-SECRET-old"}')
  await rotate()
  const { SecretString } = await aws.send(new GetSecretValueCommand({ SecretId }))
  expect(SecretString).toMatch(/^\ufeff{"username":"app","password":"TEST-SECRET-new",/)
})

test('a plan warns of keys that will keep the old password, or have another one', async () => {
  const keys = { url: 'hsm://app:TEST-SECRET-old@hsm', pin: 'app:TEST-SECRET-oldx' }
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-old', ...keys })
  expect(await open().warnings?.([APP], [])).toMatchObject([
    { code: 'SECRET_KEYS_KEEP_PASSWORD', keys: ['url'] },
    { code: 'SECRET_KEYS_DISAGREE', keys: ['pin'] },
  ])
})

test('a plan warns of keys that contain a typed password, and not of a PIN that is it', async () => {
  const keys = { url: 'hsm://app:TEST-SECRET-old@hsm', pin: 'app:TEST-SECRET-old' }
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-stale', ...keys })
  const typed = new Map([[APP, new Secret('TEST-SECRET-old')]])
  expect(await open().warnings?.([APP], [], typed)).toMatchObject([
    { code: 'SECRET_KEYS_KEEP_PASSWORD', keys: ['url'] },
  ])
})

test('a key that got the old password during a rotation is a warning at its end', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await open().put(APP, 'pending', versionOf('new'), null)
  await otherToolPuts({ ...(await currentJson()), url: 'hsm://app:TEST-SECRET-old@hsm' })
  const notices: Notice[] = []
  const store = open({ notify: (notice) => notices.push(notice) })
  // A resume writes the record again, and that version has the key already.
  await store.put(APP, 'pending', versionOf('resumed'), idOf('new'))
  await store.promote(APP, idOf('resumed'), idOf('old'))
  expect(notices).toMatchObject([{ code: 'SECRET_KEYS_KEEP_PASSWORD', keys: ['url'] }])
})

test("a rotation doesn't repeat its plan's warning of a key", async () => {
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-old', url: '?TEST-SECRET-old' })
  const notices: Notice[] = []
  const store = open({ notify: (notice) => notices.push(notice) })
  await store.warnings?.([APP], [])
  await rotate(store)
  expect(notices).toEqual([])
})

test('aligning a key that disagrees changes neither the current version nor the previous one', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await rotate()
  const before = await open().read(APP)
  await otherToolPuts({ ...(await currentJson()), HSM_PASSWORD: 'TEST-SECRET-stale' })
  expect(await open().readDisagreeingKeys?.(APP)).toEqual(['HSM_PASSWORD'])
  await open().alignKeys?.(APP)
  expect(await currentJson()).toMatchObject({ HSM_PASSWORD: 'TEST-SECRET-new' })
  expect(await open().read(APP)).toEqual(before)
})

test.each([
  [{ SecretString: 'TEST-SECRET-old\n' }, "isn't a JSON object", true],
  [{ SecretString: 'app:TEST-SECRET-old' }, "It's a PIN", true],
  [{ SecretBinary: Buffer.from('{"username":"app","password":"TEST-SECRET"}') }, 'binary', true],
  [{ SecretString: '{"password":"TEST-SECRET",}' }, "isn't a JSON object", false],
  [{ SecretString: '{"password":"TEST-SECRET"}' }, 'HSM_USER', false],
  [{ SecretString: '{"CLOUDHSM_PIN":"app:TEST-SECRET"}' }, 'has only a PIN', true],
  [{ SecretString: '{"pin":"bob:TEST-SECRET"}' }, 'HSM_USER', false],
  [{ SecretString: '{"pin":"app:TEST-SECRET","password":"TEST-SECRET-db"}' }, 'HSM_USER', false],
])('a secret without a login is refused in true words (%#)', async (value, words, converts) => {
  await aws.send(new PutSecretValueCommand({ SecretId, ...value }))
  const shown = shownParts(await operatorErrorOf(() => open().read(APP)))
  expect(shown).toContain(words)
  expect(shown.includes('put-secret-value')).toBe(converts)
  expect(shown).not.toContain('TEST-SECRET')
})

test("a claim that was undone by hand doesn't count as the previous password", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await rotate()
  const { VersionId } = await otherToolPuts({ username: 'app', password: 'TEST-SECRET-theirs' })
  await moveCurrent(VersionId, idOf('new'))
  expect(await passwordsOf(open())).toEqual({ current: 'new', previous: 'old' })
})

test("a claim doesn't become the previous password if a run ends right after replacing it", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-theirs' })
  await open().put(APP, 'pending', versionOf('new'), null)
  intercept('UpdateSecretVersionStage', async (pass, input) =>
    input['VersionStage'] === 'AWSPREVIOUS' ? {} : pass(),
  )
  await expect(open().promote(APP, idOf('new'), idOf('old'))).rejects.toThrow()
  expect(await passwordsOf(open())).toEqual({ pending: 'new', current: 'new', previous: 'old' })
})

test("AWSCURRENT on an earlier version of lockstep's is a claim, without that one's rotation", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await rotate()
  await moveCurrent(idOf('new'), idOf('old'))
  expect(await passwordsOf(open())).toMatchObject({ current: 'new', claim: 'old' })
  expect((await open().read(APP)).claim).toMatchObject({ rotationId: null, clusters: [] })
})

test('in a secret that lockstep never wrote, the newest password counts', async () => {
  for (const name of ['one', 'two'])
    await otherToolPuts({ username: 'app', password: `TEST-SECRET-${name}` })
  expect(await passwordsOf(open())).toEqual({ current: 'two', previous: 'one' })
})

test("edits of a secret that lockstep never wrote don't keep its password young", async () => {
  for (const day of [1, 2, 3])
    await otherToolPuts({ username: 'app', password: 'TEST-SECRET-old', day })
  const { CreatedDate } = await aws.send(new DescribeSecretCommand({ SecretId }))
  expect((await open().read(APP)).current?.createdAt).toBe(CreatedDate?.toISOString())

  // A repair, or a rotation that is rolled back, labels the version without rotating it.
  await open().put(APP, 'pending', versionOf('new'), null)
  await open().discard(APP, idOf('new'))
  expect((await open().read(APP)).current?.createdAt).toBe(CreatedDate?.toISOString())
})

test('without LOCKSTEP_CURRENT, a version right after one of lockstep is still a claim', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  const remove = { SecretId, VersionStage: 'LOCKSTEP_CURRENT', RemoveFromVersionId: idOf('old') }
  await aws.send(new UpdateSecretVersionStageCommand(remove))
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-theirs' })
  expect(await passwordsOf(open())).toEqual({ current: 'old', claim: 'theirs' })
})

test.each([
  [false, { pending: 'new', current: 'old' }],
  [true, { pending: 'new', current: 'new', previous: 'old' }],
])("another tool's versions during a rotation don't count, and are undone (promoted: %s)", async (promoted, labels) => {
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-old' })
  const { current } = await open().read(APP)
  await open().put(APP, 'pending', versionOf('new'), null)
  if (promoted) await open().promote(APP, idOf('new'), current?.versionId ?? null)
  for (const value of ['not JSON', { username: 'app', password: 'TEST-SECRET-theirs' }])
    await otherToolPuts(value)
  expect(await passwordsOf(open())).toEqual({ ...labels, claim: 'theirs' })
  await open().restoreCurrent?.(APP)
  expect(await open().discard(APP, idOf('new'))).toBe(true)
  expect(await currentJson()).toMatchObject({ password: `TEST-SECRET-${labels.current}` })
  expect(await stages()).toEqual(AFTER_ROTATION.slice(0, promoted ? 5 : 4))
  expect((await open().read(APP)).pending).toBeNull()
})

test("another tool's version to which a run has reverted isn't undone", async () => {
  const { VersionId = '' } = await otherToolPuts({ username: 'app', password: 'TEST-SECRET-old' })
  await rotate()
  await open().put(APP, 'pending', versionOf('record'), null)
  await open().revert(APP, VersionId, idOf('new'))
  await open().restoreCurrent?.(APP)
  expect(await passwordsOf(open())).toEqual({ pending: 'record', current: 'old', previous: 'new' })
})

/** A killed owner's promotion of "new" is on its way, and another owner has written "taken". */
const takeOverInPromotion = async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  const pending = versionOf('new', { record: {} })
  await open().put(APP, 'pending', pending, null)
  const mark = { SecretId, VersionStage: 'LOCKSTEP_PROMOTED', MoveToVersionId: idOf('new') }
  await aws.send(new UpdateSecretVersionStageCommand(mark))
  await open().put(APP, 'pending', { ...pending, versionId: idOf('taken') }, idOf('new'))
}

test("a late promotion that overtakes the new owner's own is no claim", async () => {
  await takeOverInPromotion()
  intercept('UpdateSecretVersionStage', async (pass, { VersionStage }) => {
    if (VersionStage !== 'AWSCURRENT') return pass()
    server.intercept = null
    await moveCurrent(idOf('old'), idOf('new'))
    return pass()
  })
  await open().promote(APP, idOf('taken'), idOf('old'))
  expect(await passwordsOf(open())).toEqual({ pending: 'new', current: 'new', previous: 'old' })
})

const promoteLate = async () => {
  await takeOverInPromotion()
  await moveCurrent(idOf('old'), idOf('new'))
}

const switchBack = async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await rotate()
  await open().put(APP, 'pending', versionOf('record'), null)
  await open().revert(APP, idOf('old'), idOf('new'))
}

test.each([
  ['a late promotion', promoteLate, 'new'],
  ['a switch back', switchBack, 'old'],
])("another tool's version doesn't undo %s while its record stays", async (_, move, current) => {
  await move()
  await open().restoreCurrent?.(APP)
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-theirs' })
  expect(await passwordsOf(open())).toMatchObject({ current, claim: 'theirs' })
})

test('AWSCURRENT on the old version is a claim, also while the record awaits its removal', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await open().put(APP, 'pending', versionOf('new'), null)
  await open().promote(APP, idOf('new'), idOf('old'))
  await open().settleCurrent?.(APP)
  await moveCurrent(idOf('new'), idOf('old'))
  const expected = { pending: 'new', current: 'new', claim: 'old' }
  expect(await passwordsOf(open())).toMatchObject(expected)
  await otherToolPuts({ ...(await currentJson()), host: 'edited' })
  expect(await passwordsOf(open())).toMatchObject(expected)
})

test('a run that is taken over at its very end moves no more labels', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await open().put(APP, 'pending', versionOf('new'), null)
  await open().promote(APP, idOf('new'), idOf('old'))
  let afterTakeover: unknown
  intercept('UpdateSecretVersionStage', async (pass) => {
    server.intercept = null
    await open().put(APP, 'pending', { ...versionOf('new'), versionId: idOf('taken') }, idOf('new'))
    afterTakeover = await labelsByVersion()
    return pass()
  })
  await open().settleCurrent?.(APP)
  expect(await labelsByVersion()).toEqual(afterTakeover)
})

test("another tool's edit at the end of a rotation doesn't remove the record that has to stay", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await open().put(APP, 'pending', versionOf('new'), null)
  await open().promote(APP, idOf('new'), idOf('old'))
  intercept('UpdateSecretVersionStage', async (pass) => {
    server.intercept = null
    await otherToolPuts({ ...(await currentJson()), host: 'edited' })
    return pass()
  })
  await open().settleCurrent?.(APP)
  expect(await passwordsOf(open())).toMatchObject({ pending: 'new', current: 'new' })
  const edit = await aws.send(new GetSecretValueCommand({ SecretId }))
  await moveCurrent(edit.VersionId, idOf('old'))
  expect(await passwordsOf(open())).toMatchObject({ current: 'new', claim: 'old' })
})

test('a switch back succeeds if a person has moved AWSCURRENT back already', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await rotate()
  await moveCurrent(idOf('new'), idOf('old'))
  expect(await open().revert(APP, idOf('old'), idOf('new'))).toBe(true)
  expect(await passwordsOf(open())).toEqual({ current: 'old', previous: 'new' })
})

test('a secret that contains {} counts as empty', async () => {
  await otherToolPuts({})
  await rotate()
})

test("a rotation has room next to 13 other labels, and doesn't begin with 14", async () => {
  await otherToolPuts(
    { username: 'app' },
    Array.from({ length: 13 }, (_, index) => `L${index}`),
  )
  await rotate()
  await otherToolPuts({ username: 'app' }, ['L14'])
  expect(await messageFrom(open().checkWritable([APP]))).toContain('too many labels')
})

const replicate = (Region: string) =>
  aws.send(new ReplicateSecretToRegionsCommand({ SecretId, AddReplicaRegions: [{ Region }] }))

test('a primary is outdated if its replica was promoted, but not if it was removed', async () => {
  for (const region of ['us-east-1', 'ap-south-1']) await replicate(region)
  await rotate()
  await aws.send(
    new RemoveRegionsFromReplicationCommand({ SecretId, RemoveReplicaRegions: ['ap-south-1'] }),
  )
  await open().checkWritable([APP])
  await server.client('us-east-1').send(new StopReplicationToReplicaCommand({ SecretId }))
  await expect(open().read(APP)).rejects.toMatchObject({ code: 'STORE_OUTDATED' })
})

test.each([
  'PutSecretValue',
  'UpdateSecretVersionStage',
])('a denied %s is found without a write', async (call) => {
  await open().checkPermissions?.([APP])
  expect(await stages()).toEqual([])
  intercept(call, async () => ({ __type: 'AccessDeniedException' }))
  await expect(open().checkPermissions?.([APP])).rejects.toMatchObject({ code: 'STORE_UNWRITABLE' })
})

test.each([
  ['repeats its token', () => 'again', 'the same page token came twice'],
  ["doesn't end", (page: number) => `page-${page}`, 'the list has more than 400 pages'],
])('a list of versions that %s is an error', async (_, tokenOf, message) => {
  let pages = 0
  intercept('ListSecretVersionIds', async () => {
    pages += 1
    return pages > 500 ? {} : { Versions: [], NextToken: tokenOf(pages) }
  })
  const error = await operatorErrorOf(async () => open().checkPermissions?.([APP]))
  expect(error.code).toBe('STORE_UNREADABLE')
  expect(shownParts(error)).toContain(message)
})

test.each([
  'not JSON',
  { username: 'app' },
  { username: 'postgres', password: 'TEST-SECRET-theirs' },
])('the version %j is a claim without a password', async (value) => {
  await open().put(APP, 'current', versionOf('old'), null)
  await otherToolPuts(value)
  expect(await passwordsOf(open())).toEqual({ current: 'old', claim: 'none' })
  await rotate()
  expect(await passwordsOf(open())).toEqual({ current: 'new', previous: 'old' })
})

test.each([
  [{ username: 'postgres', password: 'TEST-SECRET' }, 'STORE_OTHER_USER'],
  ['TEST-SECRET', 'STORE_MALFORMED'],
])("the unrelated secret %j isn't overwritten", async (value, code) => {
  await otherToolPuts(value)
  const error = await operatorErrorOf(() => open().put(APP, 'current', versionOf('old'), null))
  expect([error.code, await stages()]).toEqual([code, ['AWSCURRENT']])
  expect(shownParts(error)).not.toContain('TEST-SECRET')
})

test("another tool's pending password blocks a rotation, but not a read", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-theirs' }, ['AWSPENDING'])
  const refused = { code: 'FOREIGN_PENDING' }
  await expect(open().checkWritable([APP])).rejects.toMatchObject(refused)
  await expect(open().checkPending?.([APP])).rejects.toMatchObject(refused)
  await expect(open().put(APP, 'pending', versionOf('new'), null)).rejects.toMatchObject(refused)
  expect(await passwordsOf(open())).toEqual({ current: 'old' })
})

test("another tool's AWSPENDING on the current version doesn't block a rotation", async () => {
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-old' }, [
    'AWSCURRENT',
    'AWSPENDING',
  ])
  await rotate()
})

test("an AWSPENDING without a value doesn't block a rotation", async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  const { VersionId } = await otherToolPuts('hidden', ['AWSPENDING'])
  intercept('GetSecretValue', async (pass, input) =>
    input['VersionId'] === VersionId ? { __type: 'ResourceNotFoundException' } : pass(),
  )
  await rotate()
})

test('a run that loses the label between its read and its move changes nothing', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  intercept('PutSecretValue', async (pass) => {
    server.intercept = null
    await open().put(APP, 'pending', versionOf('theirs'), null)
    return pass()
  })
  expect(await open().put(APP, 'pending', versionOf('mine'), null)).toBe(false)
  expect(await passwordsOf(open())).toEqual({ pending: 'theirs', current: 'old' })
})

test('a rotation that has ended stays so when another version becomes current', async () => {
  await rotate()
  await open().put(APP, 'current', versionOf('typed'), idOf('new'))
  expect(await passwordsOf(open())).toEqual({ current: 'typed', previous: 'new' })
})

test('with reused reads, a later rotation reads the labels once, and once after each change', async () => {
  await open().put(APP, 'pending', versionOf('old'), null)
  await open().promote(APP, idOf('old'), (await open().read(APP)).current?.versionId ?? null)
  await open().discard(APP, idOf('old'))
  const calls: unknown[] = []
  server.intercept = (call, input, pass) => {
    if (call !== 'GetSecretValue') calls.push(input['VersionStage'] ?? call)
    return pass()
  }
  const store = open({ reusesReads: true, clock: { ...NO_WAITS, now: () => new Date(0) } })
  await rotate(store)
  expect(calls).toEqual([
    ...['DescribeSecret', 'PutSecretValue', 'AWSPENDING', 'DescribeSecret'],
    ...['LOCKSTEP_PROMOTED', 'AWSCURRENT', 'DescribeSecret'],
    ...['LOCKSTEP_CURRENT', 'AWSPENDING', 'DescribeSecret'],
  ])
})

test.each([
  ['a second has passed', 1_000, false],
  ['the clock was set back', -1, false],
  ['the caller says so', 0, true],
])("a reading isn't reused once %s", async (_, laterMs, forgets) => {
  let now = 10_000
  const store = open({ reusesReads: true, clock: { ...NO_WAITS, now: () => new Date(now) } })
  await store.read(APP)
  await open().put(APP, 'pending', versionOf('theirs'), null)
  now += laterMs
  if (forgets) store.forgetReads?.()
  expect((await store.read(APP)).pending?.versionId).toBe(idOf('theirs'))
})

test('a change that starts from an outdated reading loses, and the next read shows why', async () => {
  await open().put(APP, 'pending', versionOf('first'), null)
  const store = open({ reusesReads: true, clock: { ...NO_WAITS, now: () => new Date(0) } })
  await store.read(APP)
  await open().put(APP, 'pending', versionOf('theirs'), idOf('first'))
  expect(await store.put(APP, 'pending', versionOf('mine'), idOf('first'))).toBe(false)
  expect((await store.read(APP)).pending?.versionId).toBe(idOf('theirs'))
})

test('a rotation succeeds if every call arrives twice, as it does after a lost answer', async () => {
  server.intercept = (_call, _input, pass) => pass().then(pass)
  await rotate()
})

test('a rotation succeeds if every write takes a few reads to show, and outdated labels come back', async () => {
  let script: (Answer | null)[] = []
  let labels: Answer = {}
  const requested = new Set<unknown>()
  server.intercept = async (call, input, pass) => {
    if (call === 'GetSecretValue' && requested.size < requested.add(input['VersionId']).size) {
      return { __type: 'ResourceNotFoundException' }
    }
    if (call === 'UpdateSecretVersionStage') {
      script = [labels, labels, null, labels]
    }
    if (call !== 'DescribeSecret') return pass()
    labels = script.shift() ?? (await pass())
    return labels
  }
  await rotate()
})

test('runs that end before they move a label leave one temporary label, which the next run takes', async () => {
  intercept('UpdateSecretVersionStage', async () => ({ __type: 'AccessDeniedException' }))
  for (const name of ['a', 'b', 'c']) {
    expect(await messageFrom(open().put(APP, 'pending', versionOf(name), null))).toContain(
      'AccessDenied',
    )
  }
  expect(await stages()).toEqual(['AWSCURRENT', 'LOCKSTEP_NEW'])
  server.intercept = null
  await rotate()
  expect(await stages()).toEqual(AFTER_ROTATION)
})

test.each([
  ['PutSecretValue', {}, 'STORE_NOT_READ_BACK'],
  ['UpdateSecretVersionStage', {}, 'STORE_NOT_READ_BACK'],
  [
    'PutSecretValue',
    { __type: 'ValidationException', message: 'TEST-SECRET-new' },
    'STORE_UNWRITABLE',
  ],
])('if %s only answers %j, the write fails without showing the password', async (call, answer, code) => {
  intercept(call, async () => answer)
  const error = await operatorErrorOf(() => open().put(APP, 'pending', versionOf('new'), null))
  expect(error.code).toBe(code)
  expect(shownParts(error)).not.toContain('TEST-SECRET')
})

test.each([
  [{ __type: 'ResourceNotFoundException' }, 'create-secret --name'],
  [{ DeletedDate: 1 }, 'restore-secret --secret-id'],
  [{ RotationEnabled: true }, 'cancel-rotate-secret --secret-id'],
])('a secret described with %j is refused with the command that fixes it', async (details, command) => {
  intercept('DescribeSecret', async (pass) => ({ ...(await pass()), ...details }))
  const { next } = await operatorErrorOf(() => open().checkWritable([APP]))
  expect(JSON.stringify(next)).toContain(
    `aws secretsmanager ${command} ${SecretId} --region eu-west-1`,
  )
})

test("the command that creates a missing secret adds a replica in the family's other Regions", async () => {
  intercept('DescribeSecret', async () => ({ __type: 'ResourceNotFoundException' }))
  const clusterRegions = ['eu-west-1', 'us-east-1', 'us-east-1', 'us-west-2']
  const { next } = await operatorErrorOf(() => open({ clusterRegions }).read(APP))
  expect(JSON.stringify(next)).toContain(
    `create-secret --add-replica-regions Region=us-east-1 Region=us-west-2 --name ${SecretId}`,
  )
})

test('a command of the AWS CLI is advised with the profile, so that it reaches the same account', () => {
  const connection = { client: aws, region: 'eu-west-1', profile: 'prod', clock: NO_WAITS }
  expect(
    onSecret(new AwsSecret('hsm', connection).ref, 'Create it', 'create-secret', '--name'),
  ).toMatchObject({
    command: 'aws secretsmanager create-secret --name hsm --region eu-west-1 --profile prod',
  })
})

test("the store's description names the secret's Region and account", async () => {
  const { ARN } = await server
    .client('us-east-1')
    .send(new CreateSecretCommand({ Name: `${SecretId}/app` }))
  const pattern = `arn:aws:secretsmanager:us-east-1:111122223333:secret:${SecretId}/{user}`
  for (const [id, description] of [
    [`${SecretId}/app`, ARN],
    [`${SecretId}/{user}`, pattern],
    [pattern, pattern],
  ]) {
    const store = open({ client: server.client('us-east-1'), region: 'us-east-1' }, id)
    await store.read(APP)
    expect(store.description).toBe(`secretsmanager:${description}`)
  }
})

test('several users without {user}, and {family} without a family, are usage errors', async () => {
  for (const attempt of [
    () => open({ users: [APP, 'CU:other' as UserKey] }),
    () => open({}, 'hsm/{family}'),
  ]) {
    expect(await operatorErrorOf(attempt)).toMatchObject({
      code: 'STORE_MALFORMED_NAME',
      exitCode: 2,
    })
  }
})

test('a label that was to move stays if the guard objects, also when the call is repeated', async () => {
  const { client } = await connectToSecret(
    awsContext(),
    'arn:aws:secretsmanager:eu-west-1:111122223333:secret:any',
  )
  const store = open({ client })
  await store.put(APP, 'pending', versionOf('new'), null)
  let isOwner = true
  store.guardWrites?.(async () => {
    await store.read(APP)
    if (!isOwner) throw new Error('taken over')
  })
  intercept('UpdateSecretVersionStage', async (pass) => {
    if (!isOwner) return pass()
    isOwner = false
    return { __type: 'ThrottlingException' }
  })
  await expect(store.promote(APP, idOf('new'), null)).rejects.toThrow('taken over')
  expect(await currentJson()).not.toHaveProperty('password')
})

const OTHER = 'CU:other' as UserKey

test('a secret that names the second user without a password still says that it is in use', async () => {
  await otherToolPuts({ username: 'other' })
  const { current } = await open({ users: [APP, OTHER], alternate: true }).read(APP)
  expect(current).toMatchObject({ user: OTHER, password: null })
})

test('a switch back keeps the keys that another tool has edited since the switch', async () => {
  const store = open({ users: [APP, OTHER], alternate: true })
  await store.put(APP, 'current', versionOf('old'), null)
  await store.put(APP, 'current', { ...versionOf('new'), user: OTHER, standby: APP }, idOf('old'))
  await otherToolPuts({ ...(await currentJson()), host: 'edited' })
  expect(await store.revert(APP, idOf('old'), idOf('new'))).toBe(true)
  expect(await currentJson()).toMatchObject({
    username: 'app',
    password: 'TEST-SECRET-old',
    host: 'edited',
  })
  expect((await store.read(APP)).previous?.versionId).toBe(idOf('new'))
})

/** Makes AWS fail for one version, as it does for one that is encrypted with a key that is gone. */
const failFor = (versionId: string, __type: string) =>
  intercept('GetSecretValue', async (pass, { VersionId }) =>
    VersionId === versionId ? { __type } : pass(),
  )

test('the kept passwords have a label of their own, and are in no version that applications read', async () => {
  await rotate()
  await open().putState(APP, stateOf('kept'), null)
  expect(await stages()).toEqual([...AFTER_ROTATION, 'LOCKSTEP_STATE'])
  expect(JSON.stringify(await currentJson())).not.toContain('TEST-SECRET-kept')
})

test("a state that is damaged or can't be decrypted is unreadable, but a passing failure is an error", async () => {
  await open().putState(APP, stateOf('kept'), null)
  failFor(idOf('kept'), 'DecryptionFailure')
  expect((await open().readState(APP))?.kept).toBeNull()
  failFor(idOf('kept'), 'AccessDeniedException')
  expect(await messageFrom(open().readState(APP))).toContain('AccessDenied')
  await otherToolPuts({ lockstepState: { kept: [] } }, ['LOCKSTEP_STATE'])
  expect((await open().readState(APP))?.kept).toBeNull()
})

test("an earlier state that can't be read counts as gone", async () => {
  await open().putState(APP, stateOf('first'), null)
  await open().putState(APP, stateOf('second'), idOf('first'))
  failFor(idOf('first'), 'DecryptionFailure')
  expect(await open().findState(APP, idOf('first'))).toBeNull()
})

test('a secret is full until enough of its unlabeled versions are a day old', async () => {
  const hoursAgo = (hours: number) => Math.round(Date.now() / 1000) - hours * 3600
  const [old, young] = [hoursAgo(25), hoursAgo(1)]
  const versions = (count: number, version: object) => Array<object>(count).fill(version)
  const Versions = [
    ...versions(2, { CreatedDate: old, VersionStages: ['KEEP'] }),
    ...versions(5, { CreatedDate: old }),
    ...versions(88, { CreatedDate: young }),
  ]
  intercept('ListSecretVersionIds', async () => ({ Versions }))
  expect(await open().fullUntil?.(APP, 10)).toBeNull()
  expect(await open().fullUntil?.(APP, 11)).toBe(new Date((young + 24 * 3600) * 1000).toISOString())
})

test("a version whose key lockstep doesn't pass counts as another tool's, and its ID isn't printed", async () => {
  const versionId = `$(${'evil'.padEnd(30, 'l')})`
  const lockstep = JSON.stringify({
    user: APP,
    versionId,
    rotationId: null,
    clusters: [],
    createdAt: 'never',
  })
  await rotate()
  const SecretString = JSON.stringify({ username: 'app', password: 'TEST-SECRET-forged', lockstep })
  const forged = {
    SecretId,
    SecretString,
    ClientRequestToken: versionId,
    VersionStages: ['AWSPENDING'],
  }
  await aws.send(new PutSecretValueCommand(forged))
  const error = await operatorErrorOf(() => open().checkWritable([APP]))
  expect(error).toMatchObject({
    code: 'FOREIGN_PENDING',
    next: [{ command: expect.stringMatching(/^aws secretsmanager describe-secret [^$]*$/) }],
  })
})

test("lockstep's own label on another tool's version doesn't block a rotation", async () => {
  await otherToolPuts({ username: 'app' })
  await otherToolPuts({ username: 'app', password: 'TEST-SECRET-theirs' }, ['LOCKSTEP_PROMOTED'])
  await rotate()
})

test("a rotation doesn't begin if other keys or the state leave its versions too little room", async () => {
  const begin = () => open().put(APP, 'pending', versionOf('new'), null)
  await otherToolPuts({ username: 'app', truststore: 'x'.repeat(60_000) })
  expect(await messageFrom(begin())).toContain('the keys of other tools leave no room')

  await otherToolPuts({ username: 'app' })
  await open().putState(APP, { ...stateOf('large'), ending: 'x'.repeat(60_000) }, null)
  expect(await operatorErrorOf(begin)).toMatchObject({
    next: [
      expect.any(String),
      { command: expect.stringContaining('--version-stage LOCKSTEP_STATE') },
    ],
  })
})

test('a version that is nested too deeply to compare counts as one without a password', async () => {
  await open().put(APP, 'current', versionOf('old'), null)
  await otherToolPuts(
    `{"username":"app","password":"TEST-SECRET-deep","deep":${'['.repeat(20_000)}${']'.repeat(20_000)}}`,
  )
  expect(await passwordsOf(open())).toEqual({ current: 'old', claim: 'none' })
})
