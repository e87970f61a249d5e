import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { extractRecordJson } from '../../src/cli/output-files.js'
import type { Block } from '../../src/cli/render/blocks.js'
import { renderResults } from '../../src/cli/views/command-result.js'
import { failbackView, failoverView } from '../../src/cli/views/failover.js'
import { renderIncidentPage } from '../../src/cli/views/incident-page.js'
import { renderRunbookPage } from '../../src/cli/views/runbook-page.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/errors/global-flags.js'
import { isoTime } from '../../src/core/io/clock.js'
import { Secret } from '../../src/core/text/secret.js'
import { VERSION } from '../../src/core/version.js'
import type { FailbackResult } from '../../src/dr/failback/failback.js'
import type { FailoverResult } from '../../src/dr/failover/failover-result.js'
import type { FailoverRequest } from '../../src/dr/failover/family-failover.js'
import { identifyCaller, recordRun, runsOf } from '../../src/dr/record/record.js'
import { parseRecord, type RunRecord } from '../../src/dr/record/record-schema.js'
import type { RecoveryResult } from '../../src/dr/recovery.js'
import { buildRunbook } from '../../src/dr/runbook.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, expectScreen, textOf } from '../assertions/screens.js'
import { lockstep } from '../harness/lockstep.js'
import { simulate } from '../harness/simulator.js'
import { skipping } from '../harness/skip.js'
import { HSM_WRITES } from '../world/calls.js'
import {
  A,
  ADMIN,
  ADMIN_SECRET,
  AP,
  B,
  C,
  EU,
  FIRST_PASSWORD,
  INACTIVE,
  type Layout,
  STATE,
  US,
  USER,
} from '../world/layout.js'
import { failBackOne, failOverOne } from '../world/recovery.js'
import { RESPONSE_TIMEOUT_MS, rotated, World } from '../world/world.js'

const OTHER = new Secret('another-password')
const MINUTE = 60_000
const TWO_BY_TWO = [US, EU].map((region) => ({ region, hsms: 2 }))
const COLD: Layout = {
  keys: [{ label: 'signing', owner: USER }],
  clusters: [
    { region: US, hsms: 1 },
    { region: EU, hsms: 0 },
  ],
  backupRegions: [AP],
}

/** Loses the source's Region, and fails over. No call may go there. */
async function loseSource(
  world: World,
  request: Partial<FailoverRequest> = {},
): Promise<FailoverResult> {
  world.setLost(US)
  world.calls.all.length = 0
  const failover = await world.run((family) =>
    failOverOne(family, { lost: [US], confirm: world.confirm, ...request }),
  )
  expect(world.calls.matching({ region: US })).toEqual([])
  return failover
}

/** Brings the source's Region back, and fails back to it. */
function returnSource(world: World, takeOver = false): Promise<FailbackResult> {
  world.setLost(US, false)
  return world.run((family) => failBackOne(family, { takeOver, confirm: world.confirm }))
}

/** Kills a rotation whose first command for this Region is still on its way. */
async function killInStage(world: World, region: string): Promise<void> {
  const rotation = world.startChange('rotate')
  for (const name of HSM_WRITES) world.calls.at({ name, region, pid: rotation.pid }, 'kill-late')
  await rotation.stopped()
  world.hooks.length = 0
}

function screenOfFailover(result: FailoverResult, verbose = false): Block[] {
  return renderResults([result], failoverView(verbose))
}

function screenOfFailback(result: FailbackResult): Block[] {
  return renderResults([result], failbackView())
}

function runbookOf(family: FamilyContext): Promise<string> {
  return buildRunbook([family], { isAll: false, globalFlags: NO_GLOBAL_FLAGS })
}

function works({ regions }: FailoverResult): (boolean | null)[] {
  return regions.map((region) => region.works)
}

