import { describe, expect, test } from '@jest/globals'
import { checkFamilies, checkFamily, type FamilyCheck } from '../../src/check/check-family.js'
import type { RegionCheckOptions } from '../../src/check/region-health.js'
import { reasonOf, renderCheck } from '../../src/cli/views/check.js'
import { renderEmf, renderPrometheus } from '../../src/cli/views/check-metrics.js'
import { renderCheckPage } from '../../src/cli/views/check-page.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import { isoTime } from '../../src/core/io/clock.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { Secret } from '../../src/core/text/secret.js'
import { Families } from '../../src/family/context/families.js'
import type { PasswordSource } from '../../src/family/settings/password-source.js'
import type { ClusterSettings } from '../../src/family/settings/settings.js'
import { HsmFailure } from '../../src/hsm/api/hsm-client.js'
import { readStatus } from '../../src/status/status-report.js'
import { commandsIn, expectScreen, stepText, textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import {
  A,
  ADMIN,
  ADMIN_SECRET,
  AP,
  B,
  EU,
  FIRST_PASSWORD,
  INACTIVE,
  type Layout,
  STATE,
  US,
  USER,
} from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

const DAY_MS = 86_400_000
const OTHER_PASSWORD = new Secret('another-password')
const SOURCE = { region: US, hsms: 1 }
const STANDBY = { region: EU, hsms: 1 }
const COLD_CLUSTER: Layout = { clusters: [SOURCE, { region: EU, hsms: 0 }] }
const ONLY_BACKUPS: Layout = { clusters: [SOURCE], backupRegions: [EU] }

describe('logins', () => {
  test.each([
    ['cloudhsm-cli', 3],
    ['cmu', 4],
  ] as const)("a healthy check without keys with %s logs in once on each target, changes nothing, and doesn't read the admin's password", async (utility, targets) => {
    const world = await rotatedWorld({ utility })
    const revision = world.state(EU)?.revision
    const result = await check(world, { keys: false })
    expect(summary(result)).toEqual(['ready'])
    expect(worksByRegion(result)).toEqual([true, true, true])
    expect(world.calls.matching({ name: 'login' })).toHaveLength(targets)
    expect(world.state(EU)?.revision).toBe(revision)
    expect(world.calls.hsmWrites).toEqual([])
    expect(world.calls.matching({ name: 'GetSecretValue', secret: ADMIN_SECRET })).toEqual([])
  })

  test.each([
    ['known', /refused the password of \w+\n {2}\| HSM Error: RET_USER_LOGIN_FAILURE$/],
    ['nonsense', /^the login of \w+ failed on .*\n {2}\| Twas brillig/],
  ] as const)('with %s error texts, a failed login is quoted, and counts all the same', async (errorTexts, expectedText) => {
    const world = await rotatedWorld({ switches: { errorTexts } })
    world.hsms.setPassword(USER, OTHER_PASSWORD, EU)
    expect((await check(world)).findings[0]?.message.toJSON()).toMatch(expectedText)
    expect((await check(world)).findings[0]?.message.headline).toMatch(/^an earlier login/)
    expect(failedLogins(world)).toBe(1)
  })

  test('a refused password is tried again only with --retry, and a success clears the refusal', async () => {
    const world = new World()
    await world.change('repair')
    world.hsms.setPassword(USER, OTHER_PASSWORD, EU)
    await check(world)
    expect(worksByRegion(await check(world))).toEqual([true, false, true])
    expect(failedLogins(world)).toBe(1)
    world.hsms.setPassword(USER, FIRST_PASSWORD, EU)
    await check(world, { retry: true })
    expect(summary(await check(world))).toEqual(['ready'])
  })

  test.each([
    'lock',
    'deleteUser',
  ] as const)("a Region doesn't work after %s on one of its HSMs", async (harm) => {
    const world = await rotatedWorld({ switches: { cliLoginRefusedByOne: 'success' } })
    world.hsms[harm](USER, world.hsms.in(US)[1]?.hsmId)
    expect(worksByRegion(await check(world))).toEqual([false, true, true])
  })

  test('a check makes no login where another run has the lease', async () => {
    const world = await rotatedWorld()
    world.calls.at({ name: 'login' }, 'kill-before')
    await world.startChange('rotate', { skip: skipping(AP) }).stopped()
    world.calls.all.length = 0
    expect(summary(await check(world))).toEqual([
      'unknown',
      `unknown IN_USE ${US}`,
      `unknown IN_USE ${EU}`,
    ])
    expect(new Set(world.calls.matching({ name: 'login' }).map(({ region }) => region))).toEqual(
      new Set([AP]),
    )
  })

  test.each([
    ['that it has yet to reach', EU],
    ['whose after-change it runs', US],
  ])('a run that hangs hides no locked user in a Region %s', async (_, region) => {
    const keys = [{ label: 'signing', owner: USER }]
    const world = await rotatedWorld({ alternate: true, hooks: 'only-after', keys })
    world.calls.at({ name: 'after-change', region: US }, 'suspend')
    await world.startChange('rotate').stopped()
    expect(await check(world)).toMatchObject({ needsAttention: false })
    world.hsms.lock(world.published(region)[0]?.user.name ?? '', region)
    world.calls.all.length = 0
    const result = await check(world)
    expect(summary(result)).toContain(`error LOGIN_REFUSED ${region}`)
    expect(result.regions.find((one) => one.region === region)?.works).toBe(false)
    expect(result.needsAttention).toBe(true)
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })

  test.each<[string, (world: World) => void]>([
    ['has one verified HSM left', (world) => world.hsms.remove(world.hsms.in(B)[0]?.hsmId ?? '')],
    [
      'has two HSMs, which are both new',
      (world) => {
        for (const { hsmId } of world.hsms.in(B)) {
          world.hsms.add(B)
          world.hsms.remove(hsmId)
        }
      },
    ],
  ])('a locked user is found while AWS adds an HSM to a started cluster that %s', async (_, replace) => {
    const world = await rotatedWorld(COLD_CLUSTER)
    await world.run((family) =>
      failOverOne(family, { lost: [US], start: [EU], confirm: world.confirm }),
    )
    replace(world)
    world.hsms.lock(USER, EU)
    world.hsms.add(B, 'CREATE_IN_PROGRESS')
    expect(worksByRegion(await check(world))).toEqual([null, false])
  })

  test("a check makes no login where it couldn't write a refusal", async () => {
    const world = await rotatedWorld()
    world.calls.at({ name: 'PutSecretValue', region: EU }, 'deny', 'always')
    expect(summary(await check(world, { adminLogin: true }))).toEqual([
      'unknown',
      `unknown AWS_DENIED ${EU}`,
    ])
    expect(world.calls.matching({ name: 'login', region: EU })).toEqual([])
  })

  test("a check that a rotation overtakes writes nothing, and couldn't tell", async () => {
    const world = await rotatedWorld({ clusters: [SOURCE] })
    world.calls.at({ name: 'listUsers' }, 'suspend')
    const slow = await world.start((family) => checkFamily(family)).stopped()
    await world.change('rotate')
    const revision = world.state(US)?.revision
    expect(summary(await slow.resume().result())).toEqual(['unknown', `unknown IN_USE ${US}`])
    expect(world.state(US)?.revision).toBe(revision)
  })

  test("without a secret or a rotation, a check can't tell whether a family is ready", async () => {
    expect((await check(new World({ secrets: 'none' }))).state).toBe('unknown')
  })

  test('if every HSM of a cluster is skipped, the step skips none', async () => {
    const world = await rotatedWorld()
    const skip = skipping(...world.hsms.in(EU).map(({ hsmId }) => hsmId))
    const { state, next } = await check(world, { skip })
    expect(state).toBe('unknown')
    expect(commandsIn(next)).toEqual(['lockstep check payments'])
  })

  test('a lock is reported with every HSM that has it', async () => {
    const world = await rotatedWorld({ utility: 'cmu', clusters: [{ region: US, hsms: 2 }] })
    world.hsms.lock(USER, US)
    const [finding] = (await check(world)).findings
    for (const { hsmId } of world.hsms.in(US)) expect(JSON.stringify(finding)).toContain(hsmId)
  })

  test("a Region whose admin is locked or missing works, but isn't ready", async () => {
    const world = await rotatedWorld()
    world.hsms.lock(ADMIN, EU)
    world.hsms.deleteUser(ADMIN, AP)
    const result = await check(world)
    expect(worksByRegion(result)).toEqual([true, true, true])
    expect(result.regions.map(({ state }) => state)).toEqual(['ready', 'not-ready', 'not-ready'])
  })

  test('a quorum is a note', async () => {
    const world = new World({ clusters: [SOURCE, { ...STANDBY, quorum: 2 }] })
    expect(summary(await check(world))).toContain(`note APPROVAL_NEEDED ${EU}`)
  })

  test('a PIN with another password is an error, until a repair has published it', async () => {
    const world = new World()
    const text = { username: USER, password: FIRST_PASSWORD.reveal(), pin: `${USER}:outdated` }
    world.cloud.write(EU, world.secretOf(), JSON.stringify(text))
    expect(summary(await check(world))).toContain(`error SECRET_CHANGED ${EU}`)
    await world.change('repair')
    expect(world.cloud.read(EU, world.secretOf())?.includes('outdated')).toBe(false)
  })

  test("an outdated admin's password is an error with --admin-login, and stays one", async () => {
    const world = await rotatedWorld()
    world.hsms.setPassword(ADMIN, OTHER_PASSWORD, EU)
    expect(summary(await check(world, { adminLogin: true }))).toEqual([
      'not-ready',
      `error ADMIN_REFUSED ${EU}`,
    ])
    expect(summary(await check(world))).toEqual(['not-ready', `error ADMIN_REFUSED ${EU}`])
  })
})

describe('readiness', () => {
  test.each<[string, string, boolean | null, (world: World) => unknown]>([
    [
      "lacks the admin's secret",
      'SECRET_UNUSABLE',
      true,
      (world) => deleteSecret(world, ADMIN_SECRET),
    ],
    [
      "has an empty admin's secret",
      'SECRET_UNUSABLE',
      true,
      (world) => emptySecret(world, ADMIN_SECRET),
    ],
    [
      'has an empty secret',
      'PASSWORD_UNKNOWN',
      null,
      (world) => emptySecret(world, world.secretOf()),
    ],
    [
      'has a secret that AWS rotates',
      'SECRET_UNUSABLE',
      true,
      (world) => world.cloud.send(EU, 'RotateSecret', { SecretId: world.secretOf() }),
    ],
    ['lacks its state', 'SECRET_UNUSABLE', null, (world) => deleteSecret(world, STATE)],
    ['has a damaged state', 'STATE_UNUSABLE', null, (world) => world.cloud.write(EU, STATE, '[]')],
    ['was skipped', 'BEHIND', true, (world) => world.change('rotate', { skip: skipping(EU) })],
    [
      'has an unreachable HSM',
      'HSM_UNREACHABLE',
      null,
      (world) => world.hsms.setReachable(EU, false),
    ],
    [
      'has a joining HSM',
      'CLUSTER_UNUSABLE',
      true,
      (world) => world.hsms.add(B, 'CREATE_IN_PROGRESS'),
    ],
    ['has lost its HSMs', 'CLUSTER_UNUSABLE', null, (world) => world.hsms.remove(EU)],
    [
      'has a secret that CloudFormation overwrote',
      'SECRET_CHANGED',
      false,
      (world) => world.overwriteSecret(EU, OTHER_PASSWORD),
    ],
  ])("a Region that %s isn't ready, and the others are", async (_, code, isWorking, harm) => {
    const world = await rotatedWorld()
    await harm(world)
    const result = await check(world)
    expect(summary(result)).toContain(`error ${code} ${EU}`)
    expect(result.regions.map(({ state }) => state)).toEqual(['ready', 'not-ready', 'ready'])
    expect(worksByRegion(result)).toEqual([true, isWorking, true])
  })

  test("during a pause every Region works, but those that it hasn't reached aren't ready", async () => {
    const world = await rotatedWorld()
    await world.change('rotate', { pauseBefore: EU })
    const result = await check(world)
    expect(summary(result)).toEqual([
      'not-ready',
      `error UNFINISHED_CHANGE ${EU}`,
      `error UNFINISHED_CHANGE ${AP}`,
    ])
    expect(worksByRegion(result)).toEqual([true, true, true])
  })

  test("an admin's secret in another Region is an error, and a prompt is a note", async () => {
    const world = await rotatedWorld({ clusters: [SOURCE, STANDBY] })
    const { ARN } = world.cloud.send(US, 'DescribeSecret', { SecretId: ADMIN_SECRET }) as {
      ARN: string
    }
    setAdminSource(world, { kind: 'secretsmanager', value: ARN })
    expect(summary(await check(world))).toEqual(['not-ready', `error NOT_IN_REGION ${EU}`])
    setAdminSource(world, { kind: 'prompt', value: '' })
    expect((await check(world)).state).toBe('ready')
  })

  test('a note on where a password is kept has a mark only with --verbose, unlike an error', async () => {
    const world = await rotatedWorld({ clusters: [SOURCE, STANDBY] })
    setAdminSource(world, { kind: 'prompt', value: '' })
    const families = [await check(world)]
    expect(screenOf(families)).toMatch(/^The admin's password isn't in Secrets Manager/m)
    expect(screenOf(families)).not.toMatch(/^! The admin's/m)
    expect(screenOf(families, true)).toMatch(/^! The admin's password isn't/m)
    const value = `arn:aws:secretsmanager:${US}:111122223333:secret:admin-abcdef`
    setAdminSource(world, { kind: 'secretsmanager', value })
    expect(screenOf([await check(world)])).toMatch(/^✖ eu-west-1 needs us-east-1/m)
  })

  test("Regions that share the applications' secret work, but aren't ready", async () => {
    const world = new World({ clusters: [SOURCE, STANDBY], secrets: 'replicated' })
    await world.change('repair')
    const result = await check(world)
    expect(summary(result)).toEqual([
      'not-ready',
      `error SECRET_UNUSABLE ${US}`,
      `error SECRET_UNUSABLE ${EU}`,
    ])
    expect(result.regions.map(({ works }) => works)).toEqual([true, true])
  })

  test('a replica outside the family is a note', async () => {
    const world = await rotatedWorld()
    world.cloud.send(US, 'ReplicateSecretToRegions', {
      SecretId: world.secretOf(),
      AddReplicaRegions: [{ Region: 'eu-north-1' }],
    })
    expect(summary(await check(world))).toEqual(['ready', `note NOT_CHECKED ${US}`])
  })

  test('a replica that AWS reports as failed is an error', async () => {
    const world = await rotatedWorld()
    // It fails because that Region has a secret with this name.
    world.cloud.send(US, 'ReplicateSecretToRegions', {
      SecretId: ADMIN_SECRET,
      AddReplicaRegions: [{ Region: EU }],
    })
    await world.time.pass(DAY_MS)
    expect(summary(await check(world))).toEqual(['not-ready', `error SECRET_UNUSABLE ${US}`])
  })

  test.each([
    ['Failed', ['not-ready', `error SECRET_UNUSABLE ${US}`]],
    ['InSync', ['ready']],
  ])('with a replica in another account that is %s, the check says %j', async (status, expected) => {
    const world = await rotatedWorld()
    const send = world.cloud.send.bind(world.cloud)
    const ReplicaSecretARN = `arn:aws:secretsmanager:${US}:444455556666:secret:app-a1b2c3`
    world.cloud.send = (region, action, input) => ({
      ...send(region, action, input),
      ...(region === US &&
        input['SecretId'] === world.secretOf() && {
          CrossAccountReplicas: [{ ReplicaSecretARN, ReplicationStatus: status }],
        }),
    })
    expect(summary(await check(world))).toEqual(expected)
  })

  test('a password is overdue only once a daily job has had its time', async () => {
    const world = await rotatedWorld({ settings: { everyMs: 30 * DAY_MS } })
    await world.time.pass(31 * DAY_MS)
    expect(summary(await check(world))).toEqual(['ready'])
    await world.time.pass(DAY_MS)
    expect(summary(await check(world))).toEqual(['not-ready', 'error OVERDUE'])
  })

  test('a kmsuser that only the source has is a note', async () => {
    const users = [{ type: 'CU' as const, name: 'kmsuser', password: 'password-of-kms' }]
    const world = await rotatedWorld({ clusters: [{ ...SOURCE, users }, STANDBY] })
    expect(summary(await check(world))).toEqual(['ready', 'note USERS_DIFFER'])
  })

  test('a clone in a new Region is an error, but silence there is a note', async () => {
    const world = await rotatedWorld({ clusters: [SOURCE, { ...STANDBY, unlisted: true }] })
    expect(summary(await check(world))).toEqual(['not-ready', 'error CLONE_NOT_LISTED'])
    world.setLost(EU)
    expect(summary(await check(world))).toEqual(['ready', 'note NOT_CHECKED'])
  })

  test('an unlisted clone without HSMs is only a note', async () => {
    const world = await rotatedWorld({
      clusters: [SOURCE, { region: US, hsms: 0, unlisted: true }],
    })
    expect(summary(await check(world))).toEqual(['ready', 'note CLONE_NOT_LISTED'])
  })

  test("a family whose clusters aren't clones isn't ready", async () => {
    const world = await rotatedWorld()
    Object.assign(world.hsms.fleet.clusters[1] ?? {}, { mode: 'NON_FIPS' })
    expect(summary(await check(world))).toEqual(['not-ready', 'error NOT_A_CLONE'])
  })

  test('a check names an origin outside search-regions', async () => {
    const world = await rotatedWorld({
      clusters: [{ ...SOURCE, unlisted: true }, STANDBY],
      settings: { searchRegions: [EU] },
    })
    expect(JSON.parse(JSON.stringify((await check(world)).findings))).toContainEqual(
      expect.objectContaining({ severity: 'note', message: expect.stringContaining(A) }),
    )
  })

  test('a cluster with one HSM is ready, with a note', async () => {
    const { state, findings } = await check(await rotatedWorld())
    expect(state).toBe('ready')
    expect(findings).toMatchObject([EU, AP].map((region) => ({ code: 'ONE_HSM', region })))
  })

  test("after a failed delivery, a check doesn't say that the stopped Region works, nor that it saw the applications' copy", async () => {
    const world = await rotatedWorld({ secrets: 'none', hooks: true, settings: { stages: [[US]] } })
    world.calls.failAfterChange(US)
    await world.change('rotate')
    const result = await check(world)
    expect(result.regions[0]?.condition).toBe('stopped')
    expect(worksByRegion(result)).toEqual([false, true, true])
    expect(result.notChecked[0]).toContain("applications' copy")
  })

  test('if no Region answers, neither a check nor the status suggests a failover', async () => {
    const world = new World()
    for (const region of [US, EU, AP]) world.setLost(region)
    const { state, findings } = await check(world)
    expect(state).toBe('unknown')
    expect(findings.map(({ remedy }) => stepText(remedy)).join()).not.toContain('failover')
    expect(stepText((await world.run(readStatus)).next)).not.toContain('failover')
  })

  test('a skipped Region gets no call', async () => {
    const world = await rotatedWorld()
    expect((await check(world, { skip: skipping(US) })).regions.map(({ state }) => state)).toEqual([
      'unknown',
      'ready',
      'ready',
    ])
    expect(world.calls.matching({ region: US })).toEqual([])
  })

  test('a check finds the Region that lacks a key', async () => {
    const world = await rotatedWorld({ keys: [{ label: 'signing', owner: USER }] })
    expect(summary(await check(world))).toEqual(['ready'])
    world.hsms.in(EU)[0]?.hsm.keys.clear()
    expect(summary(await check(world))).toEqual(['not-ready', `error KEYS_MISSING ${EU}`])
  })

  test.each([
    true,
    false,
  ])("another user's public key counts only if its private half is shared (owners shown: %s)", async (sharedUserSeesUsers) => {
    const world = await rotatedWorld({ switches: { sharedUserSeesUsers } })
    const pair = { owner: 'tenant', isPair: true }
    world.hsms.makeKey(US, 'unrelated', pair)
    for (const region of [US, EU, AP])
      world.hsms.makeKey(region, 'jws', { ...pair, sharedWith: [USER] })
    expect(summary(await check(world))).toEqual(['ready'])
    for (const { hsm } of world.hsms.in(EU))
      for (const [reference, { attributes }] of hsm.keys)
        if (attributes['class'] === 'public-key') hsm.keys.delete(reference)
    expect(summary(await check(world))).toEqual(['not-ready', `error KEYS_MISSING ${EU}`])
  })

  test.each([
    [['hsm2m.medium'], 'hsm1.medium', ['unknown', `unknown NOT_CHECKED ${EU}`]],
    [['hsm1.medium', 'hsm2m.medium'], 'hsm1.medium', ['ready']],
    [['hsm2m.medium'], 'hsm2m.medium', ['ready']],
  ])('beside running clusters of %j, a cold %s is %j', async (runningTypes, hsmType, expected) => {
    const running = runningTypes.map((type, index) => ({
      region: index ? AP : US,
      hsms: 1,
      hsmType: type,
    }))
    const world = await rotatedWorld({ clusters: [...running, { region: EU, hsms: 0, hsmType }] })
    expect(summary(await check(world))).toEqual(expected)
    expect((await world.change('repair')).outcome).toBe('done')
    // Without the source, its type is unknown. A failover tries the cold cluster in any case.
    world.setLost(US)
    expect(summary(await check(world))).not.toContain(`unknown NOT_CHECKED ${EU}`)
    await world.run((family) =>
      failOverOne(family, { lost: [US], start: [EU], confirm: world.confirm }),
    )
    expect(world.acceptsPublished(EU)).toBe(true)
  })

  test('a check finds a pair without its public key, and JSON names every missing key', async () => {
    const world = await rotatedWorld({ keys: [{ label: 'signing', owner: USER, count: 40 }] })
    for (const { hsm } of world.hsms.in(EU))
      for (const [reference, { attributes }] of hsm.keys)
        if (attributes['class'] === 'public-key') hsm.keys.delete(reference)
    const { findings, next } = await check(world)
    expect(JSON.stringify(findings[0]).match(/public-key/g)).toHaveLength(40)
    expect(textOf(findings[0]?.message.details ?? [])).toContain('and 35 more')
    expect(commandsIn(next)).toEqual([`lockstep keys sync payments --from ${US}`])
  })

  test.each([
    ['the inactive user', 'app_standby', 'note'],
    ['the applications', USER, 'error'],
  ])('a check finds a key that is not shared with %s', async (_, owner, severity) => {
    const world = await rotatedWorld({ alternate: true, keys: [{ label: 'signing', owner: USER }] })
    for (const region of [US, EU, AP]) world.hsms.makeKey(region, 'new', { owner })
    const { findings } = await check(world)
    const unshared = findings.filter(({ code }) => code === 'KEYS_MISSING')
    expect(unshared.map((finding) => finding.severity)).toEqual([severity, severity, severity])
  })

  test('a check asks to share a key that is shared on only some HSMs, and not to copy it', async () => {
    const world = await rotatedWorld({ alternate: true, keys: [{ label: 'signing', owner: USER }] })
    world.hsms.shareKeys([], world.hsms.in(US)[1]?.hsmId)
    const result = await check(world)
    expect(summary(result)).toEqual(['not-ready', `error KEYS_MISSING ${US}`])
    expect(result.findings[0]?.message.headline).toContain("can't use 1 key")
  })

  test('a check tells two keys with one label apart, and suggests no command that copies one', async () => {
    const world = await rotatedWorld()
    for (const region of [EU, AP]) world.hsms.makeKey(region, 'signing', { seed: region })
    const result = await check(world, { skip: skipping(US) })
    expect(summary(result)).toEqual([
      'not-ready',
      `error KEYS_MISSING ${EU}`,
      `error KEYS_MISSING ${AP}`,
      'note NOT_CHECKED',
    ])
    expect(stepText(result.next)).not.toContain('keys sync')
  })

  test("--keys with CMU couldn't tell", async () => {
    const { state, notChecked } = await check(await rotatedWorld({ utility: 'cmu' }), {
      keys: true,
    })
    expect(state).toBe('unknown')
    expect(notChecked[0]).toBe('keys')
  })
})

describe('keys', () => {
  const WITH_KEY: Layout = { keys: [{ label: 'card', type: 'aes', owner: USER }] }

  test.each([
    ['an attribute of use', { sign: false }, 'sign=false'],
    ['its label', { label: 'old' }, 'renamed'],
  ])("a family isn't ready if a clone's key differs in %s", async (_, changes, expectedText) => {
    const world = await rotatedWorld(WITH_KEY)
    world.hsms.setAttributes({ sign: true })
    world.hsms.setAttributes(changes, EU)
    const result = await check(world)
    expect(summary(result)).toEqual(['not-ready', `error KEYS_DIFFER ${EU}`])
    expect(String(result.findings[0]?.message)).toContain(expectedText)
    expect(stepText(result.next)).not.toContain('keys sync')
    expect(summary(await check(world, { keys: false }))).toEqual(['ready'])
  })

  test('a copy with another reference is compared with its original', async () => {
    const world = await rotatedWorld(WITH_KEY)
    for (const { hsm } of world.hsms.in(EU))
      hsm.keys = new Map([...hsm.keys.values()].map((key) => ['0x1', { ...key, reference: '0x1' }]))
    world.hsms.setAttributes({ sign: true }, EU)
    expect(summary(await check(world))).toEqual(['not-ready', `error KEYS_DIFFER ${EU}`])
  })

  test('only the cluster whose HSMs disagree on an attribute is blamed for it', async () => {
    const world = await rotatedWorld(WITH_KEY)
    world.hsms.setAttributes({ sign: true })
    world.hsms.setAttributes({ sign: false }, world.hsms.in(US)[1]?.hsmId)
    expect(summary(await check(world))).toEqual(['not-ready', `error KEYS_DIFFER ${US}`])
  })

  test("keys without a check value cause no note, and aren't taken for renamed", async () => {
    const world = await rotatedWorld(WITH_KEY)
    world.hsms.setAttributes({ 'check-value': '' })
    expect(summary(await check(world))).toEqual(['ready'])
    world.hsms.setAttributes({ label: 'other' }, EU)
    expect(summary(await check(world))).toContain(`error KEYS_MISSING ${EU}`)
  })

  test('a share outside the family that only one cluster has is a note', async () => {
    const world = await rotatedWorld(WITH_KEY)
    world.hsms.shareKeys(['outsider'], EU)
    expect(summary(await check(world))).toEqual(['ready', `note KEYS_DIFFER ${EU}`])
  })

  test.each<[string, Layout]>([
    ['with CMU', { utility: 'cmu' }],
    ['without a crypto user', { settings: { users: [{ type: 'CO', name: 'officer' }] } }],
  ])('a family %s is ready without a listing, and has no metric for keys', async (_, layout) => {
    const world = new World(layout)
    for (const { hsm } of world.hsms.all) {
      const user = hsm.findByName(USER)
      if (user) hsm.put({ ...user, id: hsm.nextId(), type: 'CO', name: 'officer' })
    }
    await world.change('rotate')
    const result = await check(world)
    expect(result.state).toBe('ready')
    expect(alarmsOf(result)).toEqual({ NeedsAttention: 0, KeysDiffer: undefined })
  })

  test("a new key has its own metric, and doesn't hide later trouble", async () => {
    const world = await rotatedWorld()
    expect(alarmsOf(await check(world))).toEqual({ NeedsAttention: 0, KeysDiffer: 0 })
    world.hsms.makeKey(EU, 'new')
    expect(alarmsOf(await check(world))).toEqual({ NeedsAttention: 0, KeysDiffer: 1 })
    deleteSecret(world, ADMIN_SECRET)
    const result = await check(world)
    expect(alarmsOf(result)).toEqual({ NeedsAttention: 1, KeysDiffer: 1 })
    expect(reasonOf(result)).toContain(ADMIN_SECRET)
  })

  test('keys that change too fast to be listed set only the metric for keys', async () => {
    const world = await rotatedWorld()
    world.calls.at({ name: 'listKeys', region: EU }, () => {
      throw new HsmFailure('busy', [], { region: EU, clusterId: B, hsmIds: [] })
    })
    const result = await check(world)
    expect(result.state).toBe('unknown')
    expect(alarmsOf(result)).toEqual({ NeedsAttention: 0, KeysDiffer: 1 })
  })

  test('a Region whose alternating user sees no key needs attention', async () => {
    const world = await rotatedWorld({ ...WITH_KEY, alternate: true })
    world.hsms.shareKeys([], EU)
    expect(alarmsOf(await check(world))).toEqual({ NeedsAttention: 1, KeysDiffer: 1 })
  })

  test('a check stops listing when a rotation begins, and both end without an alarm', async () => {
    const world = await rotatedWorld({
      users: [USER, 'b', 'c', 'd'],
      settings: { waitForLogoutMs: 15_000 },
    })
    world.calls.latencyMs = ({ name }) => (name === 'listKeys' ? 10_000 : 50)
    const checking = world.start((family) => checkFamily(family))
    await world.time.pass(5_000)
    expect((await world.change('rotate')).outcome).toBe('done')
    const result = await checking.result()
    expect(result.state).toBe('unknown')
    expect(alarmsOf(result)).toEqual({ NeedsAttention: 0, KeysDiffer: undefined })
    expect(world.calls.matching({ name: 'listKeys', region: US })).toHaveLength(1)
    expect(failedLogins(world)).toBe(0)
  })

  /** Returns the metrics `NeedsAttention` and `KeysDiffer`. */
  function alarmsOf(result: FamilyCheck): Record<string, unknown> {
    const [line = ''] = renderEmf({ checkedAt: isoTime(0), families: [result] }).split('\n')
    const { NeedsAttention, KeysDiffer } = JSON.parse(line)
    return { NeedsAttention, KeysDiffer }
  }
})

test("the metrics have a failover's age, and say that lost and cold Regions aren't in service", async () => {
  const world = await rotatedWorld({ clusters: [SOURCE, STANDBY, { region: AP, hsms: 0 }] })
  await world.run((family) => failOverOne(family, { lost: [US], confirm: async () => true }))
  const result = await check(world)
  const checkedAt = isoTime(Date.parse(result.outage?.at ?? '') + DAY_MS)
  const lines = renderEmf({ checkedAt, families: [result] })
    .trimEnd()
    .split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { FailedOver: 1, FailoverAge: 86_400 },
    { Region: US, RegionInService: 0 },
    { Region: EU, RegionInService: 1 },
    { Region: AP, RegionInService: 0 },
  ])
})

