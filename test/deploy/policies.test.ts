import { expect, test } from '@jest/globals'
import { lockstep, projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { startAccounts } from './accounts.js'
import { type Document, deployFile } from './files.js'
import { allows, matches } from './iam.js'
import {
  CHECK_ROLE,
  CLUSTER_IDS,
  DR_ROLE,
  LOCK_TABLE,
  REGIONS,
  ROTATE_ROLE,
  readPolicies,
} from './policies.js'

const newFolder = tempFolders()

const actionsOf = (statements: readonly Document[]) =>
  Object.fromEntries(statements.map(({ Sid, Action }) => [Sid, Action]))

/** The values that match none of the patterns. */
const outside = (patterns: string | string[], values: string | string[]): string[] =>
  [values].flat().filter((value) => !matches(patterns, value))

test.each([
  'rotate',
  'check',
  'recover',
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
  for (const { Condition } of [ofTable[0], ofTopic[0]])
    expect(outside(Condition.ArnLike['aws:PrincipalArn'], [ROTATE_ROLE, DR_ROLE])).toEqual([])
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

const JOBS = ['check', 'rotate', 'recover'] as const
const READ = ['DescribeSecret', 'GetSecretValue']
const WRITE = ['PutSecretValue', 'UpdateSecretVersionStage']
const MOVE = [
  'StopReplicationToReplica',
  'ReplicateSecretToRegions',
  'RemoveRegionsFromReplication',
]

const callTo = (name: string, action: string, region: string) => ({
  role: null,
  action: `secretsmanager:${action}`,
  resource: `arn:aws:secretsmanager:${region}:444455556666:secret:${name}-AbCdEf`,
})

test.each([
  ['hsm/payments/app_a', READ, [...JOBS]],
  ['hsm/payments/app_a', WRITE, ['rotate', 'recover']],
  ['hsm/payments/app_a', MOVE, ['recover']],
  ['hsm-admin/payments/admin2', READ, ['rotate', 'recover']],
  ['hsm-admin/payments/admin2', [...WRITE, ...MOVE], ['recover']],
  ['hsm-admin/payments', READ, ['rotate', 'recover']],
  ['hsm-admin/payments', [...WRITE, ...MOVE], []],
])('in every Region, %s allows %j only to the roles that %j', async (name, actions, jobs) => {
  const policies = await readPolicies()
  const calls = REGIONS.flatMap((region) => actions.map((action) => callTo(name, action, region)))
  for (const call of calls) {
    expect(JOBS.filter((job) => allows(policies[job].ofMember, call))).toEqual(jobs)
    expect(JOBS.filter((job) => allows(policies[job].printed, call))).toEqual(jobs)
  }
})

test("a secret can be replicated only to the family's Regions", async () => {
  const { ofMember, printed } = (await readPolicies()).recover
  const call = callTo('hsm/payments/app_a', 'ReplicateSecretToRegions', 'eu-west-1')
  for (const policy of [ofMember, printed]) {
    expect(allows(policy, { ...call, replicas: REGIONS })).toBe(true)
    expect(allows(policy, { ...call, replicas: ['us-east-1', 'sa-east-1'] })).toBe(false)
  }
})

test("the member's roles are the same in whichever Region their stack is", () => {
  expect(deployFile('member-role.yaml')).not.toContain('AWS::Region')
})

test.each([
  'check',
  'rotate',
] as const)('the task to %s can assume only its own role', async (job) => {
  const { ofTask, role } = (await readPolicies())[job]
  const mayAssume = (resource: string) =>
    allows(ofTask, { role: null, action: 'sts:AssumeRole', resource })
  expect([ROTATE_ROLE, CHECK_ROLE, DR_ROLE].filter(mayAssume)).toEqual([role])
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
    expect((await run(`rotate admin payments --yes --role-arn ${DR_ROLE}`)).exitCode).toBe(0)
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
