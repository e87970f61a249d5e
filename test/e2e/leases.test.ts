import { expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import { ownIdentity } from '../../src/host/process-identity.js'
import { leaseTimes, sharedLocks } from '../../src/locks/dynamodb/shared-locks.js'
import { lockTables, openTable } from '../helpers/lock-tables.js'
import { endOf, openSite, US } from '../helpers/site.js'
import { expectCompleted } from './expectations.js'

const tables = lockTables()

test("a takeover that is confirmed breaks another host's lease, and a dry run doesn't", async () => {
  await using site = await openSite()
  const name = await tables.create()
  const { rotationId } = (await site.start(['--pause-before=canary'])).json
  const self = { ...ownIdentity(), host: 'elsewhere', pidNamespace: null, user: 'ops' }
  const table = openTable(name, tables.env)
  await sharedLocks({ table, times: leaseTimes(0), self }).acquire([US as ClusterId], rotationId)
  const env = { AWS_ENDPOINT_URL_DYNAMODB: tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? '' }
  const resume = (...flags: string[]) => site.resume([`--lock=dynamodb:${name}`, ...flags], { env })

  expect(endOf(await resume())).toBe('5 paused OWNER_MAY_BE_RUNNING')
  expect(endOf(await resume('--yes', '--dry-run'))).toBe('5 paused LOCKED')
  await expectCompleted(site, await resume('--yes'))
})
