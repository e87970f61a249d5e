import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { hookCommands } from '../../../src/cli/rotate/hooks.js'
import type { PendingRecord } from '../../../src/rotation/record/pending-record.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const record = {
  rotationId: 'r-1',
  users: ['CU:a', 'CU:b'],
  alternate: { from: 'CU:a', to: 'CU:b' },
  clusters: ['a', 'b', 'c'].map((name) => ({ region: 'eu-west-1', clusterId: `cluster-${name}` })),
} as unknown as PendingRecord

test("a hook gets the rotation's variables and lockstep's environment", async () => {
  const out = join(await newFolder(), 'env')
  process.env['KUBECONFIG'] = 'kube'
  const hooks = hookCommands({ 'after-change': `/usr/bin/env > ${out}` }, async () => {})
  expect(await hooks['after-change']?.(record, 'rolled-back')).toBeNull()
  expect(
    (await readFile(out, 'utf8')).match(/^(KUBECONFIG|LOCKSTEP_(?!STATE|TEST)).*/gm)?.sort(),
  ).toEqual([
    'KUBECONFIG=kube',
    'LOCKSTEP_DESTINATIONS=eu-west-1/cluster-b eu-west-1/cluster-c',
    'LOCKSTEP_HOOK=after-change',
    'LOCKSTEP_OUTCOME=rolled-back',
    'LOCKSTEP_ROTATION=r-1',
    'LOCKSTEP_SOURCE=eu-west-1/cluster-a',
    'LOCKSTEP_USERNAME=a',
    'LOCKSTEP_USERS=CU:a CU:b',
  ])
  expect(hooks['before-change']).toBeUndefined()
})

test.each([
  ['exit 7', 'exited with code 7'],
  ['kill -TERM $$', 'was killed by SIGTERM'],
])('the hook "%s" fails with "%s"', async (command, reason) => {
  expect(
    await hookCommands({ 'before-change': command }, async () => {})['before-change']?.(record),
  ).toBe(reason)
})

test('a hook runs only after the progress display has freed the terminal', async () => {
  const freed = join(await newFolder(), 'freed')
  const hooks = hookCommands({ 'before-change': `test -e ${freed}` }, () => writeFile(freed, ''))
  expect(await hooks['before-change']?.(record)).toBeNull()
})
