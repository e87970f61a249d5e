// Which commands keep their runs in the history, and how `history` shows several families.

import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import type { HistoryReport } from '../../src/status/history-report.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { slowTest } from '../harness/slow-test.js'
import { A, B, EU, US } from '../world/layout.js'
import { simulateSharedClusters } from './shared-clusters.js'

afterAll(runUtilitiesInProcess())

slowTest(
  'every command that changes a family is listed with its reason, and no dry run',
  async () => {
    await using team = await openTeam()
    const setPassword = 'users:set-password p1 --user batch --password env:NEW'
    await team.run('rotate:start --all --yes --reason CHG-1')
    await team.run('repair --all --yes --reason INC-2')
    await team.run(`${setPassword} --dry-run`)
    await team.run(`${setPassword} --to ${EU} --yes --reason HR-3`, 3)
    await team.run(`${setPassword} --yes --reason HR-4`)
    await team.run('users:set-password p1 --user nobody --password env:NEW --yes', 3)
    await team.run('repair p2 --dry-run')
    await team.run('keys:sync --all --yes --reason idle')
    await team.run('rotate:resume p2 --yes --reason INC-5')

    const { runs }: HistoryReport = JSON.parse(await team.run('history --all --json'))
    const rows = runs.map(({ family, kind, user, result, reason }) =>
      [family, kind, user, result, reason].filter(Boolean).join(' '),
    )
    expect(rows.sort()).toEqual([
      'p1 repair done INC-2',
      'p1 rotate done CHG-1',
      'p1 set-password CU:batch done HR-4',
      'p1 set-password CU:batch failed HR-3',
      'p1 set-password CU:nobody failed',
      'p2 repair done INC-2',
      'p2 resume done INC-5',
      'p2 rotate done CHG-1',
    ])
    expect(new Set(runs.map(({ host }) => host))).toEqual(new Set([hostname()]))
  },
)

test('a pause and its resume are listed with the time that the Region was stopped', async () => {
  const hooks = { 'before-change': 'true', 'after-change': 'test ! -e broken' }
  await using team = await openTeam({ p1: { users: ['p1'], state: 'secretsmanager:p1', ...hooks } })
  await writeFile(join(team.dir, 'broken'), '')
  await team.run('rotate:start p1 --yes', 4)
  await rm(join(team.dir, 'broken'))
  await team.run('rotate:resume p1 --yes')

  const { runs }: HistoryReport = JSON.parse(await team.run('history p1 --json'))
  const [resume, pause] = runs
  expect(pause).toMatchObject({ kind: 'rotate', isGiven: false, code: 'HOOK_FAILED' })
  expect(pause?.stops).toContainEqual(expect.objectContaining({ region: US, to: null }))
  expect(resume).toMatchObject({ kind: 'resume', result: 'done' })
  expect(resume?.stops.map(({ region, to }) => [region, typeof to]).sort()).toEqual([
    [EU, 'string'],
    [US, 'string'],
  ])
})

test("a family that can't be read is the first row of the CSV, and ends the command with 3", async () => {
  await using team = await openTeam({ broken: { users: 7 } })
  await team.run('repair p1 --current-password env:OLD --yes')
  await team.run('history --all --out history.csv', 3)
  const [, gap, row] = (await readFile(join(team.dir, 'history.csv'), 'utf8')).split('\n')
  expect(gap).toContain('"broken","gap in the history"')
  expect(row).toContain('"p1","repair')
  expect(await team.run('history p1 --since 2999-01-01 --out history.html')).toContain(
    'Found no run',
  )
})

test('without a name, it shows all families, and --since takes a time as the screen prints it', async () => {
  await using team = await openTeam()
  await team.run('rotate:start --all --yes')
  expect(await team.run('history')).toMatch(/^p1 +none +1 .*\np2 +none +1 /m)
  for (const time of ['2027-03-04 05:06', '2027-03-04 05:06 UTC']) {
    const { stdout } = await runOnFleet(team.host, 'history --json --since', time)
    expect(JSON.parse(stdout).since).toBe('2027-03-04T05:06:00.000Z')
  }
})

slowTest("rotate admin needs no name, and is in each family's history with its host", async () => {
  const admins = { 'second-admin': 'admin2', 'admin-state': 'secretsmanager:batch' }
  const family = (name: string) => ({ users: [name], state: `secretsmanager:${name}`, ...admins })
  await using team = await openTeam({ p1: family('p1'), p2: family('p2') })
  await team.run('rotate:start --all --yes')
  await team.run('rotate:admin --yes')
  for (const name of ['p1', 'p2']) {
    const { runs }: HistoryReport = JSON.parse(await team.run(`history ${name} --json`))
    expect(runs.filter(({ kind }) => kind === 'rotate-admin')).toMatchObject([{ host: hostname() }])
  }
})

test("a family's history doesn't fetch another family's state key", async () => {
  const admins = { 'second-admin': 'admin2', 'admin-state': 'secretsmanager:batch' }
  await using team = await openTeam({
    p1: { users: ['p1'], state: 'secretsmanager:p1', ...admins },
    p2: {
      users: ['p2'],
      state: 'file:p2',
      'state-key': 'command:touch fetched; echo $NEW$NEW',
      ...admins,
    },
  })
  await team.run('rotate:start p2 --yes')
  await rm(join(team.dir, 'fetched'))
  await team.run('history p1')
  expect(existsSync(join(team.dir, 'fetched'))).toBe(false)
})

test('rotate admin needs a name if a family has another admin', async () => {
  const p2 = { users: ['p2'], state: 'secretsmanager:p2', admin: 'alice' }
  await using team = await openTeam({ p2 })
  const { stderr } = await runOnFleet(team.host, 'rotate:admin --dry-run')
  expect(stderr).toContain('several families')
})

test("a change without a family says that its reason isn't kept", async () => {
  await using team = await openTeam()
  const { stderr } = await runOnFleet(
    team.host,
    `users:set-password --cluster ${US}/${A} --user batch --password env:NEW --admin-password env:ADMIN --yes --reason HR-1`,
  )
  expect(stderr).toContain('--reason is not kept')
})

/** Simulates the families p1 and p2, whose clusters also have the user `batch`. */
async function openTeam(otherFamilies: object = {}) {
  const fleet = await simulateSharedClusters(['p1', 'p2', 'batch'])
  const defaults = {
    source: `${US}/${A}`,
    destinations: [`${EU}/${B}`],
    'admin-password': 'env:ADMIN',
  }
  const families = {
    p1: { users: ['p1'], state: 'secretsmanager:p1' },
    p2: { users: ['p2'], state: 'secretsmanager:p2' },
    ...otherFamilies,
  }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify({ defaults, families }))
  const env = { ...fleet.env, ADMIN: 'TEST-officer-1', OLD: 'TEST-old-1', NEW: 'TEST-new-2' }
  const host = { cwd: fleet.dir, env }
  return {
    host,
    dir: fleet.dir,
    async run(line: string, expectedCode = 0): Promise<string> {
      const { exitCode, stdout, stderr } = await runOnFleet(host, line)
      expect({ line, exitCode, stderr }).toMatchObject({ exitCode: expectedCode })
      return stdout
    },
    [Symbol.asyncDispose]: fleet.stop,
  }
}
