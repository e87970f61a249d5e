import { copyFile, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { USER } from '../../helpers/cli-rotation.js'
import { clusterIn, endOf, hsmsIn, onHsms, saidBy } from '../../helpers/observed.js'
import { testFamily } from '../../helpers/payments.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'
import { story } from '../../helpers/story.js'
import type { Workplace } from '../../helpers/workplace.js'

const KNOWN = '--current-password=env:OLD'
const NEXT_PASSWORD = 'TEST-next-1'
const family = testFamily('shared', { source: 1, destination: 2, third: 1 })
const { source, destination } = family
const third = family.third ?? ''
const fleet = sharedFleet({ shared: family, copied: testFamily('copied', { source: 1, destination: 1 }) })

/** The user's password as the store has it, or the code of the refusal. */
const stored = async (place: Workplace, ...flags: readonly string[]): Promise<string> => {
  const path = join(place.folder, 'password')
  const { json, exitCode } = await place.run([
    ...['store', 'get', ...place.storeFlags, `--user=${USER}`, '--stage=current'],
    ...[`--to=file:${path}`, '--force', '--json', ...flags],
  ])
  return exitCode === 0 ? readFile(path, 'utf8') : (json.error?.code ?? '')
}

describe('rotations of other clusters with the same store', () => {
  const left = story(async () => {
    const place = await fleet.at('shared')
    const [behind = ''] = await hsmsIn(place, destination)
    const regions = place.clusterFlags.filter((flag) => flag.startsWith('--region='))
    await fleet.fault('unreachable', ...onHsms([behind]))
    const first = await place.run([
      ...['rotate', 'start', `--source=${source}`, `--destination=${destination}`, `--leave-out=${third}`, ...regions],
      ...[`--user=${USER}`, '--new-password=env:NEW', KNOWN, ...place.againFlags],
      ...[`--allow-unreachable=${behind}`, '--reason=down', '--yes', '--json'],
    ])
    const other = await place.run(
      [
        ...['rotate', 'start', `--source=${third}`, `--leave-out=${source}`, `--leave-out=${destination}`, ...regions],
        ...[`--user=${USER}`, '--new-password=env:NEXT', KNOWN, ...place.againFlags, '--yes', '--json'],
      ],
      { env: { NEXT: NEXT_PASSWORD } },
    )
    await fleet.fault('unreachable', ...onHsms([behind]), '--off')
    const paid = await place.run([
      ...['rotate', 'resume', '--rotation', first.json.rotationId ?? '', ...place.againFlags, '--json'],
    ])
    return { place, ends: [first, other, paid].map(endOf), next: await place.holds(USER, NEXT_PASSWORD) }
  })

  test('a debt is paid with what its own rotation gave', () => {
    expect(left().ends).toEqual([
      [6, 'completed-with-debt', undefined],
      [0, 'completed', undefined],
      [0, 'completed', undefined],
    ])
    expect(left().next).toEqual([false, false, false, true])
  })

  test('the store has what is in force on each, and asks which is meant', async () => {
    const { place } = left()
    expect(await stored(place)).toBe('SEVERAL_CREDENTIALS')
    expect(await stored(place, `--cluster=${clusterIn(third)}`)).toBe(NEXT_PASSWORD)
    expect(await stored(place, `--cluster=${destination}`)).toBe(place.env['NEW'])
  })
})

test('a store that was brought back from an older copy is told by resume what became of its PENDING', async () => {
  const place = await fleet.at('copied')
  const copy = join(place.folder, 'copy.age')
  await place.start([KNOWN, '--pause-before=finalize'])
  await copyFile(place.storePath, copy)
  expect((await place.resume()).exitCode).toBe(0)
  await copyFile(copy, place.storePath)
  const refused = await place.start([KNOWN])
  expect(endOf(refused)).toEqual([3, undefined, 'FOREIGN_PENDING'])
  const [, advised = ''] = /lockstep (rotate resume --rotation \S+ --store \S+)/.exec(saidBy(refused)) ?? []
  expect((await place.run([...advised.split(' '), ...place.storeFlags.slice(1), '--json'])).exitCode).toBe(0)
  expect([await place.stored('pending'), await stored(place)]).toEqual([null, place.env['NEW']])
})
