import { execFileSync } from 'node:child_process'
import { readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { spawnProgram } from '../../harness/lockstep.js'
import { projectPath } from '../../harness/project.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { PASSWORDS, ROTATE, Workspace } from '../../harness/workspace.js'
import { CA_CERTIFICATE, readDeployFile, runJob } from './job.js'

const CLIENT_KEY = CA_CERTIFICATE.replaceAll('CERTIFICATE', 'PRIVATE KEY')
const CLIENT_TLS = { LOCKSTEP_CLIENT_CERTIFICATE: CA_CERTIFICATE, LOCKSTEP_CLIENT_KEY: CLIENT_KEY }

const newFolder = tempFolders()

test("a job and its hooks get the site's files from two variables", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'after-change': 'lockstep password get --to file:$LOCKSTEP_REGION.password',
  })
  const scratch = await newFolder()
  const line = 'entrypoint.sh lockstep rotate start --yes --new-password env:NEW'
  const ended = await runJob(scratch, line.split(' '), {
    ...workspace.fleet.env,
    ADMIN: PASSWORDS.admin,
    NEW: PASSWORDS.new,
    LOCKSTEP_SETTINGS: await workspace.read('lockstep.yaml'),
    LOCKSTEP_CA_CERTIFICATE: CA_CERTIFICATE.trim(),
  })
  expect(ended.exitCode).toBe(0)
  expect((await workspace.passwords()).hsms).toEqual(['new', 'new'])
  expect((await readFile(join(scratch, 'eu-west-1.password'), 'utf8')) === PASSWORDS.new).toBe(true)
  expect(await readFile(join(scratch, 'customerCA.crt'), 'utf8')).toBe(CA_CERTIFICATE)
})

test("push-image.sh logs in to each repository's own Region, and prints only the digests", async () => {
  const bin = await newFolder()
  const standIns = {
    docker:
      'echo "docker $*" >> calls; echo sha256:0123456789abcdef; test $1 != login || cat > /dev/null',
    aws: 'echo "aws $*" >> calls; echo sha256:digest',
  }
  for (const [name, script] of Object.entries(standIns))
    await writeFile(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const repository = '111122223333.dkr.ecr.eu-west-1.amazonaws.com/lockstep'
  const { ended } = spawnProgram(projectPath('deploy/push-image.sh'), [repository], {
    cwd: bin,
    env: { PATH: `${bin}:${process.env['PATH']}` },
  })
  expect(await ended).toMatchObject({ exitCode: 0, stdout: `${repository}@sha256:digest\n` })
  expect((await readFile(join(bin, 'calls'), 'utf8')).split('\n')).toEqual(
    expect.arrayContaining([
      'aws ecr get-login-password --region eu-west-1',
      `docker push ${repository}:0123456789ab`,
    ]),
  )
})

test.each([
  true,
  false,
])("with the image's set-up, both jobs work if cliConfigOption is %s", async (cliConfigOption) => {
  await using workspace = await Workspace.open('cloudhsm-cli', {}, { cliConfigOption })
  const env = await setUpLikeImage(workspace)

  expect((await workspace.run(ROTATE, env)).exitCode).toBe(0)
  expect(await workspace.passwords()).toEqual({ hsms: ['new', 'new'], secrets: ['new', 'new'] })
  // A lost Region must not keep the other from being checked.
  await workspace.fleet.fault('region-lost', '--region', 'us-east-1', '--fast')
  const { stdout } = await workspace.run('check --json', { ...env, AWS_MAX_ATTEMPTS: '1' })
  expect(JSON.parse(stdout).families[0].regions).toMatchObject([
    { works: null },
    { works: true, keys: 0 },
  ])
})

test('a job rotates on clusters that enforce mutual TLS, and its hooks get no variable with the key', async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'after-change': '! env | grep -q PRIVATE',
  })
  for (const region of ['us-east-1', 'eu-west-1'])
    await workspace.fleet.fault('mtls', '--region', region)
  const env = {
    ...workspace.host(await setUpLikeImage(workspace)).env,
    NEW: PASSWORDS.new,
    LOCKSTEP_SETTINGS: await workspace.read('lockstep.yaml'),
  }
  const line = 'entrypoint.sh lockstep rotate start --yes --new-password env:NEW'.split(' ')
  expect((await runJob(await newFolder(), line, env)).exitCode).toBe(3)

  const scratch = await newFolder()
  expect(await runJob(scratch, line, { ...env, ...CLIENT_TLS })).toMatchObject({ exitCode: 0 })
  expect((await workspace.passwords()).hsms).toEqual(['new', 'new'])
  expect((await stat(join(scratch, 'client.key'))).mode & 0o777).toBe(0o600)
})

test.each([
  ['empty', ''],
  ['in JSON', JSON.stringify({ key: CLIENT_KEY })],
  ['encrypted', CLIENT_KEY.replaceAll('PRIVATE', 'ENCRYPTED PRIVATE')],
])("a key that is %s stops the job, and isn't shown", async (_, LOCKSTEP_CLIENT_KEY) => {
  const env = { ...CLIENT_TLS, LOCKSTEP_CLIENT_KEY }
  expect(await runJob(await newFolder(), ['entrypoint.sh', 'echo', 'started'], env)).toEqual({
    exitCode: 2,
    stdout: '',
    stderr: expect.stringMatching(/^[^-]*LOCKSTEP_CLIENT_KEY has none.\n$/),
  })
})

test("the workflow's check of the image passes only if the utility reads descriptor 9", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {}, { cliConfigOption: false })
  const host = workspace.host(await setUpLikeImage(workspace))
  const args = [projectPath('.ci/expect-connection.mjs')]
  expect(await spawnProgram(process.execPath, args, host).ended).toMatchObject({ exitCode: 0 })
  execFileSync('ln', ['-sf', 'host.cfg', 'cloudhsm-cli.cfg'], { cwd: workspace.fleet.dir })
  expect(await spawnProgram(process.execPath, args, host).ended).toMatchObject({ exitCode: 1 })
})

test('the build installs a tarball only if it has exactly one', async () => {
  const folder = await newFolder()
  const [step = ''] = /(?<=^RUN )set --.*?\n\n/ms.exec(readDeployFile('Dockerfile')) ?? []
  // The test's folder stands in for the one in the image.
  const script = `npm() { true; }; ${step.replace('/tmp/package', folder)}`
  for (const [count, exitCode] of [1, 0, 1].entries()) {
    expect(await spawnProgram('sh', ['-c', script]).ended).toMatchObject({ exitCode })
    await writeFile(join(folder, `${count}.tgz`), '')
  }
})

/**
 * Does to the simulator's CloudHSM CLI what the Dockerfile does to AWS's, and returns its
 * variables.
 */
async function setUpLikeImage({ fleet }: Workspace): Promise<Record<string, string>> {
  function inSimulator(text: string): string {
    return text.replaceAll(/\/opt\/cloudhsm\/(bin|etc)/g, fleet.dir)
  }
  const dockerfile = inSimulator(readDeployFile('Dockerfile'))
  const wrapper = inSimulator(readDeployFile('cloudhsm-cli.sh'))
  await writeFile(join(fleet.dir, 'cloudhsm-cli.sh'), wrapper, { mode: 0o755 })
  execFileSync('sh', ['-c', /^RUN (.*host\.cfg.*)/m.exec(dockerfile)?.[1] ?? 'false'])
  const variables = [...dockerfile.matchAll(/ (LOCKSTEP_\w+)=(\S+)/g)]
  return Object.fromEntries(variables.map(([, name, value]) => [name, value]))
}
