import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { testWith } from '../helpers/installed.js'
import { startBin } from '../helpers/lockstep.js'
import { projectPath } from '../helpers/project.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { blockOf } from '../recipes/page.js'
import { allows, grantsOf, readDeployFile, readTemplate, type Statement } from './template.js'

const newFolder = tempFolders()
const { Resources, Mappings } = readTemplate('region.yaml', {
  'AWS::AccountId': '111122223333',
  OtherSecrets: 'arn:aws:secretsmanager:*:111122223333:secret:*',
})

testWith('cfn-lint', 'cfn-lint accepts the templates', async () => {
  const templates = ['region.yaml', 'member-role.yaml', 'hsm-access.yaml']
  const { ended } = startBin('cfn-lint', templates, { cwd: projectPath('deploy') })
  expect(await ended).toMatchObject({ exitCode: 0, stdout: '' })
})

testWith('shellcheck', "shellcheck accepts the image's scripts", async () => {
  const scripts = ['entrypoint.sh', 'cloudhsm-cli.sh', 'push-image.sh']
  const { ended } = startBin('shellcheck', scripts, { cwd: projectPath('deploy') })
  expect(await ended).toMatchObject({ exitCode: 0, stdout: '' })
})

testWith('promtool', "Prometheus's alerts fire as alerts.yaml says", async () => {
  const args = ['test', 'rules', projectPath('test/deploy/alerts.yaml')]
  expect(await startBin('promtool', args).ended).toMatchObject({ exitCode: 0, stderr: '' })
})

test("only the scheduler's role may start a task, and no task can get that role", () => {
  const roles = Object.entries<typeof Resources>(Resources).filter(
    ([, { Type }]) => Type === 'AWS::IAM::Role',
  )
  const starters = roles.filter(([, role]) => /RunTask|PassRole/.test(JSON.stringify(role)))
  expect(starters).toMatchObject([
    [
      'SchedulerRole',
      {
        Properties: {
          AssumeRolePolicyDocument: {
            Statement: [{ Principal: { Service: 'scheduler.amazonaws.com' } }],
          },
        },
      },
    ],
  ])
})

test('the stack gives a secret no value, and keeps it when it is removed or replaced', () => {
  const [secret] = Object.values(Resources['Fn::ForEach::Secrets'][2])
  expect(secret).toMatchObject({
    DeletionPolicy: 'RetainExceptOnCreate',
    UpdateReplacePolicy: 'Retain',
  })
  expect(secret).toHaveProperty('Properties', { Name: 'SecretName', KmsKeyId: 'SecretsKey' })
})

test.each(['Check', 'Rotate'])('the %s policy allows KMS only through Secrets Manager', (job) => {
  const policy: Statement[] = Resources[`${job}Policy`].Properties.PolicyDocument.Statement
  expect(policy.filter(({ Action }) => String(Action).includes('kms:'))).toMatchObject([
    { Condition: { StringLike: { 'kms:ViaService': 'secretsmanager.*.amazonaws.com' } } },
  ])
})

testWith('systemd-analyze', "systemd accepts the jobs' units, and that of the recipe", async () => {
  const recipe = join(await newFolder(), 'signer.service')
  await writeFile(recipe, blockOf('systemd with a file', 'ini'))
  const folder = projectPath('deploy/systemd')
  const units = (await readdir(folder))
    .filter((name) => name.startsWith('lockstep-'))
    .map((name) => join(folder, name))
  // A misspelled key is only printed, and doesn't change the exit code.
  const { ended } = startBin('systemd-analyze', [
    'verify',
    '--man=no',
    '--recursive-errors=no',
    recipe,
    ...units,
  ])
  expect(await ended).toEqual({ exitCode: 0, stdout: '', stderr: '' })
})

test.each([
  10, 30, 60,
])('with a check every %d minutes, no two jobs start in the same minute', (interval) => {
  const minutes = Object.values<Record<string, string>>(Mappings.Minutes)
    .flatMap((slot) => [slot[interval], slot['Rotate']])
    .join()
    .split(',')
  expect(minutes).toHaveLength(5 * (60 / interval + 1))
  expect([...new Set(minutes)]).toEqual(minutes)
})

test.each([
  'payments',
  'hsm',
  'lockstep',
  'admin',
  'state',
])("a check can only describe the admin's secrets of %s, even if OtherSecrets matches all", (family) => {
  const policy = Resources.CheckPolicy.Properties.PolicyDocument.Statement
  const actions = [...new Set(grantsOf(policy).map(({ action }) => action))]
  const names = readDeployFile('lockstep.yaml').match(/(?<=admin-\w+: secretsmanager:).+/g) ?? []
  const allowed = names.map((name) => {
    const resource = `arn:aws:secretsmanager:eu-west-1:111122223333:secret:${name.replace('{family}', family)}-AbC123`
    return actions.filter((action) => allows(policy, { action, resource }))
  })
  expect(allowed).toEqual([['secretsmanager:DescribeSecret'], ['secretsmanager:DescribeSecret']])
})
