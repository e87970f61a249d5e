import { expect, test } from '@jest/globals'
import type { Finding } from '../../src/check/findings.js'
import { userFindings } from '../../src/check/users.js'
import { wordFinding } from '../../src/cli/check/words.js'
import { renderUsers } from '../../src/cli/views/users.js'
import type { HsmUser } from '../../src/common/hsm-user.js'
import type { ClusterId } from '../../src/common/ids.js'
import { parseSettings, type SettingsText } from '../../src/family/settings.js'
import { findDrift } from '../../src/users/drift.js'
import { userList } from '../../src/users/list.js'
import { lineOf } from '../helpers/command-line.js'
import { ADMIN, app, listsOf } from './lists.js'

const driftOf = (...lists: HsmUser[][]) =>
  findDrift(listsOf(...lists), 5).map(
    ({ user, field, targets }) => `${user.name} ${field} ${targets.map(({ id }) => id)}`,
  )

test.each<[Partial<HsmUser>, string | null]>([
  [{ name: 'APP' }, null],
  [{ type: 'CO' }, 'role'],
  [{ inconsistent: ['role'] }, 'role'],
  [{ inconsistent: ['cluster-coverage'] }, 'missing'],
  [{ loginFailureCount: 4 }, 'failedLogins'],
  [{ loginFailureCount: 5 }, 'locked'],
  [{ locked: true }, 'locked'],
  [{ mfa: true }, 'mfa'],
  [{ inconsistent: ['mfa'] }, 'mfa'],
  [{ mofnPubKey: true }, 'quorumKey'],
  [{ inconsistent: ['quorum'] }, 'quorumKey'],
  [{ userId: 4 }, 'userId'],
])('a user with %j on one HSM has the difference %s', (changes, field) => {
  expect(driftOf([app()], [app(changes)])).toEqual(field === null ? [] : [`app ${field} hsm-2`])
})

test('users can be missing on the first HSM too, and admins come first', () => {
  expect(driftOf([app()], [], [ADMIN])).toEqual([
    'boss missing hsm-1,hsm-2',
    'app missing hsm-2,hsm-3',
  ])
})

test.each<[string, SettingsText, HsmUser[], string | null]>([
  ['the family has an admin', { admin: 'x' }, [], '--user CU:app --from hsm-1 --to hsm-2'],
  ['the family has no admin', {}, [], '--user CU:app --from hsm-1 --to hsm-2 --admin boss'],
  ['its ID is taken there', {}, [app({ name: 'other' })], null],
])('a check advises a missing user a command that works if %s', (_, family, others, flags) => {
  const lists = listsOf([ADMIN, app()], [ADMIN, ...others])
  const [finding] = userFindings({
    utility: 'cmu',
    lockoutLimit: 5,
    sourceId: lists[0]?.target.clusterId as ClusterId,
    lists,
    inUse: [],
    standby: [],
    adminOf: () => undefined,
  })
  const called = { line: lineOf('check'), settings: parseSettings(family, { name: 'payments' }) }
  const { message, next } = wordFinding(finding as Finding, called)
  expect(message).toBe('CU:app is missing on hsm-2 (eu-west-1)')
  expect(next[0]?.command).toBe(flags && `lockstep users sync payments ${flags}`)
})

test('the table of users names only the HSMs that differ', () => {
  const lists = listsOf(
    [ADMIN],
    [ADMIN, app()],
    [ADMIN, app()],
    [ADMIN, app({ loginFailureCount: 2 })],
  )
  expect(renderUsers(lists).split('\n')).toEqual([
    'USER     eu-west-1',
    'CO:boss  ID 1',
    'CU:app   ID 3; missing (hsm-1); ID 3, 2 failed logins (hsm-4)',
  ])
})

test("the table of users has one column for all clusters if they don't fit side by side", () => {
  const lists = listsOf([app()], [app()], []).map(({ target, users }, index) => {
    return userList({ ...target, clusterId: `cluster-aaaaaaaaaa${index}` as ClusterId }, users)
  })
  expect(renderUsers(lists, 80).split('\n')[1]).toMatch(/^CU:app +ID 3 +ID 3 +missing$/)
  expect(renderUsers(lists, 60).split('\n')).toEqual([
    'USER    STATUS',
    'CU:app  ID 3; missing (hsm-3)',
  ])
})
