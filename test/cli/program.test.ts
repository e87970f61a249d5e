import { spawnSync } from 'node:child_process'
import { expect, test } from '@jest/globals'
import { lockstep, projectPath } from '../helpers/lockstep.js'
import { OTHER_UID, testAsRoot } from '../helpers/other-account.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()

/** In `lines`, `$NODE $BIN/run.js` starts the program. */
const bash = (lines: string, HOME: string) => {
  const env = { PATH: process.env['PATH'], HOME, NODE: process.execPath, BIN: projectPath('bin') }
  return spawnSync('bash', ['-c', lines], { env, cwd: HOME, encoding: 'utf8' })
}

test('a command in a deleted working folder is refused', async () => {
  const lines = 'mkdir gone; cd gone; rmdir ../gone; "$NODE" "$BIN/run.js" rotate list --json'
  const { status, stdout } = bash(lines, await newFolder())
  expect(JSON.parse(stdout).error.code).toBe('WORKING_FOLDER_MISSING')
  expect(status).toBe(3)
})

testAsRoot('a command runs under a user ID without a name, HOME or SHELL', () => {
  // The capability lets that user read this clone, wherever it is.
  const user = `--reuid ${OTHER_UID} --regid ${OTHER_UID} --clear-groups`
  const reading = '--inh-caps +dac_override --ambient-caps +dac_override'
  const lines = `setpriv ${user} ${reading} env -i "$NODE" "$BIN/run.js" rotate list`
  const { stdout, stderr } = bash(lines, '/')
  expect({ stdout, stderr }).toEqual({
    stdout: expect.stringMatching(/^This host's state folder has no/),
    stderr: '',
  })
})

test("NODE_ENV=development doesn't make oclif look for sources", async () => {
  const env = { NODE_ENV: 'development', HOME: await newFolder() }
  expect(await lockstep(['rotate', 'list'], { env })).toMatchObject({ exitCode: 0, stderr: '' })
})

test('bin/dev.js runs a command from the sources', async () => {
  const { stdout, stderr } = bash('"$NODE" "$BIN/dev.js" rotate list', await newFolder())
  expect({ stdout, stderr }).toEqual({
    stdout: expect.stringMatching(/^This host's state folder has no/),
    stderr: '',
  })
})

test('bash completes commands and flags', async () => {
  const { stdout } = bash(
    `"$NODE" "$BIN/run.js" autocomplete --refresh-cache
    eval "$("$NODE" "$BIN/run.js" autocomplete script bash)"
    tab() { COMP_WORDS=(lockstep "$@"); COMP_CWORD=$#; _lockstep_autocomplete; echo "$COMPREPLY"; }
    tab rotate rol
    tab rotate start --new-p`,
    await newFolder(),
  )
  expect(stdout).toBe('rollback\n--new-password\n')
})
