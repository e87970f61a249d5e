import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { openSite, type Site, USER } from '../helpers/site.js'

/** The source files in each file of the bundle. */
const SOURCES: Record<string, string[]> = JSON.parse(readFileSync(projectPath('dist/sources.json'), 'utf8'))

const FOR_ROTATIONS = ['src/rotation/journal/', 'src/cli/graceful-stop.ts', 'src/notifications/']

let site: Site
beforeAll(async () => {
  site = await openSite()
  await site.start()
  const flags = [...site.clusterFlags.slice(0, 2), ...site.resumeFlags, `--user=${USER}`, '--notify=command:true']
  const family = Object.fromEntries(flags.map((flag) => flag.slice(2).split('=')))
  await site.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments: family } }))
})
afterAll(async () => site[Symbol.asyncDispose]())

test.each([
  ['users drift payments', []],
  ['users list payments', []],
  ['store get payments --to=command:cat', []],
  ['rotate start payments --dry-run', FOR_ROTATIONS],
])('of journal, signal handling and notifications, %s loads %j', async (line, expected) => {
  const list = await site.write('modules.txt', '')
  const env = { MODULE_LIST: list, NODE_OPTIONS: `--import=${projectPath('test/support/list-modules.mjs')}` }
  const { exitCode } = await site.run(line.split(' '), { env })
  const files = readFileSync(list, 'utf8').match(/dist\/app\/.*/g) ?? []
  const sources = files.flatMap((file) => SOURCES[file] ?? [])
  const loaded = FOR_ROTATIONS.filter((path) => sources.some((source) => source.startsWith(path)))
  expect([exitCode, loaded]).toEqual([0, expected])
})
