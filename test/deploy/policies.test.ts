import { expect, test } from '@jest/globals'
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

const policies = await readPolicies()

const actionsOf = (statements: readonly Document[]) =>
  Object.fromEntries(statements.map(({ Sid, Action }) => [Sid, Action]))

/** The values that match none of the patterns. */
const outside = (patterns: string | string[], values: string | string[]): string[] =>
  [values].flat().filter((value) => !matches(patterns, value))

test.each([
  'rotate',
  'check',
  'recover',
] as const)('the roles that %s allow the actions that doctor prints, and no others', (job) => {
  const { ofTask, ofMember, printed } = policies[job]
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

test("the table and the topic, in another account, allow what the member's role needs", () => {
  const { rotate, ofTable, ofTopic } = policies
  expect(actionsOf(rotate.printed)).toMatchObject({
    ShareLocks: ofTable[0].Action,
    Notify: ofTopic[0].Action,
  })
  for (const { Condition } of [ofTable[0], ofTopic[0]])
    expect(outside(Condition.ArnLike['aws:PrincipalArn'], [ROTATE_ROLE, DR_ROLE])).toEqual([])
})

test("every policy allows only the items of the account's own clusters in the lock table", () => {
  const { rotate, check, ofTable } = policies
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
])('in every Region, %s allows %j only to the roles that %j', (name, actions, jobs) => {
  const calls = REGIONS.flatMap((region) => actions.map((action) => callTo(name, action, region)))
  for (const call of calls) {
    expect(JOBS.filter((job) => allows(policies[job].ofMember, call))).toEqual(jobs)
    expect(JOBS.filter((job) => allows(policies[job].printed, call))).toEqual(jobs)
  }
})

test("a secret can be replicated only to the family's Regions", () => {
  const { ofMember, printed } = policies.recover
  const call = callTo('hsm/payments/app_a', 'ReplicateSecretToRegions', 'eu-west-1')
  for (const policy of [ofMember, printed]) {
    expect(allows(policy, { ...call, replicas: REGIONS })).toBe(true)
    expect(allows(policy, { ...call, replicas: ['us-east-1', 'sa-east-1'] })).toBe(false)
  }
})

test("the member's roles are the same in whichever Region their stack is", () => {
  expect(deployFile('member-role.yaml')).not.toContain('AWS::Region')
})

test.each(['check', 'rotate'] as const)('the task to %s can assume only its own role', (job) => {
  const { ofTask, role } = policies[job]
  const mayAssume = (resource: string) =>
    allows(ofTask, { role: null, action: 'sts:AssumeRole', resource })
  expect([ROTATE_ROLE, CHECK_ROLE, DR_ROLE].filter(mayAssume)).toEqual([role])
})
