import { expect, test } from '@jest/globals'
import { lockstep, projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { startAccounts } from './accounts.js'
import type { Document } from './files.js'
import { allows, matches } from './iam.js'
import { CHECK_ROLE, CLUSTER_IDS, LOCK_TABLE, ROTATE_ROLE, readPolicies } from './policies.js'

const newFolder = tempFolders()

const actionsOf = (statements: readonly Document[]) =>
  Object.fromEntries(statements.map(({ Sid, Action }) => [Sid, Action]))

/** The values that match none of the patterns. */
const outside = (patterns: string | string[], values: string | string[]): string[] =>
  [values].flat().filter((value) => !matches(patterns, value))

test.each([
  'rotate',
  'check',
] as const)('the roles that %s allow the actions that doctor prints, and no others', async (job) => {
  const { ofTask, ofMember, printed } = (await readPolicies())[job]
  const allowed = [...ofTask, ...ofMember]

  expect(actionsOf(allowed)).toEqual(actionsOf(printed))
  const uncovered = printed.flatMap(({ Sid, Resource, Condition }) => {
    const statement = allowed.find((other) => other.Sid === Sid)
    const conditions = Object.entries<string | string[]>(Condition?.StringLike ?? {})
    return [
      ...outside(statement.Resource, Resource),
      ...conditions.flatMap(([key, values]) =>
        outside(statement.Condition.StringLike[key], values),
      ),
    ]
  })
  expect(uncovered).toEqual([])
})

test("the table and the topic, in another account, allow what the member's role needs", async () => {
  const { rotate, ofTable, ofTopic } = await readPolicies()
  expect(actionsOf(rotate.printed)).toMatchObject({
    ShareLocks: ofTable[0].Action,
    Notify: ofTopic[0].Action,
  })
})

test("every policy allows only the items of the account's own clusters in the lock table", async () => {
  const { rotate, check, ofTable } = await readPolicies()
  const update = { role: ROTATE_ROLE, action: 'dynamodb:UpdateItem', resource: LOCK_TABLE }
  const keys = [...CLUSTER_IDS, 'cluster-ccccccccccc']
  for (const policy of [ofTable, rotate.ofMember, rotate.printed, check.ofMember, check.printed]) {
    expect(keys.filter((key) => allows(policy, { ...update, key }))).toEqual(CLUSTER_IDS)
    expect(allows(policy, { ...update, action: 'dynamodb:Scan' })).toBe(false)
  }
  expect(allows(ofTable, { ...update, role: 'arn:aws:iam::777788889999:role/lockstep' })).toBe(
    false,
  )
})

test.each([
  'us-east-1',
  'eu-west-1',
])("in %s, only the role that rotates reads the admin's secret and writes the store", async (region) => {
  const { rotate, check } = await readPolicies()
  const secret = `arn:aws:secretsmanager:${region}:444455556666:secret`
  const calls = [
    ['GetSecretValue', 'hsm-admin/payments'],
    ['PutSecretValue', 'hsm/payments/app_a'],
    ['UpdateSecretVersionStage', 'hsm/payments/app_a'],
  ].map(([action, name]) => ({
    role: null,
    action: `secretsmanager:${action}`,
    resource: `${secret}:${name}-AbCdEf`,
  }))
  const allowedBy = (policy: readonly Document[]) => calls.filter((call) => allows(policy, call))
  expect([rotate.ofMember, rotate.printed].map(allowedBy)).toEqual([calls, calls])
  expect([check.ofMember, check.printed].map(allowedBy)).toEqual([[], []])
})

test("the check's task can't assume the role that rotates", async () => {
  const { ofTask } = (await readPolicies()).check
  const mayAssume = (resource: string) =>
    allows(ofTask, { role: null, action: 'sts:AssumeRole', resource })
  expect([ROTATE_ROLE, CHECK_ROLE].filter(mayAssume)).toEqual([CHECK_ROLE])
})

test("an operator's commands make no call that is denied, but the check's role gets no admin's password", async () => {
  const accounts = await startAccounts()
  const env = {
    ...accounts.fleet.env,
    ...accounts.endpoints,
    LOCKSTEP_FILE: projectPath('deploy/lockstep.yaml'),
    LOCKSTEP_STATE_DIR: await newFolder(),
  }
  const run = (line: string) => lockstep(line.split(' '), { env })
  try {
    expect((await run('rotate start payments --yes')).exitCode).toBe(0)
    expect((await run('rotate status payments')).exitCode).toBe(0)
    expect((await run('rotate force-unlock payments')).exitCode).toBe(0)
    expect((await run('doctor payments --verbose')).stdout).toContain(
      'can read and write the lock table',
    )
    // doctor only tries this one, and accepts a denial.
    expect(accounts.denied.splice(0)).toMatchObject([{ action: 'sns:GetTopicAttributes' }])

    expect((await run('check payments --role-name lockstep-check --admin-login')).exitCode).toBe(3)
    expect(accounts.denied[0]).toMatchObject({
      role: CHECK_ROLE,
      resource: expect.stringContaining('hsm-admin/payments'),
    })
  } finally {
    await accounts.stop()
  }
})