describe('the inactive alternating user', () => {
  const LAYOUT: Layout = {
    alternate: true,
    keys: [{ label: 'card', owner: USER, sharedWith: [INACTIVE] }],
  }

  test.each([
    undefined,
    false,
  ])('its refusal costs one login, and leads to a rotation (keys: %s)', async (keys) => {
    const world = await rotatedWorld(LAYOUT)
    await world.change('rotate')
    world.hsms.setPassword(INACTIVE, OTHER_PASSWORD, EU)
    await check(world, { keys })
    const result = await check(world, { keys })
    expect(summary(result)).toEqual(['not-ready', `error LOGIN_REFUSED ${EU}`])
    expect(worksByRegion(result)).toEqual([true, true, true])
    expect(failedLogins(world)).toBe(1)
    expect(commandsIn(result.next)).toEqual(['lockstep rotate start payments'])
    await world.change('rotate')
    expect(summary(await check(world))).toEqual(['ready'])
  })

  test("a repair comes first if the applications' user is refused too", async () => {
    const world = await rotatedWorld(LAYOUT)
    await world.change('rotate')
    world.hsms.setPassword(INACTIVE, OTHER_PASSWORD, EU)
    world.hsms.setPassword(USER, OTHER_PASSWORD, AP)
    expect(commandsIn((await check(world)).next)[0]).toBe('lockstep repair payments')
  })

  test('it is only a note that it has no password yet', async () => {
    const world = new World({ ...LAYOUT, clusters: [SOURCE] })
    await world.change('repair')
    expect(summary(await check(world))).toEqual(['ready', `note NOT_CHECKED ${US}`])
  })
})

