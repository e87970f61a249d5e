import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { lockstepOnTerminal } from '../helpers/lockstep-on-terminal.js'
import { OFFICER_PASSWORD, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { STORE_RECIPIENT } from '../helpers/store-key.js'
import { NEW_PASSWORD, type Workplace } from '../helpers/workplace.js'

const families = {
  skip: testFamily('skip', { source: 1, destination: 1 }),
  whole: testFamily('whole', { source: 2, destination: 1 }),
  pasted: testFamily('pasted', { source: 2, destination: 1 }),
  asked: testFamily('asked', { source: 2, destination: 1 }),
  layers: testFamily('layers', { source: 1, destination: 1 }),
  twins: testFamily('twins', { source: 2, destination: 1 }),
}
const fleet = sharedFleet(families)

/** Writes the families file of a workplace, with everything that a rotation has to know. */
const described = async (place: Workplace, name: keyof typeof families, ...more: string[]): Promise<void> => {
  const { source, destination } = families[name]
  await place.write(
    'lockstep.yaml',
    [
      ...['version: 1', 'defaults:', '  user: CU:app_crypto', '  officer: admin', '  officer-password: env:OFFICER'],
      ...[
        '  new-password: env:NEW',
        '  current-password: env:OLD',
        '  store: file:credentials.age',
        `  store-recipient: ${STORE_RECIPIENT}`,
      ],
      ...['  store-identity: env:STORE_KEY', '  every: 90d', ...more, 'families:', `  ${name}:`],
      ...[`    source: ${source}`, `    destination: [${destination}]`],
    ].join('\n'),
  )
}

const everywhere = (held: readonly (boolean | null)[]) => held.every((match) => match === true)

test('a family is rotated, looked at and found again by its name alone', async () => {
  const place = await fleet.at('whole')
  await described(place, 'whole')
  const before = await place.run(['families', 'list', '--json'])
  expect([before.exitCode, before.json.families[0].next[0].command]).toEqual([6, 'lockstep rotate start whole'])

  const started = await place.run(['rotate', 'start', 'whole', '--yes', '--pause-before=finalize', '--json'])
  expect([started.exitCode, started.json.error?.code]).toEqual([4, 'PAUSED_AS_ASKED'])
  const { rotationId } = started.json
  const open = await place.run(['families', 'list', '--due', '--json'])
  expect(open.json.families[0]).toMatchObject({
    open: [rotationId],
    next: [{ command: 'lockstep rotate resume whole' }],
  })
  expect((await place.run(['rotate', 'status', 'whole', '--json'])).json.rotationId).toBe(rotationId)

  expect((await place.run(['rotate', 'resume', 'whole', '--json'])).json.outcome).toBe('completed')
  expect(everywhere(await place.holds('CU:app_crypto', NEW_PASSWORD))).toBe(true)
  const after = await place.run(['families', 'list', '--json'])
  expect([after.exitCode, after.json.families[0].lastRotation.rotationId]).toEqual([0, rotationId])
  for (const command of [
    ['users', 'list', 'whole'],
    ['users', 'drift', 'whole'],
    ['users', 'prove', 'whole', '--password=env:NEW'],
    ['users', 'repair', 'whole', '--to-current', '--dry-run'],
    ['clusters', 'verify', 'whole'],
    ['rotate', 'plan', 'whole'],
    ['config', 'generate', 'whole', '--out=merged.cfg'],
    ['store', 'get', 'whole', '--stage=current', '--to=file:password'],
  ]) {
    const { exitCode, stderr } = await place.run([...command, '--json'])
    expect([command.join(' '), exitCode, exitCode === 0 ? '' : stderr]).toEqual([command.join(' '), 0, ''])
  }
})

/** The command that a text suggests, up to what stands behind it. */
const commandIn = (text: string, command: string): readonly string[] => {
  const found = new RegExp(`lockstep (${command}[^\\n#]*)`).exec(text)?.[1] ?? ''
  return found.trim().split(/ +/)
}

describe('a suggested command', () => {
  test('works when it is pasted: the journal knows the rest', async () => {
    const place = await fleet.at('pasted')
    await described(place, 'pasted')
    const paused = await place.run(['rotate', 'start', 'pasted', '--yes', '--pause-before=finalize'])
    expect(paused.exitCode).toBe(4)
    // The file may be gone, and the folder another one.
    await rm(join(place.folder, 'lockstep.yaml'))
    const back = await place.run(commandIn(paused.stderr, 'rotate rollback'), { cwd: '/' })
    expect([back.exitCode, back.stdout]).toEqual([0, expect.stringContaining('rolled-back')])

    const again = await place.run([
      ...['rotate', 'start', ...place.clusterFlags, '--user=CU:app_crypto', ...place.againFlags],
      ...['--new-password=env:NEW', '--yes', '--pause-before=finalize'],
    ])
    expect(again.exitCode).toBe(4)
    const resumed = await place.run(commandIn(again.stderr, 'rotate resume'), { cwd: '/' })
    expect([resumed.exitCode, resumed.stdout]).toEqual([0, expect.stringContaining('completed')])
    // A repair finds officer and store as well, from the last rotation of these clusters.
    const { source, destination } = families.pasted
    const repair = ['users', 'repair', `--source=${source}`, `--destination=${destination}`, '--user=CU:app_crypto']
    const repaired = await place.run([...repair, '--to-current', '--yes', '--json'])
    expect([repaired.exitCode, repaired.json.outcome]).toEqual([0, 'completed'])
  })

  test('asks on a terminal for a secret that is not where it was', async () => {
    const place = await fleet.at('asked')
    await described(place, 'asked')
    const paused = await place.run(['rotate', 'start', 'asked', '--yes', '--pause-before=finalize'])
    const resume = commandIn(paused.stderr, 'rotate resume')
    const { OFFICER: _, ...env } = place.env as Record<string, string>
    const off = await place.run([...resume, '--json'], { env: { OFFICER: '' } })
    expect([off.exitCode, off.json.error.code]).toEqual([2, 'SECRET_VARIABLE'])

    const { exitCode, screen } = await lockstepOnTerminal(resume, { env, cwd: place.folder }, [
      [/Password of the officer admin:/, OFFICER_PASSWORD],
    ])
    expect([exitCode, screen]).toEqual([0, expect.stringContaining('OFFICER')])
    expect(screen).not.toContain(OFFICER_PASSWORD)
  })
})

test('two families of the same clusters are told apart by their users', async () => {
  const place = await fleet.at('twins')
  const { source, destination } = families.twins
  const clusters = [`    source: ${source}`, `    destination: [${destination}]`]
  await described(place, 'twins')
  const text = await readFile(join(place.folder, 'lockstep.yaml'), 'utf8')
  await place.write(
    'lockstep.yaml',
    [text, '  batch:', ...clusters, '    user: CU:app_batch', '    current-password: env:OLD_BATCH'].join('\n'),
  )
  const paused = await place.run(['rotate', 'start', 'batch', '--yes', '--pause-before=change', '--json'])
  expect([paused.exitCode, paused.json.error?.code]).toEqual([4, 'PAUSED_AS_ASKED'])
  const other = await place.run(['rotate', 'rollback', 'twins', '--yes', '--json'])
  expect([other.exitCode, other.json.error.code]).toEqual([3, 'NO_ROTATION'])
  // Its officer is somebody else now, whose password nobody has said: that of admin is not tried.
  const wrong = await place.run(['rotate', 'resume', 'batch', '--officer=second_officer', '--json'])
  expect([wrong.exitCode, wrong.json.error.message]).toEqual([2, expect.stringContaining('--officer-password')])
  expect((await place.run(['rotate', 'rollback', 'batch', '--json'])).json.outcome).toBe('rolled-back')
  const failures = (await place.truth()).flatMap(({ users }) => users.map((user) => user.failures))
  expect(failures.every((count) => count === 0)).toBe(true)
}, 60_000)

test('a flag comes before the environment, and that before the file', async () => {
  const place = await fleet.at('layers')
  await described(place, 'layers', '  endpoint-url: http://127.0.0.1:9')
  // The environment of the workplace names the simulated endpoint.
  expect((await place.run(['users', 'list', 'layers', '--json'])).exitCode).toBe(0)
  const { json } = await place.run(['users', 'list', 'layers', '--json', '--endpoint-url=/of/the/flag'])
  expect(json.error.message).toContain('/of/the/flag')
})

test("a family's cluster can be left out with a reason, and its admin's password isn't read", async () => {
  const place = await fleet.at('skip')
  await described(place, 'skip')
  const { destination } = families.skip
  const skip = [`--leave-out=${destination}`, `--officer-password=${destination}=env:NOT_SET`]
  const start = ['rotate', 'start', 'skip', ...skip, '--current-password=env:OLD', '--yes', '--json']
  expect((await place.run(start)).json.error.code).toBe('REASON_MISSING')
  expect((await place.run([...start, '--reason=outage'])).exitCode).toBe(6)
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, false])
})
