// What runs store in the journals, as `history` and `status` show it.

import { gunzipSync } from 'node:zlib'
import { describe, expect, test } from '@jest/globals'
import { renderHistory } from '../../src/cli/views/history.js'
import { renderStatus } from '../../src/cli/views/status.js'
import { type KeySyncRequest, syncKeys } from '../../src/key-sync/sync-keys.js'
import type { KeySyncResult } from '../../src/key-sync/sync-result.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import type { RunEntry } from '../../src/status/run-entries.js'
import { readStatusReport } from '../../src/status/status-report.js'
import { expectScreen, textOf } from '../assertions/screens.js'
import { TWO_BY_TWO } from '../dr/outage-steps.js'
import { checkedWorld } from '../family/keys/key-steps.js'
import { skipping } from '../harness/skip.js'
import { JOURNAL } from '../world/calls.js'
import {
  journaledChange,
  readHistoryIn,
  startJournaled,
  type TestCommand,
} from '../world/journal.js'
import { AP, EU, type Layout, STATE, US, USER } from '../world/layout.js'
import type { Process } from '../world/process.js'
import { asFamilies, failBackOne, failOverOne } from '../world/recovery.js'
import { World } from '../world/world.js'

const HOUR_MS = 3_600_000
const WRITE = { name: 'PutSecretValue', label: JOURNAL }