describe.each([
  ['a cold cluster', COLD_CLUSTER],
  ['a Region with only backups', ONLY_BACKUPS],
])('%s', (_, layout) => {
  test('a cold Region is ready with a backup, even an old one', async () => {
    const world = await rotatedWorld(layout)
    await world.time.pass(100 * DAY_MS)
    expect(summary(await check(world))).toEqual(['ready', `note OLD_BACKUP ${EU}`])
  })

  test.each([
    ['pending deletion', { state: 'PENDING_DELETION' as const }],
    [
      'of another cluster',
      { backupId: 'backup-zzzzzzzzzzz', clusterId: 'cluster-zzzzzzzzzzz', copy: null },
    ],
  ])("a cold Region whose backups are %s isn't ready", async (_, change) => {
    const world = await rotatedWorld(layout)
    world.hsms.allBackups = world.hsms.allBackups.map((backup) => ({ ...backup, ...change }))
    expect(summary(await check(world))).toEqual(['not-ready', `error NO_BACKUP ${EU}`])
  })

  test("a cold Region needs the admin's secret, and the password in its own state", async () => {
    const world = await rotatedWorld(layout)
    deleteSecret(world, ADMIN_SECRET)
    emptySecret(world, STATE)
    expect(summary(await check(world))).toEqual([
      'not-ready',
      `error BEHIND ${EU}`,
      `error SECRET_UNUSABLE ${EU}`,
    ])
  })

  test("only --admin-login reads a cold Region's secret of the admin", async () => {
    const world = await rotatedWorld(layout)
    expect(summary(await check(world, { adminLogin: true }))).toEqual(['ready'])
    world.calls.at({ name: 'GetSecretValue', region: EU, secret: ADMIN_SECRET }, 'deny', 'always')
    expect(summary(await check(world))).toEqual(['ready'])
    expect(summary(await check(world, { adminLogin: true }))).toEqual([
      'unknown',
      `unknown AWS_DENIED ${EU}`,
    ])
  })

  test("a family isn't ready if only a cold Region was checked", async () => {
    expect((await check(await rotatedWorld(layout), { skip: skipping(US) })).state).toBe('unknown')
  })
})

