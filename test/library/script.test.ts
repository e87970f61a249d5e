import { execFile } from 'node:child_process'
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { fleetFixture, type RunningFleet, simulate } from '../helpers/simulator.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
let fleet: RunningFleet

beforeEach(async () => {
  fleet = await simulate(fleetFixture('two-regions.yaml'))
})
afterEach(() => fleet.stop())

const page = await readFile(projectPath('docs/library.md'), 'utf8')
const [example = '', printed = ''] = [...page.matchAll(/^```\w*\n(.*?)^```$/gms)].map(
  ([, text]) => text,
)

/** Runs Node in a project that depends on the package. It throws unless Node ends with 0. */
const runInProject = async (files: Readonly<Record<string, string>>, main: string) => {
  const cwd = await newFolder()
  await mkdir(join(cwd, 'node_modules'))
  await symlink(projectPath(), join(cwd, 'node_modules/cloudhsm-lockstep'))
  for (const [name, text] of Object.entries(files)) await writeFile(join(cwd, name), text)
  const env = { ...fleet.env, HOME: cwd, PATH: process.env['PATH'] }
  return promisify(execFile)(process.execPath, [main], { cwd, env })
}

test('the example of docs/library.md rotates, and prints only what the page shows', async () => {
  const { stdout, stderr } = await runInProject({ 'rotate.mjs': example }, 'rotate.mjs')

  expect(stdout).toBe(printed)
  expect(stderr).toBe('')
  const { hsms } = await fleet.check('CU:app_crypto', 'TEST-old-1')
  expect(hsms.map(({ match }) => match)).toEqual([false, false, false, false, false])
})

const OBSERVER = `
import { writeSync } from 'node:fs'

const look = () => ({
  env: { ...process.env },
  exitCode: process.exitCode ?? null,
  listeners: [process, process.stdout, process.stderr].map((emitter) =>
    emitter.eventNames().map((name) => [String(name), emitter.listenerCount(name)]),
  ),
})

console.log = () => {}
const before = look()
await import('./rotate.mjs')
const after = look()

// This timer doesn't keep the process alive, so it fires only if something else does.
setTimeout(() => {
  writeSync(2, 'still waiting for ' + process.getActiveResourcesInfo())
  process.exit(1)
}, 5_000).unref()
writeSync(1, JSON.stringify({ before, after }))
`

test('a script that has rotated finds its process as it was, and ends by itself', async () => {
  const files = { 'rotate.mjs': example, 'observer.mjs': OBSERVER }
  const { before, after } = JSON.parse((await runInProject(files, 'observer.mjs')).stdout)

  expect(after).toEqual(before)
})
