import { stripVTControlCharacters } from 'node:util'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { openSite, type Site, USER } from '../helpers/site.js'
import { lockstepOnScreen, onTerminal } from '../helpers/terminal.js'

let site: Site
beforeAll(async () => {
  site = await openSite()
  await site.start()
})
afterAll(async () => site[Symbol.asyncDispose]())

/** Runs a rotation on a terminal, in a shell that calls it as `"$@"`. */
const rotate = async (shell: string) => {
  const flags = [
    ...site.clusterFlags,
    ...site.resumeFlags,
    `--user=${USER}`,
    '--new-password=generate',
  ]
  const command = [process.execPath, projectPath('bin/run.js'), 'rotate', 'start', ...flags]
  const place = { env: site.env, cwd: site.folder }
  const { exitCode, screen } = await onTerminal('/bin/sh', ['-c', shell, 'sh', ...command], place, [
    [/\(y\/N\)/, 'y'],
  ])
  expect(exitCode).toBe(0)
  return screen
}

test('a terminal without a size or UTF-8 shows whole lines of ASCII', async () => {
  const text = stripVTControlCharacters(await rotate('stty cols 0 rows 0; LANG=C "$@"'))
  expect(text).toMatch(/Change the password\? \(y\/N\).*\d of 2 HSMs have the new password/s)
  expect(text).not.toMatch(/^ *\S\r?$|[^ -~\r\n]/m)
})

test('TERM=dumb gets no escape sequence, not even in the question', async () => {
  expect(await rotate('TERM=dumb "$@"')).not.toContain('\u001b')
})

test('a signal at a prompt ends its line before the error', async () => {
  const start = ['rotate', 'start', ...site.clusterFlags, ...site.storeFlags, `--user=${USER}`]
  const run = lockstepOnScreen(
    [...start, '--admin=admin', '--admin-password=prompt', '--new-password=generate'],
    {
      env: site.env,
      cwd: site.folder,
      columns: 200,
    },
  )
  await run.until(/\? .*admin/)
  run.kill('SIGTERM')
  expect(await run.ended).toBe(130)
  expect(run.text()).toMatch(/^Error: interrupted/m)
})
