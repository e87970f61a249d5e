import { chmod, chown, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { lockstepInWorker } from '../../helpers/lockstep.js'
import { giveAway, OTHER_UID, plantLink, testAsRoot } from '../../helpers/other-account.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const SETTINGS = 'version: 1\nfamilies:\n  payments:\n    source: us-east-1/cluster-aaaaaaaaaaa\n'

const folderAfter = async (change: (path: string) => Promise<void>) => {
  const cwd = await newFolder()
  await writeFile(join(cwd, 'lockstep.yaml'), SETTINGS, { mode: 0o644 })
  await change(join(cwd, 'lockstep.yaml'))
  return cwd
}

const run = (cwd: string, words: readonly string[], env = {}) =>
  lockstepInWorker([...words, '--json'], { cwd, env: { LOCKSTEP_STATE_DIR: cwd, ...env } })

test('a lockstep.yaml that all can write is refused, unless --file or LOCKSTEP_FILE names it', async () => {
  const cwd = await folderAfter((path) => chmod(path, 0o666))
  const { exitCode, json } = await run(cwd, ['families', 'list'])
  expect([exitCode, json.error.code]).toEqual([2, 'FAMILIES_UNTRUSTED'])
  const advised = json.error.next[0].command.split(' ').slice(1)
  expect((await run(cwd, advised)).json.families).toHaveLength(1)
  expect(
    (await run(cwd, ['families', 'list'], { LOCKSTEP_FILE: 'lockstep.yaml' })).json.families,
  ).toHaveLength(1)
})

testAsRoot.each([
  ['belongs to another account', giveAway],
  [
    'another group can write',
    (path: string) => chown(path, 0, OTHER_UID).then(() => chmod(path, 0o664)),
  ],
  [
    "is another account's link",
    (path: string) => rename(path, `${path}.own`).then(() => plantLink(`${path}.own`, path)),
  ],
])('a lockstep.yaml that %s is refused', async (_, change) => {
  const { json } = await run(await folderAfter(change), ['users', 'list', 'payments'])
  expect(json.error.code).toBe('FAMILIES_UNTRUSTED')
})

testAsRoot(
  "a lockstep.yaml that only the operator's private group can write is accepted",
  async () => {
    const cwd = await folderAfter((path) => giveAway(path).then(() => chmod(path, 0o664)))
    await giveAway(cwd)
    // Root only pretends, because that account may not be able to read the program.
    const pretend = `data:text/javascript,process.geteuid=process.getegid=()=>${OTHER_UID}`
    const { json } = await run(cwd, ['families', 'list'], { NODE_OPTIONS: `--import=${pretend}` })
    expect(json.families).toHaveLength(1)
  },
)
