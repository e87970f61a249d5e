import { describe, expect, test } from '@jest/globals'
import { broken, inWidth } from '../../../src/host/terminal/in-width.js'
import { renderTable } from '../../../src/host/terminal/table.js'

test('a row that is too wide is folded, and what rows have in common is said once', () => {
  const rows = [
    ['family-1', 'cluster-a', 'ACTIVE', 'what is said of it is long'],
    ['family-1', 'cluster-b', 'ACTIVE', ''],
  ]
  const head = ['FAMILY', 'CLUSTER', 'STATE', 'REMARK']
  expect(renderTable(head, rows, { decorated: true, width: 45 }, ['FAMILY']).split('\n')).toEqual([
    'FAMILY',
    '  CLUSTER    STATE   REMARK',
    'family-1',
    '  cluster-a  ACTIVE  what is said of it is',
    '                     long',
    '  cluster-b  ACTIVE',
  ])
  expect(renderTable(head, rows, { decorated: false, width: 20 }).split('\n').slice(0, 4)).toEqual([
    'FAMILY    CLUSTER',
    '  STATE',
    '    REMARK',
    'family-1  cluster-a',
  ])
})

describe('a sentence that is too long for the terminal', () => {
  const command = 'lockstep rotate resume --rotation r-1'

  test('is broken between words, and set in as it began; a command stays whole', () => {
    expect(inWidth(`  * once it is back, then continue: ${command}   # ends it`, 45).split('\n')).toEqual([
      '  * once it is back, then continue:',
      `    ${command}`,
      '    # ends it',
    ])
    expect(broken('skip that: --skip hsm-aaaaaaaaaaa --reason outage', 40)).toEqual([
      'skip that:',
      '--skip hsm-aaaaaaaaaaa --reason outage',
    ])
  })

  test('stays as it is where there is no terminal, and so does what is no sentence', () => {
    expect(inWidth(`to continue: ${command}`, undefined)).toBe(`to continue: ${command}`)
    expect(inWidth('+  "hostname": "10.0.0.1", "enable": true', 20)).toBe('+  "hostname": "10.0.0.1", "enable": true')
  })
})