describe('dr failover', () => {
  test.each([
    'regional',
    'replicated',
    'none',
  ] as const)("a failover to Regions that work changes no HSM, and needs no admin's password (secrets: %s)", async (secrets) => {
    const world = new World({ secrets })
    await world.change(secrets === 'none' ? 'rotate' : 'repair')
    world.hsms.setPassword(ADMIN, OTHER)
    expect(await loseSource(world)).toMatchObject({ outcome: 'done', change: null })
    expect(world.calls.hsmWrites).toEqual([])
    expect(world.calls.matching({ secret: ADMIN_SECRET })).toEqual([])
  })

  test.each([
    'lock',
    'deleteUser',
  ] as const)('after %s in one Region, a failover repairs only that one', async (harm) => {
    const world = await rotated()
    world.hsms[harm](USER, AP)
    expect((await loseSource(world)).outcome).toBe('done')
    expect(world.works(AP)).toBe(true)
    expect(world.calls.hsmWrites.filter(({ region }) => region !== AP)).toEqual([])
  })

  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)("with %s, a failover finishes a killed run's stage at once, and leaves the other Region alone", async (utility) => {
    const world = await rotated({ utility, hooks: true })
    await killInStage(world, EU)
    const startedAt = world.time.now()
    expect((await loseSource(world)).outcome).toBe('done')
    expect(world.time.now() - startedAt).toBeLessThan(10_000)

    await world.time.pass(RESPONSE_TIMEOUT_MS)
    expect(world.hooks).toEqual([`before-change ${EU}`, `after-change ${EU}`])
    expect([world.works(EU), world.works(AP)]).toEqual([true, true])
    expect(world.calls.matching({ outcome: 'login-refused' })).toEqual([])
  })

  test('once no command can arrive anymore, a failover returns a stopped Region to its old password', async () => {
    const world = await rotated({ hooks: true })
    const before = world.published(EU)
    await killInStage(world, EU)
    await world.time.pass(20 * MINUTE)
    expect((await loseSource(world)).outcome).toBe('done')
    expect(before.map(({ password }) => world.hsms.accept(USER, password, EU))).toEqual([true])
    expect(world.state(EU)?.decisions.at(-1)?.kind).toBe('rotate')
  })

  test('without a secret, a failover waits and returns to the old password, and its plan names the resume', async () => {
    const world = await rotated({ secrets: 'none', hooks: true })
    const before = world.published(EU)
    await killInStage(world, EU)
    expect((await loseSource(world)).outcome).toBe('done')
    await world.time.pass(RESPONSE_TIMEOUT_MS)
    expect(before.map(({ password }) => world.hsms.accept(USER, password, EU))).toEqual([true])
    expect(world.plans.at(-1)?.wait).toMatch(/waits 1m 20s.*rotate resume/)
  })

  test('a failover that a logged-in client keeps from finishing a change undoes it, and has succeeded', async () => {
    const world = await rotated({ hooks: true })
    world.applications.startStray(EU, world.published(EU))
    await killInStage(world, EU)
    expect(await loseSource(world)).toMatchObject({ outcome: 'done', change: { undone: [EU] } })
    expect([world.works(EU), world.applications.running.has(EU)]).toEqual([true, true])
  })

  test('a failover starts a stopped Region although before-change fails', async () => {
    const world = await rotated({ hooks: true })
    world.calls.at({ name: 'after-change', region: EU }, 'kill-before')
    await world.startChange('rotate').stopped()
    world.calls.at({ name: 'before-change' }, 'deny', 'always')
    expect([(await loseSource(world)).outcome, world.runs(EU)]).toEqual(['done', true])
  })

  test("a failover takes a running rotation's leases, so that it can't stop the remaining Regions", async () => {
    const world = await rotated({ hooks: true, settings: { bakeTimeMs: 10 * MINUTE } })
    const rotation = world.startChange('rotate')
    await world.time.pass(MINUTE)
    const reported: (boolean | null)[] = []
    const failover = await world.run((family) =>
      failOverOne(family, {
        lost: [US],
        confirm: world.confirm,
        onRegion: ({ works }) => reported.push(works),
      }),
    )
    expect([failover.outcome, ...reported]).toEqual(['done', true, true])
    expect((await errorOf(rotation.result())).code).toBe('IN_USE')
    expect(world.hooks).toEqual([`before-change ${US}`, `after-change ${US}`])
  })

  test('a failover leaves a Region alone that works during its bake time', async () => {
    const settings = { bakeTimeMs: 10 * MINUTE, stages: [[EU]] }
    const world = await rotated({
      utility: 'cmu',
      hooks: true,
      settings,
      switches: { syncUserExisting: 'ignore' },
      clusters: TWO_BY_TWO,
    })
    const rotation = world.startChange('rotate')
    await world.time.pass(MINUTE)
    rotation.kill()
    world.hooks.length = 0
    expect((await loseSource(world)).outcome).toBe('done')
    expect([...world.hooks, ...world.calls.hsmWrites]).toEqual([])
  })

  test("a failover sets the state's password, and not an older one that was put into the secret", async () => {
    const world = await rotated()
    world.overwriteSecret(EU, FIRST_PASSWORD)
    expect((await loseSource(world)).outcome).toBe('done')
    expect([world.works(EU), world.hsms.accept(USER, FIRST_PASSWORD, EU)]).toEqual([true, false])
  })

  test("an alternating user that sees no key on a started cluster doesn't work, however often you fail over", async () => {
    const keys = [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }]
    const world = await rotated({ ...COLD, alternate: true, keys })
    world.hsms.add(B)
    world.hsms.shareKeys([], B)
    world.hsms.deleteUser(INACTIVE, B)
    world.calls.at({ name: 'shareKey' }, 'deny', 'always')
    for (const _ of ['repairs', 'only logs in']) {
      const { outcome, regions } = await loseSource(world)
      expect([outcome, regions[0]?.works, world.works(EU)]).toEqual(['partial', false, true])
      expect(regions[0]?.findings.map(({ code }) => code)).toEqual([
        'KEYS_MISSING',
        'ONE_HSM',
        'STARTED',
      ])
    }
    world.hsms.shareKeys([INACTIVE])
    expect((await loseSource(world)).outcome).toBe('done')
  })

  test('a failover asks for the password if a Region refuses its secret, and its state has none', async () => {
    const world = new World(COLD)
    world.overwriteSecret(EU, OTHER)
    const { next } = await loseSource(world, { start: [EU] })
    expect(commandsIn(next)[0]).toContain('repair payments --current-password')
  })

  test("a failover doesn't bring a leaked password back to a cluster that was cold", async () => {
    const world = await rotated(COLD)
    world.overwriteSecret(EU, OTHER)
    world.hsms.add(B)
    expect((await loseSource(world)).outcome).not.toBe('done')
    expect([world.calls.hsmWrites, world.published(EU)[0]?.password.equals(OTHER)]).toEqual([
      [],
      true,
    ])
  })

  test('a failover goes back to a password that a person has named, and not to the one before it', async () => {
    const world = await rotated({ secrets: 'none' })
    world.hsms.setPassword(USER, OTHER, US)
    world.calls.at({ name: 'setPassword' }, 'kill-after')
    const currentPasswords = [{ user: null, source: world.sourceOf(OTHER) }]
    await world.startChange('rotate', { currentPasswords }).stopped()
    expect((await loseSource(world)).outcome).toBe('done')
    expect(world.hsms.accept(USER, OTHER, EU)).toBe(true)
  })

  test.each<[string, (world: World) => unknown]>([
    ["doesn't answer", (world) => world.setLost(AP)],
    ['has an unreachable HSM', (world) => world.hsms.setReachable(AP, false)],
    ['is getting an HSM', (world) => world.hsms.add(C, 'CREATE_IN_PROGRESS')],
  ])("a third Region that %s doesn't keep the standby stopped", async (_, harm) => {
    const world = await rotated({ hooks: true })
    await killInStage(world, EU)
    harm(world)
    await loseSource(world)
    expect([world.works(EU), world.applications.running.has(EU)]).toEqual([true, true])
  })

  test("if an outdated admin's password stops the repair, a failover still says which Regions work", async () => {
    const world = await rotated()
    world.hsms.lock(USER, EU)
    world.hsms.setPassword(ADMIN, OTHER)
    const failover = await loseSource(world)
    expect(failover).toMatchObject({ outcome: 'failed', error: { code: 'ADMIN_REFUSED' } })
    expect(works(failover)).toEqual([false, true])
  })

  test("an unreachable Region doesn't hold back the report on another", async () => {
    const world = await rotated()
    world.setLost(EU)
    world.calls.latencyMs = ({ region }) => (region === EU ? 60_000 : 50)
    const start = world.time.now()
    const early: string[] = []
    const failover = await loseSource(world, {
      onRegion: ({ region }) => world.time.now() - start < 60_000 && early.push(region),
    })
    expect(early).toEqual([AP])
    expect([failover.outcome, ...works(failover)]).toEqual(['partial', null, true])
  })

  test('a failover with --skip for a dead HSM repairs and verifies the others', async () => {
    const world = await rotated()
    world.hsms.lock(USER, EU)
    const { hsmId } = world.hsms.add(B)
    world.hsms.setReachable(hsmId, false)
    expect((await loseSource(world)).outcome).not.toBe('done')
    expect((await loseSource(world, { skip: skipping(hsmId) })).outcome).toBe('done')
  })

  test("a failover doesn't replace a damaged state, even with --take-over", async () => {
    const world = await rotated()
    world.hsms.lock(USER, AP)
    world.cloud.write(EU, STATE, 'damaged')
    const { outcome, regions } = await loseSource(world, { takeOver: true })
    expect([outcome, regions[0]?.findings[0]?.code, world.works(AP)]).toEqual([
      'partial',
      'STATE_UNUSABLE',
      true,
    ])
    expect(world.cloud.read(EU, STATE) === 'damaged').toBe(true)
  })

  test("a failover sets nothing if the state lacks one user's password", async () => {
    const world = await rotated({
      secrets: 'none',
      users: [USER, 'added'],
      settings: { users: [{ type: 'CU', name: USER }] },
    })
    world.settings = {
      ...world.settings,
      users: [...world.settings.users, { type: 'CU', name: 'added' }],
    }
    world.hsms.lock(USER, EU)
    await loseSource(world)
    expect(world.calls.hsmWrites).toEqual([])
  })

  test('a failover sets nothing in a Region whose secret has an unknown password, and names the repair', async () => {
    const world = await rotated()
    world.overwriteSecret(EU, OTHER)
    await loseSource(world)
    const failover = await loseSource(world, { retry: true })
    expect(works(failover)).toEqual([false, true])
    expect(commandsIn(failover.next)).toContainEqual(
      expect.stringMatching(/repair .*--current-password/),
    )
    expect(world.calls.matching({ outcome: 'login-refused' })).toHaveLength(1)
    expect(world.calls.hsmWrites).toEqual([])
  })

  test("a failover's plan stops no applications for a password that it won't set", async () => {
    const world = await rotated()
    world.overwriteSecret(EU, OTHER)
    world.hsms.lock(USER, AP)
    await loseSource(world)
    expect(world.plans.at(-1)?.stages).toMatchObject([[{ region: AP, stops: true }]])
  })

  test('if only cold Regions are left, a failover names --start, and repairs one that a person has started', async () => {
    const world = await rotated(COLD)
    const failover = await loseSource(world)
    expect(failover.outcome).not.toBe('done')
    expectScreen('failover-cold.txt', screenOfFailover(failover))
    world.hsms.add(B)
    expect((await loseSource(world)).outcome).toBe('done')
    expect(world.works(EU)).toBe(true)
  })
})