describe('several families', () => {
  test("one family's mistake doesn't stop the check of the others", async () => {
    const world = await rotatedWorld()
    const mistake = new LockstepError('SETTINGS_INVALID', 'lockstep.yaml:9: unknown key "usres"')
    const families = await world.run(async (family) => {
      const open = async (name: string) => (name === 'billing' ? Promise.reject(mistake) : family)
      return checkFamilies(await Families.open(['billing', 'payments'], open))
    })
    expect(families.map(summary)).toEqual([['unknown', 'unknown SETTINGS_INVALID'], ['ready']])
    expectScreen(
      'check-families.txt',
      renderCheck({ checkedAt: isoTime(world.time.now()), families }),
    )
  })

  test('families that share a refused admin cost one failed login, even with --retry', async () => {
    const world = await rotatedWorld({ clusters: [SOURCE] })
    world.hsms.setPassword(ADMIN, OTHER_PASSWORD)
    await world.run(async (family) => {
      const families = await Families.open(['a', 'b', 'c'], async () => family)
      return checkFamilies(families, { adminLogin: true, retry: true })
    })
    expect(failedLogins(world)).toBe(1)
  })
})

test('in an outage, the screen and the page show which Regions work, and the page who checked', async () => {
  const world = await rotatedWorld({ settings: { everyMs: 90 * DAY_MS } })
  world.setLost(US)
  world.hsms.lock(USER, AP)
  const report = {
    checkedAt: isoTime(world.time.now()),
    families: [await world.run((family) => checkFamily(family, { identifiesCaller: true }))],
  }
  expectScreen('check.txt', renderCheck(report))
  expectScreen(
    'check.html',
    renderCheckPage(report, NO_GLOBAL_FLAGS).replace(/^.*<body>\n|lockstep [\d.]+/gs, ''),
  )
})

