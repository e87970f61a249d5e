import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { runShell } from '../../../src/core/os/shell.js'
import { errorOf } from '../../assertions/errors.js'
import { printedHooks } from '../../docs/code-blocks.js'
import { RecordingIo } from '../../harness/io.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { openInFolder } from './open-in-folder.js'

const newFolder = tempFolders()
let folder: string

beforeEach(async () => {
  folder = await newFolder()
  jest.replaceProperty(process, 'env', { PATH: folder })
  await install('start')
  await writeFile(join(folder, 'not-executable'), '')
})

afterEach(() => {
  jest.restoreAllMocks()
})

test.each([
  './missing "$LOCKSTEP_REGION"',
  'missing; true',
  '\n# Starts the signer.\n  missing\ntrue',
  './not-executable',
  'not-executable',
  '/usr',
])('the hook %j is refused', async (hook) => {
  expect((await errorOf(checkHook(hook))).message).toContain(
    'first command of the hook after-change',
  )
})

test.each([
  './start',
  'start\nmissing',
  'lockstep password get',
  'cd /',
  'if true; then missing; fi',
  'PATH=/opt missing',
  'list+=(a)',
  'restart() { true; }',
  'restart () { true; }',
  '2>&1 true',
  './start-$LOCKSTEP_REGION',
  '"missing"',
  '~/missing',
  'sta\\\nrt',
  '# Nothing to do.',
  'start "5\u00a0min" #\u00a0Starts it.',
])("the hook %j passes, and isn't run", async (hook) => {
  await checkHook(hook)
  expect(await readdir(folder)).not.toContain('ran')
})

test('a no-break space between words is refused with its line', async () => {
  expect((await errorOf(checkHook('start\nstart\u00a0now'))).message).toMatch(/no-break.* line 2/)
})

test('a missing word is neither in the error nor in the arguments of Bash', async () => {
  const shell = jest.fn(runShell)
  const error = await errorOf(checkHook('TEST-misplaced-1', shell))
  const commands = shell.mock.calls.map(([command]) => command)
  expect(JSON.stringify({ error, commands }).includes('TEST-misplaced-1')).toBe(false)
})

test('every hook that we print passes on a host that has its programs', async () => {
  for (const name of ['ssh', 'stop-signer', 'restart-signer']) await install(name)
  for (const { code } of printedHooks().filter(({ kind }) => kind !== 'part'))
    await expect(checkHook(code)).resolves.toBeUndefined()
})

function install(name: string): Promise<void> {
  return writeFile(join(folder, name), ': > ran', { mode: 0o700 })
}

async function checkHook(hook: string, shell = runShell): Promise<void> {
  const options = { services: { runShell: shell } }
  const { hooks } = await openInFolder(folder, new RecordingIo(), { 'after-change': hook }, options)
  await hooks.requireValidSyntax()
  await hooks.requireFirstCommands()
}