test("a failover's screen warns of a cluster with one HSM, and of a copy that it can't see", async () => {
  const failover = await loseSource(await rotated({ secrets: 'none' }))
  expectScreen('failover-notes.txt', screenOfFailover(failover))
})

test('without a secret, a failover says which Region still has the previous password', async () => {
  const world = await rotated({ secrets: 'none', settings: { stages: [[US]] } })
  await world.change('rotate', { pauseBefore: EU })
  expect(textOf(screenOfFailover(await loseSource(world), true))).toContain(
    `get payments --region ${EU}`,
  )
})

test("a drill's record has the time until a cold Region worked, and the backup that it started from", async () => {
  const world = await rotated({
    keys: COLD.keys,
    clusters: [...TWO_BY_TWO, { region: AP, hsms: 0 }],
  })
  const caller = await world.run((family) => identifyCaller(family, skipping(US)))
  let runs: RunRecord[] = []
  async function record<T extends RecoveryResult>(
    command: RunRecord['command'],
    work: () => Promise<T>,
  ) {
    const startedAt = isoTime(world.time.now())
    const result = await work()
    const facts = { command, reason: 'DR-1 </script>', skipped: [], dryRun: false, host: 'bastion' }
    const timeline = [
      { at: startedAt, family: 'payments', type: 'phase-started', text: 'Set the password' },
    ]
    const callers = [{ family: 'payments', result: caller }]
    const times = { startedAt, endedAt: isoTime(world.time.now()) }
    const drill = recordRun(
      runs,
      { ...facts, ...times, timeline },
      callers,
      [result],
      NO_GLOBAL_FLAGS,
    )
    runs = runsOf(drill)
    return { result, drill }
  }

  const first = await record('failover', () => loseSource(world))
  expectScreen('failover.txt', screenOfFailover(first.result))
  await world.time.pass(10 * MINUTE)
  world.hsms.add(C)
  const second = await record('failover', () => loseSource(world))
  const back = await record('failback', () => returnSource(world))
  expectScreen('failback.txt', screenOfFailback(back.result))

  const { drill } = back
  expect(first.drill.families[0]?.regions[0]?.secondsUntilWorking).toBeLessThan(10)
  expect(second.drill.families[0]?.regions[1]?.secondsUntilWorking).toBeGreaterThan(600)
  const page = renderIncidentPage(drill)
  expect(parseRecord(extractRecordJson(page) ?? {})).toEqual(drill)
  expectScreen(
    'drill.html',
    /<main>.*(?=<script)/s.exec(page)?.[0].replace(VERSION, 'VERSION') ?? '',
  )
})

