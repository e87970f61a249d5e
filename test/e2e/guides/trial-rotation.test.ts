// Follows docs/selftest.md from the selftest to a rotation and a drill, and then deletes their
// secrets as docs/test-clusters.md says. What the pages do with clusters is tested in test/docs.

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { blockOf, blocksIn, sectionOf } from '../../docs/code-blocks.js'
import { runOnFleet } from '../../harness/in-process-command.js'
import { testWith } from '../../harness/installed.js'
import { type RunningFleet, simulate } from '../../harness/simulator.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { listSecrets } from '../../selftest/selftest-workspace.js'
import { A, B, EU, US } from '../../world/layout.js'
import { installPrograms, runAsReader } from '../reader.js'
import { startProgramInTerminal } from '../terminal.js'

const SECTION = sectionOf('Try a rotation and a drill', 'docs/selftest.md')
const [START_CLI = '', INIT = '', ROTATE = ''] = blocksIn(SECTION, 'sh')
const [TYPED_INTO_CLI = ''] = blocksIn(SECTION, 'text')
const DRILL = blockOf('Run a drill', 'sh', { page: 'docs/drills.md' })
const DELETE_SECRETS = blockOf('Delete the test clusters', 'sh', {
  page: 'docs/test-clusters.md',
  index: 2,
})

const ADMIN_PASSWORD = 'TEST-officer-1'
const USER_PASSWORD = 'TEST-trial-1'
const EMPTY_CLONES = {
  name: 'test',
  users: [{ type: 'CO', name: 'admin', password: ADMIN_PASSWORD }],
  clusters: [
    { clusterId: A, region: US, hsms: 2 },
    { clusterId: B, region: EU, hsms: 2, clonedFrom: A },
  ],
}

const newFolder = tempFolders()

testWith('aws', 'a rotation and a drill work on empty clusters, and leave no secret', async () => {
  await using fleet = await simulate({ version: 1, families: [EMPTY_CLONES] })
  const home = await newFolder()
  installPrograms(home)
  const variables = { REGION: US, CLUSTER: A, CLONE_REGION: EU, CLONE: B, AWS_PAGER: '' }
  const env = { ...fleet.env, ...variables, LOCKSTEP_FILE: join(home, 'production.yaml') }
  async function paste(...blocks: string[]): Promise<void> {
    const passwords = [
      [/admin/, ADMIN_PASSWORD],
      [/current/, USER_PASSWORD],
    ] as const
    const { exitCode, output } = await runAsReader(blocks.join('\n'), home, { env, passwords })
    if (exitCode !== 0) throw new Error(`exit code ${exitCode} after:\n${output}`)
  }

  await createUser(fleet)
  await paste(INIT, ROTATE, DRILL)
  const { hsms } = await fleet.state()
  expect(hsms.filter(({ users }) => users.some(({ name }) => name === 'trial'))).toHaveLength(4)
  expect(await readFile(join(home, 'lockstep-trial/lockstep.yaml'), 'utf8')).toContain('trial:')
  expect(await listSecrets(fleet)).toHaveLength(4)

  await paste(DELETE_SECRETS)
  expect(await listSecrets(fleet)).toEqual([])
})

/** Types the page's lines into a CloudHSM CLI that is configured for the source. */
async function createUser({ dir, env, ready }: RunningFleet): Promise<void> {
  const source = `--cluster ${US}/${A}`
  const configure = `config:generate ${source} ${source} --out cloudhsm-cli.cfg`
  expect(await runOnFleet({ cwd: dir, env }, configure)).toMatchObject({ exitCode: 0 })
  const command = START_CLI.replace('/opt/cloudhsm/bin/cloudhsm-cli', ready.cloudhsmCli)
  const screen = startProgramInTerminal('bash', ['-c', command], { env })
  const [login, create, quit] = TYPED_INTO_CLI.split('\n')
  for (const [prompt, line] of [
    [/>$/, login],
    [/login .*Enter password:$/s, ADMIN_PASSWORD],
    [/}\n.*>$/, create],
    [/create .*Enter password:$/s, USER_PASSWORD],
    [/Confirm password:$/, USER_PASSWORD],
    [/crypto-user".*>$/s, quit],
  ] as const) {
    await screen.until(prompt)
    screen.type(`${line}\r`)
  }
  expect(await screen.ended).toBe(0)
}
