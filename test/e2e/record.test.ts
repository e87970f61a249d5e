import { readFile } from 'node:fs/promises'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import type { JournalEntry, JournalEvent } from '../../src/domain/rotation/journal-entry.js'
import { sha256Of } from '../../src/domain/sha256.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const fleet = sharedFleet({
  who: testFamily('who', { source: 2 }),
  logins: testFamily('logins', { source: 2 }),
  owing: testFamily('owing', { source: 2 }),
})

const linesOf = async ({ stateDir }: Workplace, rotationId: string): Promise<readonly JournalEntry[]> => {
  const text = await readFile(join(stateDir, 'rotations', `${rotationId}.jsonl`), 'utf8')
  return text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
}

const ofType = <T extends JournalEvent['type']>(lines: readonly JournalEntry[], type: T) =>
  lines.flatMap(({ event }) => (event.type === type ? [event as Extract<JournalEvent, { type: T }>] : []))

describe('a journal says who did what with whose approval', () => {
  test('from the first line on, and again for whoever takes it up', async () => {
    const place = await fleet.at('who')
    const plan = join(place.folder, 'plan.json')
    await place.run(['rotate', 'plan', ...place.clusterFlags, '--user=CU:app_crypto', `--out=${plan}`])
    const paused = await place.start([
      `--plan=${plan}`,
      '--current-password=env:OLD',
      '--new-password=generate',
      '--reason=yearly rotation',
      '--ticket=CHG0042',
      '--pause-before=canary',
    ])
    expect([paused.exitCode, paused.json.stage]).toEqual([4, 'canary'])
    const resumed = await place.resume(['--reason=the window is open'], { env: { SUDO_USER: 'carol', SUDO_UID: '' } })
    expect([resumed.exitCode, resumed.json.outcome]).toEqual([0, 'completed'])

    const { rotationId } = resumed.json
    const lines = await linesOf(place, rotationId)
    const [started] = ofType(lines, 'started')
    const [taken] = ofType(lines, 'resumed')
    const clusterIds = place.clusterFlags.flatMap((flag) => flag.match(/cluster-\w+/)?.[0] ?? [])
    const work = {
      aws: [{ profile: null, account: expect.stringMatching(/^\d{12}$/), arn: expect.stringMatching(/^arn:aws:/) }],
      officers: [{ name: 'admin', clusterIds }],
      utilityVersion: expect.stringMatching(/^5\./),
      clockAheadMs: expect.any(Number),
      ticket: 'CHG0042',
    }
    expect(started?.facts.operator.user).toBe(userInfo().username)
    expect(started?.facts.provenance).toMatchObject({ ...work, reason: 'yearly rotation' })
    expect(taken).toMatchObject({
      version: started?.facts.version,
      provenance: { ...work, reason: 'the window is open' },
    })
    expect(taken?.provenance?.behind).toBe('carol')

    // How a password was made, and never what came of it.
    expect(started?.facts.passwordPolicy).toEqual({
      length: 28,
      alphabet: expect.stringMatching(/^A.*z.*9$/),
      bits: 166,
    })
    // Where the clusters come from: the destination from the source, by a backup.
    expect(started?.facts.lineage?.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['cluster', 'backup']))
    // The plan as it was reviewed.
    const kept = await readFile(join(place.stateDir, 'rotations', `${rotationId}.plan.json`))
    expect([sha256Of(kept), kept.equals(await readFile(plan))]).toEqual([started?.facts.planSha256, true])
  })

  test('each login of an officer stands in it with its answer, and those of preflight with their time', async () => {
    const place = await fleet.at('logins')
    const ended = await place.start(['--pause-before=store-pending'])
    expect(ended.json.stage).toBe('store-pending')
    const [started] = ofType(await linesOf(place, ended.json.rotationId), 'started')
    const before = started?.facts.observed ?? []
    const officers = before.flatMap((seen) => (seen.type === 'officer-login' ? [seen] : []))
    const reached = new Set(officers.flatMap(({ hsmIds }) => hsmIds))
    expect([...reached].sort()).toEqual((await place.truth()).map(({ hsmId }) => hsmId).sort())
    for (const seen of officers) {
      expect(seen).toMatchObject({ officer: 'CO:admin', answer: { kind: 'done' }, at: expect.stringMatching(/Z$/) })
    }
    const users = before.flatMap((seen) => (seen.type === 'login' ? [seen.at] : []))
    expect(users.length).toBeGreaterThan(0)
    for (const at of users) expect(at).toMatch(/Z$/)
  })
})

test('a debt that was paid stays visible with its reason', async () => {
  const place = await fleet.at('owing')
  const { destination } = await place.hsmIds()
  const [away = ''] = destination
  const fault = ['--hsm', away, 'unreachable']
  await fleet.fault(...fault)
  const owing = await place.start([`--allow-unreachable=${away}`, '--reason=power is out'])
  expect([owing.exitCode, owing.json.debts]).toEqual([6, [{ hsmId: away, reason: 'power is out' }]])
  await fleet.fault(...fault, '--off')
  const paid = await place.resume()
  expect([paid.exitCode, paid.json.outcome, paid.json.debts]).toEqual([0, 'completed', []])
  expect(paid.json.paid).toEqual([{ id: away, reason: 'power is out', paidAt: expect.any(String) }])
})