test("the metrics report an overdue password, and nothing about a lost Region's logins", async () => {
  const world = await rotatedWorld({ settings: { everyMs: 90 * DAY_MS } })
  await world.time.pass(100 * DAY_MS)
  world.setLost(US)
  const report = { checkedAt: isoTime(world.time.now()), families: [await check(world)] }
  expectScreen('check.prom', renderPrometheus(report))
  expectScreen('check-emf.txt', renderEmf(report))
})

describe('what needs attention', () => {
  test.each<Layout>([
    { hooks: true },
    { alternate: true, hooks: 'only-after', keys: [{ label: 'signing', owner: USER }] },
  ])('nothing does during a healthy rotation of %j, or at its planned pause', async (layout) => {
    const world = new World({ ...layout, settings: { bakeTimeMs: 3_600_000 } })
    await world.change('repair')
    const rotation = world.startChange('rotate', { pauseBefore: EU })
    await world.time.pass(1_800_000)
    const whileBaking = await check(world)
    expect((await rotation.result()).error?.code).toBe('PAUSE_REQUESTED')
    const whilePaused = await check(world)
    for (const { state, needsAttention } of [whileBaking, whilePaused])
      expect({ state, needsAttention }).toEqual({ state: 'not-ready', needsAttention: false })
  })

  test('a killed run does once its lease has ended, and its stopped Region shows at once', async () => {
    const world = await rotatedWorld({ hooks: true })
    world.calls.at({ name: 'setPassword' }, 'kill-before')
    await world.startChange('rotate').stopped()
    const { needsAttention, regions } = await check(world)
    expect(needsAttention).toBe(false)
    expect(regions.map(({ stopped }) => stopped)).toEqual([true, false, false])
    await world.time.pass(3_600_000)
    expect((await check(world)).needsAttention).toBe(true)
  })

  test('a Region that refuses its password does, also during a planned pause', async () => {
    const world = await rotatedWorld()
    await world.change('rotate', { pauseBefore: EU })
    world.hsms.setPassword(USER, OTHER_PASSWORD, EU)
    expect((await check(world)).needsAttention).toBe(true)
  })
})

