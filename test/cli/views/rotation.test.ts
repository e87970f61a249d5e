import { expect, test } from '@jest/globals'
import { renderRotation } from '../../../src/cli/views/rotation.js'
import type { UserKey } from '../../../src/common/hsm-user.js'
import { marks } from '../../../src/host/terminal/look.js'
import type { RotationEvent } from '../../../src/rotation/events.js'
import {
  APP,
  begun,
  change,
  EU,
  finished,
  hsmOf,
  lineOf,
  play,
  run,
  stopped,
  US,
  unreachable,
  write,
} from '../../helpers/events.js'

const screenOf = (...events: RotationEvent[]) => renderRotation(play(events), lineOf('rotate start')).split('\n')

test('a completed rotation shows each cluster, and how to get the password', () => {
  expect(screenOf(...begun(), ...change(US), ...change(EU), finished('completed'), stopped())).toEqual([
    `${marks().ok} CU:app has the new password on all 4 HSMs (9 s)`,
    '  us-east-1  cluster-a  2 HSMs  new password',
    '  eu-west-1  cluster-b  2 HSMs  new password',
    'Copy it to your application:',
    '  lockstep store get payments --user CU:app --to file:app-password',
    'Rotation r-1',
  ])
})

test("without a family, store get is printed with the source's Region and only flags that it has", () => {
  const flags = ['--source', 'us-east-1/cluster-aaaaaaaaaaa', '--store', 'secretsmanager:hsm', '--accounts', 'a.yaml']
  const summary = play([...begun(), ...change(US), ...change(EU), finished('completed'), stopped()])
  expect(renderRotation(summary, { command: 'rotate start', family: null, flags }).split('\n')).toContain(
    '  lockstep store get --store secretsmanager:hsm --region us-east-1 --user CU:app --to file:app-password',
  )
})

test('a paused rotation lists HSMs only if they differ, and every way out', () => {
  const problem = unreachable(hsmOf(EU, 1))
  expect(screenOf(...begun(), ...change(US), { type: 'problem', problem }, stopped(problem))).toEqual([
    "Paused: can't reach hsm-b2 (eu-west-1)",
    '  us-east-1  cluster-a  2 HSMs  new password',
    '  eu-west-1  cluster-b  2 HSMs',
    '    hsm-b1  unchanged',
    "    hsm-b2  unchanged, doesn't answer",
    '',
    'Continue when the HSM is back:',
    '  lockstep rotate resume payments',
    'Or continue without it:',
    '  lockstep rotate resume payments --skip hsm-b2',
    'Or restore the old password everywhere:',
    '  lockstep rotate rollback payments',
    'Rotation r-1, code HSM_UNREACHABLE',
  ])
})

test('after a kill, a write without an answer is not known, and users that differ are named', () => {
  const batch = 'CU:batch' as UserKey
  const screen = screenOf(
    ...begun({ users: [APP, batch] }),
    { type: 'listed', where: EU, missing: [], locked: [batch] },
    ...change(US),
    ...write(US, { kind: 'done' }, batch).slice(0, 1),
  )
  expect(screen.slice(0, 3)).toEqual([
    'Paused: process 4711 of ops@jump was killed or crashed',
    '  us-east-1  cluster-a  2 HSMs  new password (CU:app), password not known (CU:batch)',
    '  eu-west-1  cluster-b  2 HSMs  unchanged, CU:batch locked',
  ])
})

test('a rotation that skipped a cluster claims only the others', () => {
  const skipped = [{ clusterId: EU.clusterId, hsmId: null, reason: null }]
  expect(screenOf(...begun({ skipped }), ...change(US), finished('completed'), stopped()).slice(0, 5)).toEqual([
    'CU:app has the new password on 2 of 4 HSMs (6 s)',
    '  us-east-1  cluster-a  2 HSMs  new password',
    '  eu-west-1  cluster-b  2 HSMs  unchanged, skipped',
    '',
    'With issues: skipped cluster-b',
  ])
})

test('a refusal says that nothing changed', () => {
  expect(screenOf(run(), stopped({ code: 'ADMIN_LOGIN_FAILED', where: US, admin: 'admin', at: null }))).toEqual([
    'Error: cluster-a (us-east-1) rejected the login of admin "admin"',
    "lockstep won't retry by itself, because failed logins lock the admin.",
    'Nothing changed.',
    'Check the password, then run:',
    '  lockstep rotate start payments --retry-admin',
    'Code: ADMIN_LOGIN_FAILED',
  ])
})

test('marks are words if the locale is not UTF-8', () => {
  expect([marks({ LANG: 'en_US.UTF-8' }).ok, marks({ LANG: 'en_US.UTF-8', LC_ALL: 'C' }).ok]).toEqual(['✔', 'ok'])
})
