import { expect, test } from '@jest/globals'
import { renderTable } from '../../../src/cli/terminal/table.js'

const head = ['FAMILY', 'CLUSTER', 'STATE', 'REMARK']
const rows = [
  ['family-1', 'cluster-a', 'ACTIVE', 'a remark that is rather long'],
  ['family-1', 'cluster-b', 'ACTIVE', ''],
]

test('a table that is too wide is folded', () => {
  expect(renderTable(head, rows, 45).split('\n').slice(2, 4)).toEqual([
    'family-1  cluster-a  ACTIVE',
    '  a remark that is rather long',
  ])
  expect(renderTable(head, rows, 20).split('\n').slice(0, 3)).toEqual([
    'FAMILY    CLUSTER',
    '  STATE',
    '    REMARK',
  ])
})

test('a table escapes control characters in its cells', () => {
  expect(renderTable(['USER'], [['a\u001b[31mb'], ['c\nd']])).toBe('USER\na\\x1b[31mb\nc\\nd')
})
