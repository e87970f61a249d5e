import { openFamily } from '../../src/family/family.js'
import { readFamily } from '../../src/family/file/read-families.js'
import { projectPath } from '../helpers/lockstep.js'
import { type Document, deployFile, stackOf } from './files.js'

// The policies of deploy/, with the accounts and clusters of its lockstep.yaml.

export const ROTATE_ROLE = 'arn:aws:iam::444455556666:role/lockstep'
export const CHECK_ROLE = 'arn:aws:iam::444455556666:role/lockstep-check'
export const DR_ROLE = 'arn:aws:iam::444455556666:role/lockstep-dr'
export const REGIONS = ['us-east-1', 'eu-west-1']
export const CLUSTER_IDS = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb']
export const LOCK_TABLE = 'arn:aws:dynamodb:us-east-1:111122223333:table/lockstep'

/** What applies to one job, or to people. */
export interface Policies {
  /** The ARN of its role in the family's account. */
  readonly role: string
  /** That role's statements in member-role.yaml. */
  readonly ofMember: readonly Document[]
  /** The statements of its task's role in scheduler.yaml, or of a person's own role. */
  readonly ofTask: readonly Document[]
  /** What `doctor --print-policy` prints for it. */
  readonly printed: readonly Document[]
}

const statementsOf = (role: Document, stack: Document = {}): Document[] => {
  const managed = (role.ManagedPolicyArns ?? []).map((name: string) => stack[name])
  return [...managed, ...(role.Policies ?? [])].flatMap((policy) => policy.PolicyDocument.Statement)
}

export const readPolicies = async () => {
  const scheduler = stackOf(deployFile('scheduler.yaml'), { 'AWS::AccountId': '111122223333' })
  const member = stackOf(deployFile('member-role.yaml'), {
    'AWS::AccountId': '444455556666',
    ClusterIds: CLUSTER_IDS,
    Regions: REGIONS,
    LockTableArn: LOCK_TABLE,
    TopicArn: 'arn:aws:sns:us-east-1:111122223333:lockstep',
  })
  const settings = await readFamily('payments', { file: projectPath('deploy/lockstep.yaml') })
  const checking = openFamily({ ...settings, roleName: member.CheckRole.RoleName })
  const rotate: Policies = {
    role: ROTATE_ROLE,
    ofMember: statementsOf(member.Role, member),
    ofTask: statementsOf(scheduler[scheduler.RotateTask.TaskRoleArn.replace('.Arn', '')]),
    printed: (await openFamily(settings).accessPolicy()).Statement,
  }
  const check: Policies = {
    role: CHECK_ROLE,
    ofMember: statementsOf(member.CheckRole, member),
    ofTask: statementsOf(scheduler[scheduler.CheckTask.TaskRoleArn.replace('.Arn', '')]),
    printed: (await checking.accessPolicy({ readOnly: true })).Statement,
  }
  const recovering = openFamily({ ...settings, roleName: member.RecoveryRole.RoleName })
  const recover: Policies = {
    role: DR_ROLE,
    ofMember: statementsOf(member.RecoveryRole, member),
    ofTask: [{ Sid: 'AssumeRoles', Action: ['sts:AssumeRole'], Resource: DR_ROLE }],
    printed: (await recovering.accessPolicy({ dr: true })).Statement,
  }
  const ofTable: readonly Document[] = scheduler.LockTable.ResourcePolicy.PolicyDocument.Statement
  return {
    rotate,
    check,
    recover,
    ofTable,
    ofTopic: scheduler.TopicPolicy.PolicyDocument.Statement,
  }
}
