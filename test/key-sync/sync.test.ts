import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderResults } from '../../src/cli/views/command-result.js'
import { KEYS_VIEW, renderKeyPlan } from '../../src/cli/views/keys.js'
import type { Skip } from '../../src/core/model/skip.js'
import { Secret } from '../../src/core/text/secret.js'
import type { Finding } from '../../src/family/results/findings.js'
import { type KeySyncRequest, syncKeys } from '../../src/key-sync/sync-keys.js'
import type { KeySyncResult } from '../../src/key-sync/sync-result.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, expectScreen, stepText, textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { callNumbers, TWO_REGIONS } from '../world/each-call.js'
import {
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
import { manyFamilies } from '../world/many-families.js'
import { asFamilies, failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

const LABELS = ['aes', 'pair', 'pair']

function startSync(
  world: World,
  { skip, ...request }: Partial<KeySyncRequest> & { skip?: Skip } = {},
) {
  const defaults = { from: [], to: [], dryRun: false, confirm: async () => true }
  return world.start(async (family) => {
    const [result] = await syncKeys(await asFamilies(family, skip), { ...defaults, ...request })
    return result as KeySyncResult
  })
}

function sync(...args: Parameters<typeof startSync>): Promise<KeySyncResult> {
  return startSync(...args).result()
}

/** Returns a rotated world in which only one Region has the keys of `LABELS`. */
async function withNewKeys(region = US, layout?: Layout): Promise<World> {
  const world = await rotatedWorld(layout)
  world.hsms.makeKey(region, 'aes')
  world.hsms.makeKey(region, 'pair', { isPair: true })
  return world
}

function labelsByRegion(world: World): string[][] {
  return [US, EU, AP].map((region) => world.hsms.labelsIn(region))
}

function keyErrors(findings: readonly Finding[]): string[] {
  return findings
    .filter(({ severity }) => severity === 'error')
    .map(({ message }) => String(message))
}

function deletePrivateKeys({ hsms }: World): void {
  for (const { hsm } of hsms.all)
    for (const { reference, attributes } of hsm.keys.values())
      if (attributes['class'] === 'private-key') hsm.keys.delete(reference)
}

function isSync(command: string): boolean {
  return command.includes('keys sync')
}

describe('keys sync', () => {
  test('copies secret keys and both halves of a pair, with neither an admin nor a lease', async () => {
    const world = await withNewKeys()
    const revision = world.state(EU)?.revision
    expect((await sync(world)).outcome).toBe('done')
    expect(labelsByRegion(world)).toEqual([LABELS, LABELS, LABELS])
    expect(world.calls.matching({ secret: ADMIN_SECRET })).toEqual([])
    expect(world.state(EU)?.revision).toBe(revision)
  })

  test('leaves out the keys of --except, and with --yes copies none if that names no key', async () => {
    const world = await withNewKeys()
    expect((await errorOf(sync(world, { except: ['piar'], yes: true }))).code).toBe('USAGE')
    expect((await sync(world, { except: ['pair'] })).outcome).toBe('partial')
    expect(labelsByRegion(world)).toEqual([LABELS, ['aes'], ['aes']])
  })

  test.each([
    [[EU], [EU, US], `${US} has every key of ${EU}`],
    [[US], [], `${EU} and ${AP} have every key of ${US}`],
    [[US, EU], [US], `${US} has every key of ${EU}`],
    [[US, EU], [US, EU], `${US} and ${EU} have the same keys`],
    [[US], [US], `The keys within ${US} are in sync. No other Region was compared.`],
  ])('with nothing to copy from %j to %j, says: %s', async (from, to, text) => {
    const world = await withNewKeys(US, { alternate: true })
    await sync(world)
    const result = await sync(world, { from, to })
    expect(KEYS_VIEW.verdict([result], 1)).toEqual({ tone: 'ok', text })
  })

  test.each<[Layout, string]>([
    [
      {
        clusters: [
          { region: US, hsms: 2 },
          { region: EU, hsms: 0 },
        ],
      },
      'gets its keys from its backup',
    ],
    [{ utility: 'cmu' }, "CMU can't"],
  ])("says why it can't compare the keys of %j", async (layout, reason) => {
    expect((await errorOf(sync(await rotatedWorld(layout)))).message).toContain(reason)
  })

  test('copies only from --from, and only to --to', async () => {
    const world = await withNewKeys(EU)
    world.hsms.makeKey(AP, 'other')
    await sync(world, { from: [EU], to: [US] })
    expect(labelsByRegion(world)).toEqual([LABELS, LABELS, ['other']])
  })

  test.each([
    ['planned', { dryRun: true }],
    ['declined', { confirm: async () => false }],
  ])('copies nothing if it is only %s', async (outcome, request) => {
    const world = await withNewKeys()
    expect(await sync(world, request)).toMatchObject({
      outcome,
      changed: false,
    })
    expect(labelsByRegion(world)).toEqual([LABELS, [], []])
  })

  test('is finished by running it again, wherever it was killed', async () => {
    const uninterruptedWorld = await withNewKeys(EU)
    await sync(uninterruptedWorld, { from: [EU] })
    for (const nth of callNumbers(uninterruptedWorld)) {
      const world = await withNewKeys(EU)
      world.calls.at({}, 'kill-after', nth)
      await startSync(world, { from: [EU] }).stopped()
      expect((await sync(world, { from: [EU] })).outcome).toBe('done')
      expect(labelsByRegion(world)).toEqual([LABELS, LABELS, LABELS])
    }
  })

  test("a key that reaches only some HSMs has failed, doesn't stop the others, and is completed later", async () => {
    const world = await withNewKeys(EU)
    world.calls.at({ name: 'replicateKey', region: US }, 'partial')
    const { outcome, keys } = await sync(world, { from: [EU], to: [US] })
    expect(outcome).toBe('partial')
    expect(keys.map(({ result }) => result)).toEqual(['failed', 'copied', 'copied'])
    await sync(world, { from: [EU], to: [US] })
    expect(world.hsms.labelsIn(US)).toEqual(LABELS)
  })

  test.each<[string, (world: World) => unknown]>([
    ['on no HSM', ({ hsms }) => hsms.in(US).map(({ hsm }) => hsm.keys.clear())],
    ['on only one HSM', ({ hsms }) => hsms.in(US)[1]?.hsm.keys.clear()],
    ['without its other user', ({ hsms }) => hsms.shareKeys([], US)],
  ])('a key that the utility calls copied has failed if a listing shows it %s', async (_, spoil) => {
    const world = await rotatedWorld({ users: [USER, 'partner'] })
    world.hsms.makeKey(EU, 'aes', { sharedWith: ['partner'] })
    world.calls.onArrived = ({ name }) => name === 'replicateKey' && spoil(world)
    expect(await sync(world, { from: [EU], to: [US] })).toMatchObject({
      outcome: 'partial',
      keys: [{ result: 'failed' }],
    })
  })

  test("a failure counts even if the listing leaves out the HSM that lacks the key's owner", async () => {
    const world = await withNewKeys(US, {
      clusters: [US, EU].map((region) => ({ region, hsms: 2 })),
      switches: { cliLoginRefusedByOne: 'success' },
    })
    world.hsms.deleteUser(USER, world.hsms.in(EU)[1]?.hsmId)
    const { outcome, next } = await sync(world)
    expect(outcome).toBe('partial')
    expect(stepText(next)).toEqual(expect.stringContaining('users list'))
  })

  test("a cluster that drops its connection doesn't stop the other", async () => {
    const world = await withNewKeys()
    world.calls.at({ name: 'replicateKey', region: EU }, 'drop-before')
    expect(await sync(world)).toMatchObject({
      outcome: 'partial',
      error: { code: 'HSM_UNREACHABLE' },
    })
    expect(labelsByRegion(world)).toEqual([LABELS, [], LABELS])
  })

  test('holds back a key whose label or reference belongs to another key there', async () => {
    const world = await withNewKeys()
    world.hsms.makeKey(EU, 'aes', { seed: 'another value' })
    world.hsms.makeKey(AP, 'same reference', { seed: 'aes' })
    world.hsms.setAttributes({ 'check-value': '0x123456' }, AP)
    let plans: readonly KeySyncResult[] = []
    const result = await sync(world, {
      async confirm(shown) {
        plans = shown
        return true
      },
    })
    expect(result.outcome).toBe('partial')
    expect(labelsByRegion(world)).toEqual([LABELS, LABELS, ['pair', 'pair', 'same reference']])
    expectScreen('keys-sync.txt', [
      ...renderKeyPlan(plans),
      '',
      ...renderResults([result], KEYS_VIEW),
    ])
  })

  test.each([
    ['label', { isPair: true, seed: 'former' }, 'pair'],
    ['reference', { isPair: true, seed: 'pair' }, 'other'],
  ])('holds back both halves of a pair if the %s of one is taken', async (_, options, label) => {
    const world = await rotatedWorld(TWO_REGIONS)
    world.hsms.makeKey(EU, label, options)
    world.hsms.setAttributes({ 'check-value': '0x123456' })
    deletePrivateKeys(world)
    world.hsms.makeKey(US, 'pair', { isPair: true })
    expect((await sync(world)).outcome).toBe('partial')
    expect(world.hsms.labelsIn(EU)).toEqual([label])
  })

  test('with --yes, holds back both halves of a pair if the label of one would be there twice', async () => {
    const world = await rotatedWorld(TWO_REGIONS)
    for (const region of [US, EU])
      world.hsms.makeKey(region, 'pair', { isPair: true, seed: 'former' })
    deletePrivateKeys(world)
    world.hsms.makeKey(US, 'pair', { isPair: true })
    expect((await sync(world, { yes: true })).outcome).toBe('partial')
    expect(world.hsms.labelsIn(EU)).toEqual(['pair'])
  })

  test.each([
    [[EU]],
    [[US, EU]],
  ])("copies a private key although another user's public key in %s has its pair's label", async (regions) => {
    const settings = { users: [{ type: 'CU', name: USER }] } as const
    const world = await rotatedWorld({ ...TWO_REGIONS, users: [USER, 'outsider'], settings })
    for (const region of regions)
      world.hsms.makeKey(region, 'pair', { isPair: true, seed: 'other', owner: 'outsider' })
    world.hsms.makeKey(US, 'pair', { isPair: true })
    await sync(world, { yes: true })
    expect(world.hsms.hasKey(USER, EU)).toBe(true)
  })

  test("copies a second key with a label only for a person, who sees the key's users", async () => {
    const world = await rotatedWorld({
      users: [USER, 'outsider'],
      settings: { users: [{ type: 'CU', name: USER }] },
      keys: [{ label: 'card', type: 'aes', owner: USER }],
    })
    world.hsms.makeKey(EU, 'card', { seed: 'twin', sharedWith: ['outsider'] })
    world.hsms.makeKey(EU, 'other')
    expect((await sync(world, { from: [EU], yes: true })).outcome).toBe('partial')
    expect(world.hsms.labelsIn(US)).toEqual(['card', 'other'])

    const plan = await sync(world, { from: [EU], dryRun: true })
    expect(textOf(renderKeyPlan([plan]))).toMatch(/wouldn't be unique.*\n.*\n *card .* outsider/)
    expect((await sync(world, { from: [EU] })).outcome).toBe('done')
    expect(world.hsms.labelsIn(US)).toEqual(['card', 'card', 'other'])
  })

  test('holds back a key whose label was unique only while a person read the plan', async () => {
    const world = await rotatedWorld()
    world.hsms.makeKey(US, 'card')
    async function confirm(): Promise<boolean> {
      for (const region of [US, EU]) world.hsms.makeKey(region, 'card', { seed: 'twin' })
      return true
    }
    await sync(world, { confirm })
    expect(world.hsms.labelsIn(EU)).toEqual(['card'])
  })

  test('names a renamed key, and copies neither it nor the key that has taken its label', async () => {
    const world = await rotatedWorld({ keys: [{ label: 'card', type: 'aes', owner: USER }] })
    world.hsms.setAttributes({ label: 'old' }, US)
    world.hsms.makeKey(US, 'card', { seed: 'successor' })
    const { outcome, findings } = await sync(world)
    expect(outcome).toBe('partial')
    expect(world.calls.matching({ name: 'replicateKey' })).toEqual([])
    expect(findings.map(({ code }) => code)).toContain('KEYS_DIFFER')
  })

  test("doesn't bring two Regions' different keys with one label together in a third", async () => {
    const world = await rotatedWorld()
    for (const region of [US, EU]) world.hsms.makeKey(region, 'aes', { seed: region })
    expect((await sync(world, { from: [US, EU] })).outcome).toBe('partial')
    expect(labelsByRegion(world)).toEqual([['aes'], ['aes'], ['aes']])
  })

  test.each<[string, Layout, (world: World) => void]>([
    ['a key that only a destination has', {}, ({ hsms }) => hsms.makeKey(EU, 'other')],
    [
      "a destination's key of an owner outside the family",
      { users: [USER, 'stranger'], settings: { users: [{ type: 'CU', name: USER }] } },
      ({ hsms }) => hsms.makeKey(EU, 'other', { owner: 'stranger', sharedWith: [USER] }),
    ],
  ])("isn't done if it leaves %s, and names it as check does", async (_, layout, prepare) => {
    const world = await withNewKeys(US, layout)
    // A first check would also doubt the key.
    await world.run(checkFamily)
    prepare(world)
    const synced = await sync(world)
    const checked = await world.run((family) => checkFamily(family, { keys: true }))
    expect(synced.outcome).toBe('partial')
    expect(checked.state).toBe('not-ready')
    expect(keyErrors(synced.findings)).toEqual(keyErrors(checked.findings))
    expect(commandsIn(synced.next).filter(isSync)).toEqual(commandsIn(checked.next).filter(isSync))
  })

  test("isn't done while the applications' alternating user sees no key", async () => {
    const { outcome, findings } = await sync(await rotatedWorld({ alternate: true, keys: [] }))
    expect(outcome).toBe('partial')
    expect(findings[0]?.message.headline).toEqual(expect.stringContaining('sees no key'))
  })

  test('logs in as each alternating user for its own keys', async () => {
    const world = await withNewKeys(US, {
      alternate: true,
      switches: { sharedUserSeesUsers: false },
    })
    world.hsms.makeKey(US, 'of standby', { owner: INACTIVE })
    expect((await sync(world)).outcome).toBe('done')
    expect(world.hsms.labelsIn(EU)).toEqual(['aes', 'of standby', 'pair', 'pair'])
  })

  test("shares the inactive user's keys with the applications' user, also after it was killed in between", async () => {
    const world = await withNewKeys(EU, { alternate: true })
    world.calls.at({ name: 'shareKey' }, 'kill-before')
    await startSync(world, { from: [EU] }).stopped()
    expect((await sync(world, { from: [EU] })).outcome).toBe('done')
    const shares = world.hsms.all.map(({ hsm }) =>
      [...hsm.keys.values()].flatMap((key) => key.sharedWith),
    )
    expect(shares).toEqual(world.hsms.all.map(() => [INACTIVE, INACTIVE]))
  })

  test("a share fails while a login hides that one HSM refuses the key's owner, and succeeds once that is mended", async () => {
    const world = await withNewKeys(EU, {
      alternate: true,
      clusters: [US, EU].map((region) => ({ region, hsms: 2 })),
      switches: { cliLoginRefusedByOne: 'success' },
    })
    const hsmId = world.hsms.in(EU)[1]?.hsmId
    world.hsms.setPassword(USER, new Secret('chosen-by-hand'), hsmId)
    expect((await sync(world, { from: [EU] })).outcome).toBe('partial')
    world.hsms.setPassword(USER, FIRST_PASSWORD, hsmId)
    expect((await sync(world, { from: [EU] })).outcome).toBe('done')
    const shares = world.hsms
      .in(EU)
      .map(({ hsm }) => [...hsm.keys.values()].flatMap((key) => key.sharedWith))
    expect(shares).toEqual([
      [INACTIVE, INACTIVE],
      [INACTIVE, INACTIVE],
    ])
  })

  test("a copy that can't be shared isn't done", async () => {
    const world = await withNewKeys(EU, { alternate: true })
    world.calls.at({ name: 'shareKey', region: US }, 'deny')
    const { outcome, keys } = await sync(world, { from: [EU], to: [US] })
    const results = keys.map(({ result }) => result)
    expect(outcome).toBe('partial')
    expect(results).toEqual(['copied', 'copied', 'copied', 'failed', 'shared'])
  })

  test("names an owner whose password it lacks, and copies the others' keys", async () => {
    const settings = { users: [{ type: 'CU', name: USER }] } as const
    const world = await withNewKeys(US, { users: [USER, 'stranger'], settings })
    world.hsms.makeKey(US, 'shared', { owner: 'stranger' })
    world.hsms.shareKeys([USER], US)
    const { outcome, keys } = await sync(world, { to: [EU] })
    expect(outcome).toBe('partial')
    expect(world.hsms.labelsIn(EU)).toEqual(LABELS)
    expect(keys.find(({ result }) => result === 'held-back')?.reason).toContain('stranger')
  })

  test("before the first rotation, it takes the secret's password, and without one it isn't done", async () => {
    const outcomes = []
    for (const secrets of ['regional', 'none'] as const)
      outcomes.push((await sync(new World({ secrets }))).outcome)
    expect(outcomes).toEqual(['done', 'partial'])
  })

  test('tries a refused password only once, and names the repair', async () => {
    const world = await withNewKeys()
    world.hsms.setPassword(USER, new Secret('another-password'), EU)
    await sync(world)
    const { error, next } = await sync(world)
    expect(error?.code).toBe('LOGIN_REFUSED')
    expect(commandsIn(next)[0]).toBe('lockstep repair payments')
    expect(world.calls.matching({ outcome: 'login-refused' })).toHaveLength(1)
  })

  test('uses the new password if a rotation has run while a person read the plan', async () => {
    const world = await withNewKeys()
    const pendingSync = startSync(world, {
      confirm: () => world.time.wait(60_000).then(() => true),
    })
    await world.time.pass(10_000)
    await world.change('rotate')
    expect((await pendingSync.result()).outcome).toBe('done')
    expect(world.calls.matching({ outcome: 'login-refused' })).toEqual([])
  })

  test('does only what the plan has shown, and what is still right after the answer', async () => {
    const world = await withNewKeys(US, { alternate: true })
    async function confirm(): Promise<boolean> {
      world.hsms.makeKey(US, 'later')
      world.hsms.makeKey(EU, 'aes', { seed: 'another value' })
      return true
    }
    expect((await sync(world, { confirm })).outcome).toBe('partial')
    expect(labelsByRegion(world).slice(1)).toEqual([LABELS, LABELS])
    expect([...(world.hsms.all[0]?.hsm.keys.values() ?? [])].at(-1)?.sharedWith).toEqual([])
  })

  test("isn't done if the inactive user is locked, whose keys it then can't see", async () => {
    const world = await withNewKeys(EU, { alternate: true })
    world.hsms.lock(USER, EU)
    const { outcome, next } = await sync(world, { from: [EU] })
    expect(outcome).toBe('partial')
    expect(stepText(next)).toEqual(expect.stringContaining('rotate start'))
  })

  test("doesn't log in while a Region is changing", async () => {
    const world = await withNewKeys()
    world.calls.at({ name: 'setPassword' }, 'kill-after')
    await world.startChange('rotate').stopped()
    for (const code of ['IN_USE', 'UNFINISHED_CHANGE']) {
      const process = startSync(world)
      expect((await process.result()).error?.code).toBe(code)
      expect(world.calls.matching({ pid: process.pid, name: 'login' })).toEqual([])
      await world.time.pass(20 * 60_000)
    }
  })

  test('logs out when a lease appears, so that the rotation succeeds', async () => {
    const world = await rotatedWorld({ settings: { waitForLogoutMs: 10_000 } })
    for (let count = 0; count < 500; count++) world.hsms.makeKey(US, `key-${count}`)
    const process = startSync(world)
    await world.time.pass(3000)
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(await process.result()).toMatchObject({ outcome: 'failed', error: { code: 'IN_USE' } })
  })

  test.each([
    ['before any copy', 0],
    ['after a copy', 1],
  ])("doesn't log in as the next user if a lease appears during a listing %s", async (_, copies) => {
    const world = await rotatedWorld({ ...TWO_REGIONS, users: [USER, 'app_batch'] })
    for (const owner of [USER, 'app_batch']) world.hsms.makeKey(US, owner, { owner })
    world.calls.latencyMs = ({ name }) =>
      name === 'listKeys' && world.hsms.labelsIn(EU).length === copies ? 60_000 : 50
    const process = startSync(world)
    await world.time.pass(10_000)
    world.calls.at({ name: 'setPassword' }, 'suspend')
    await world.startChange('rotate').stopped()
    world.calls.all.length = 0
    expect((await process.result()).error?.code).toBe('IN_USE')
    expect(world.calls.matching({ name: 'login' })).toEqual([])
  })

  test("doesn't call a skipped Region, and isn't done", async () => {
    const world = await withNewKeys(EU)
    expect((await sync(world, { from: [EU], skip: skipping(US) })).outcome).toBe('partial')
    expect(world.calls.matching({ region: US })).toEqual([])
    expect(world.hsms.labelsIn(AP)).toEqual(LABELS)
  })

  test("names --skip for a destination that doesn't answer, and then copies to the others", async () => {
    const world = await withNewKeys()
    world.setLost(EU)
    expect(stepText((await sync(world)).next)).toContain(`--skip ${EU}`)
    await sync(world, { skip: skipping(EU) })
    expect(labelsByRegion(world)).toEqual([LABELS, [], LABELS])
  })

  test.each([
    ['the source', [US], []],
    ['a Region of --to', [EU], [EU, AP]],
    ['all destinations', [EU, AP], []],
  ])("doesn't suggest skipping %s", async (_, lost, to) => {
    const world = await withNewKeys()
    for (const region of lost) world.setLost(region)
    expect(await sync(world, { to })).toMatchObject({
      error: { code: 'AWS_UNREACHABLE' },
      next: null,
    })
  })

  test('needs CloudHSM CLI, and two running clusters', async () => {
    expect((await errorOf(sync(await rotatedWorld({ utility: 'cmu' })))).code).toBe('USAGE')
    const clusters = [
      { region: US, hsms: 1 },
      { region: EU, hsms: 0 },
    ]
    expect((await errorOf(sync(await rotatedWorld({ clusters })))).code).toBe('USAGE')
  })
})

describe('a sync that is cut short', () => {
  test('by a signal copies no further key, and pauses', async () => {
    const world = await withNewKeys()
    world.calls.at({ name: 'replicateKey' }, 'signal')
    expect((await sync(world, { to: [EU] })).outcome).toBe('paused')
    expect(world.hsms.labelsIn(EU)).toHaveLength(1)
  })

  test.each([
    ['replicateKey', ['sent', 'shared']],
    ['shareKey', ['copied', 'sent']],
  ])('at %s reports the error, and that the command was sent', async (name, results) => {
    const world = await rotatedWorld({ alternate: true })
    world.hsms.makeKey(US, 'aes')
    world.calls.at({ name }, 'drop-after')
    const { error, keys } = await sync(world, { to: [EU] })
    expect(error?.code).toBe('HSM_UNREACHABLE')
    expect(keys.map(({ result }) => result)).toEqual(results)
  })

  test("in its last comparison isn't done, although every key was copied", async () => {
    const world = await withNewKeys()
    world.calls.at({ name: 'replicateKey' }, () =>
      world.calls.at({ name: 'listKeys', region: US }, 'drop-before'),
    )
    expect((await sync(world)).outcome).toBe('partial')
    expect(labelsByRegion(world)).toEqual([LABELS, LABELS, LABELS])
  })

  test("while it lists the inactive user's keys doesn't blame that user's password", async () => {
    const world = await rotatedWorld({ alternate: true })
    // After a second rotation, the inactive user is the last to be listed.
    await world.change('rotate')
    world.calls.at({ name: 'listKeys', region: EU }, 'drop-before', 2)
    expect((await sync(world)).error?.code).toBe('HSM_UNREACHABLE')
  })
})

test.each<[string, (world: World) => unknown, string]>([
  ['a damaged state', ({ cloud }) => cloud.write(EU, STATE, 'damaged'), 'STATE_UNUSABLE'],
  [
    "a state that can't record a refusal",
    ({ calls }) => calls.at({ name: 'PutSecretValue' }, 'deny', 'always'),
    'AWS_DENIED',
  ],
  [
    "another cluster's address",
    ({ hsms }) => Object.assign(hsms.add(B), { address: hsms.in(US)[0]?.address }),
    'CLUSTER_UNUSABLE',
  ],
  [
    'another FIPS mode',
    ({ hsms }) => Object.assign(hsms.fleet.clusters[1] ?? {}, { mode: 'NON_FIPS' }),
    'NOT_A_CLONE',
  ],
  [
    'an open outage',
    (world) => world.run((family) => failOverOne(family, { lost: [EU], confirm: world.confirm })),
    'USAGE',
  ],
])("a sync doesn't log in if its destination has %s", async (_, prepare, code) => {
  const world = await withNewKeys()
  await prepare(world)
  const process = startSync(world, { to: [EU, AP] })
  expect((await process.result()).error?.code).toBe(code)
  expect(world.calls.matching({ pid: process.pid, name: 'login' })).toEqual([])
})

test("a sync refuses a Region of --to that the family doesn't have, even beside one that it has", async () => {
  const world = await withNewKeys(US, TWO_REGIONS)
  expect((await errorOf(sync(world, { to: [EU, AP] }))).code).toBe('USAGE')
})

test('a key of --except is not shared, and counts as no change', async () => {
  const world = await rotatedWorld({ alternate: true })
  world.hsms.makeKey(US, 'retired')
  const { changed, keys } = await sync(world, { except: ['retired'] })
  expect(changed).toBe(false)
  expect(keys.filter(({ shareWith }) => shareWith)).toEqual([])
  expect(world.hsms.hasKey(INACTIVE, US)).toBe(false)
})

test("a sync doesn't look for the keys of an admin among the family's users, who can't own any", async () => {
  const users = [
    { type: 'CU', name: USER },
    { type: 'CO', name: 'auditor' },
  ] as const
  const clusters = [US, EU].map((region) => ({
    region,
    hsms: 1,
    users: [{ ...users[1], password: 'password-of-auditor' }],
  }))
  const world = await withNewKeys(US, { clusters, secrets: 'none', settings: { users } })
  expect((await sync(world)).outcome).toBe('done')
  expect(world.calls.matching({ user: 'auditor' })).toEqual([])
})

test("the verdict doesn't count a family that has no clone to compare", async () => {
  const { world, run, open } = manyFamilies({ a: [0, 4], b: [1] })
  await run()
  const request = { from: [], to: [], dryRun: false, confirm: async () => true }
  const results = await world.run(async (family) =>
    syncKeys(await open(family, ['a', 'b']), request),
  )
  expect(textOf(renderResults(results, KEYS_VIEW))).toContain('Synced the keys of 1 family')
})

test("a sync's step repeats the values of --except that name a key", async () => {
  const world = await withNewKeys(EU, TWO_REGIONS)
  const { next } = await sync(world, { except: ['aes', 'deleted'] })
  expect(commandsIn(next)).toEqual([`lockstep keys sync payments --from ${EU} --except aes`])
  expect(JSON.stringify(world.events)).toContain('names no key')
})

test.each([
  ['deleted', /! --except "deleted" names no key.*$/, LABELS],
  ['pair', /! You have used --except[^!]*$/, ['aes']],
])('without --yes, the plan for --except %s ends with %s', async (value, ending, labels) => {
  const world = await withNewKeys()
  await sync(world, {
    except: [value],
    async confirm(plans, warnings) {
      expect(textOf(renderKeyPlan(plans, warnings))).toMatch(ending)
      return true
    },
  })
  expect(world.hsms.labelsIn(EU)).toEqual(labels)
})

test('with --yes, an unknown --except is refused if keys are missing in either direction', async () => {
  const request = { except: ['piar'], yes: true }
  expect((await errorOf(sync(await withNewKeys(EU), request))).code).toBe('USAGE')
  expect((await sync(await rotatedWorld(), request)).outcome).toBe('done')
})
