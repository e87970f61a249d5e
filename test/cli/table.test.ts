import { expect, test } from '@jest/globals'
import { alignColumns } from '../../src/cli/render/table.js'

const ROWS = [
  ['2027-04-06', 'paused: a hook has failed', 'INC-77'],
  ['2027-04-07', 'done', 'INC-78'],
]

test('rows that only wrap have no blank line between them', () => {
  expect(alignColumns(ROWS, 40)).toEqual([
    '2027-04-06  paused: a hook has    INC-77',
    '            failed',
    '2027-04-07  done                  INC-78',
  ])
})

test('rows that wrap and continue on further lines are set apart', () => {
  expect(alignColumns(ROWS, 30)).toEqual([
    '2027-04-06  paused: a hook has',
    '            failed',
    '  INC-77',
    '',
    '2027-04-07  done',
    '  INC-78',
  ])
})
