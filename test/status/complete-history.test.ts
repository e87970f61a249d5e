// The history never seems more complete than it is, and lists each run once.

import { describe, expect, test } from '@jest/globals'
import { renderHistory } from '../../src/cli/views/history.js'
import { renderHistoryCsv } from '../../src/cli/views/history-csv.js'
import { renderHistoryPage } from '../../src/cli/views/history-page.js'
import { Secret } from '../../src/core/text/secret.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { type HistoryReport, hasUnreadParts } from '../../src/status/history-report.js'
import { expectScreen, pageText, textOf } from '../assertions/screens.js'
import { TWO_BY_TWO } from '../dr/outage-steps.js'
import { skipping } from '../harness/skip.js'
import { JOURNAL } from '../world/calls.js'
import { journaledChange, readHistoryIn, startJournaled } from '../world/journal.js'
import { AP, EU, STATE, US, USER } from '../world/layout.js'
import { failBackOne, failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

test('a year is one table, one page and one spreadsheet', async () => {
  const world = await worldAfterYear()
  const report = await readHistoryIn(world)
  expectScreen('history-year.txt', renderHistory(report))
  expectScreen('history-year.csv', renderHistoryCsv(report).replaceAll('\r', '').slice(1))
  const page = renderHistoryPage(report, { since: undefined, until: world.time.now() })
  expect(pageText(page)).toMatch(/Longest stop\s*12h/)
  expect(page.match(/user\/alice/g)).toHaveLength(1)
})

test('--since leaves out the runs and gaps that have ended before, but not the start of a stop', async () => {
  const world = await rotatedWorld({ hooks: true })
  world.calls.failAfterChange(EU)
  await journaledChange(world, 'rotate')
  const since = world.time.now() + HOUR_MS
  await world.time.pass(12 * HOUR_MS)
  await journaledChange(world, 'resume')
  const report = await readHistoryIn(world, { since })
  expect(report.families).toMatchObject([{ gaps: [], runs: [{ kind: 'resume' }] }])
  expect(textOf(renderHistory(report))).toContain(`${EU} 12h`)
})

describe("a run is one row with the state's entries", () => {
  test('if it has stored a password that was set by hand', async () => {
    const world = new World()
    await journaledChange(world, 'rotate')
    const password = new Secret('set-by-hand')
    world.hsms.setPassword(USER, password)
    await journaledChange(world, 'repair', {
      currentPasswords: [{ user: null, source: world.sourceOf(password) }],
    })
    const { runs, families } = await readHistoryIn(world)
    expect(families[0]?.history.map(({ kind }) => kind)).toEqual(['adopt', 'rotate'])
    expect(runs).toMatchObject([{ kind: 'repair', hasAdopted: true }, { kind: 'rotate' }])
  })

  test('if it has failed back to only one of two Regions', async () => {
    const world = new World()
    const request = { confirm: world.confirm }
    await journaledChange(world, 'rotate')
    await startJournaled(world, { name: 'dr failover' }, (family) =>
      failOverOne(family, { ...request, lost: [US, AP] }),
    ).stopped()
    await startJournaled(world, { name: 'dr failback' }, (family) =>
      failBackOne(family, { ...request, skip: skipping(AP) }),
    ).stopped()
    const report = await readHistoryIn(world)
    expect(report.runs.map(({ kind }) => kind)).toEqual(['failback', 'failover', 'rotate'])
    expect(causesOf(report)).toEqual([])
  })

  test("but not with another host's rotation that follows at once", async () => {
    const world = new World()
    await journaledChange(world, 'rotate')
    await world.change('rotate')
    expect((await readHistoryIn(world)).runs.map(({ host }) => host)).toEqual([null, 'laptop'])
  })
})

describe('the history admits a gap', () => {
  test('never for a new family, or one whose journal has all its runs', async () => {
    const world = new World()
    expect(causesOf(await readHistoryIn(world))).toEqual([])
    await journaledChange(world, 'repair')
    expect(causesOf(await readHistoryIn(world))).toEqual([])
  })

  test.each([
    'rotate',
    'repair',
  ] as const)('before a journal that began after the first %s', async (name) => {
    const world = new World()
    await world.change(name)
    const report = await readHistoryIn(world)
    expect(causesOf(report)).toEqual(['no-journal'])
    expect(hasUnreadParts(report)).toBe(false)
    await world.time.pass(DAY_MS)
    await journaledChange(world, 'repair')
    expect(textOf(renderHistory(await readHistoryIn(world)))).toContain(
      'complete only since 2026-12-03',
    )
  })

  test('before a late journal, even once the states have forgotten that time', async () => {
    const world = new World()
    await world.change('repair')
    for (let rotation = 0; rotation < 8; rotation++) await journaledChange(world, 'rotate')
    expect(causesOf(await readHistoryIn(world))).toEqual(['before-journal'])
  })

  test('on a day on which an older lockstep has rotated', async () => {
    const world = new World()
    await journaledChange(world, 'rotate')
    await world.time.pass(2 * DAY_MS)
    await world.change('rotate')
    expect(textOf(renderHistory(await readHistoryIn(world)))).toContain(
      'On 2026-12-04, runs may be missing',
    )
  })

  test('of routine syncs that a full journal has dropped', async () => {
    const world = new World()
    await journaledChange(world, 'rotate')
    const journal = JSON.parse(world.cloud.read(US, STATE, JOURNAL) ?? '')
    journal.droppedUntil.routine = '2026-12-05T00:00:00.000Z'
    const version = { SecretString: JSON.stringify(journal), VersionStages: [JOURNAL] }
    world.cloud.send(US, 'PutSecretValue', { SecretId: STATE, ...version })
    expect(textOf(renderHistory(await readHistoryIn(world)))).toContain(
      'Until 2026-12-05, successful routine syncs are missing',
    )
  })

  test('on the days after there were too many runs', async () => {
    const world = new World()
    await journaledChange(world, 'rotate')
    world.hsms.setReachable(EU, false)
    for (let run = 0; run < 5; run++)
      await journaledChange(world, 'rotate', { isWatched: false, reason: `CHG-${run}` })
    await world.time.pass(3 * DAY_MS)
    const report = await readHistoryIn(world)
    expect(report.runs).toHaveLength(5)
    expect(textOf(renderHistory(report))).toContain(
      'From 2026-12-02 to 2026-12-03, runs may be missing',
    )
  })

  test.each<[string, (world: World) => unknown]>([
    ['denied', (world) => world.calls.at({ label: JOURNAL, region: EU }, 'deny')],
    [
      'damaged',
      (world) =>
        world.cloud.send(EU, 'PutSecretValue', {
          SecretId: STATE,
          SecretString: 'x',
          VersionStages: [JOURNAL],
        }),
    ],
  ])("first, and fails, if one Region's journal is %s", async (_, spoil) => {
    const world = new World()
    await journaledChange(world, 'rotate')
    spoil(world)
    const report = await readHistoryIn(world)
    expect(hasUnreadParts(report)).toBe(true)
    expect(textOf(renderHistory(report))).toMatch(/journal in eu-west-1 can't be read.*rotation/s)
    expect(renderHistoryCsv(report).split('\n')[1]).toContain("journal in eu-west-1 can't be read")
  })

  test('with the label that AWS denies', async () => {
    const world = new World()
    await journaledChange(world, 'rotate')
    world.calls.at({ label: JOURNAL, region: EU }, 'deny')
    expect(textOf(renderHistory(await readHistoryIn(world)))).toContain('the label LOCKSTEP_LOG')
  })
})

test.each([
  ['INC-77, "urgent"', '"INC-77, ""urgent"""'],
  ['Übung', '"Übung"'],
  ['=1+1', `"'=1+1"`],
  ['@SUM(A1)', `"'@SUM(A1)"`],
  ['00123', `"'00123"`],
  ['DEC-12', `"'DEC-12"`],
  ['true', `"'true"`],
  ['a;=2+2', `"a;'=2+2"`],
])('in CSV, the reason %s stays text', async (reason, cell) => {
  const world = new World()
  await journaledChange(world, 'repair', { reason })
  expect(renderHistoryCsv(await readHistoryIn(world))).toContain(`"laptop",${cell},`)
})

test('the page tells two callers with the same short name apart', async () => {
  const report = await readHistoryIn(await rotatedWorld())
  const runs = ['1', '2'].flatMap((account) =>
    report.runs.map((run) => ({ ...run, by: `arn:aws:iam::${account}:user/alice` })),
  )
  const page = renderHistoryPage({ ...report, runs }, { since: undefined, until: 0 })
  expect(pageText(page)).toMatch(
    /alice \(1\)\s*arn:aws:iam::2:user.*alice \(2\)\s*arn:aws:iam::1:user/s,
  )
})

function causesOf({ families }: HistoryReport): string[] {
  return families.flatMap(({ gaps }) => gaps.map(({ cause }) => cause))
}

/** Plays a bad night, a failing job, a repair, the admins' rotation and a drill, a month apart. */
async function worldAfterYear(): Promise<World> {
  const world = new World({ hooks: true, clusters: TWO_BY_TWO, secondAdmin: true })
  const job = { host: 'job-1', isWatched: false }
  const { confirm } = world
  const steps = [
    () => journaledChange(world, 'rotate', { reason: 'CHG-1' }),
    async () => {
      world.calls.failAfterChange(EU)
      await journaledChange(world, 'rotate', job)
      await world.time.pass(12 * HOUR_MS)
      await journaledChange(world, 'resume', { reason: 'INC-77' })
    },
    async () => {
      world.setLost(EU)
      await journaledChange(world, 'rotate', job)
      world.setLost(EU, false)
    },
    () => {
      world.hsms.lock(USER, EU)
      return journaledChange(world, 'repair', { reason: 'INC-80' })
    },
    () =>
      startJournaled(world, { name: 'rotate admin' }, (family) =>
        rotateAdmins(family, { confirm }),
      ).stopped(),
    async () => {
      await startJournaled(world, { name: 'dr failover', reason: 'drill' }, (family) =>
        failOverOne(family, { confirm, lost: [US] }),
      ).stopped()
      world.hsms.makeKey(EU, 'new')
      await startJournaled(world, { name: 'dr failback', reason: 'drill' }, (family) =>
        failBackOne(family, { confirm }),
      ).stopped()
    },
  ]
  for (const step of steps) {
    await step()
    await world.time.pass(30 * DAY_MS)
  }
  return world
}
