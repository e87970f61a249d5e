import { expect, test } from '@jest/globals'
import { useOptimizer } from '../helpers/optimizer.js'
import { explore } from './explore.js'
import type { Rule } from './rules.js'
import { SCENARIOS, type Scenario } from './scenarios.js'

useOptimizer()

/** `npm run model` explores the scenarios at their full size. */
const small = (name: string, faults = 1, commands = 1): Scenario => ({
  ...(SCENARIOS[name] as Scenario),
  faults,
  commands,
})

test.each(
  Object.keys(SCENARIOS),
)('nextSteps keeps every invariant in the scenario %s with one fault', (name) => {
  expect([...explore(small(name)).found]).toEqual([])
})

const CHANGED_AFTER_END = 'a late command changes an HSM after the end'
const FALSE_STATUS = '`status` says verified: false for an HSM'

/** What a command that arrives late would do without a rule: the rule, a scenario, the harm. */
const LATE = {
  'a promotion lands in a rollback': [
    'decide',
    small('lateRequests'),
    "a late request makes a password current that an HSM doesn't have",
  ],
  'an unanswered promotion lands after its switch was canceled': [
    'unanswered-promotion',
    small('lateSwitch'),
    'a late promotion undoes a rollback',
  ],
  'a write lands after a rollback': ['confirm', small('machines'), CHANGED_AFTER_END],
  'a write lands after the resume of a rollback': [
    'inherit-mixed',
    small('machines', 2, 2),
    CHANGED_AFTER_END,
  ],
  'a write lands after the next rotation': ['keep-record', small('lateWrites'), CHANGED_AFTER_END],
  "a second user's password is stored after the end": [
    'keep-record',
    small('lateRequests'),
    'a pending password has no record',
  ],
  "a second user's password that got no answer is stored after the end": [
    'unanswered-put',
    small('lateRequests'),
    'a pending password has no record',
  ],
  'a replaced password lands on the source of a syncUser': [
    'keep-spread',
    small('lateOnSource', 2),
    'an HSM has a password that the store has forgotten',
  ],
  'an unanswered syncUser spreads a change by hand': [
    'unanswered-sync',
    small('lateSync', 2, 0),
    CHANGED_AFTER_END,
  ],
  "a killed run's syncUser spreads a change by hand": [
    'mixed-by-cmu',
    small('lateSync', 2),
    CHANGED_AFTER_END,
  ],
  'a write lands while a rollback waits': ['say-unconfirmed', small('machines'), FALSE_STATUS],
  'a takeover sleeps past the time that it has counted': [
    'count-after-takeover',
    small('machines', 2),
    CHANGED_AFTER_END,
  ],
  'a write reaches an HSM that a login misses': ['set-again', small('lateOnOneHsm'), FALSE_STATUS],
  'a write lands on a skipped cluster after its repair': [
    'skip-keeps-record',
    small('lateSkipped', 2, 2),
    CHANGED_AFTER_END,
  ],
  'a refused write has restored the old password': [
    'login-after-failed-rollback',
    small('partialQuorum', 2),
    'a rollback stops an application that has the old password',
  ],
} as const satisfies Record<string, readonly [Rule, Scenario, string]>

test.each(Object.entries(LATE))('without its rule, %s', (_, [rule, scenario, harm]) => {
  expect([...explore(scenario, rule, harm).found.keys()]).toContain(harm)
})

test('no rule helps if a login replaces a write, and one HSM answers it for all', () => {
  const scenario = { ...small('partialQuorum', 2), loginChecksOneHsm: true }
  expect([...explore(scenario).found.keys()]).toContain(FALSE_STATUS)
})

/** For each of the other rules, a scenario that fails without it. */
const FAILING: Readonly<Record<Exclude<Rule, (typeof LATE)[keyof typeof LATE][0]>, Scenario>> = {
  'skip-unanswered': small('lateSkipped', 2),
  owner: small('machines'),
  written: small('machines'),
  unwritten: small('refused'),
  finish: small('byHand', 2),
  'record-last': small('users'),
  'only-hook': small('hook', 2),
  groups: small('refused'),
  refresh: small('hsms'),
  repair: small('skipped'),
  'cancel-repair': small('repairBlocked'),
  'pass-obstacles': small('repairBlocked'),
  'spare-applications': { ...small('repairHooks'), passwords: [0, 0] },
  'always-write': small('repairOneHsm'),
  downtime: small('repairHooks'),
  skipped: small('skipped', 2, 2),
  'failed-write': small('partial'),
  'login-after-failure': small('canary', 2),
  keep: small('skipped'),
  'keep-replaced': small('newPassword'),
  'login-before-signing': small('quorum'),
  'hsm-info': small('loginChecksOneHsm', 2),
  'old-password': small('drift'),
  'same-current': small('typed'),
  typed: small('typed'),
  standby: small('alternate'),
  'read-back': small('replica'),
  keys: small('alternate'),
  'only-discard': small('alternate'),
  'login-before-revert': small('alternate'),
  'verify-former': small('alternateHosts', 1, 3),
}

test.each(
  Object.entries(FAILING),
)('the model finds a violation without the rule %s', (rule, scenario) => {
  expect(explore(scenario, rule as Rule).found.size).toBeGreaterThan(0)
})
