import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { OLD_PASSWORD, testFamily } from '../../helpers/families.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'
import { lockstepOnTerminal } from '../../helpers/terminal.js'
import { NEW_PASSWORD, type Workplace } from '../../helpers/workplace.js'

const ODD_USER = { type: 'CU', name: 'app_crypto', password: '$uperpass123' }

const families = {
  still: testFamily('still'),
  planned: testFamily('planned'),
  asked: testFamily('asked'),
  grown: testFamily('grown'),
  lacking: testFamily('lacking', {
    destinationFields: { users: [{ type: 'CU', name: 'app_crypto', absent: true }] },
  }),
  older: testFamily('older', { hsmType: 'hsm1.medium' }),
  odd: testFamily('odd', { users: [ODD_USER] }),
  migrated: testFamily('migrated', { destinationFields: { hsmTypeRollbackHours: 24 } }),
}
const fleet = sharedFleet(families)

const subject = (place: Workplace) => [...place.clusterFlags, '--user=CU:app_crypto']
const start = (place: Workplace) => [
  'rotate',
  'start',
  ...subject(place),
  ...place.resumeFlags,
  '--new-password=env:NEW',
]
const expectUnchanged = async (place: Workplace) => {
  expect(await place.holds('CU:app_crypto', OLD_PASSWORD)).toEqual([true, true])
  expect(await place.kept()).toEqual({ rotations: [], store: false, locks: [] })
}

test('rotate plan prints text and JSON, and changes nothing', async () => {
  const place = await fleet.at('still')
  const plan = async (...flags: string[]) =>
    place.run(['rotate', 'plan', ...subject(place), ...flags])
  expect((await plan()).stdout).toMatch(/CU:app_crypto gets a new password on 2 HSMs.*SIMULATOR/s)
  expect((await plan('--json')).json).toMatchObject({
    outcome: 'planned',
    plan: { rollback: { possible: null } },
  })
  await expectUnchanged(place)
})

test('rotate plan and clusters list warn about a migration that can be rolled back', async () => {
  const place = await fleet.at('migrated')
  const warning = new RegExp(`${families.migrated.destination}.* was migrated .* old password`)
  expect((await place.run(['rotate', 'plan', ...subject(place)])).stderr).toMatch(warning)
  expect((await place.run(['clusters', 'list'])).stdout).toMatch(warning)
})

test('a dry run checks the old password if it has an admin and a store, and otherwise only plans', async () => {
  const place = await fleet.at('still')
  const [checked, planned] = [
    await place.start(['--dry-run']),
    await place.run(['rotate', 'start', ...subject(place), '--dry-run', '--json']),
  ]
  expect(checked).toMatchObject({
    exitCode: 0,
    json: { outcome: 'planned', rollback: { possible: true } },
  })
  expect(planned).toMatchObject({
    exitCode: 0,
    json: { outcome: 'planned', rollback: { reason: 'not-checked' } },
  })
  await expectUnchanged(place)
})

test.each([
  [['--current-password=env:OLD'], 'CONFIRMATION_REQUIRED'],
  [['--yes'], 'OLD_PASSWORD_UNKNOWN'],
])('without a terminal, a start with only %j is refused with %s', async (flags, code) => {
  const place = await fleet.at('still')
  expect(await place.run([...start(place), ...flags, '--json'])).toMatchObject({
    exitCode: 3,
    json: { outcome: 'refused', error: { code } },
  })
  await expectUnchanged(place)
})

test('on a terminal, the question warns of a missing rollback, and only a yes starts', async () => {
  const place = await fleet.at('asked')
  const answering = (answer: string) =>
    lockstepOnTerminal(start(place), { env: place.env, cwd: place.folder }, [
      [/able to roll back. Continue\?/, answer],
    ])
  const declined = await answering('n')
  expect(declined).toMatchObject({
    exitCode: 3,
    screen: expect.stringMatching(/only on this host.*another host could rotate/s),
  })
  await expectUnchanged(place)
  expect((await answering('y')).exitCode).toBe(0)
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
})

