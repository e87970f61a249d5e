import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { controlPath } from '../../src/simulator/control/client.js'
import { spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'
import { startProgramInTerminal } from './terminal.js'

const SANDBOX = projectPath('scripts/sandbox.sh')
const newFolder = tempFolders()

test("nothing of the user's AWS account gets into the sandbox, or into a shell that it starts", async () => {
  const home = await newFolder()
  for (const name of ['.bashrc', '.bash_profile', '.profile'])
    writeFileSync(join(home, name), 'export AWS_PROFILE=REAL AWS_ENDPOINT_URL=http://REAL\n')
  mkdirSync(join(home, '.aws'))
  writeFileSync(
    join(home, '.aws/credentials'),
    '[prod]\naws_access_key_id=A\naws_secret_access_key=B\n',
  )
  const screen = await openSandbox({
    HOME: home,
    BASH_ENV: join(home, '.bashrc'),
    AWS_ENDPOINT_URL_CLOUDHSM_V2: 'http://REAL',
    AWS_SHARED_CREDENTIALS_FILE: join(home, '.aws/credentials'),
    LOCKSTEP_FILE: '/REAL/lockstep.yaml',
    KUBECONFIG: '/REAL/kubeconfig',
    'BASH_FUNC_aws%%': '() { echo REAL; }',
  })

  screen.type('env; bash -ic env; bash -lc env; lockstep clusters list; ')
  screen.type('lockstep clusters list --profile prod; exit\r')
  await screen.ended
  expect(screen.text().match(/^AWS_ENDPOINT_URL=http:\/\/127\./gm)).toHaveLength(3)
  expect(screen.text()).not.toMatch(/REAL/)
  expect(screen.text()).toContain('Found 2 clusters')
  expect(screen.text()).toMatch(/✖ .*profile.*prod/)
})

test('Ctrl-C ends a command in the sandbox, and leaves the simulator running', async () => {
  const screen = await openSandbox()
  screen.type(`sh -c 'echo waiting; exec cat'\r`)
  await screen.until(/^waiting$/m)
  screen.type('\x03')
  await screen.until(/\^C\n\(sandbox\) \$$/)
  screen.type('lockstep-sim state; exit\r')
  expect(await screen.ended).toBe(0)
})

test.each([
  ['exit', 'mktemp; exit\r'],
  ['Ctrl-D', '\x04'],
  ['a hangup', 'kill -HUP $PPID $$\r'],
])('%s stops the simulator, and deletes the folder', async (_, keys) => {
  const TMPDIR = await newFolder()
  const screen = await openSandbox({ TMPDIR })
  const [folder = ''] = readdirSync(TMPDIR)
  const { pid } = JSON.parse(readFileSync(controlPath(join(TMPDIR, folder, 'sim')), 'utf8'))
  expect(existsSync(`/proc/${pid}`)).toBe(true)

  screen.type(keys)
  await screen.ended
  expect(existsSync(`/proc/${pid}`)).toBe(false)
  expect(readdirSync(TMPDIR)).toEqual([])
})

test("the sandbox finds a fleet's file from the folder in which npm was started", async () => {
  const options = {
    env: { INIT_CWD: projectPath('fixtures') },
    stdin: 'lockstep-sim state',
  }
  const { stdout } = await spawnProgram(SANDBOX, ['fleets/two-hsms.yaml'], options).ended
  expect(stdout.match(/ hsm-/g)).toHaveLength(2)
})

test.each([
  [['dril'], /named dril\. The samples are .*drill/],
  [['--fleet', 'drill'], /^Usage: npm run sandbox \[FLEET\]/],
])('the arguments %j open no shell, and leave nothing behind', async (args, message) => {
  const TMPDIR = await newFolder()
  const ended = await spawnProgram(SANDBOX, args, { env: { TMPDIR }, stdin: 'echo opened' }).ended
  expect(ended).toEqual({ exitCode: 2, stdout: '', stderr: expect.stringMatching(message) })
  expect(readdirSync(TMPDIR)).toEqual([])
})

/** Opens the sandbox on a terminal, and waits for its prompt. */
async function openSandbox(env: Record<string, string> = {}) {
  const screen = startProgramInTerminal(SANDBOX, [], { env })
  await screen.until(/^\(sandbox\) \$$/m)
  return screen
}