test("a ready check says in a plain line whose keys it hasn't compared", async () => {
  const withCli = await check(await rotatedWorld())
  const world = await rotatedWorld({ utility: 'cmu' })
  const withCmu = { ...(await check(world)), family: 'legacy' }
  expect(screenOf([withCmu])).toMatch(/^Keys weren't compared/m)
  expect(screenOf([withCli, withCmu])).toMatch(/^legacy: Keys weren't compared/m)
  expect(screenOf([withCli])).not.toContain('compared')
  world.hsms.lock(USER, EU)
  expect(screenOf([await check(world)])).not.toContain('compared')
})

function screenOf(families: FamilyCheck[], verbose = false): string {
  return textOf(renderCheck({ checkedAt: '', families }, verbose))
}

function check(world: World, options?: RegionCheckOptions): Promise<FamilyCheck> {
  return world.run((family) => checkFamily(family, options))
}

/**
 * Returns the family's state, and then each finding as `severity CODE region`. Most test clusters
 * have one HSM, so that note is left out.
 */
function summary({ state, findings }: FamilyCheck): string[] {
  return [
    state,
    ...findings
      .filter(({ code }) => code !== 'ONE_HSM' && code !== 'ONE_REGION')
      .map(({ severity, code, region }) => [severity, code, region].join(' ').trim()),
  ]
}

function worksByRegion({ regions }: FamilyCheck): (boolean | null)[] {
  return regions.map((region) => region.works)
}

function failedLogins(world: World): number {
  return world.calls.matching({ name: 'login' }).filter(({ outcome }) => outcome !== 'done').length
}

function deleteSecret(world: World, SecretId: string): void {
  world.cloud.send(EU, 'DeleteSecret', { SecretId, ForceDeleteWithoutRecovery: true })
}

function emptySecret(world: World, Name: string): void {
  deleteSecret(world, Name)
  world.cloud.send(EU, 'CreateSecret', { Name })
}

function setAdminSource(world: World, adminPassword: PasswordSource): void {
  const members = world.settings.members.map((member) => ({ ...member, adminPassword }))
  world.settings = {
    ...world.settings,
    members: members as [ClusterSettings, ...ClusterSettings[]],
  }
}
