// The rules of a journal, on a back end in memory.

import { createHash } from 'node:crypto'
import { describe, expect, test } from '@jest/globals'
import { isoTime } from '../../../src/core/io/clock.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { LabeledBackend, StateVersion } from '../../../src/family/state/backend.js'
import {
  addRun,
  EMPTY_JOURNAL,
  type Journal,
  type JournalRun,
  mergeJournals,
  parseJournal,
} from '../../../src/family/state/journal.js'
import { errorOf } from '../../assertions/errors.js'
import { BEGINNING } from '../../world/virtual-time.js'

const HOUR_MS = 3_600_000
const SYNC = { kind: 'sync-keys', isRoutine: true } as const
const SET_PASSWORD = { kind: 'set-password', user: 'CO:alice' }

describe('a routine run', () => {
  test('stands for its repeats during a day, whatever their host', async () => {
    const region = new Region()
    for (let hour = 0; hour < 30; hour++) await region.add(runAt(hour, SYNC))
    expect(region.hours).toEqual([0, 24])
    expect(region.writeCount).toBe(2)
  })

  test.each<Partial<JournalRun>>([
    { kind: 'rotate', changed: false },
    { user: 'CU:app' },
    { reason: 'CHG-1' },
    { result: 'partial' },
    { code: 'KEYS_DELETED' },
    { keys: { copied: 0, restored: 0, shared: 0, heldBack: 1 } },
    { isRoutine: undefined },
  ])("doesn't stand for a run with %j", async (difference) => {
    const region = new Region()
    await region.add(runAt(0, SYNC))
    await region.add(runAt(1, { ...SYNC, ...difference }))
    expect(region.hours).toEqual([0, 1])
  })

  test("gets four versions a day, and takes none of a person's", async () => {
    const region = new Region()
    for (let hour = 0; hour < 4; hour++)
      await region.add(runAt(hour, { ...SYNC, code: `E${hour}` }))
    await errorOf(region.add(runAt(4, SYNC)))
    await region.add(runAt(5, SET_PASSWORD))
    await region.add(runAt(24, SYNC))
    expect(region.hours).toEqual([0, 1, 2, 3, 5, 24])
    const lastOfDay = region.journal.runs.filter(({ isLastOfDay }) => isLastOfDay)
    expect(lastOfDay.map(hourOf)).toEqual([3, 24])
  })
})

describe('other runs', () => {
  test('get 24 versions a day, and never only the first of their two', async () => {
    const region = new Region()
    for (let minute = 0; minute < 30; minute++) {
      const run = runAt(minute / 60, SET_PASSWORD)
      for (const result of minute === 0 ? ['done'] : ['unfinished', 'done'])
        await region.add({ ...run, result }).catch(() => null)
    }
    expect(region.writeCount).toBe(24)
    expect(region.journal.runs.map(({ result }) => result)).toEqual(Array(13).fill('done'))
    expect(region.journal.runs.at(-1)?.isLastOfDay).toBe(true)
  })

  test.each([
    'rotate',
    'resume',
    'repair',
    'rollback',
    'failover',
    'failback',
  ])("don't keep a %s out", async (kind) => {
    const region = new Region()
    for (let minute = 0; minute < 24; minute++) await region.add(runAt(minute / 60, SET_PASSWORD))
    await region.add(runAt(1, { kind }))
    expect(region.journal.runs.at(-1)?.kind).toBe(kind)
  })

  test("aren't kept out for longer than a day by a host whose clock is a year ahead", async () => {
    const region = new Region()
    for (let minute = 0; minute < 24; minute++)
      await region.add(runAt(9000 + minute / 60, SET_PASSWORD))
    await region.add(runAt(0, SET_PASSWORD))
    expect(region.hours[0]).toBe(0)
  })
})

describe('a full journal', () => {
  test('holds over 430 runs in a secret, drops the oldest, and remembers until when', async () => {
    const region = new Region()
    const runs = Array.from({ length: 900 }, (_, day) => jobAt(day * 24))
    await region.add(jobAt(900 * 24), runs)
    const { runs: kept, droppedUntil } = region.journal
    expect(region.version.text?.reveal().length).toBeLessThan(65_536)
    expect(kept.length).toBeGreaterThan(430)
    expect(droppedUntil).toEqual({ routine: null, other: runs[900 - kept.length]?.at })
    expect(region.hours.at(-1)).toBe(900 * 24)
  })

  test('drops the successful routine runs first', async () => {
    const region = new Region()
    const night = runAt(0, { result: 'paused' })
    const failure = runAt(1, { ...SYNC, result: 'failed' })
    const syncs = Array.from({ length: 1000 }, (_, day) => jobAt((day + 1) * 24, SYNC))
    await region.add(runAt(2000 * 24), [night, failure, ...syncs])
    expect(region.hours.slice(0, 2)).toEqual([0, 1])
    expect(region.journal.droppedUntil).toEqual({ routine: expect.any(String), other: null })
  })

  test("keeps the last day's routine run, so that its repeats take no version", async () => {
    const region = new Region()
    const runs = Array.from({ length: 900 }, (_, day) => jobAt(day * 24))
    for (let hour = 0; hour < 5; hour++) await region.add(jobAt(900 * 24 + hour, SYNC), runs)
    expect(region.writeCount).toBe(1)
  })
})