describe('the history', () => {
  test('has the pause of a bad night, and its whole stop in the resume', async () => {
    const world = await journaledWorld()
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate', { host: 'job-1', isWatched: false })
    await world.time.pass(12 * HOUR_MS)
    await journaledChange(world, 'resume', { reason: 'INC-77' })
    const [, paused, resumed] = await runsOf(world)
    expect(paused).toMatchObject({
      kind: 'rotate',
      result: 'paused',
      host: 'job-1',
      by: 'arn:aws:iam::111122223333:user/alice',
      code: 'HOOK_FAILED',
      problem: `the hook after-change exited with code 1 in ${EU}`,
      stops: [
        { region: US, to: expect.any(String) },
        { region: EU, to: null },
      ],
    })
    expect(resumed).toMatchObject({ kind: 'resume', result: 'done', reason: 'INC-77' })
    expect(hoursStopped(resumed)).toEqual([12])
  })

  test('has a killed run, in the Region that it had reached', async () => {
    const world = await journaledWorld()
    await killInStop(world)
    expect((await runsOf(world)).at(-1)).toMatchObject({ result: 'unfinished', endedAt: null })
    expect(world.calls.matching(WRITE).map(({ region }) => region)).toEqual([US])
  })

  test("doesn't say that a killed run has left a Region stopped, which it may have started", async () => {
    const world = await journaledWorld()
    await killInStop(world)
    expect(textOf(renderHistory(await readHistoryIn(world)))).toContain(`${US} for an unknown time`)
  })

  test('names both hooks if the undo has failed too', async () => {
    const world = await journaledWorld()
    world.calls.at({ name: 'before-change' }, 'partial')
    world.calls.failAfterChange(US)
    await journaledChange(world, 'rotate')
    expect((await runsOf(world)).at(-1)?.problem).toMatch(
      /before-change exited.*after-change failed in us-east-1$/,
    )
  })

  test("dates a run from its change, and not from the person's look at the plan", async () => {
    const world = await journaledWorld()
    const startedAt = world.time.now()
    await journaledChange(world, 'rotate', {
      confirm: () => world.time.wait(HOUR_MS).then(() => true),
    })
    expect(Date.parse(`${(await runsOf(world)).at(-1)?.at}`) - startedAt).toBeGreaterThan(HOUR_MS)
  })

  test('has a failed run, but no idle or declined one, which takes no version', async () => {
    const world = await journaledWorld({ settings: { everyMs: 1000 * HOUR_MS } })
    await runJob(world)
    await journaledChange(world, 'rotate', { confirm: async () => false })
    expect(world.calls.matching({ label: JOURNAL })).toEqual([])
    world.hsms.setReachable(EU, false)
    await journaledChange(world, 'rotate')
    expect((await runsOf(world)).slice(1)).toMatchObject([
      { result: 'failed', changed: false, code: 'HSM_UNREACHABLE' },
    ])
  })

  test("has a failing job once a day, but each of a person's failures", async () => {
    const world = await journaledWorld({ settings: { everyMs: HOUR_MS } })
    world.hsms.setReachable(EU, false)
    for (let run = 0; run < 2; run++) {
      await world.time.pass(HOUR_MS)
      await runJob(world)
      await journaledChange(world, 'rotate')
    }
    const failures = (await runsOf(world)).slice(1)
    expect(failures.map(({ isRoutine }) => isRoutine)).toEqual([true, undefined, undefined])
  })

  test('has a run with --skip as partial, and later gets it into the skipped Region', async () => {
    const world = await journaledWorld()
    await journaledChange(world, 'repair', { skip: skipping(EU) })
    expect(world.calls.matching({ label: JOURNAL, region: EU })).toEqual([])
    await journaledChange(world, 'repair')
    const { runs } = await readHistoryIn(world, { skip: skipping(US) })
    expect(runs[1]).toMatchObject({ result: 'partial', problem: `skipped ${EU}` })
  })

  test('counts no cold Region as stopped', async () => {
    const world = await journaledWorld({
      clusters: [
        { region: US, hsms: 1 },
        { region: AP, hsms: 0 },
      ],
    })
    expect((await runsOf(world))[0]?.stops.map(({ region }) => region)).toEqual([US])
  })

  test('ends a stop that an emptied state has forgotten', async () => {
    const world = await journaledWorld()
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate')
    world.cloud.write(EU, STATE, '{}')
    await world.time.pass(2 * HOUR_MS)
    await journaledChange(world, 'repair')
    expect(hoursStopped((await runsOf(world)).at(-1))).toEqual([2])
  })

  test('ends that stop also if only the second repair succeeds', async () => {
    const world = await journaledWorld()
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate')
    world.cloud.write(EU, STATE, '{}')
    world.hsms.lock(USER, US)
    world.calls.at({ name: 'before-change' }, 'partial')
    await journaledChange(world, 'repair')
    await world.time.pass(12 * HOUR_MS)
    await journaledChange(world, 'repair')
    const [, , first, second] = await runsOf(world)
    expect([first?.result, second?.result]).toEqual(['paused', 'done'])
    expect(hoursStopped(second)).toContain(12)
  })

  test('has no stop for an emptied state if the family has no hooks', async () => {
    const world = await journaledWorld({ hooks: false, alternate: true })
    world.cloud.write(EU, STATE, '{}')
    await journaledChange(world, 'rotate')
    expect((await runsOf(world)).at(-1)).toMatchObject({ changed: true, stops: [] })
  })

  test("has a job that a person's pause has blocked", async () => {
    const world = await journaledWorld({ settings: { everyMs: HOUR_MS } })
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate')
    await runJob(world)
    expect((await runsOf(world)).at(-1)).toMatchObject({ result: 'blocked', changed: false })
  })

  test("doesn't keep a password that was given as the reason", async () => {
    const world = await journaledWorld()
    const password = world.published(US)[0]?.password.reveal() ?? ''
    await journaledChange(world, 'rotate', { reason: `${password} has leaked` })
    const { runs } = JSON.parse(world.cloud.read(US, STATE, JOURNAL) ?? '')
    const stored = gunzipSync(Buffer.from(runs, 'base64')).toString()
    expect(stored).toContain('[secret] has leaked')
    expect(stored).not.toContain(password)
  })
})

