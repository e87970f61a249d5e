import { expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import { ownIdentity } from '../../src/host/process-identity.js'
import { leaseTimes, sharedLocks } from '../../src/locks/dynamodb/shared-locks.js'
import { lockTables, openTable } from '../helpers/lock-tables.js'
import { endOf, openSite, type Site, US, USER } from '../helpers/site.js'
import { expectCompleted } from './expectations.js'

const tables = lockTables()

/**
 * Kills a rotation in a write, and gives its lease to a host that can't be seen from here.
 * @returns that lease, and a function that runs a command on another machine
 */
const killWithLease = async (site: Site, times = leaseTimes(0)) => {
  const name = await tables.create()
  const [source, destination] = site.clusterFlags.map((flag) => flag.split('=')[1])
  const payments = {
    ...Object.fromEntries(site.resumeFlags.map((flag) => flag.slice(2).split('='))),
    source,
    destination,
    user: USER,
    'new-password': 'env:NEW',
    every: '90d',
    lock: `dynamodb:${name}`,
  }
  await site.start([], site.crashAt('before answer'))
  const { rotationId } = (await site.status()).json
  await site.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))

  const self = { ...ownIdentity(), host: 'elsewhere', pidNamespace: null, user: 'ops' }
  const locks = sharedLocks({ table: openTable(name, tables.env), times, self })
  const lease = await locks.acquire([US as ClusterId], rotationId)
  const endpoint = tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? ''
  const env = { ...site.machineB.env, AWS_ENDPOINT_URL_DYNAMODB: endpoint }
  const run = (command: string) => site.run([...command.split(' ').slice(1), '--json'], { env })
  return { run, [Symbol.asyncDispose]: () => lease.release() }
}

test("the takeover that status advises breaks another host's lease, and a dry run or a typo doesn't", async () => {
  await using site = await openSite()
  await using other = await killWithLease(site)
  const { next } = (await other.run('lockstep rotate status payments')).json.error
  const { command } = next.find((step: { command?: string }) => step.command?.includes('resume'))

  const unconfirmed = await other.run('lockstep rotate resume payments')
  expect(endOf(unconfirmed)).toBe('5 paused OWNER_MAY_BE_RUNNING')
  expect(endOf(await other.run(`${command} --skip sa-east-1`))).toMatch(/ BAD_SKIP$/)
  expect(endOf(await other.run(`${command} --dry-run`))).toBe('5 paused LOCKED')
  await expectCompleted(site, await other.run(command))
})

test('a job with --yes waits for a lease, and gives up when that is renewed', async () => {
  await using site = await openSite()
  await using other = await killWithLease(site, { ...leaseTimes(0), heartbeatMs: 200 })
  const job = await other.run('lockstep rotate start payments --due --yes')
  expect(endOf(job)).toBe('5 paused LOCKED')
  expect(job.stderr).toContain('elsewhere has a lease')
})