describe('dr failback', () => {
  test("a failback finishes the returning Region's stage, and leaves the pending Regions to a resume", async () => {
    const world = await rotated({ hooks: true })
    await killInStage(world, US)
    await loseSource(world)
    await world.time.pass(20 * MINUTE)
    const { outcome, next } = await returnSource(world)
    expect(outcome).toBe('partial')
    expect(world.hooks).toEqual([`before-change ${US}`, `after-change ${US}`])
    expect([US, EU, AP].map((region) => world.works(region))).toEqual([true, true, true])
    expect(commandsIn(next)).toContain('lockstep rotate resume payments')
  })

  test('a failback to a Region that works sends no write, and needs no admin', async () => {
    const world = await rotated({ ...COLD, hooks: true })
    await loseSource(world, { skip: skipping(AP) })
    expect((await returnSource(world)).change?.outcome).toBe('done')
    expect([world.hooks, world.calls.hsmWrites]).toEqual([[], []])
    expect(world.calls.matching({ name: 'GetSecretValue', secret: ADMIN_SECRET })).toEqual([])
  })

  test("an HSM that is starting in a Region with the traffic doesn't hold up a failback", async () => {
    const world = await rotated({ hooks: true })
    await world.change('rotate', { skip: skipping(US) })
    await loseSource(world)
    world.hsms.add(B, 'CREATE_IN_PROGRESS')
    await returnSource(world)
    expect(world.state(US)?.lastPublished).toBe(world.state(EU)?.lastPublished)
  })

  test("a failback stops nothing in a Region that refuses its password, but can't be changed", async () => {
    const world = await rotated({ hooks: true })
    await loseSource(world)
    world.hsms.setPassword(USER, new Secret('changed-by-hand'), EU)
    world.hsms.add(B, 'CREATE_IN_PROGRESS')
    expect([(await errorOf(returnSource(world))).code, world.hooks]).toEqual([
      'CLUSTER_UNUSABLE',
      [],
    ])
  })

  test("a failback doesn't stop a Region that has missed a rotation, and may have the traffic", async () => {
    const world = await rotated({ hooks: true })
    await world.change('rotate', { skip: skipping(EU) })
    await loseSource(world)
    world.hooks.length = 0
    expect([(await returnSource(world)).outcome, world.hooks]).toEqual(['partial', []])
  })

  test('a failback brings a cold Region along, and a returning one whose user is locked', async () => {
    const world = await rotated({ hooks: true, clusters: [...TWO_BY_TWO, { region: AP, hsms: 0 }] })
    await world.change('rotate', { skip: skipping(AP) })
    await loseSource(world)
    world.hsms.lock(USER, US)
    expect((await returnSource(world)).outcome).toBe('done')
    expect([world.runs(US), world.state(AP)?.lastPublished]).toEqual([
      true,
      world.state(EU)?.lastPublished,
    ])
  })

  test('without a secret, a failback also changes the Regions with the traffic, and its plan says so', async () => {
    const world = await rotated({ secrets: 'none', hooks: true })
    await killInStage(world, US)
    await loseSource(world)
    world.hooks.length = 0
    expect((await returnSource(world, true)).outcome).toBe('done')
    expect(world.plans.at(-1)?.risk).toMatchObject({ stops: [EU, AP], hasTraffic: true })
    expect(world.hooks.slice(3)).toEqual([EU, AP, US].map((region) => `after-change ${region}`))
    expect(world.published(US).map(({ password }) => world.hsms.accept(USER, password))).toEqual([
      true,
    ])
  })

  test('after a failover, a failback that pauses names the failback', async () => {
    const world = await rotated({ hooks: true })
    await killInStage(world, US)
    await loseSource(world)
    world.calls.failAfterChange(US)
    const { change } = await returnSource(world, true)
    expect(commandsIn(change?.next ?? [])).toEqual(['lockstep dr failback payments'])
  })

  test("a failback doesn't restart a Region whose inactive user was being changed", async () => {
    const keys = [{ label: 'signing', owner: USER, sharedWith: [INACTIVE] }]
    const world = await rotated({ alternate: true, hooks: true, keys })
    await killInStage(world, EU)
    await loseSource(world)
    expect((await returnSource(world, true)).outcome).toBe('partial')
    expect(world.hooks).toEqual([])
  })

  test('a failback repairs a pending Region that refuses its password', async () => {
    const world = await rotated({ hooks: true })
    await world.change('rotate', { pauseBefore: EU })
    await loseSource(world)
    world.hsms.lock(USER, AP)
    const { change } = await returnSource(world)
    expect(change?.status.regions.map(({ state }) => state)).toEqual([
      'current',
      'pending',
      'current',
    ])
    expect(world.works(AP)).toBe(true)
  })
})

