import { expect, test } from '@jest/globals'
import { wrap } from '../../../src/cli/terminal/wrap.js'

const wrapped = (width: number, ...lines: string[]) => wrap(lines.join('\n'), width).split('\n')

test('a sentence wraps between words and keeps its indentation', () => {
  expect(
    wrapped(
      24,
      '  The HSM refuses connections from this host.',
      '✖ eu-west-1: 1 HSM is unreachable',
    ),
  ).toEqual([
    '  The HSM refuses',
    '  connections from this',
    '  host.',
    '✖ eu-west-1: 1 HSM is',
    '  unreachable',
  ])
})

test('commands below a colon never wrap, and the text after them does', () => {
  const commands = ['  nc -vz 127.31.183.13 2223', '  chmod 600 /etc/lockstep/password']
  expect(wrapped(20, 'Test it:', ...commands, 'Then try the rotation again.')).toEqual([
    'Test it:',
    ...commands,
    'Then try the',
    'rotation again.',
  ])
})

test.each([
  'doctor',
  'check',
  'repair',
  'dr failback',
])('%s at the end of a sentence moves to the next line whole', (name) => {
  const command = `lockstep ${name} payments --verbose`
  expect(wrapped(30, `All 20 checks: ${command}`)).toEqual(['All 20 checks:', command])
})

test('the last column of a row wraps below itself', () => {
  expect(wrapped(40, 'Passwords  kept on this host only (credentials.age)')).toEqual([
    'Passwords  kept on this host only',
    '           (credentials.age)',
  ])
})
