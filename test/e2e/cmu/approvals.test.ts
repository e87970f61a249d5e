import { expect, test } from '@jest/globals'
import { expectCompleted, expectRolledBack, USER } from '../../helpers/cli-rotation.js'
import { endOf } from '../../helpers/observed.js'
import { cmuFamily, OFFICER_PASSWORD, OLD_PASSWORD } from '../../helpers/payments.js'
import { expectRefused } from '../../helpers/refusal.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'
import { APPROVERS, keyFlags, openssl, signingFlags } from '../../helpers/signers.js'

const admins = [
  { type: 'CO', name: 'admin', password: OFFICER_PASSWORD, mfaKey: 'generate' },
  ...APPROVERS.map((name) => ({ type: 'CO', name, password: OFFICER_PASSWORD, quorumKey: 'generate' })),
]
const QUORUM = { source: 2, sourceFields: { quorum: 2 }, destinationFields: { quorum: 2 }, users: admins }
const userWithMfa = { type: 'CU', name: 'app_crypto', password: OLD_PASSWORD, mfaKey: 'generate' }
const fleet = sharedFleet({
  forward: cmuFamily('forward', QUORUM),
  back: cmuFamily('back', QUORUM),
  unsigned: cmuFamily('unsigned', { destinationFields: { quorum: 2 } }),
  cloning: cmuFamily('cloning', { destinationFields: { cloningQuorum: 2 } }),
  mute: cmuFamily('mute'),
  mfa: cmuFamily('mfa', { users: [userWithMfa] }),
})

test('a CMU rotation with a quorum and MFA completes and leaves no approval open', async () => {
  const place = await fleet.at('forward')
  await expectRefused(place, () => place.start(), { exitCode: 3, code: 'OFFICER_NEEDS_2FA' })
  await expectCompleted(place, await place.start(signingFlags(fleet.running.dir)))
  expect((await place.truth()).flatMap(({ openApprovals }) => openApprovals ?? [])).toEqual([])
})

test('a CMU rollback with a quorum restores the old password', async () => {
  const place = await fleet.at('back')
  const signing = signingFlags(fleet.running.dir)
  expect(endOf(await place.start(['--pause-before=finalize', ...signing]))).toEqual([4, 'paused', 'PAUSED_AS_ASKED'])
  await expectRolledBack(place, await place.rollback(signing))
})

test('a CMU rotation without approvers is refused if a cluster has a quorum', async () => {
  const place = await fleet.at('unsigned')
  await expectRefused(place, () => place.start(), { exitCode: 3, code: 'QUORUM_REQUIRED' })
})

test('a CMU rotation needs no approvers if only syncUser has a quorum', async () => {
  const place = await fleet.at('cloning')
  await expectCompleted(place, await place.start())
})

test('a user with MFA keeps it through a CMU rotation', async () => {
  const place = await fleet.at('mfa')
  const { dir } = fleet.running
  const signing = [`--user-mfa=${USER}=${openssl(dir, 'app_crypto')}`, ...keyFlags(dir, ['app_crypto'])]
  await expectCompleted(place, await place.start(signing))
  const unsigned = await place.startWithoutOld(['--new-password=generate'])
  expect(endOf(unsigned)).toEqual([3, undefined, 'USER_HAS_REGISTRATION'])
})

test('a CMU rotation warns and completes if the quorum cannot be read', async () => {
  const place = await fleet.at('mute')
  const [hsmId = ''] = (await place.hsmIds()).source
  await fleet.fault('refuse', '--operation', 'quorum', '--hsm', hsmId)
  const started = await place.start()
  expect(started.exitCode).toBe(0)
  expect(started.stderr).toMatch(/quorum/)
})
