import { expect, test } from '@jest/globals'
import type { ClusterId } from '../../../src/core/ids.js'
import { isoTime } from '../../../src/core/io/clock.js'
import { sha256Hex } from '../../../src/core/sha256.js'
import { UntrustedText } from '../../../src/core/text/printable.js'
import { Secret } from '../../../src/core/text/secret.js'
import {
  emptyState,
  formatState,
  parseState,
  type RegionState,
  setUserRecord,
} from '../../../src/family/state/document.js'
import {
  desiredGeneration,
  hasCredential,
  mergeHistories,
  newGeneration,
  pruneHistory,
  withDecision,
} from '../../../src/family/state/history.js'

const NOW = Date.parse('2026-12-02T03:15:00Z')
const user = { type: 'CU', name: 'App' } as const
const password = new Secret('some-password')

function rotate(state: RegionState, now = NOW): RegionState {
  const generation = newGeneration(
    [{ user, password }],
    'generated',
    now,
    sha256Hex(String(now)).slice(0, 8),
  )
  return {
    ...state,
    ...withDecision(state, generation, { kind: 'rotate', by: new UntrustedText('alice') }, now),
  }
}

test("a state that is read again has its passwords, whatever the case of the user's name", () => {
  const { state } = parseState(formatState(rotate(emptyState())), NOW) as { state: RegionState }
  expect(
    hasCredential(desiredGeneration(state), { user: { ...user, name: 'APP' }, password }),
  ).toBe(true)
  expect(JSON.stringify(state).includes(password.reveal())).toBe(false)
})

test.each<[string, string | RegExp, string]>([
  ['an unknown field', '{', `{"${password.reveal()}": 1,`],
  ['a password that would type a command', password.reveal(), `${password.reveal()}\\nquit`],
  ['a time two days ahead', isoTime(NOW), '2026-12-04T03:15:00.000Z'],
  ['no desired generation', /"generation":"/, '"generation":"x'],
  ['no format', '"format":1,', ''],
  ['a missing end', /}$/, ''],
])("a state with %s is damaged, and isn't quoted", (_, part, replacement) => {
  const text = formatState(rotate(emptyState())).reveal().replace(part, replacement)
  const parsed = parseState(new Secret(text), NOW)
  expect(Object.keys(parsed)).toEqual(['damage'])
  expect(JSON.stringify(parsed).includes(password.reveal())).toBe(false)
})

test('a decision on a slow clock wins over the ones that it has read', () => {
  const first = rotate(emptyState())
  for (const decision of first.decisions) decision.at = '2026-12-02T03:15:00Z'
  const second = rotate(first, NOW - 10_000)
  const { decisions } = mergeHistories([second, first])
  expect(decisions.map(({ previous }) => previous)).toEqual([undefined, first.generations[0]?.id])
})

test('pruning keeps 50 decisions, five generations, and those that are published or on a cluster', () => {
  let state = emptyState()
  for (let second = 0; second < 60; second++) state = rotate(state, NOW + second * 1000)
  const [published = '', onCluster = '', ...others] = state.generations.map(({ id }) => id)
  state.lastPublished = published
  setUserRecord(state, 'cluster-aaaaaaaaaaa' as ClusterId, user, { generation: onCluster })
  pruneHistory(state)
  expect(state.decisions).toHaveLength(50)
  expect(state.generations.map(({ id }) => id)).toEqual([published, onCluster, ...others.slice(-5)])
})