test("--plan takes the clusters, the users and the skips from the plan's file", async () => {
  const place = await fleet.at('planned')
  await place.run([
    'rotate',
    'plan',
    ...subject(place),
    '--skip=eu-west-1',
    '--reason=outage',
    '--out=plan.json',
  ])
  expect(await place.start(['--plan=plan.json'])).toMatchObject({
    exitCode: 6,
    json: { outcome: 'completed', skipped: [{ hsmId: null }] },
  })
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, false])
})

test('--plan is refused if an HSM was added since', async () => {
  const place = await fleet.at('grown')
  await place.run(['rotate', 'plan', ...subject(place), '--out=plan.json'])
  await fleet.fault('added', '--cluster', families.grown.source.split('/')[1] ?? '')
  expect(await place.start(['--plan=plan.json'])).toMatchObject({
    exitCode: 3,
    json: { error: { code: 'PLAN_OUTDATED' } },
  })
})

test('--plan keeps --create-missing, so the advice for a missing user works', async () => {
  const place = await fleet.at('lacking')
  const { json } = await place.run([
    'rotate',
    'plan',
    ...subject(place),
    '--create-missing',
    '--json',
  ])
  // This is the plan from before the user was deleted.
  await place.write('plan.json', JSON.stringify({ plan: { ...json.plan, missing: [] } }))
  const { error } = (await place.start(['--plan=plan.json'])).json
  expect(error.code).toBe('USER_MISSING')

  const advised = error.next[0].command.split(' ').slice(1)
  expect(advised).toEqual(expect.arrayContaining(['--plan', '--create-missing']))
  expect(await place.run(advised)).toMatchObject({ exitCode: 0 })
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
})

test("--utility overrides the plan's", async () => {
  const place = await fleet.at('older')
  await place.run([
    'rotate',
    'plan',
    ...subject(place),
    '--utility=cloudhsm-cli',
    '--out=plan.json',
  ])
  const utilityWith = async (...flags: string[]) =>
    (await place.start(['--plan=plan.json', '--dry-run', ...flags])).json.plan.utility
  expect(await utilityWith()).toBe('cloudhsm-cli')
  expect(await utilityWith('--utility=cmu')).toBe('cmu')
})

test('passwords that look like variables, and reasons in any script, are taken as they are', async () => {
  const place = await fleet.at('odd')
  const env = { OLD: ODD_USER.password, NEW: '$UPERPASS_456' }
  const [chinese, russian] = ['定期轮换', 'плановая смена']
  await place.start([`--reason=${chinese}`, '--pause-before=source'], { env })
  expect(await place.resume([`--reason=${russian}`], { env })).toMatchObject({ exitCode: 0 })
  expect(await place.holds('CU:app_crypto', env.NEW)).toEqual([true, true])
  const report = await place.run(['report', '--format=markdown', '--out=-'])
  expect(report.stdout).toContain(chinese)
  expect(report.stdout).toContain(russian)
})

test('neither the journal nor a printed command has the URL of a webhook', async () => {
  const place = await fleet.at('still')
  const hooks = ['--notify=webhook:http://127.0.0.1:1/plain-words', '--notify=webhook:env:HOOK']
  const { json, stderr } = await place.start(
    ['--pause-before=source', '--store=file:other.age', ...hooks],
    { env: { HOOK: 'http://127.0.0.1:1/plain-words' } },
  )
  const journal = await readFile(
    join(place.stateDir, 'rotations', `${json.rotationId}.jsonl`),
    'utf8',
  )
  expect(json.error.next[0].command).toContain('--notify webhook:env:HOOK')
  expect(journal + JSON.stringify(json) + stderr).not.toContain('plain-words')
  expect(stderr).toContain("printed commands won't repeat it")
})
