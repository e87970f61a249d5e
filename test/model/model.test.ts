import { expect, test } from '@jest/globals'
import { explore } from './explore.js'
import { RULES, type Rule } from './rules.js'
import { SCENARIOS, type Scenario } from './scenarios.js'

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

/** For each rule, a scenario that fails without it. */
const FAILING: Readonly<Record<Rule, Scenario>> = {
  wait: small('machines'),
  owner: small('machines'),
  written: small('machines'),
  unwritten: small('machines'),
  finish: small('users'),
  'record-last': small('users'),
  'only-hook': small('hook', 2),
  groups: small('refused'),
  refresh: small('hsms'),
  repair: small('skipped'),
  ending: small('repairUsers'),
  'cancel-repair': small('repairBlocked'),
  'pass-obstacles': small('repairBlocked'),
  'spare-applications': { ...small('repairHooks'), passwords: [0, 0] },
  'always-write': small('repairOneHsm'),
  downtime: small('repairHooks'),
  skipped: small('skipped', 2, 2),
  'failed-write': small('partial'),
  'login-after-failure': small('canary', 2),
  'login-after-failed-rollback': small('partialQuorum', 2),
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

test.each([...RULES])('the model finds a violation without the rule %s', (rule) => {
  expect(explore(FAILING[rule], rule).found.size).toBeGreaterThan(0)
})
