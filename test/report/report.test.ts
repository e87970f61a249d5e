import { describe, expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { HsmId } from '../../src/common/ids.js'
import { renderHtml } from '../../src/report/html/page.js'
import { renderMarkdown } from '../../src/report/markdown.js'
import type { RotationEvent } from '../../src/rotation/journal/events.js'
import {
  A,
  APP,
  B,
  begin,
  change,
  completed,
  finish,
  login,
  recordOf,
  reportAfter,
  stop,
  write,
} from './rotations.js'

const BATCH = 'CU:batch' as UserKey
const PAUSED = stop({ code: 'USER_LOGGED_IN', where: B, user: APP })
const SECOND_RUN = recordOf({
  owner: { ...recordOf().owner, runId: 'run-2' },
  written: [A.clusterId],
})
const OTHER_HOST = {
  ...SECOND_RUN,
  owner: { ...SECOND_RUN.owner, runId: 'run-3', user: 'bob', host: 'standby' },
}

describe('the verdict', () => {
  test.each<[string, RotationEvent[], string, string]>([
    [
      'completed',
      completed(),
      'good',
      'The password of CU:app was changed on all 5 HSMs. A login with the new password succeeded on each cluster.',
    ],
    [
      'repeated',
      completed(recordOf({ repair: true, utility: 'cmu' })),
      'good',
      "The store's current password of CU:app was set on all 5 HSMs. A login with the store's current password succeeded on each HSM.",
    ],
    [
      'completed without a Region that never answered',
      completed(
        recordOf({ clusters: [A, { ...B, hsmIds: [] }], skipped: [{ ...B, hsmId: null }] }),
      ),
      'issues',
      'The rotation of CU:app completed with skipped HSMs. The new password was verified on 3 of 3 known HSMs.',
    ],
    [
      'cluster-only',
      [
        ...begin('start'),
        ...change(A),
        { ...login(B, 'accepted'), insteadOfWrite: true },
        ...finish(),
      ],
      'good',
      'The rotation of CU:app completed. cluster-bbbbbbbbbbb accepted a login with the new password. That speaks for the cluster, not for each of its HSMs.',
    ],
    [
      'paused between two users',
      [
        ...begin('start', recordOf({ users: [APP, BATCH] })),
        ...change(A),
        ...change(A, 'new', BATCH),
        ...change(B),
        PAUSED,
      ],
      'open',
      'The rotation of CU:app and CU:batch is paused. The new password was verified on 3 of 5 HSMs.',
    ],
    [
      'rolled-back',
      [
        ...begin('rollback', recordOf({ direction: 'back' })),
        ...change(A, 'old'),
        ...finish('rolled-back'),
      ],
      'rolled-back',
      'The rotation of CU:app was rolled back. The old password was verified or never changed on 5 of 5 HSMs.',
    ],
    [
      'refused',
      [...begin('start').slice(0, -1), stop({ code: 'DECLINED' })],
      'open',
      "The rotation of CU:app didn't start. It changed no HSM.",
    ],
  ])('the verdict of a %s rotation claims only what the journal shows', (_, events, status, verdict) => {
    const report = reportAfter(events)
    expect([report.status, `${report.headline} ${report.remarks[0]}`]).toEqual([status, verdict])
  })

  test("the verdict on another host's run says neither that it's running, nor that no HSM is verified", () => {
    const problem = { code: 'OWNER_MAY_BE_RUNNING', owner: OTHER_HOST.owner } as const
    const { headline, remarks } = reportAfter([
      ...begin('start'),
      { type: 'record', record: OTHER_HOST },
      stop(problem),
    ])
    expect([headline, remarks[0]]).toEqual([
      "The rotation of CU:app isn't finished.",
      'bob on standby ran it last. For the logins, write a report on that host.',
    ])
  })

  test('without the logins of another host, the ending tells what was verified by then', () => {
    const record = { ...OTHER_HOST, written: [A.clusterId, B.clusterId] }
    const report = reportAfter([...begin('start'), { type: 'record', record }, ...finish()])
    expect(report.remarks[0]).toMatch(
      /^By 2026-.* UTC, each cluster had accepted a login with the new/,
    )
    expect(renderMarkdown(report)).toMatch(/\| new password \| by 2026-/)
  })

  test('a report says of when it speaks, and how to see the present', () => {
    expect(renderMarkdown(reportAfter(completed()))).toMatch(
      /what was known on 2026-.* UTC.*lockstep check payments/s,
    )
  })

  test("the verdict of a modified journal doesn't repeat what the journal claims", () => {
    expect(reportAfter(completed(), 'modified')).toMatchObject({
      status: 'open',
      headline: expect.stringMatching('modified'),
    })
  })
})

test('a skipped HSM has one remark, and its own row', () => {
  const hsmId = B.hsmIds[0] as HsmId
  const report = reportAfter(completed(recordOf({ skipped: [{ ...B, hsmId }] })))
  expect(report.remarks.slice(1)).toEqual([`Skipped: ${hsmId} of cluster-bbbbbbbbbbb`])
  expect(renderMarkdown(report)).toContain(`| ${hsmId} | unchanged, skipped |`)
})

describe.each([
  ['HTML', renderHtml],
  ['Markdown', renderMarkdown],
])('locations in %s', (format, render) => {
  const prod = {
    account: '111122223333',
    profile: 'prod',
    roleArn: null,
    region: 'us-east-1',
    isSimulator: false,
  }

  test(`the ${format} report names the accounts of the clusters, the store and the lock table`, () => {
    const locations = {
      clusters: [{ ...prod, clusterId: A.clusterId }],
      store: { ...prod, account: '444455556666', profile: 'vault' },
      lock: { ...prod, account: '777788889999', profile: null, table: 'eu-west-1/locks' },
    }
    const text = render(
      reportAfter(begin('start', recordOf(), { store: 'secretsmanager:hsm', locations })),
    )
    expect(text).toMatch(/clusters\W.*111122223333 \(profile prod\)/)
    expect(text).toContain('secretsmanager:hsm in us-east-1, account 444455556666 (profile vault)')
    expect(text).toContain('eu-west-1/locks, account 777788889999')
    expect(text).not.toContain('SIMULATOR')
  })

  test(`the ${format} report of a simulated rotation says so before its verdict`, () => {
    const locations = {
      clusters: [{ ...prod, clusterId: A.clusterId, isSimulator: true }],
      store: null,
      lock: null,
    }
    const text = render(reportAfter(begin('start', recordOf(), { locations })))
    expect(text).toMatch(/SIMULATOR: this rotation.*The rotation of/s)
  })
})

describe('the incidents', () => {
  const incidentsAfter = (events: readonly RotationEvent[]) =>
    reportAfter(events).incidents.map(({ text, resolution }) =>
      [text, resolution?.text].filter(Boolean).join(' → '),
    )

  test('a rotation without errors has no incidents', () => {
    expect(incidentsAfter(completed())).toEqual([])
  })

  test('the incidents name a killed run, its unanswered change, and the work of another host', () => {
    const resumed = [...begin('resume', SECOND_RUN, { found: OTHER_HOST }), ...change(A), PAUSED]
    expect(incidentsAfter([...begin('start'), write(A), ...resumed])).toEqual([
      'The journal has no result for a password change of CU:app on cluster-aaaaaaaaaaa (us-east-1). → The new password was set, and a login succeeded.',
      expect.stringMatching(/Process 4711 on bastion .* killed/),
      expect.stringMatching(/^bob on standby/),
      expect.stringMatching(/^Problem: CU:app is logged in/),
    ])
  })

  test('a password that stopped working is an incident until a login to the same HSM succeeds', () => {
    const first = { ...A, hsmIds: A.hsmIds.slice(0, 1) }
    const second = { ...A, hsmIds: A.hsmIds.slice(1, 2) }
    const events = [...begin('start'), ...change(first), login(first, 'refused'), ...change(second)]
    expect(incidentsAfter(events)).toEqual([
      expect.stringMatching(/hsm-aaaaaaaaaa2 .* changed outside lockstep\.$/),
    ])
    expect(incidentsAfter([...events, ...change(first)])).toEqual([
      expect.stringMatching(/→ The new password was set/),
    ])
  })

  test("the incidents name added and deleted HSMs, but not those of a Region that didn't answer", () => {
    const replaced = { ...A, hsmIds: [...A.hsmIds.slice(1), 'hsm-added' as HsmId] }
    const listed: RotationEvent = {
      type: 'targets',
      clusters: [replaced, { ...B, hsmIds: [] }],
      groups: [],
    }
    expect(incidentsAfter([...begin('start'), listed])).toEqual([
      'hsm-added was added to cluster-aaaaaaaaaaa (us-east-1).',
      'hsm-aaaaaaaaaa2 was deleted from cluster-aaaaaaaaaaa (us-east-1).',
    ])
  })
})

test('the HTML report of 1,024 users on 112 HSMs names them all, groups those that are alike, and stays small', () => {
  const users = Array.from({ length: 1024 }, (_, index) => `CU:user${index}` as UserKey)
  const clusters = [A, B].map((cluster) => {
    return {
      ...cluster,
      hsmIds: Array.from({ length: 56 }, (_, index) => `hsm-${cluster.region}-${index}` as HsmId),
    }
  })
  const events = completed(recordOf({ users, clusters }))
  const report = reportAfter([...events.slice(0, -3), PAUSED])
  expect(
    report.userGroups.map((group) => [group.users.length, ...group.rows.map(({ state }) => state)]),
  ).toEqual([
    [1023, 'new', 'new'],
    [1, 'new', 'unknown'],
  ])
  const html = renderHtml(report)
  expect(
    [...users, ...clusters.flatMap(({ hsmIds }) => hsmIds)].filter((name) => !html.includes(name)),
  ).toEqual([])
  expect(html.length).toBeLessThan(50_000)
})

test('the Markdown report has the next command, and escapes user names and reasons', () => {
  const record = recordOf({ users: ['CU:a|b' as UserKey] })
  const markdown = renderMarkdown(
    reportAfter([...begin('start', record, { reason: 'ask @ops, *now* <b>' }), PAUSED]),
  )
  expect(markdown).toContain('| CU:a\\|b | us-east-1 cluster-aaaaaaaaaaa |')
  expect(markdown).toContain('- Reason: ask @<!-- -->ops, \\*now\\* \\<b\\>')
  expect(markdown).toContain('```sh\nlockstep rotate resume payments\n```')
})

test('a report of logins that a late command may undo says that they are not confirmed', () => {
  const record = recordOf({ direction: 'back', mixed: true })
  const report = reportAfter([...begin('rollback', record), ...change(A, 'old'), PAUSED])
  expect(renderMarkdown(report)).toContain('Not confirmed yet')
  expect(renderHtml(report)).toContain('Not confirmed yet')
})
