import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { ALL_OPTIONS } from '../../src/cli/options/table.js'
import { projectPath } from '../helpers/lockstep.js'

const { commands } = JSON.parse(readFileSync(projectPath('oclif.manifest.json'), 'utf8')) as {
  readonly commands: Readonly<Record<string, { readonly flags: object }>>
}

test('every flag is defined once in the table of options, and every option is used by a command', () => {
  const used = new Set(Object.values(commands).flatMap(({ flags }) => Object.keys(flags)))
  expect([...used].sort()).toEqual(ALL_OPTIONS.map(({ name }) => name).sort())
})

test('rotate start has at most 50 flags', () => {
  expect(Object.keys(commands['rotate:start']?.flags ?? {}).length).toBeLessThanOrEqual(50)
})
