import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { simulateSharedClusters } from '../../commands/shared-clusters.js'
import { run } from '../../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../../harness/in-process-utilities.js'
import { A, ADMIN, B, EU, US } from '../../world/layout.js'

const NAMES = ['p1', 'p2', 'p3', 'p4', 'p5']

afterAll(runUtilitiesInProcess())

test('failovers of five families cost their common admin one failed login for each --retry, and one success frees all', async () => {
  await using fleet = await simulateSharedClusters(NAMES)
  const defaults = {
    source: `${US}/${A}`,
    destinations: [`${EU}/${B}`],
    'admin-password': 'env:RIGHT',
  }
  const families = Object.fromEntries(
    NAMES.map((name) => [name, { users: [name], state: `secretsmanager:${name}` }]),
  )
  const LOCKSTEP_FILE = join(fleet.dir, 'lockstep.yaml')
  await writeFile(LOCKSTEP_FILE, JSON.stringify({ defaults, families }))
  Object.assign(process.env, fleet.env, {
    LOCKSTEP_FILE,
    RIGHT: 'TEST-officer-1',
    WRONG: 'TEST-officer-0',
  })
  await run('rotate:start --all --yes')
  for (const name of NAMES)
    await fleet.fault('failures', `--user=CU:${name}`, '--count=5', `--cluster=${B}`)

  async function failOver(name: string, ...flags: string[]) {
    return (await run(`dr:failover ${name} --lost ${US} --yes`, ...flags)).exitCode
  }

  for (const name of NAMES) expect(await failOver(name, '--admin-password=env:WRONG')).toBe(3)
  expect(await failOver('--all', '--admin-password=env:WRONG', '--retry')).toBe(3)
  const { hsms } = await fleet.state({ counters: true })
  expect(hsms.map(({ logins }) => logins?.[`CO:${ADMIN}`]?.failed)).toEqual([0, 2])

  expect(await failOver('p3', '--retry')).toBe(0)
  expect(await failOver('--all')).toBe(0)
  const { hsms: after } = await fleet.state()
  expect(after.flatMap((hsm) => hsm.users).filter(({ locked }) => locked)).toEqual([])
  expect((await run(`dr:failback --all --yes`)).stdout.match(/^p\d +us-east-1/gm)).toHaveLength(5)

  expect((await run('dr:failback --all --yes --except typo')).exitCode).toBe(2)

  // Exit code 3 would say that nothing has changed.
  await fleet.fault('failures', '--user=CU:p1', '--count=5', `--cluster=${B}`)
  await fleet.fault('failures', '--user=CU:p2', '--count=5', `--cluster=${B}`)
  const failing = { ...families, p2: { ...families['p2'], 'admin-password': 'env:UNSET' } }
  await writeFile(LOCKSTEP_FILE, JSON.stringify({ defaults, families: failing }))
  expect(await failOver('--all')).toBe(6)
  expect(await failOver('--all')).toBe(3)
})