describe('a sync', () => {
  test('is written only at its end, with its keys', async () => {
    const world = await checkedWorld({
      clusters: TWO_BY_TWO,
      keys: [{ label: 'old', owner: USER }],
    })
    world.hsms.deleteKey('old', EU)
    world.hsms.makeKey(US, 'new')
    await runSync(world, { isWatched: false })
    expect(world.calls.matching({ ...WRITE, region: EU })).toHaveLength(1)
    await runSync(world, { isWatched: false, restores: true }, { restore: ['old'] })
    const [first, second] = (await runsOf(world)).slice(-2)
    expect(first).toMatchObject({
      result: 'partial',
      isRoutine: true,
      keys: { copied: 1, heldBack: 1 },
    })
    expect(second?.keys).toEqual({ copied: 0, restored: 1, shared: 0, heldBack: 0 })
    expect(second?.isRoutine).toBeUndefined()
  })

  test('writes no journal into an empty secret, which would become the state', async () => {
    const world = new World({ keys: [] })
    world.hsms.makeKey(US, 'new')
    world.calls.at({ name: 'PutSecretValue', label: 'AWSCURRENT' }, 'deny', 'always')
    const { events } = await runSync(world)
    expect(world.hsms.labelsIn(EU)).toEqual(['new'])
    expect(world.calls.matching({ label: JOURNAL })).toEqual([])
    expect(JSON.stringify(events)).not.toContain('history')
  })
})

test.each([
  ['damaged', () => 'damaged'],
  [
    'foreign',
    (text: string) => text.replace(/"certificate":"\w+"/, `"certificate":"${'0'.repeat(64)}"`),
  ],
])('no journal is written beside a %s state', async (_, spoil) => {
  const world = await journaledWorld()
  world.cloud.write(EU, STATE, spoil(world.cloud.read(EU, STATE) ?? ''))
  await journaledChange(world, 'repair')
  expect(world.calls.matching(WRITE).map(({ region }) => region)).toEqual([US])
})

describe('a failover', () => {
  test('is written once, and not in the lost Region, which gets it from the failback', async () => {
    const world = await journaledWorld()
    world.hsms.lock(USER, EU)
    await failOver(world)
    // Without --lost, a failover reads the lost Region's state.
    await failOver(world, [])
    expect(world.calls.matching(WRITE).map(({ region }) => region)).toEqual([EU, EU])
    world.hsms.makeKey(EU, 'new')
    await startJournaled(world, { name: 'dr failback' }, (family) =>
      failBackOne(family, { confirm: world.confirm }),
    ).stopped()
    const { runs } = await readHistoryIn(world, { skip: skipping(EU) })
    expect(runs).toMatchObject([
      { kind: 'failback', result: 'done', regions: [US], keys: { copied: 1 } },
      { kind: 'failover', result: 'done', regions: [US] },
      { kind: 'failover', result: 'done', regions: [US], stops: [{ region: EU }] },
      { kind: 'rotate' },
    ])
  })

  test('whose repair is declined is listed, since it has recorded the outage', async () => {
    const world = await journaledWorld()
    world.hsms.lock(USER, EU)
    await startJournaled(world, { name: 'dr failover' }, (family) =>
      failOverOne(family, { lost: [US], confirm: async () => false }),
    ).stopped()
    expect((await runsOf(world)).slice(1)).toMatchObject([{ host: 'laptop', result: 'declined' }])
  })
})

describe('a journal that hangs', () => {
  test.each<[string, number, boolean, (world: World) => Promise<Process>]>([
    ['rotation', 10_000, true, (world) => journaledChange(world, 'rotate')],
    ['failover', 1_000, false, failOver],
  ])('delays only the exit of a %s, by %d ms (warns: %s)', async (_, waitMs, warns, run) => {
    async function play(journalMs: number) {
      const world = await journaledWorld()
      world.calls.latencyMs = ({ label }) => (label === JOURNAL ? journalMs : 50)
      const { events, stoppedAt } = await run(world)
      const calls = world.calls.all.map(({ name, sentAt }) => [name, sentAt])
      return { calls, stoppedAt, warnings: events.filter(({ type }) => type === 'warning') }
    }
    const [healthy, hanging] = [await play(0), await play(HOUR_MS)]
    expect(hanging.calls).toEqual(healthy.calls)
    expect(hanging.stoppedAt - healthy.stoppedAt).toBe(waitMs)
    expect(healthy.warnings).toEqual([])
    expect(JSON.stringify(hanging.warnings).includes('The history may lack this run')).toBe(warns)
  })

  test("in one Region doesn't keep a failover out of another", async () => {
    const world = await journaledWorld({
      clusters: [US, EU, AP].map((region) => ({ region, hsms: 1 })),
    })
    world.calls.latencyMs = ({ label, region }) =>
      label === JOURNAL && region === EU ? HOUR_MS : 50
    await failOver(world)
    expect(world.calls.matching({ ...WRITE, outcome: 'done' })).toMatchObject([{ region: AP }])
  })
})

