import { expect, test } from '@jest/globals'
import type { Command } from '@oclif/core'
import { formatCommand } from '../../src/cli/command-line.js'

test.each([
  ['dr failover', [], 'repair', true],
  ['check', [], 'doctor', true],
  ['check', [], 'repair', false],
  ['check', ['admin-login'], 'repair', true],
])('after %s with %j, that %s repeats --role-name is %s', (command, switches, next, repeats) => {
  const line = {
    command,
    family: 'payments',
    flags: [{ name: 'role-name', value: 'other' }, ...switches.map((name) => ({ name }))],
    flagsOf: () => ({ 'role-name': { type: 'option' } as Command.Flag.Cached }),
  }
  expect(formatCommand(line, next).includes('--role-name other')).toBe(repeats)
})
