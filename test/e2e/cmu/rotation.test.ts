import { describe, expect, test } from '@jest/globals'
import { expectCompleted, expectRolledBack, USER } from '../../helpers/cli-rotation.js'
import { endOf, loginsOn, mostFailures, onHsms } from '../../helpers/observed.js'
import { cmuFamily, OLD_PASSWORD } from '../../helpers/payments.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'
import type { Workplace } from '../../helpers/workplace.js'
import { NEW_PASSWORD } from '../../helpers/workplace.js'

const FOUR = { source: 2, destination: 2 }

/** How often each HSM executed `changePswd`. */
const changesOn = async (place: Workplace) =>
  (await place.truth({ counters: true })).map(({ operations }) => operations?.change ?? 0)

describe('if syncUser overwrites an existing user', () => {
  const user = (name: string, id: number) => ({ type: 'CU', name, id, password: OLD_PASSWORD })
  const fleet = sharedFleet({
    staged: cmuFamily('staged', FOUR),
    back: cmuFamily('back', FOUR),
    dropped: cmuFamily('dropped', FOUR),
    skipped: cmuFamily('skipped', FOUR),
    busy: cmuFamily('busy'),
    missing: cmuFamily('missing'),
    ids: cmuFamily('ids', {
      users: [user('app_crypto', 30), user('other', 31)],
      destination: [{ users: [user('app_crypto', 31), user('other', 30)] }],
    }),
  })

  test('a staged syncUser rotation changes one HSM, then syncs the canary, then the rest', async () => {
    const place = await fleet.at('staged')
    const paused = await place.start(['--pause-before=canary'])
    expect([paused.exitCode, paused.json.utility]).toEqual([4, 'cmu'])
    expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, false, false, false])

    expect((await place.resume(['--pause-before=spread'])).exitCode).toBe(4)
    expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, false, true, false])

    await expectCompleted(place, await place.resume())
    expect((await changesOn(place)).slice(1)).toEqual([0, 0, 0])
    expect(await mostFailures(place)).toBe(0)
  })

  test('a CMU rollback restores the old password on every HSM', async () => {
    const place = await fleet.at('back')
    expect((await place.start(['--pause-before=finalize'])).exitCode).toBe(4)
    expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, true, true, true])
    await expectRolledBack(place, await place.rollback())
  })

  test('a connection lost during syncUser pauses the rotation, and resume completes it', async () => {
    const place = await fleet.at('dropped')
    const [, sibling = ''] = (await place.hsmIds()).source
    await fleet.fault('drop', '--operation', 'insert', '--executes', '--hsm', sibling)
    const { exitCode, json } = await place.start()
    expect([exitCode, json.error.message]).toEqual([4, expect.stringContaining(sibling)])
    await fleet.fault('drop', '--off', '--hsm', sibling)
    await expectCompleted(place, await place.resume(['--silence-timeout=2']))
  })

  test('an unreachable HSM stops the start unless it is skipped, and catches up later', async () => {
    const place = await fleet.at('skipped')
    const [, down = ''] = (await place.hsmIds()).source
    await fleet.fault('unreachable', '--hsm', down)
    expect(endOf(await place.start())).toEqual([3, undefined, 'HSM_UNREACHABLE'])
    expect((await place.start([`--allow-unreachable=${down}`, '--reason=no power'])).exitCode).toBe(6)
    expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, false, true, true])
    await fleet.fault('unreachable', '--off', '--hsm', down)
    await expectCompleted(place, await place.resume())
  })

  test('a CMU rotation completes on a busy HSM', async () => {
    const place = await fleet.at('busy')
    await fleet.fault('busy', '--times', '2', ...onHsms((await place.hsmIds()).source))
    await expectCompleted(place, await place.start())
  })

  test('--create-missing syncs the user to an HSM that lacks it', async () => {
    const place = await fleet.at('missing')
    await fleet.fault('missing-user', '--user', USER, ...onHsms((await place.hsmIds()).destination))
    await expectCompleted(place, await place.start(['--create-missing']))
  })

  test('a rotation does not overwrite another user who has the same ID on the destination', async () => {
    const place = await fleet.at('ids')
    await expectCompleted(place, await place.start())
    expect(await place.holds('CU:other', OLD_PASSWORD)).toEqual([true, true])
  })
})

describe.each([
  ['refuses an existing user', { syncUserExisting: 'refuse' }, 1],
  ['reports success and changes nothing', { syncUserExisting: 'ignore' }, 1],
  ['needs the same admin on both clusters', { syncUserOfficers: 'same' }, 1],
  ['matches users by name', { syncUserMatches: 'name' }, 0],
])('if syncUser %s', (_words, behaviour, changes) => {
  const family = cmuFamily('variant')
  const fleet = sharedFleet({ family }, { behaviour })

  test(`a rotation with an admin per cluster completes by ${changes === 0 ? 'syncUser' : 'changePswd'}`, async () => {
    const place = await fleet.at('family')
    const flags = [
      '--officer=admin',
      '--officer-password=env:OFFICER',
      `--officer=${family.destination}=second_officer`,
      `--officer-password=${family.destination}=env:SECOND`,
      '--silence-timeout=2',
    ]
    await expectCompleted(place, await place.start(flags, { env: { SECOND: 'TEST-officer-2' } }))
    expect(await changesOn(place)).toEqual([1, changes])
  })
})

describe('cloudhsm_mgmt_util says which HSM it is', () => {
  const fleet = sharedFleet({ cmu: cmuFamily('cmu', { source: 2, destination: 2 }) })

  test('another one is named and gets no password, though one elsewhere cannot be reached', async () => {
    const place = await fleet.at('cmu')
    const { source, destination } = await place.hsmIds()
    const [, lost = ''] = source
    const [, replaced = ''] = destination
    expect((await place.start(['--pause-before=change'])).exitCode).toBe(4)
    const [impostor = ''] = (await fleet.fault('replaced', '--hsm', replaced)).hsms
    await fleet.fault('unreachable', '--hsm', lost)
    const before = await loginsOn(place, impostor)
    const refused = await place.resume([`--allow-unreachable=${lost}`, '--reason=no power'])
    expect(endOf(refused)).toEqual([4, 'paused', 'WRONG_HSM'])
    expect(refused.json.error.message).toContain(replaced)
    expect(await loginsOn(place, impostor)).toEqual(before)
    expect(await place.holds(USER, NEW_PASSWORD)).not.toContain(true)
  })
})
