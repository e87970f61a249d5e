import { expect, test } from '@jest/globals'
import { refOf } from '../../src/domain/cluster.js'
import { examineHost } from '../../src/use-cases/doctor/examine-host.js'
import type { Host, Job } from '../../src/use-cases/doctor/host.js'
import { MemoryClusterSource, twoClones } from '../helpers/clusters.js'

const { a, b } = twoClones()
const JOB: Job = {
  clusters: [a, b].map(refOf),
  scope: { regions: [], profiles: [], targets: [] },
  utility: 'auto',
  users: 1,
  secrets: [],
  store: null,
  lock: null,
  notifying: { forms: [], key: null },
}

test('a check that breaks, or never ends, is its own failure and hides no other', async () => {
  // Whatever is not here cannot be called.
  const host = {
    env: {},
    columns: 50,
    source: new MemoryClusterSource([a, b]),
    whyNoConnection: () => new Promise(() => undefined),
    sessionOf: async () => ({ endsAt: null, isRenewed: true }),
  } as unknown as Host
  const checks = await examineHost(JOB, host, 50)
  const of = (id: string) => checks.filter((one) => one.id === id).map(({ status, message }) => `${status} ${message}`)
  expect(of('reach')).toEqual(['failure did not come to an end within 0.05 s'])
  expect(of('terminal')[0]).toBe('warning has 50 columns, and tables want 60')
  expect(of('clock')).toEqual([expect.stringMatching(/^failure could not be looked at: TypeError/)])
  expect(of('cluster')).toEqual(['ok ACTIVE, with 3 HSMs (hsm2m.medium)', 'ok ACTIVE, with 2 HSMs (hsm2m.medium)'])
})
