import { expect, test } from '@jest/globals'
import { listFamily } from '../../../src/cli/families/due.js'
import type { UserKey } from '../../../src/common/hsm-user.js'
import type { RotationState } from '../../../src/rotation/state.js'
import {
  A,
  APP,
  B,
  begin,
  finish,
  march,
  recordOn,
  rotated,
  stateAfter,
  stop,
  WITHOUT_B,
} from '../../report/rotations.js'

const family = {
  name: 'payments',
  path: 'lockstep.yaml',
  clusterIds: [A.clusterId, B.clusterId],
  users: [APP],
  everyMs: 10 * 86_400_000,
}

test.each<[string, RotationState[], string | undefined]>([
  ['no rotation', [], 'start payments'],
  ['a recent rotation', [rotated(1), rotated(15)], undefined],
  ['an old rotation', [rotated(1)], 'start payments'],
  ['only a recent repeat', [rotated(1), rotated(15, { repeat: true })], 'start payments'],
  [
    'only a recent rollback',
    [stateAfter([...begin('start', recordOn(15)), ...finish('rolled-back')])],
    'start payments',
  ],
  ['a recent rotation of one cluster', [rotated(1), rotated(15, { clusters: [A] })], 'start payments'],
  ['a recent rotation of another user', [rotated(15, { users: ['CU:other' as UserKey] })], 'start payments'],
  [
    'an open rotation',
    [rotated(15), stateAfter([...begin('start'), stop({ code: 'INTERRUPTED' })])],
    'resume payments',
  ],
  ['a skipped cluster', [rotated(15, WITHOUT_B)], 'start payments --new-password current'],
  ['a cluster that caught up', [rotated(15, WITHOUT_B), rotated(16, { repeat: true })], undefined],
])('a family with %s gets the right next command', (_, rotations, command) => {
  const { next } = listFamily(family, rotations, new Date(march(20)))
  expect(next[0]?.command).toBe(command && `lockstep rotate ${command}`)
})

test("a family without users isn't due after a recent rotation of any user", () => {
  expect(listFamily({ ...family, users: [] }, [rotated(15)], new Date(march(20))).next).toEqual([])
})
