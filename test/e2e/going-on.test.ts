import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { falseClaims, mostFailures } from '../helpers/observed.js'
import { OLD_PASSWORD, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet({
  lost: testFamily('lost', { source: 2, destination: 1 }),
  lostknown: testFamily('lostknown', { source: 1, destination: 1 }),
  broken: testFamily('broken', { source: 2, destination: 1 }),
  beside: testFamily('beside'),
  stopped: testFamily('stopped', { source: 1, destination: 1 }),
})

const everywhere = (held: readonly (boolean | null)[]) => held.every((match) => match === true)

describe('a journal that was lost', () => {
  test('is begun anew from the store and one login per cell, and resume completes', async () => {
    const place = await fleet.at('lost')
    const paused = await place.start(['--pause-before=canary'])
    expect(paused.exitCode).toBe(4)
    await rm(join(place.stateDir, 'rotations'), { recursive: true })

    const recovered = await place.run([
      ...[
        'rotate',
        'recover',
        ...place.clusterFlags,
        '--user=CU:app_crypto',
        ...place.storeFlags,
        '--silence-timeout=1',
        '--json',
      ],
    ])
    expect(recovered.exitCode).toBe(4)
    expect(recovered.json).toMatchObject({
      rotationId: paused.json.rotationId,
      outcome: 'paused',
      error: { code: 'RECOVERED' },
    })
    expect(await mostFailures(place)).toBeLessThanOrEqual(1)
    expect(await falseClaims(place, recovered.json, { old: OLD_PASSWORD, new: NEW_PASSWORD })).toEqual([])
    expect((await place.holds('CU:app_crypto', OLD_PASSWORD)).filter(Boolean)).toHaveLength(1)

    const resumed = await place.resume(['--silence-timeout=1'])
    expect([resumed.exitCode, resumed.json.outcome]).toEqual([0, 'completed'])
    expect(everywhere(await place.holds('CU:app_crypto', NEW_PASSWORD))).toBe(true)
  })

  test('can be rolled back where the store keeps the current credential', async () => {
    const place = await fleet.at('lostknown')
    await place.start(['--pause-before=canary'])
    await rm(join(place.stateDir, 'rotations'), { recursive: true })
    const flags = [...place.clusterFlags, '--user=CU:app_crypto', ...place.storeFlags, '--silence-timeout=1']
    const recover = ['rotate', 'recover', ...flags, '--json']
    expect((await place.run(recover)).exitCode).toBe(4)
    const again = await place.run(recover)
    expect([again.exitCode, again.json.error.code]).toEqual([3, 'ROTATION_KNOWN'])
    const back = await place.rollback(['--silence-timeout=1'])
    expect([back.exitCode, back.json.outcome]).toEqual([0, 'rolled-back'])
    expect(everywhere(await place.holds('CU:app_crypto', OLD_PASSWORD))).toBe(true)
    const nothing = await place.run(recover)
    expect([nothing.exitCode, nothing.json.error.code]).toEqual([3, 'NOTHING_PENDING'])
  })
})

test('a journal that is broken keeps off its own clusters alone, and recover and resume lead out of it', async () => {
  const place = await fleet.at('broken')
  const paused = await place.start(['--pause-before=canary'])
  const path = join(place.stateDir, 'rotations', `${paused.json.rotationId}.jsonl`)
  await writeFile(path, (await readFile(path, 'utf8')).replace('"seq":2,', '"seq":9,'))

  const again = await place.start()
  expect([again.exitCode, again.json.error.code]).toEqual([5, 'JOURNAL_BROKEN'])
  expect(again.json.error.message).toContain(path)
  const other = await fleet.at('beside')
  const env = { LOCKSTEP_STATE_DIR: place.stateDir }
  expect((await other.start([], { env })).exitCode).toBe(0)
  const list = await place.run(['rotate', 'list', '--json'])
  expect(list.exitCode).toBe(6)
  expect(list.json.rotations.map(({ outcome }: { outcome: string }) => outcome).sort()).toEqual(['broken', 'completed'])

  const flags = [...place.clusterFlags, '--user=CU:app_crypto', ...place.storeFlags, '--json']
  let interrupted = false
  const onStderr = (text: string, pid: number) => {
    if (!interrupted && text.includes('waiting ')) {
      interrupted = true
      process.kill(pid, 'SIGINT')
    }
  }
  const recovered = await place.run(['rotate', 'recover', ...flags], { onStderr })
  expect([recovered.exitCode, recovered.json.rotationId, recovered.json.error.code]).toEqual([
    4,
    paused.json.rotationId,
    'INTERRUPTED',
  ])
  expect(recovered.json.brokenJournal).toContain(path)
  expect(recovered.stderr).toContain(`${path}.broken-`)
  const resumed = await place.run([
    ...['rotate', 'resume', '--rotation', paused.json.rotationId, ...place.againFlags],
    ...['--silence-timeout=1', '--json'],
  ])
  expect([resumed.exitCode, resumed.json.outcome]).toEqual([0, 'completed'])
  expect(everywhere(await place.holds('CU:app_crypto', NEW_PASSWORD))).toBe(true)
})

test('a command that stops the applications runs before the first write', async () => {
  const place = await fleet.at('stopped')
  const { source, destination } = await place.hsmIds()
  const hsms = [...source, ...destination].flatMap((hsmId) => ['--hsm', hsmId])
  const loggedIn = ['logged-in', '--user', 'CU:app_crypto', ...hsms]
  await fleet.fault(...loggedIn)
  const sim = `${process.execPath} ${projectPath('bin/lockstep-sim.js')} fault --dir ${fleet.running.dir}`
  const started = await place.start([`--before-change=${sim} ${loggedIn.join(' ')} --off`])
  expect([started.json.error, started.exitCode]).toEqual([undefined, 0])
})
