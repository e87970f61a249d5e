// What lockstep stores must stay readable. See CONTRIBUTING.md.
import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import * as z from 'zod'
import { extractRecordJson } from '../../src/cli/output-files.js'
import { renderIncidentPage } from '../../src/cli/views/incident-page.js'
import type { RegionName } from '../../src/core/ids.js'
import { sha256Hex } from '../../src/core/sha256.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { Secret } from '../../src/core/text/secret.js'
import { recordRun, runsOf } from '../../src/dr/record/record.js'
import {
  type IncidentRecord,
  parseRecord,
  RECORD_FORMAT,
  recordSchema,
} from '../../src/dr/record/record-schema.js'
import { unchangedResult } from '../../src/family/results/command-result.js'
import { STATE_FORMAT, stateSchema } from '../../src/family/state/document.js'
import {
  JOURNAL_FORMAT,
  type JournalRun,
  journalRunsSchema,
  journalSchema,
} from '../../src/family/state/journal.js'
import { KEY_MEMORY_FORMAT, keyMemorySchema } from '../../src/family/state/key-memory.js'
import { wasRefused } from '../../src/family/state/refusals.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, stepText } from '../assertions/screens.js'
import { checkedWorld, overwriteMemory, sync } from '../family/keys/key-steps.js'
import { projectPath } from '../harness/project.js'
import { skipping } from '../harness/skip.js'
import { JOURNAL } from '../world/calls.js'
import { journaledChange, readHistoryIn } from '../world/journal.js'
import { A, ADMIN_STATE, AP, EU, STATE, US, USER } from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

const FIXTURES = readdirSync(projectPath('fixtures/formats'))

test.each([
  ['state', STATE_FORMAT, stateSchema],
  ['key-memory', KEY_MEMORY_FORMAT, keyMemorySchema],
  ['journal', JOURNAL_FORMAT, journalSchema],
  ['journal-runs', JOURNAL_FORMAT, journalRunsSchema],
  ['record', RECORD_FORMAT, recordSchema],
] as const)("the %s's schema is that of format %d, and each format has an example", (name, format, schema) => {
  const published = readFileSync(projectPath(`docs/formats/${name}-${format}.schema.json`), 'utf8')
  expect(z.toJSONSchema(schema, { io: 'input' })).toEqual(JSON.parse(published))
  for (let each = 1; each <= format; each++) expect(FIXTURES).toContain(`${name}-${each}.json`)
})

describe('a state', () => {
  test.each(
    FIXTURES.filter((file) => file.startsWith('state-')),
  )('like %s is resumed', async (file) => {
    const world = new World({
      clusters: [{ region: US, hsms: 2 }],
      secrets: 'none',
      users: ['app_crypto'],
    })
    world.cloud.write(US, STATE, fixture(file))
    expect((await world.change('resume')).outcome).toBe('done')
    expect(world.hsms.accept('app_crypto', new Secret('TEST-second-2'))).toBe(true)
  })

  test("tells any host which password was refused, since the hash's parameters are fixed", () => {
    const state = stateSchema.parse(JSON.parse(fixture('state-1.json')))
    const user = { type: 'CU', name: 'app_crypto' } as const
    const refusals = ['TEST-mistaken-3', 'TEST-second-2'].map((text) =>
      wasRefused(state, { clusterId: A }, { user, password: new Secret(text) }),
    )
    expect(refusals).toEqual([true, false])
  })

  test.each([
    'repair',
    'rotate',
    'rollback',
    'failover',
  ] as const)('of a newer format says to upgrade, and "%s --take-over" leaves it alone', async (name) => {
    const world = await rotatedWorld()
    const newer = writeNewer(world, STATE)
    const { code, remedy } = await errorOf(world.change(name, { takeOver: true }))
    expect(code).toBe('STATE_UNUSABLE')
    expect(stepText(remedy)).toContain('Upgrade')
    expect(commandsIn(remedy)).toEqual([])
    expect(stepText(remedy)).not.toContain('--take-over')
    expect(world.cloud.read(EU, STATE)).toBe(newer)
    expect(world.calls.hsmWrites).toEqual([])
  })

  test("of a newer format isn't replaced by the admins' rotation, or a run that was under way", async () => {
    const world = await rotatedWorld({ secondAdmin: true })
    let newer = ''
    world.calls.at({ name: 'setPassword', region: US }, () => {
      newer = writeNewer(world, STATE)
    })
    await errorOf(world.change('rotate'))
    writeNewer(world, ADMIN_STATE)
    const request = { confirm: world.confirm, takeOver: true }
    const { remedy } = await errorOf(world.run((family) => rotateAdmins(family, request)))
    expect(stepText(remedy)).not.toContain('put-secret-value')
    expect([STATE, ADMIN_STATE].map((name) => world.cloud.read(EU, name))).toEqual([newer, newer])
  })

  test("of a newer format doesn't keep a failover from repairing another Region", async () => {
    const world = await rotatedWorld()
    writeNewer(world, STATE)
    world.hsms.lock(USER, US)
    await world.run((family) => failOverOne(family, { lost: [AP], confirm: world.confirm }))
    expect(world.acceptsPublished(US)).toBe(true)
  })

  test('with a forged format is repaired once it has been emptied', async () => {
    const world = await rotatedWorld()
    writeNewer(world, STATE)
    world.cloud.write(EU, STATE, '{}')
    expect((await world.change('repair')).outcome).toBe('done')
    expect(world.state(EU)?.decisions).toEqual(world.state(US)?.decisions)
  })
})

