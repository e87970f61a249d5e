import { expect, test } from '@jest/globals'
import { ADMINS_KIND } from '../../../src/rotation/kinds/admins.js'
import { rehearsalKind, repairKind } from '../../../src/rotation/kinds/repair.js'
import { chooseDowntime } from '../../../src/rotation/model/downtime.js'

const KINDS = { repair: repairKind(), rehearsal: rehearsalKind(), admins: ADMINS_KIND }

test.each([
  { kind: 'repair', losesService: false, hasStopHook: true, downtime: 'none' },
  { kind: 'repair', losesService: true, hasStopHook: true, downtime: 'stop' },
  { kind: 'repair', losesService: true, hasStopHook: false, downtime: 'stop' },
  { kind: 'rehearsal', losesService: false, hasStopHook: true, downtime: 'stop' },
  { kind: 'rehearsal', losesService: false, hasStopHook: false, downtime: 'restart' },
  { kind: 'rehearsal', losesService: true, hasStopHook: false, downtime: 'stop' },
  { kind: 'admins', losesService: true, hasStopHook: true, downtime: 'none' },
] as const)('the downtime of $kind is $downtime if losesService is $losesService and hasStopHook is $hasStopHook', (row) => {
  expect(chooseDowntime(KINDS[row.kind], row)).toBe(row.downtime)
})
