// Who may assume each of an account's roles, and what the role for recovery adds.
import { readFileSync } from 'node:fs'
import { expect } from '@jest/globals'
import { testWith } from '../../harness/installed.js'
import { projectPath } from '../../harness/project.js'
import { allows, grantsOf, type Statement, trusts } from './iam.js'
import { readPolicies } from './module.js'

const ROLES = ['check', 'rotate', 'recovery'] as const
const HOME = 'arn:aws:iam::111122223333:role'
const SSO = `${HOME}/aws-reserved/sso.amazonaws.com`
const OPERATOR = `${SSO}/eu-west-1/AWSReservedSSO_Hsm_0123456789abcdef`
const CHECK_JOB = `${HOME}/lockstep-check-us-east-1`
const ROTATE_JOB = `${HOME}/lockstep-rotate-us-east-1`
const INPUTS = {
  account_id: '444455556666',
  region: 'eu-west-1',
  deployments: [
    { account_id: '111122223333', region: 'us-east-1' },
    { account_id: '444455556666', region: 'eu-west-1' },
  ],
  operator_role_arns: [`${SSO}/*AWSReservedSSO_Hsm_${'?'.repeat(16)}`],
  checker_role_arns: [`${HOME}/Checker`],
  host_role_arns: [`${HOME}/Host`],
}

testWith(
  'tofu',
  'each caller gets only its roles, also with tags or a source identity',
  async () => {
    const { account_trust, caller_policies, job_policies } = await readPolicies(INPUTS)
    const callers: [string, Statement[], readonly string[]][] = [
      [OPERATOR, caller_policies.operator, ROLES],
      [`${HOME}/Checker`, caller_policies.checker, ['check']],
      [`${HOME}/Host`, caller_policies.host, ['rotate']],
      [CHECK_JOB, job_policies.check, ['check']],
      [ROTATE_JOB, job_policies.rotate, ['rotate']],
      [OPERATOR.replace('Hsm_', 'Hsm_ReadOnly_'), [], []],
      [`${ROTATE_JOB}-copy`, [], []],
      [ROTATE_JOB.replace('1111', '9999'), [], []],
      [`${HOME}/lockstep-execution-us-east-1`, [], []],
      [`${HOME}/lockstep-scheduler-us-east-1`, [], []],
    ]
    for (const action of ['sts:AssumeRole', 'sts:TagSession', 'sts:SetSourceIdentity']) {
      for (const [arn, policy, roles] of callers) {
        const trusting = ROLES.filter((role) => trusts(account_trust[role], arn, action))
        const allowed = ROLES.filter((role) =>
          allows(policy, { action, resource: `arn:aws:iam::444455556666:role/lockstep-${role}` }),
        )
        expect({ arn, trusting, allowed }).toEqual({ arn, trusting: roles, allowed: roles })
      }
    }
  },
)

testWith(
  'tofu',
  'no job gets the role for recovery, even if it counts as an operator',
  async () => {
    const { account_trust } = await readPolicies({ ...INPUTS, operator_role_arns: [`${HOME}/*?`] })
    const callers = [OPERATOR, CHECK_JOB, ROTATE_JOB, `${HOME}/lockstep-rotate`, `${HOME}/Host`]
    expect(callers.filter((arn) => trusts(account_trust.recovery, arn, 'sts:AssumeRole'))).toEqual([
      OPERATOR,
    ])
  },
)

testWith(
  'tofu',
  'the role for recovery has the action of every aws command in a failover and the runbook',
  async () => {
    const { recovery, job_policies } = await readPolicies(INPUTS)
    const printed = ['templates/runbook.md', 'src/dr/failover/start-plan.ts'].flatMap(readActions)
    expect(printed).toEqual(
      expect.arrayContaining(['cloudhsm:DeleteHsm', 'ec2:AuthorizeSecurityGroupIngress']),
    )
    const allowed = actionsOf([...job_policies.rotate, ...recovery])
    expect(
      ['cloudhsm:CreateHsm', ...printed].filter((action) => !allowed.includes(action)),
    ).toEqual([])

    const elsewhere = (await readPolicies({ ...INPUTS, allow_cold_start: 'false' })).recovery
    const others = actionsOf([...job_policies.check, ...job_policies.rotate, ...elsewhere])
    expect(others.filter((action) => /^ec2:|:Create|:Delete/.test(action))).toEqual([])
  },
)

function actionsOf(policy: readonly Statement[]): string[] {
  return grantsOf(policy).map(({ action }) => action)
}

/** Returns IAM's action for each `aws` command in a file. */
function readActions(path: string): string[] {
  const commands = readFileSync(projectPath(path), 'utf8').matchAll(
    /\baws (\w+?)(?:v2)? ([a-z-]+)/g,
  )
  return [...commands].map(([, service, name = '']) => {
    const words = name.split('-').map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    return `${service}:${words.join('')}`
  })
}