test.each(
  FIXTURES.filter((file) => file.startsWith('key-memory-')),
)('a key memory like %s knows its keys on any host, since their hash is fixed', async (file) => {
  const world = await checkedWorld({ keys: [], backupRegions: ['ca-central-1' as RegionName] })
  overwriteMemory(world, EU, fixture(file))
  const labels = ['deleted', 'deleted-elsewhere', 'unproven', 'hmac', 'new']
  world.hsms.makeKey(AP, 'hmac')
  world.hsms.setAttributes({ 'check-value': '' })
  for (const label of labels.filter((each) => each !== 'hmac')) world.hsms.makeKey(AP, label)
  for (const label of ['deleted-elsewhere', 'unproven']) world.hsms.makeKey(EU, label)
  const { keys } = await sync(world, { to: [US], skip: skipping('ca-central-1') })
  expect(Object.fromEntries(keys.map(({ label, history }) => [label, history]))).toEqual({
    deleted: 'deleted',
    'deleted-elsewhere': 'deleted',
    unproven: 'unproven',
    hmac: 'deleted',
    new: 'new',
  })
})

describe('a journal', () => {
  test.each(
    FIXTURES.filter((file) => /^journal-\d/.test(file)),
  )('like %s is listed whole, also after a run was added', async (file) => {
    const world = await rotatedWorld()
    writeJournal(world, fixture(file))
    await journaledChange(world, 'repair')
    const stored: JournalRun[] = JSON.parse(fixture(file.replace('-', '-runs-')))
    const { runs, families } = await readHistoryIn(world, { skip: skipping(US, AP) })
    expect(runs.toReversed().slice(0, stored.length)).toMatchObject(
      stored.map(({ id: _id, savedAt: _savedAt, stops: _stops, ...run }) => run),
    )
    expect(families[0]?.gaps.map(({ cause }) => cause)).toEqual(
      expect.arrayContaining(['before-journal', 'routine-dropped', 'too-many-runs']),
    )
  })

  test('of a newer format is left alone, and is a gap in the history', async () => {
    const world = await rotatedWorld()
    writeJournal(world, '{"format":2}')
    await journaledChange(world, 'repair')
    expect(world.cloud.read(EU, STATE, JOURNAL)).toBe('{"format":2}')
    expect((await readHistoryIn(world)).families[0]?.journalErrors).toMatchObject([{ region: EU }])
  })

  function writeJournal(world: World, SecretString: string): void {
    world.cloud.send(EU, 'PutSecretValue', {
      SecretId: STATE,
      SecretString,
      VersionStages: [JOURNAL],
    })
  }
})

describe('a record', () => {
  test.each(
    FIXTURES.filter((file) => file.startsWith('record-')),
  )('like %s can be added to', (file) => {
    const record = readRecord(fixture(file))
    const page = renderIncidentPage(withAnotherRun(record))
    expect(readRecord(page).earlier).toHaveLength(record.earlier.length + 1)
  })

  test('that is damaged anywhere is either refused, or can still be added to and shown', () => {
    const text = fixture(`record-${RECORD_FORMAT}.json`)
    const values = [...text.matchAll(/(?<=": )("[^\n]*"|[\w.]+|\[\])(?=,?\n)/g)]
    const results = values.flatMap(({ index, 0: value }) =>
      ['1', '"x"', 'null', '{}'].map((other) =>
        parseRecord(JSON.parse(text.slice(0, index) + other + text.slice(index + value.length))),
      ),
    )
    const accepted = results.filter((result) => typeof result !== 'string')
    expect(accepted.length).toBeLessThan(results.length / 2)
    for (const record of accepted) readRecord(renderIncidentPage(withAnotherRun(record)))
  })

  test('of a newer format is recognized, and not added to', () => {
    expect(parseRecord(extractRecordJson('{"format":2}') ?? {})).toContain('newer lockstep')
  })
})

function withAnotherRun(record: IncidentRecord): IncidentRecord {
  const runs = runsOf(record)
  const results = [unchangedResult('payments', 'done')]
  return recordRun(runs, runs[0] ?? record, [], results, NO_GLOBAL_FLAGS)
}

function fixture(file: string): string {
  return readFileSync(projectPath('fixtures/formats', file), 'utf8')
}

function readRecord(text: string): IncidentRecord {
  const record = parseRecord(extractRecordJson(text) ?? {})
  if (typeof record === 'string') throw new Error(`the file ${record}`)
  return record
}

/** Writes a state in eu-west-1 as a later release might, and returns its text. */
function writeNewer(world: World, name: string): string {
  const text = JSON.stringify({ format: STATE_FORMAT + 1, passwords: [] })
  const { ARN } = world.cloud.send(EU, 'DescribeSecret', { SecretId: name }) as { ARN: string }
  const read = () =>
    world.cloud.send(EU, 'GetSecretValue', { SecretId: name }) as { VersionId: string }
  const ClientRequestToken = sha256Hex(world.cloud.read(EU, name) === null ? ARN : read().VersionId)
  world.cloud.send(EU, 'PutSecretValue', { SecretId: name, SecretString: text, ClientRequestToken })
  return text
}
