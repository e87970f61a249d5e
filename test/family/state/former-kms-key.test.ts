// After a secret has got another KMS key, its key memory and its journal still need the former one.

import { describe, expect, jest, test } from '@jest/globals'
import { AwsError } from '../../../src/simulator/aws/call.js'
import { readHistory } from '../../../src/status/history-report.js'
import { JOURNAL } from '../../world/calls.js'
import { change } from '../../world/changes.js'
import { startJournaled } from '../../world/journal.js'
import { EU, KEY_MEMORY, STATE, US } from '../../world/layout.js'
import type { World } from '../../world/world.js'
import { check, checkedWorld, sync, WARM, warningsOf } from '../keys/key-steps.js'

const DENIAL = new AwsError('AccessDeniedException', 'Access to KMS is not allowed')
const DISABLED = new AwsError('DecryptionFailure', "Secrets Manager can't decrypt the secret value")

/** Lets reads of the versions that have a label now fail, with these errors in turn, or with one for good. */
function failReads(world: World, label: string, errors: AwsError | AwsError[]): void {
  const former = new Map(
    [US, EU].map((name) => [name as string, world.cloud.read(name, STATE, label)]),
  )
  const send = world.cloud.send.bind(world.cloud)
  jest.spyOn(world.cloud, 'send').mockImplementation((region, action, input) => {
    const isFormer =
      input['VersionStage'] === label &&
      world.cloud.read(region, STATE, label) === former.get(region)
    const error = isFormer && (Array.isArray(errors) ? region === US && errors.shift() : errors)
    if (error) throw error
    return send(region, action, input)
  })
}

describe("a key memory that KMS won't decrypt", () => {
  test.each([DENIAL, DISABLED])('is begun anew by a check after $code', async (error) => {
    const world = await checkedWorld({ clusters: WARM })
    failReads(world, KEY_MEMORY, error)
    world.hsms.makeKey(US, 'new')
    world.hsms.makeKey(EU, 'new')
    await check(world)
    expect(warningsOf(world)).toContainEqual(expect.stringContaining('is damaged'))
    world.hsms.deleteKey('leaked', US)
    expect(await check(world)).toEqual(['KEYS_DELETED'])
    expect(warningsOf(world)).toEqual([])
  })

  test('lets no sync with --yes copy a key to the source', async () => {
    const world = await checkedWorld({ clusters: WARM })
    failReads(world, KEY_MEMORY, DENIAL)
    world.hsms.deleteKey('leaked', US)
    await sync(world)
    expect(world.hsms.labelsIn(US)).toEqual(['signing'])
  })

  test.each([
    ['succeeds', []],
    ['fails for another reason', [new AwsError('ThrottlingException', 'Rate exceeded')]],
  ])('stays if the second read %s', async (_, later) => {
    const world = await checkedWorld({ clusters: WARM })
    world.hsms.deleteKey('leaked', US)
    await check(world)
    const memory = world.cloud.read(US, STATE, KEY_MEMORY)
    failReads(world, KEY_MEMORY, [DISABLED, ...later])
    await check(world)
    expect(world.cloud.read(US, STATE, KEY_MEMORY)).toBe(memory)
  })
})

test("a journal that KMS won't decrypt stays, and both a change and the history name the cure", async () => {
  const world = await checkedWorld({ clusters: WARM })
  const repair = () =>
    startJournaled(world, { name: 'repair' }, (family) =>
      change(family, 'repair', { confirm: world.confirm }),
    ).result()
  await repair()
  const journal = world.cloud.read(US, STATE, JOURNAL)
  failReads(world, JOURNAL, DENIAL)
  await repair()
  expect(world.cloud.read(US, STATE, JOURNAL)).toBe(journal)
  expect(warningsOf(world)).toEqual([expect.stringContaining("Change a state's KMS key")])
  const { journalErrors } = await world.run(readHistory)
  expect(String(journalErrors[0]?.error.text)).toContain("Change a state's KMS key")
})
