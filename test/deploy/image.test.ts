import { execFileSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { PASSWORDS, ROTATE, Site } from '../e2e/site.js'
import { startBin } from '../helpers/lockstep.js'
import { projectPath } from '../helpers/project.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { CA_CERTIFICATE, readDeployFile, runJob } from './job.js'

const newFolder = tempFolders()

test("a job and its hooks get the site's files from two variables", async () => {
  await using site = await Site.open('cloudhsm-cli', {
    'after-change': 'lockstep password get --to file:$LOCKSTEP_REGION.password',
  })
  const scratch = await newFolder()
  const line = 'entrypoint.sh lockstep rotate start --yes --new-password env:NEW'
  const ended = await runJob(scratch, line.split(' '), {
    ...site.fleet.env,
    ADMIN: PASSWORDS.admin,
    NEW: PASSWORDS.new,
    LOCKSTEP_SETTINGS: await site.read('lockstep.yaml'),
    LOCKSTEP_CA_CERTIFICATE: CA_CERTIFICATE.trim(),
  })
  expect(ended.exitCode).toBe(0)
  expect((await site.passwords()).hsms).toEqual(['new', 'new'])
  expect((await readFile(join(scratch, 'eu-west-1.password'), 'utf8')) === PASSWORDS.new).toBe(true)
  expect(await readFile(join(scratch, 'customerCA.crt'), 'utf8')).toBe(CA_CERTIFICATE)
})

test("push-image.sh logs in to each repository's own Region, and prints only the digests", async () => {
  const bin = await newFolder()
  const placeholders = {
    docker:
      'echo "docker $*" >> calls; echo sha256:0123456789abcdef; test $1 != login || cat > /dev/null',
    aws: 'echo "aws $*" >> calls; echo sha256:digest',
  }
  for (const [name, script] of Object.entries(placeholders))
    await writeFile(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const repository = '111122223333.dkr.ecr.eu-west-1.amazonaws.com/lockstep'
  const { ended } = startBin(projectPath('deploy/push-image.sh'), [repository], {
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
  await using site = await Site.open('cloudhsm-cli', {}, { cliConfigOption })
  function inSimulator(text: string): string {
    return text.replaceAll(/\/opt\/cloudhsm\/(bin|etc)/g, site.fleet.dir)
  }
  const dockerfile = inSimulator(readDeployFile('Dockerfile'))
  const wrapper = inSimulator(readDeployFile('cloudhsm-cli.sh'))
  await writeFile(join(site.fleet.dir, 'cloudhsm-cli.sh'), wrapper, { mode: 0o755 })
  execFileSync('sh', ['-c', /^RUN (.*host\.cfg.*)/m.exec(dockerfile)?.[1] ?? 'false'])
  const variables = [...dockerfile.matchAll(/ (LOCKSTEP_\w+)=(\S+)/g)]
  const env = Object.fromEntries(variables.map(([, name, value]) => [name, value]))

  expect((await site.run(ROTATE, env)).exitCode).toBe(0)
  expect(await site.passwords()).toEqual({ hsms: ['new', 'new'], secrets: ['new', 'new'] })
  // A lost Region must not keep the other from being checked.
  await site.fleet.fault('region-lost', '--region', 'us-east-1', '--fast')
  const { stdout } = await site.run('check --json', { ...env, AWS_MAX_ATTEMPTS: '1' })
  expect(JSON.parse(stdout).families[0].regions).toMatchObject([
    { works: null },
    { works: true, keys: 0 },
  ])
})
