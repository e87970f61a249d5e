import { expect, test } from '@jest/globals'
import { lockstep, projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { allowsCall, startAccounts } from './accounts.js'
import { type Document, deployFile, stackOf } from './files.js'

const newFolder = tempFolders()

const LOCK_TABLE = 'arn:aws:dynamodb:us-east-1:111122223333:table/lockstep'
const TOPIC = 'arn:aws:sns:us-east-1:111122223333:lockstep'

const statementsOf = (role: Document): Document[] => role.Policies[0].PolicyDocument.Statement

const actionsOf = (statements: Document[]) =>
  Object.fromEntries(statements.map(({ Sid, Action }) => [Sid, Action]))

type Patterns = string | string[]

/** The values that match none of the patterns. */
const outside = (patterns: Patterns, values: Patterns): string[] => {
  const allowed = new RegExp(`^(${[patterns].flat().join('|').replaceAll('*', '.*')})$`)
  return [values].flat().filter((value) => !allowed.test(value))
}

test('the templates allow the actions that doctor prints for the sample family, and no others', async () => {
  const file = projectPath('deploy/lockstep.yaml')
  const printed: Document[] = (
    await lockstep(['doctor', 'payments', '--print-policy', '--file', file])
  ).json.Statement
  const member = { 'AWS::AccountId': '444455556666', LockTableArn: LOCK_TABLE, TopicArn: TOPIC }
  const { Role } = stackOf(deployFile('member-role.yaml'), member)
  const { TaskRole, LockTable, TopicPolicy } = stackOf(deployFile('scheduler.yaml'))
  const allowed = [...statementsOf(TaskRole), ...statementsOf(Role)]

  expect(actionsOf(allowed)).toEqual(actionsOf(printed))
  const uncovered = printed.flatMap(({ Sid, Resource, Condition }) => {
    const statement = allowed.find((other) => other.Sid === Sid)
    const conditions = Object.entries<Patterns>(Condition?.StringLike ?? {})
    return [
      ...outside(statement.Resource, Resource),
      ...conditions.flatMap(([key, values]) =>
        outside(statement.Condition.StringLike[key], values),
      ),
    ]
  })
  expect(uncovered).toEqual([])

  // The table and the topic are in another account than the role, so their own policies must agree.
  expect(actionsOf(printed)).toMatchObject({
    ShareLocks: LockTable.ResourcePolicy.PolicyDocument.Statement[0].Action,
    Notify: TopicPolicy.PolicyDocument.Statement[0].Action,
  })
})

test("the member role, the table's policy and doctor's allow only the items of the account's own clusters", async () => {
  const own = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb']
  const file = projectPath('deploy/lockstep.yaml')
  const printed: Document[] = (
    await lockstep(['doctor', 'payments', '--print-policy', '--file', file])
  ).json.Statement
  const { Role } = stackOf(deployFile('member-role.yaml'), { ClusterIds: own })
  const [ofTable] = stackOf(deployFile('scheduler.yaml')).LockTable.ResourcePolicy.PolicyDocument
    .Statement
  expect(ofTable.Condition.ArnLike['aws:PrincipalArn']).toBe(
    'arn:aws:iam::444455556666:role/lockstep',
  )
  for (const statement of [
    ofTable,
    ...[...printed, ...statementsOf(Role)].filter(({ Sid }) => Sid === 'ShareLocks'),
  ]) {
    expect(
      [...own, 'cluster-ccccccccccc'].filter((id) => allowsCall(statement, 'UpdateItem', id)),
    ).toEqual(own)
    expect(allowsCall(statement, 'Scan', undefined)).toBe(false)
  }
})

test("a rotation, its status, force-unlock and doctor make no call that the table's policy denies", async () => {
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
    expect(accounts.denied).toEqual([])
  } finally {
    await accounts.stop()
  }
})