describe('dr runbook', () => {
  test('the runbook restores in a Region that has only backups, and can be written in an outage', async () => {
    const world = new World(COLD)
    world.setLost(US)
    const markdown = await world.run(runbookOf)
    expectScreen('runbook.md', markdown)
    expectScreen(
      'runbook.html',
      /<main>.*?<hr>/s.exec(renderRunbookPage(['payments'], markdown))?.[0] ?? '',
    )
  })

  test('the first page says how to start a cold Region that is not the last one left', async () => {
    const clusters = [US, EU, AP].map((region) => ({ region, hsms: region === AP ? 0 : 1 }))
    const [firstPage] = (await new World({ clusters }).run(runbookOf)).split('\n---\n')
    expect(firstPage).toContain('If you need a cold Region')
  })

  test("the runbook of a family with CMU has that utility's commands", async () => {
    const runbook = await new World({ utility: 'cmu' }).run(runbookOf)
    expect(runbook).toContain(`changePswd CU ${USER} -hpswd`)
    expect(runbook).not.toMatch(/cloudhsm-cli|--keys/)
  })
})

test('the real check lists the keys of a standby with one HSM, and exits with the worst result', async () => {
  await using fleet = await simulate({
    version: 1,
    families: [
      {
        name: 'payments',
        users: [
          { type: 'CO', name: ADMIN, password: 'TEST-officer-1' },
          { type: 'CU', name: USER, password: 'TEST-old-1' },
        ],
        keys: [{ label: 'signing', owner: USER }],
        clusters: [{ clusterId: A, region: US, hsms: 1 }],
      },
    ],
    secrets: [
      { region: US, name: 'state' },
      { region: US, name: 'app', value: { username: USER, password: 'TEST-old-1' } },
    ],
  })
  const payments = {
    source: `${US}/${A}`,
    users: [USER],
    state: 'secretsmanager:state',
    secret: 'app',
    'search-regions': [US],
  }
  const file = join(fleet.dir, 'lockstep.yaml')
  await writeFile(file, JSON.stringify({ families: { broken: {}, payments } }))
  const { exitCode, stdout } = await lockstep(['check', '--keys', '--json', '--file', file], fleet)
  expect(JSON.parse(stdout).families).toMatchObject([
    { state: 'unknown' },
    { state: 'ready', regions: [{ works: true, keys: 2 }] },
  ])
  expect(exitCode).toBe(3)
})
