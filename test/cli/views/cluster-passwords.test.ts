import { expect, test } from '@jest/globals'
import { clusterPasswords } from '../../../src/cli/views/rotation.js'
import {
  begun,
  change,
  EU,
  finished,
  stopped,
  summaryAfter,
  US,
  unreachable,
} from '../../helpers/events.js'

test('a narrow terminal drops the number of HSMs, and never splits what is known about a cluster', () => {
  const summary = summaryAfter([
    ...begun(),
    ...change(US),
    { type: 'problem', problem: unreachable(EU) },
  ])
  expect(clusterPasswords(summary, { verbose: false, isPast: false }, 40)).toEqual([
    '  us-east-1  cluster-a  new password',
    "  eu-west-1  cluster-b\n      unchanged, doesn't answer",
  ])
})

test('a rotation that another host completed tells by when its logins succeeded', () => {
  const summary = summaryAfter([
    ...begun({ written: [US.clusterId, EU.clusterId] }),
    finished('completed'),
    stopped(),
  ])
  expect(clusterPasswords(summary, { verbose: false, isPast: false }, 80)[0]).toBe(
    '  us-east-1  cluster-a  2 HSMs  new password verified by 2026-12-23',
  )
})
