import { expect, test } from '@jest/globals'
import type { CheckedFamily } from '../../../src/cli/check/document.js'
import { renderEmf, renderPrometheus } from '../../../src/cli/check/metrics.js'
import type { RotationId } from '../../../src/common/ids.js'
import { brokenFamily, checkOf, overdueFamily, readyFamily } from './checked-families.js'

const samplesOf = (...families: CheckedFamily[]) =>
  renderPrometheus(checkOf(...families))
    .split('\n')
    .filter((line) => !line.startsWith('#'))

const eventsOf = (...families: CheckedFamily[]) =>
  renderEmf(checkOf(...families))
    .split('\n')
    .map((line) => JSON.parse(line))

const paused: CheckedFamily = {
  ...overdueFamily('signing'),
  why: 'paused:\n\u009b"twice"',
  regions: readyFamily('signing', { state: 'unknown' }).regions.slice(0, 2),
  rotation: { rotationId: 'r-20261226-030200-abcd' as RotationId, state: 'paused', since: '' },
}
const unread = brokenFamily('ledger', 'a mistake')

test('Prometheus gets 0 for what is unknown, and no age from a store that was not read', () => {
  expect(samplesOf({ ...readyFamily('payments'), regions: [] }, paused, unread)).toEqual([
    'lockstep_check_timestamp_seconds 1798276447',
    'lockstep_check_families 3',
    'lockstep_ready{family="payments"} 1',
    'lockstep_ready{family="signing"} 0',
    'lockstep_ready{family="ledger"} 0',
    'lockstep_password_age_seconds{family="payments"} 2073600',
    'lockstep_password_age_seconds{family="signing"} 8640000',
    'lockstep_rotation_interval_seconds{family="payments"} 7776000',
    'lockstep_rotation_interval_seconds{family="signing"} 7776000',
    'lockstep_password_overdue{family="payments"} 0',
    'lockstep_password_overdue{family="signing"} 1',
    'lockstep_rotation_open{family="payments"} 0',
    'lockstep_rotation_open{family="signing"} 1',
    'lockstep_region_ready{family="signing",region="us-east-1"} 1',
    'lockstep_region_ready{family="signing",region="eu-west-1"} 0',
  ])
})

test("clusters without a family get the source's ID, and no name breaks out of its label", () => {
  expect(samplesOf({ ...readyFamily(''), family: null }, readyFamily('a"} 1\n'))).toEqual(
    expect.arrayContaining([
      'lockstep_ready{family="cluster-aaaaaaaaaaa"} 1',
      'lockstep_ready{family="a%22%7d%201%0a"} 1',
    ]),
  )
})

test('CloudWatch gets one line for each family and Region, and one for the check', () => {
  expect(eventsOf(paused, unread).map(({ _aws, ...values }) => values)).toEqual([
    {
      Family: 'signing',
      Ready: 0,
      PasswordAge: 8_640_000,
      RotationInterval: 7_776_000,
      Overdue: 1,
      RotationOpen: 1,
      State: 'not-ready',
      Why: paused.why,
    },
    { Family: 'signing', Region: 'us-east-1', RegionReady: 1 },
    { Family: 'signing', Region: 'eu-west-1', RegionReady: 0 },
    { Family: 'ledger', Ready: 0, State: 'unknown', Why: 'a mistake' },
    { Families: 2 },
  ])
})

test('a line for CloudWatch declares only the metrics that it has', () => {
  const declaring = (dimensions: string[], Name: string) => ({
    Timestamp: 1_798_276_447_000,
    CloudWatchMetrics: [
      { Namespace: 'Lockstep', Dimensions: [dimensions], Metrics: [{ Name, Unit: 'Count' }] },
    ],
  })
  expect(eventsOf(unread).map(({ _aws }) => _aws)).toEqual([
    declaring(['Family'], 'Ready'),
    declaring([], 'Families'),
  ])
})
