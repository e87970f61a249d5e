import { chmod, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { openSite, type Site } from '../helpers/site.js'

const FLAG = '--transcript=transcript.txt'
const read = (site: Site) => readFile(join(site.folder, 'transcript.txt'), 'utf8')

const withUtility = async (site: Site, script: string) => {
  const path = await site.write('wrapper', `#!/bin/sh\n${script}\n`)
  await chmod(path, 0o755)
  return { env: { LOCKSTEP_CLOUDHSM_CLI: path } }
}

test.each([
  ['cloudhsm-cli', /> user change-password --username <user-\d>/],
  ['cmu', /> changePswd CU <user-\d>/],
] as const)('the transcript of a rotation with %s names nothing', async (utility, change) => {
  // This line editor draws each beginning of a name.
  const fleet = { behaviour: { cliLineEditor: 'asks-cursor' } }
  await using site = await openSite({ utility, fleet })
  expect((await site.start([FLAG])).exitCode).toBe(0)
  const text = await read(site)
  expect(text).toMatch(change)
  expect(text).not.toMatch(/TEST-|app_|xxx|127\.\d|SIM-|lockstep-e2e/)
})

test("doctor advises --transcript for a utility that it doesn't understand, and records it", async () => {
  await using site = await openSite()
  const options = await withUtility(site, 'echo "no way to 10.1.2.3"; exit 9')
  const doctor = ['doctor', ...site.clusterFlags]
  expect((await site.run(doctor, options)).stdout).toContain('--transcript transcript.txt')
  await site.run([...doctor, FLAG], options)
  expect(await read(site)).toMatch(/< no way to <ipv4-1>\\r\\n\n.* ! ended with exit code 9/)
})

test('Ctrl-C at a silent utility still writes the transcript', async () => {
  await using site = await openSite()
  // Its parent is lockstep's shell.
  const interrupt = 'kill -INT $(cut -d" " -f4 /proc/$PPID/stat); read _'
  const options = { ...(await withUtility(site, interrupt)), ownProcess: true }
  await site.run(['users', 'list', ...site.clusterFlags, FLAG], options)
  expect(await read(site)).toMatch(/users list, exit code 130.*! still running/s)
})

test('--transcript leaves a file of another kind alone', async () => {
  await using site = await openSite()
  await site.write('transcript.txt', 'mine')
  expect((await site.start([FLAG])).json.error.code).toBe('TRANSCRIPT_UNWRITABLE')
  expect(await read(site)).toBe('mine')
})
