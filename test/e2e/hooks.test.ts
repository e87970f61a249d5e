import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { runOnFleet } from '../helpers/in-process-command.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { PASSWORDS, ROTATE, Site, TO_NEW } from './site.js'

const DELIVER = 'lockstep password get --to file:$LOCKSTEP_REGION.password'

afterAll(runUtilitiesInProcess())

test("a job's hook calls the lockstep that runs it, and the PATH's own version of any other program", async () => {
  await using site = await Site.open('cloudhsm-cli', {
    'after-change': `${DELIVER}\nnode > node.txt`,
  })
  const bin = join(site.folder, 'bin')
  await mkdir(bin)
  for (const name of ['lockstep', 'node'])
    await writeFile(join(bin, name), `#!/bin/sh\necho another ${name}\n`, { mode: 0o755 })

  expect((await site.run(ROTATE, { PATH: `${bin}:/usr/bin:/bin` })).exitCode).toBe(0)
  for (const region of ['us-east-1', 'eu-west-1'])
    expect((await read(site, `${region}.password`)) === PASSWORDS.new).toBe(true)
  expect(await read(site, 'node.txt')).toBe('another node\n')
})

test('a hook that fails in its middle pauses the rotation before the next Region is stopped', async () => {
  await using site = await Site.open('cloudhsm-cli', {
    'before-change': 'echo stop $LOCKSTEP_REGION >> hooks.txt',
    'after-change': `${DELIVER}\necho start $LOCKSTEP_REGION >> hooks.txt`,
  })
  // `password get` can't replace a folder.
  await mkdir(join(site.folder, 'us-east-1.password'))

  expect((await runOnFleet(site.host(), `rotate:start ${TO_NEW}`)).exitCode).toBe(4)
  expect(await read(site, 'hooks.txt')).toBe('stop us-east-1\n')
  expect((await site.passwords()).hsms).toEqual(['new', 'old'])
})

function read(site: Site, name: string): Promise<string> {
  return readFile(join(site.folder, name), 'utf8')
}