test('of two runs that have read the same version, the second merges and writes again', async () => {
  const region = new Region()
  const stale = region.journal
  await region.add(runAt(0))
  await addRun(region, stale, runAt(1), [])
  expect(region.hours).toEqual([0, 1])
})

test("a run's late first write neither replaces its result, nor takes a version", async () => {
  const region = new Region()
  const [stale, run] = [region.journal, runAt(0)]
  await region.add(run)
  await addRun(region, stale, { ...run, result: 'unfinished' }, [])
  expect(region.journal.runs).toMatchObject([{ result: 'done' }])
  expect(region.writeCount).toBe(1)
})

test('a gap that one Region knows of survives a merge', () => {
  const run = runAt(0)
  const merged = mergeJournals([
    { ...EMPTY_JOURNAL, runs: [run] },
    {
      ...EMPTY_JOURNAL,
      runs: [{ ...run, isLastOfDay: true }],
      droppedUntil: { routine: null, other: run.at },
    },
  ])
  expect(merged).toMatchObject({ runs: [{ isLastOfDay: true }], droppedUntil: { other: run.at } })
})

test("a damaged journal is replaced with the other Regions' runs, and admits that it may have lost some", async () => {
  const region = new Region()
  region.version = { id: 'damaged', text: new Secret('{"format":1,"runs":"x"}') }
  expect(region.journal.isDamaged).toBe(true)
  await region.add(runAt(1), [runAt(0)])
  expect(region.journal).toMatchObject({ isDamaged: false, droppedUntil: { other: runAt(1).at } })
  expect(region.hours).toEqual([0, 1])
})

test('a journal of a newer format is refused', () => {
  expect(() => parseJournal({ id: '', text: new Secret('{"format":2}') })).toThrow('newer lockstep')
})

/** A Region's journal, of whose versions each can have only one successor. */
class Region implements LabeledBackend {
  version: StateVersion = { id: '', text: null }
  writeCount = 0

  async read(): Promise<StateVersion> {
    return this.version
  }

  async write(after: StateVersion, text: Secret): Promise<StateVersion> {
    if (after.id === this.version.id) this.version = { id: String(++this.writeCount), text }
    return this.version
  }

  get journal(): Journal {
    return parseJournal(this.version)
  }

  /** When its runs began, in hours since the first. */
  get hours(): number[] {
    return this.journal.runs.map(hourOf)
  }

  add(run: JournalRun, others: readonly JournalRun[] = []): Promise<void> {
    return addRun(this, this.journal, run, [{ ...EMPTY_JOURNAL, runs: others }])
  }
}

function hourOf({ at }: JournalRun): number {
  return (Date.parse(at) - BEGINNING) / HOUR_MS
}

function runAt(hour: number, fields: Partial<JournalRun> = {}): JournalRun {
  const at = isoTime(BEGINNING + hour * HOUR_MS)
  const about = { id: at, at, savedAt: at, kind: 'rotate', by: 'alice', host: at, reason: null }
  return { ...about, result: 'done', changed: true, reached: [], stops: [], ...fields }
}

/** Returns a rotation of two Regions by a task of ECS, which has a new session and address each time. */
function jobAt(hour: number, fields: Partial<JournalRun> = {}): JournalRun {
  const noise = createHash('sha256').update(String(hour)).digest()
  const after = (index: number) =>
    isoTime(BEGINNING + hour * HOUR_MS + index * 20_000 + noise.readUInt16BE(index * 2) / 4)
  return runAt(hour, {
    id: noise.toString('base64url', 20, 26),
    savedAt: after(5),
    by: `arn:aws:sts::111122223333:assumed-role/lockstep-rotate/${noise.toString('hex', 16)}`,
    host: `ip-10-0-${noise.readUInt8(14) % 8}-${noise.readUInt8(15)}.ec2.internal`,
    reached: ['us-east-1', 'eu-west-1'],
    stops: [
      { region: 'us-east-1', from: after(1), to: after(2) },
      { region: 'eu-west-1', from: after(3), to: after(4) },
    ],
    ...fields,
  })
}
