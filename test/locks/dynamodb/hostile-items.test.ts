import { type AttributeValue, PutItemCommand } from '@aws-sdk/client-dynamodb'
import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { LockstepError } from '../../../src/common/errors.js'
import type { ClusterId } from '../../../src/common/ids.js'
import { sharedFailures } from '../../../src/locks/dynamodb/shared-failures.js'
import { leaseTimes, sharedLocks } from '../../../src/locks/dynamodb/shared-locks.js'
import { FailureFiles } from '../../../src/locks/failed-logins/failure-files.js'
import { forceUnlock } from '../../../src/locks/force-unlock.js'
import { messageFrom, operatorErrorOf, worded, wordingInto } from '../../helpers/errors.js'
import { lockTables, openTable } from '../../helpers/lock-tables.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const tables = lockTables()
const newFolder = tempFolders()

const clusterId = 'cluster-aaaaaaaaaaa' as ClusterId
const [USER, TARGET] = [{ type: 'CU', name: 'app' } as const, { id: clusterId, clusterId }]
const HOLDER = {
  rotationId: 'r-20260301-031500-k7q2',
  user: 'ops',
  host: 'other',
  pid: 7,
  since: '2026-03-01T03:15:00.000Z',
  bootId: 'boot',
  startTicks: '1',
  pidNamespace: null,
  claim: 'claim',
  heartbeatMs: 30_000,
}
const FAILURES = {
  refused: 1,
  unanswered: 0,
  refusedAt: '2026-03-01T03:15:00.000Z',
  label: 'r-20260301-031500-k7q2 old',
}

type Item = Record<string, AttributeValue | undefined>

const holderWith = (fields: object): Item => ({
  holder: { S: JSON.stringify({ ...HOLDER, ...fields }) },
})
const failuresWith = (fields: object): Item => ({
  failedLogins: { S: JSON.stringify({ [`${clusterId}.app`]: { ...FAILURES, ...fields } }) },
})

const validItem = (leaseUntil: number): Item => ({
  ...holderWith({}),
  ...failuresWith({}),
  fence: { N: '3' },
  renewals: { N: '2' },
  leaseUntil: { N: String(leaseUntil) },
})

const FOREIGN = 'FOREIGN'
const hostileText = fc
  .tuple(
    fc.constantFrom('', ...Object.values(HOLDER).map(String)),
    fc.constantFrom('$(', ';', '\n', ' --', "'", '\u001b['),
  )
  .map((parts) => `${parts.join('')}${FOREIGN}`)
const hostileNumber = fc.constantFrom(-1, 0, 0.5, 3_600_000, 2 ** 31, 1e13, 1e15 - 1, 9e15, 1e21)
const hostileValue = fc.oneof(
  hostileText,
  hostileNumber,
  fc.jsonValue({ maxDepth: 1 }),
  fc.constant(undefined),
)
const hostileAttribute = fc.oneof(
  hostileText.map((S) => ({ S })),
  fc.json({ maxDepth: 2 }).map((S) => ({ S })),
  hostileNumber.map((N) => ({ N: String(N) })),
  fc.constantFrom({ NULL: true }, { BOOL: false }, undefined),
)

const changesOf = (fields: object, change: (fields: object) => Item) =>
  [...Object.keys(fields), 'another'].map(
    (field) => [field, hostileValue.map((value) => change({ [field]: value }))] as const,
  )

const CHANGES: readonly (readonly [string, fc.Arbitrary<Item>])[] = [
  ...Object.keys(validItem(0)).map(
    (name) => [name, hostileAttribute.map((value) => ({ [name]: value }))] as const,
  ),
  ...changesOf(HOLDER, holderWith),
  ...changesOf(FAILURES, failuresWith),
]

/** A table, and locks on it whose waits take no time. */
const openLocks = async () => {
  const table = openTable(await tables.create(), tables.env)
  const waits: number[] = []
  const notices: string[] = []
  const clock = {
    wall: Date.now,
    steady: () => 0,
    sleep: async (ms: number) => void waits.push(ms),
  }
  const plant = (item: Item) => {
    const attributes = Object.entries(item).filter(([, value]) => value !== undefined)
    const Item = { clusterId: { S: clusterId }, ...Object.fromEntries(attributes) }
    return tables.client.send(new PutItemCommand({ TableName: table.name.split('/')[1], Item }))
  }
  const locks = sharedLocks({
    table,
    times: leaseTimes(0),
    clock,
    notify: wordingInto(notices),
  })
  return { table, locks, plant, waits, notices }
}

test.each(
  CHANGES,
)('any value of %s in a lock item only delays a run, and is never advised', async (_, changes) => {
  const { table, locks, plant, waits, notices } = await openLocks()
  const failedLogins = sharedFailures(table, new FailureFiles(await newFolder()))
  const run = async () => {
    await (await locks.acquire([clusterId], null)).release()
    return failedLogins.read(USER, TARGET)
  }
  const property = fc.asyncProperty(changes, fc.boolean(), async (change, isExpired) => {
    await plant({ ...validItem(isExpired ? 0 : Date.now() + 60_000), ...change })
    const result = await run().catch((error: unknown) => error)
    expect(JSON.stringify([result, String(result), notices])).not.toContain(FOREIGN)
    expect(Math.max(0, ...waits)).toBeLessThanOrEqual(60_000)
    if (!(result instanceof Error)) return
    expect(result).toBeInstanceOf(LockstepError)
    expect(worded(result).exitCode).toBe(5)
    expect(worded(result).next.at(-1)).toMatchObject({
      command: expect.stringMatching(
        /^lockstep rotate force-unlock( --rotation r-[\w-]+)? --lock \S+ --source \S+$/,
      ),
    })
    await forceUnlock(locks, {
      rotationId: null,
      clusterIds: [clusterId],
      confirm: async () => true,
    })
    await run()
  })
  await fc.assert(property, { seed: 1, numRuns: 15 })
})

test('a lease that ends a year ahead is damage, and its repair keeps the count of failed logins', async () => {
  const { table, locks, plant } = await openLocks()
  await plant(validItem(Date.now() + 365 * 86_400_000))
  expect((await operatorErrorOf(() => locks.acquire([clusterId], null))).code).toBe('LOCK_DAMAGED')
  await forceUnlock(locks, { rotationId: null, clusterIds: [clusterId], confirm: async () => true })
  expect(await table.get(clusterId)).toMatchObject({
    holder: null,
    fence: 3,
    failedLogins: expect.anything(),
  })
})

test("an item that is different at each write ends the run, and isn't tried forever", async () => {
  const { table, locks } = await openLocks()
  table.take = async () => null
  table.setFailedLogins = async () => false
  const failedLogins = sharedFailures(table, new FailureFiles(await newFolder()))
  expect(await messageFrom(locks.acquire([clusterId], null))).toContain('keeps changing')
  expect(await messageFrom(failedLogins.update(USER, TARGET, () => FAILURES))).toContain(
    'keeps changing',
  )
})
