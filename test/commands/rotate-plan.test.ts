import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { readPlan } from '../../src/adapters/plan-file.js'
import { MemoryClusterSource, twoClones } from '../helpers/clusters.js'
import { memoryConsole } from '../helpers/memory-console.js'
import { MemoryFleet } from '../helpers/memory-fleet.js'
import { run } from '../helpers/run-command.js'
import { tempFolders } from '../helpers/temp-folder.js'

const folder = tempFolders()
const { a, b } = twoClones()
const WHICH = ['--source', a.clusterId, '--destination', b.clusterId, '--user', 'CU:app']

const plan = async (...more: readonly string[]) => {
  const source = new MemoryClusterSource([a, b])
  const ended = await run(['rotate', 'plan', ...WHICH, ...more], {
    clusterSource: async () => source,
    console: async ({ roster }) => memoryConsole(new MemoryFleet(roster, ['app']), 'cloudhsm-cli'),
  })
  return { ...ended, asked: source.scopes.length }
}

describe('rotate plan', () => {
  test('without --out shows the plan and keeps it nowhere', async () => {
    const shown = await plan()
    expect(shown.exitCode).toBe(0)
    expect(shown.stderr).toBe('')
    expect(shown.stdout).toMatch(/^users +CU:app\n/)
    expect(shown.stdout).not.toContain('written')
    const { stdout, exitCode } = await plan('--json')
    expect([exitCode, JSON.parse(stdout)]).toMatchObject([
      0,
      { path: null, version: 1, plan: { utility: 'cloudhsm-cli' } },
    ])
  })

  test('--out - gives stdout a plan that can be carried out, and stderr the words', async () => {
    for (const more of [[], ['--json']]) {
      const { stdout, stderr, exitCode } = await plan('--out', '-', ...more)
      expect([exitCode, stderr.includes('CU:app')]).toEqual([0, more.length === 0])
      const path = join(await folder(), 'plan.json')
      // As `>` of PowerShell saves it.
      await writeFile(path, Buffer.from(`\ufeff${stdout.replaceAll('\n', '\r\n')}`, 'utf16le'))
      expect((await readPlan(path)).plan.users).toHaveLength(1)
    }
  })

  test('--spread is part of the plan, which says how long it is with either', async () => {
    const { stdout } = await plan('--spread', 'all-at-once', '--json')
    const { criticalPaths, ...file } = JSON.parse(stdout)
    expect([file.plan.spread, criticalPaths.map(({ spread }: { readonly spread: string }) => spread)]).toEqual([
      'all-at-once',
      ['one-region-at-a-time', 'all-at-once'],
    ])
    expect(JSON.parse((await plan('--json')).stdout).plan.spread).toBe('one-region-at-a-time')
    expect((await plan()).stdout).toMatch(/^length +at least \d+ HSM operations, one after the other/m)
  })

  test('a file of another kind is refused before AWS is asked', async () => {
    const place = await folder()
    const path = join(place, 'credentials.age')
    await writeFile(path, 'age-encryption.org/v1\n-> scrypt TEST\n')
    const { stdout, exitCode, asked } = await plan('--out', path, '--json')
    expect([exitCode, asked, JSON.parse(stdout).error]).toEqual([
      2,
      0,
      expect.objectContaining({
        code: 'OUT_UNWRITABLE',
        message: `${path} cannot be written: it is a credential store, which a plan does not replace`,
      }),
    ])
    expect(await readdir(place)).toEqual(['credentials.age'])
  })
})
