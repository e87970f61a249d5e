import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { lockstepInWorker, projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { startAccounts } from './accounts.js'
import { deployFile, withMistake } from './files.js'

const newFolder = tempFolders()
const page = readFileSync(projectPath('docs/production.md'), 'utf8')

/** Writes deploy/lockstep.yaml with one change, and returns its path. */
const writeChanged = async (old: string, changed: string): Promise<string> => {
  const file = join(await newFolder(), 'lockstep.yaml')
  writeFileSync(file, withMistake(deployFile('lockstep.yaml'), old, changed))
  return file
}

test("the lockstep commands of docs/production.md succeed with the job's role", async () => {
  const { fleet, run, createSecret, inUse, stop } = await startAccounts()
  await using _ = { [Symbol.asyncDispose]: stop }
  const [, trial] = /```yaml\n(.*?)```/s.exec(page) ?? []
  const file = await writeChanged('families:\n', `families:\n${trial}`)
  await createSecret(String(/hsm\/trial\/\w+/.exec(page)))
  const config = join(fleet.dir, 'trial.cfg')
  const createUser = () => {
    const [line = ''] = /^user create .*/m.exec(page) ?? []
    const args = [...line.split(' '), '--config', config, '--password', 'TEST-trial-1']
    const env = { CLOUDHSM_ROLE: 'admin', CLOUDHSM_PIN: 'admin:TEST-admin-1' }
    return promisify(execFile)(fleet.ready.cloudhsmCli, args, { env })
  }

  const blocks = page.match(/```sh\n.*?```/gs)?.join('\n') ?? ''
  for (const [, line = ''] of blocks.matchAll(/^(?:\$JOB )?lockstep (.*)/gm)) {
    const { exitCode, stdout, stderr } = await run(line, file)
    expect(exitCode === 0 ? '' : `${line}: ${exitCode}\n${stderr}${stdout}`).toBe('')
    if (line.startsWith('config generate')) await createUser()
  }
  expect((await inUse()).username).toBe('app_b')
})

test.each([
  ['every: 90d', '', 'every'],
  ['new-password: generate', 'new-password: prompt', 'new-password'],
  [', CU:app_b', '', 'alternate'],
  ['second-admin: admin2', 'second-admin: admin', 'second-admin'],
  ['admin-password: ', 'admin-password: cluster-ccccccccccc=', 'cluster-ccccccccccc'],
  ['destination:', 'destinaton:', 'destinaton'],
])("the image's build fails without AWS if %j becomes %j", async (old, changed, word) => {
  const [, line] = /^RUN .*&& lockstep (.*)/m.exec(deployFile('Dockerfile')) ?? []
  const env = { LOCKSTEP_FILE: await writeChanged(old, changed) }
  const { exitCode, json } = await lockstepInWorker(`${line} --json`.split(' '), { env })
  expect(exitCode).toBe(2)
  expect(json.families[0].error.message).toContain(word)
})
