import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import type { Host } from '../../../src/family/host.js'
import { hookCommands } from '../../../src/family/services/hooks.js'
import { parseSettings } from '../../../src/family/settings.js'
import { NO_PROGRESS, type PendingRecord } from '../../../src/rotation/record/pending-record.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const record = {
  rotationId: 'r-1',
  users: ['CU:a', 'CU:b'],
  alternate: { from: 'CU:a', to: 'CU:b' },
  clusters: ['a', 'b', 'c'].map((name) => ({ region: 'eu-west-1', clusterId: `cluster-${name}` })),
  ...NO_PROGRESS,
} as unknown as PendingRecord

test('after a hook, the store reads its labels anew', async () => {
  const forgetReads = jest.fn()
  const hooks = hookCommands({ beforeChange: 'true' }, {}, { forgetReads })
  await hooks['before-change']?.(record, record.clusters)
  expect(forgetReads).toHaveBeenCalled()
})

test("a hook gets the rotation's variables and lockstep's environment", async () => {
  const out = join(await newFolder(), 'env')
  process.env['KUBECONFIG'] = 'kube'
  process.env['LOCKSTEP_REGIONS'] = 'us-east-1,eu-west-1'
  const hooks = hookCommands({ afterChange: `/usr/bin/env > ${out}` }, {}, {})
  expect(await hooks['after-change']?.(record, record.clusters, 'rolled-back')).toBeNull()
  expect(
    (await readFile(out, 'utf8')).match(/^(KUBECONFIG|LOCKSTEP_(?!STATE|TEST)).*/gm)?.sort(),
  ).toEqual([
    'KUBECONFIG=kube',
    'LOCKSTEP_DESTINATIONS=eu-west-1/cluster-b eu-west-1/cluster-c',
    'LOCKSTEP_HOOK=after-change',
    'LOCKSTEP_OUTCOME=rolled-back',
    'LOCKSTEP_REGIONS=eu-west-1',
    'LOCKSTEP_ROTATION=r-1',
    'LOCKSTEP_SEARCH_REGIONS=us-east-1,eu-west-1',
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
  expect(await hookCommands({ beforeChange: command }, {}, {})['before-change']?.(record, [])).toBe(
    reason,
  )
})

test('a hook runs only after the host has freed the terminal', async () => {
  const freed = join(await newFolder(), 'freed')
  const host: Host = { aroundHook: (run) => writeFile(freed, '').then(run) }
  const hooks = hookCommands({ beforeChange: `test -e ${freed}` }, host, {})
  expect(await hooks['before-change']?.(record, [])).toBeNull()
})

test("a hook doesn't inherit the variables that secrets come from", async () => {
  const out = join(await newFolder(), 'env')
  for (const name of ['TEST_ADMIN', 'LOCKSTEP_STORE_PASSPHRASE', 'CLOUDHSM_PIN']) {
    process.env[name] = 'TEST-SECRET-hook'
  }
  const settings = parseSettings({
    'admin-password': 'env:TEST_ADMIN',
    'before-change': `/usr/bin/env > ${out}`,
  })
  await hookCommands(settings, {}, {})['before-change']?.(record, [])
  expect(await readFile(out, 'utf8')).not.toContain('TEST-SECRET')
})
