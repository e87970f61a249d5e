import { describe, expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { HsmId } from '../../src/common/ids.js'
import { renderHtml } from '../../src/report/html/page.js'
import { renderMarkdown } from '../../src/report/markdown.js'
import type { RotationEvent } from '../../src/rotation/events.js'
import { A, APP, B, begin, change, completed, finish, login, recordOf, reportAfter, stop, write } from './rotations.js'

const BATCH = 'CU:batch' as UserKey
const PAUSED = stop({ code: 'USER_LOGGED_IN', where: B, user: APP })
const SECOND_RUN = recordOf({ owner: { ...recordOf().owner, runId: 'run-2' }, written: [A.clusterId] })
const OTHER_MACHINE = { ...SECOND_RUN, owner: { ...SECOND_RUN.owner, runId: 'run-3', user: 'bob', host: 'standby' } }

describe('the verdict', () => {
  test.each<[string, RotationEvent[], string, string]>([
    [
      'completed',
      completed(),
      'good',
      'The password of CU:app was changed on all 5 HSMs. A login to each cluster succeeded.',
    ],
    [
      'repeated',
      completed(recordOf({ repeat: true, utility: 'cmu' })),
      'good',
      "The store's current password of CU:app is on all 5 HSMs. A login to each HSM succeeded.",
    ],
    [
      'completed without a Region that never answered',
      completed(recordOf({ clusters: [A, { ...B, hsmIds: [] }], skipped: [{ ...B, hsmId: null, reason: null }] })),
      'issues',
      'The rotation of CU:app completed with skipped HSMs. The new password is verified on 3 of 3 known HSMs.',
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
      'The rotation of CU:app and CU:batch is paused. The new password is verified on 3 of 5 HSMs.',
    ],
    [
      'rolled-back',
      [...begin('rollback', recordOf({ direction: 'back' })), ...change(A, 'old'), ...finish('rolled-back')],
      'good',
      'The rotation of CU:app was rolled back. The old password is verified or unchanged on 5 of 5 HSMs.',
    ],
    [
      'refused',
      [...begin('start').slice(0, -1), stop({ code: 'DECLINED' })],
      'open',
      "The rotation of CU:app didn't start. It changed no HSM.",
    ],
  ])('of a %s rotation claims only what the journal shows', (_, events, status, verdict) => {
    expect(reportAfter(events)).toMatchObject({ status, verdict })
  })

  test("of a modified journal doesn't repeat what the journal claims", () => {
    expect(reportAfter(completed(), 'modified')).toMatchObject({
      status: 'open',
      verdict: expect.stringMatching('modified'),
    })
  })
})

test('the remarks of a completed rotation name each skipped HSM once, with the reason', () => {
  const skipped = [{ clusterId: B.clusterId, hsmId: 'hsm-away' as HsmId, reason: 'power is out' }]
  expect(reportAfter(completed(recordOf({ skipped }))).remarks).toEqual([
    'Skipped: hsm-away of cluster-bbbbbbbbbbb. Reason: power is out',
  ])
})

describe('the incidents', () => {
  const incidentsAfter = (events: readonly RotationEvent[]) =>
    reportAfter(events).incidents.map(({ text, resolution }) => [text, resolution?.text].filter(Boolean).join(' → '))

  test('of a smooth rotation are none', () => {
    expect(incidentsAfter(completed())).toEqual([])
  })

  test('name a killed run, its unanswered write, and the work of another machine', () => {
    const resumed = [...begin('resume', SECOND_RUN, { found: OTHER_MACHINE }), ...change(A), PAUSED]
    expect(incidentsAfter([...begin('start'), write(A), ...resumed])).toEqual([
      'The journal has no answer to a write of CU:app on cluster-aaaaaaaaaaa (us-east-1). → The new password was set, and a login succeeded.',
      expect.stringMatching(/process 4711 on bastion .* killed/),
      expect.stringMatching(/^bob on standby/),
      expect.stringMatching(/^CU:app is logged in/),
    ])
  })

  test('name a password that stopped working, which only a login to the same HSM settles', () => {
    const first = { ...A, hsmIds: A.hsmIds.slice(0, 1) }
    const second = { ...A, hsmIds: A.hsmIds.slice(1, 2) }
    const events = [...begin('start'), ...change(first), login(first, 'refused'), ...change(second)]
    expect(incidentsAfter(events)).toEqual([expect.stringMatching(/hsm-aaaaaaaaaa2 .* changed by others\.$/)])
    expect(incidentsAfter([...events, ...change(first)])).toEqual([expect.stringMatching(/→ The new password was set/)])
  })

  test("name added and deleted HSMs, but not those of a Region that didn't answer", () => {
    const replaced = { ...A, hsmIds: [...A.hsmIds.slice(1), 'hsm-added' as HsmId] }
    const listed: RotationEvent = { type: 'targets', clusters: [replaced, { ...B, hsmIds: [] }], groups: [] }
    expect(incidentsAfter([...begin('start'), listed])).toEqual([
      'hsm-added was added to cluster-aaaaaaaaaaa (us-east-1).',
      'hsm-aaaaaaaaaa2 was deleted from cluster-aaaaaaaaaaa (us-east-1).',
    ])
  })
})

test('the HTML report of 1,024 users on 112 HSMs names them all, groups those that are alike, and stays small', () => {
  const users = Array.from({ length: 1024 }, (_, index) => `CU:user${index}` as UserKey)
  const clusters = [A, B].map((cluster) => {
    return { ...cluster, hsmIds: Array.from({ length: 56 }, (_, index) => `hsm-${cluster.region}-${index}` as HsmId) }
  })
  const events = completed(recordOf({ users, clusters }))
  const report = reportAfter([...events.slice(0, -3), PAUSED])
  expect(report.userGroups.map((group) => [group.users.length, ...group.rows.map(({ state }) => state)])).toEqual([
    [1023, 'new', 'new'],
    [1, 'new', 'unknown'],
  ])
  const html = renderHtml(report)
  expect([...users, ...clusters.flatMap(({ hsmIds }) => hsmIds)].filter((name) => !html.includes(name))).toEqual([])
  expect(html.length).toBeLessThan(50_000)
})

test('the Markdown report has the next command, and shows the words of others as plain text', () => {
  const record = recordOf({ users: ['CU:a|b' as UserKey] })
  const markdown = renderMarkdown(reportAfter([...begin('start', record, { reason: 'ask @ops, *now* <b>' }), PAUSED]))
  expect(markdown).toContain('| CU:a\\|b | us-east-1 cluster-aaaaaaaaaaa |')
  expect(markdown).toContain('- Reason: ask @<!-- -->ops, \\*now\\* \\<b\\>')
  expect(markdown).toContain('```sh\nlockstep rotate resume payments\n```')
})
