import { expect, test } from '@jest/globals'
import { userFindings } from '../../src/check/users.js'
import { parseUserList } from '../../src/hsm/cloudhsm-cli/list-users.js'
import type { Target } from '../../src/hsm/target.js'

test("a check can't tell about a user in use whose coverage has an unknown value", () => {
  const row = { username: 'app', role: 'crypto-user', locked: false, 'cluster-coverage': 'partial' }
  const users = parseUserList({ users: [row] })
  const target = { clusterId: 'cluster-aaaaaaaaaaa', hsms: [] } as unknown as Target
  const findings = userFindings({
    utility: 'cloudhsm-cli',
    lockoutLimit: 5,
    sourceId: target.clusterId,
    lists: [{ target, users, findName: () => users[0] }],
    inUse: users,
    standby: [],
    adminOf: () => undefined,
  })
  expect(findings).toMatchObject([{ severity: 'unknown', problem: { code: 'USER_INCONSISTENT' } }])
})
