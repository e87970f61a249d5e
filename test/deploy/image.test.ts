import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { ROTATE, Site } from '../e2e/site.js'
import { readDeployFile } from './template.js'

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
  const { stdout } = await site.run('check --keys --json', { ...env, AWS_MAX_ATTEMPTS: '1' })
  expect(JSON.parse(stdout).families[0].regions).toMatchObject([
    { works: null },
    { works: true, keys: 0 },
  ])
})
