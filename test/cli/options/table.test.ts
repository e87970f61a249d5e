import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { ALL_OPTIONS, COMMANDS, optionsOf } from '../../../src/cli/options/table.js'
import { projectPath } from '../../helpers/lockstep.js'

const { commands } = JSON.parse(readFileSync(projectPath('oclif.manifest.json'), 'utf8')) as {
  readonly commands: Readonly<Record<string, { readonly flags: object }>>
}

test('each command takes exactly the flags that the table gives it', () => {
  const taken = Object.entries(commands).map(([id, { flags }]) => [
    id.replace(':', ' '),
    new Set(Object.keys(flags)),
  ])
  const given = COMMANDS.map((command) => [
    command,
    new Set(optionsOf(command).map(({ name }) => name)),
  ])
  expect(Object.fromEntries(taken)).toEqual(Object.fromEntries(given))
})

test('each flag is in the table once, and has a command', () => {
  const used = ALL_OPTIONS.filter((option) => option.commands.length > 0)
  expect(new Set(used.map(({ name }) => name)).size).toBe(ALL_OPTIONS.length)
})

test('rotate start has at most 50 flags', () => {
  expect(optionsOf('rotate start').length).toBeLessThanOrEqual(50)
})
