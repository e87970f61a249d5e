import { chmod, mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { endOf, openSite } from '../helpers/site.js'
import { expectCompleted } from './expectations.js'

test('a rotation completes on a share, without a temporary folder', async () => {
  await using site = await openSite()
  const env = { NODE_OPTIONS: `--import=${projectPath('test/support/share.mjs')}`, TMPDIR: '/proc' }
  await expectCompleted(site, await site.start([], { env }))
})

test('without a writable state folder, a start is refused before any login, with the message of doctor', async () => {
  await using site = await openSite()
  const env = { LOCKSTEP_STATE_DIR: '/dev/null/lockstep' }
  const before = await site.hsmStates({ counters: true })
  const started = await site.start([], { env })
  expect(endOf(started)).toMatch(/^3 .*STATE_UNWRITABLE$/)
  expect(await site.hsmStates({ counters: true })).toEqual(before)
  expect((await site.run(['doctor', '--json'], { env })).stdout).toContain(
    started.json.error.message,
  )
})

test("oclif's plugins in the home folder aren't read", async () => {
  await using site = await openSite()
  await mkdir(join(site.folder, 'lockstep'))
  await site.write('lockstep/package.json', 'not JSON')
  const { stderr } = await site.run(['rotate', 'list'], {
    env: { XDG_DATA_HOME: site.folder },
    ownProcess: true,
  })
  expect(stderr).toBe('')
})

test("sessions don't use a TMPDIR in which other accounts can rename their folders", async () => {
  await using site = await openSite()
  const TMPDIR = join(site.folder, 'shared')
  await mkdir(TMPDIR)
  await chmod(TMPDIR, 0o777)
  await expectCompleted(
    site,
    await site.start(['--before-change=ls $TMPDIR > seen'], { env: { TMPDIR } }),
  )
  expect(await readFile(join(site.folder, 'seen'), 'utf8')).toBe('')
})