describe('status', () => {
  test('names the hook that has failed, its host, and since when the Region is stopped', async () => {
    const world = await journaledWorld()
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate', { host: 'job-1' })
    await world.time.pass(HOUR_MS)
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'resume', { host: 'job-2' })
    expectScreen('status-failed-hook.txt', await statusOf(world))
  })

  test('names the host of a run that was killed long ago', async () => {
    const world = await journaledWorld()
    await killInStop(world)
    expect(textOf(await statusOf(world))).not.toContain('The last run')
    await world.time.pass(3 * HOUR_MS)
    expect(textOf(await statusOf(world))).toMatch(
      /us-east-1 has been stopped since.*killed.*on job-1/s,
    )
  })

  test('still names the hook after a repair that has skipped the stopped Region', async () => {
    const world = await journaledWorld()
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate')
    await journaledChange(world, 'repair', { skip: skipping(EU) })
    expect(textOf(await statusOf(world))).toMatch(
      /eu-west-1 has been stopped since.*after-change exited/s,
    )
  })

  test('blames no earlier run for a pause that the journal lacks', async () => {
    const world = await journaledWorld()
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate', { host: 'job-1' })
    await world.change('resume')
    await world.time.pass(HOUR_MS)
    world.calls.failAfterChange(US)
    await world.change('rotate')
    expect(textOf(await statusOf(world))).not.toContain('job-1')
  })

  test('reads no journal of a finished change, and does without one that hangs', async () => {
    const world = await journaledWorld()
    await statusOf(world)
    expect(world.calls.matching({ label: JOURNAL })).toEqual([])
    world.calls.failAfterChange(EU)
    await journaledChange(world, 'rotate')
    world.calls.latencyMs = ({ label }) => (label === JOURNAL ? HOUR_MS : 50)
    const before = world.time.now()
    expect(textOf(await statusOf(world))).toContain('HOOK_FAILED')
    expect(world.time.now() - before).toBeLessThan(3_000)
  })
})

/** Returns a world of two Regions after a first rotation that is in its journals, without its calls. */
async function journaledWorld(layout: Layout = {}): Promise<World> {
  const world = new World({ hooks: true, clusters: TWO_BY_TWO, ...layout })
  await journaledChange(world, 'rotate')
  await world.time.pass(60_000)
  world.calls.forJournal.length = 0
  return world
}

/** Kills a rotation on the host job-1 while it has stopped us-east-1. */
async function killInStop(world: World): Promise<void> {
  world.calls.at({ name: 'after-change' }, 'kill-before')
  await journaledChange(world, 'rotate', { host: 'job-1' })
}

function runJob(world: World): Promise<Process> {
  return startJournaled(world, { name: 'rotate start', isWatched: false }, (family) =>
    rotateIfDue(family, { confirm: world.confirm }),
  ).stopped()
}

function runSync(
  world: World,
  command: Partial<TestCommand> = {},
  request: Partial<KeySyncRequest> = {},
): Promise<Process> {
  return startJournaled(world, { name: 'keys sync', ...command }, async (family) => {
    const all = { from: [], to: [], dryRun: false, confirm: async () => true, ...request }
    return (await syncKeys(await asFamilies(family), all))[0] as KeySyncResult
  }).stopped()
}

function failOver(world: World, lost = [US]): Promise<Process> {
  return startJournaled(world, { name: 'dr failover' }, (family) =>
    failOverOne(family, { lost, confirm: world.confirm }),
  ).stopped()
}

/** Returns the history's runs, oldest first. */
async function runsOf(world: World): Promise<RunEntry[]> {
  return (await readHistoryIn(world)).runs.toReversed()
}

function hoursStopped(run: RunEntry | undefined): number[] | undefined {
  return run?.stops.map(({ from, to }) =>
    Math.round((Date.parse(`${to}`) - Date.parse(`${from}`)) / HOUR_MS),
  )
}

async function statusOf(world: World) {
  const { families } = await world.run(async (family) => readStatusReport(await asFamilies(family)))
  return renderStatus(families)
}
