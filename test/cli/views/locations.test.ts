import { expect, test } from '@jest/globals'
import { renderLocations } from '../../../src/cli/views/plan.js'

test("without a family, nothing is said about a lock that the file's families may have", () => {
  const locations = { clusters: [], store: null, lock: null }
  expect(renderLocations({ locations, store: '' })).toEqual([])
  expect(renderLocations({ locations, store: 'command:vault' }).join()).toContain('this host only')
})
