import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import type { Interfaces } from '@oclif/core'
import { commandPage } from '../../../src/cli/help/command-page.js'
import { wrap } from '../../../src/cli/terminal/wrap.js'
import { lockstepInWorker, projectPath } from '../../helpers/lockstep.js'

const manifest: Interfaces.Manifest = JSON.parse(
  readFileSync(projectPath('oclif.manifest.json'), 'utf8'),
)
const COMMANDS = Object.values(manifest.commands)
const NAMES = COMMANDS.map(({ id }) => id.replace(':', ' '))

const help = async (line: string): Promise<string> => {
  const { exitCode, stdout, stderr } = await lockstepInWorker(line.split(' ').filter(Boolean))
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' })
  return stdout
}

const flagsIn = (page: string): string[] => page.match(/(?<=^ {2}(-y, )?--)[a-z-]+/gm) ?? []

test('the overview names every topic, and only commands that exist', async () => {
  const [steps = '', all = ''] = (await help('--help')).split('ALL COMMANDS (add --help)')
  const firstWords = NAMES.map((name) => name.split(' ')[0])
  expect(new Set(all.match(/\w+/g))).toEqual(new Set([...firstWords, 'autocomplete']))
  const named = steps.match(/(?<=^ {2}lockstep )[a-z]+( [a-z]+)?/gm) ?? ['none']
  expect(NAMES).toEqual(expect.arrayContaining(named))
})

test("a topic's page lists its commands, the usual ones first", async () => {
  const listed = (await help('rotate')).match(/(?<=^ {2})[a-z-]+(?= {2})/gm) ?? []
  const names = listed.map((word) => `rotate ${word}`)
  expect(names[0]).toBe('rotate start')
  expect(names.sort()).toEqual(NAMES.filter((name) => name.startsWith('rotate ')).sort())
})

test('rotate start --help shows the flags that matter, and names the groups', async () => {
  const page = await help('rotate start --help')
  expect(flagsIn(page).sort().join(' ')).toBe(
    'admin admin-password current-password destination dry-run new-password source store user yes',
  )
  const groups = page.match(/(?<=^ {2})[a-z]+(?= {2})/gm)
  expect(groups).toEqual(['pace', 'failures', 'approvals', 'hooks', 'client', 'output'])
})

test('--help GROUP shows the flags of that group, and explains their values', async () => {
  const page = await help('rotate start --help hooks')
  expect(flagsIn(page).sort()).toEqual(['after-change', 'before-change', 'notify', 'notify-secret'])
  expect(page).toContain('SECRET is prompt, env:NAME')
})

test.each(COMMANDS)('the help of $id has at most 28 lines, and fits any terminal', (command) => {
  const page = (width: number) => wrap(commandPage(command, width), width)
  expect(page(80).split('\n').length).toBeLessThanOrEqual(28)
  for (const width of [60, 80, 120]) {
    // Examples are never wrapped, so they are written for 80 columns.
    const text = width < 80 ? page(width).replace(/^EXAMPLES\n( .*\n)*/m, '') : page(width)
    expect(text.split('\n').filter((line) => line.length > width)).toEqual([])
  }
})

test.each(
  COMMANDS,
)('--help all shows each flag of $id once, and examples use only those', (command) => {
  const names = Object.keys(command.flags).sort()
  const page = commandPage(command, 80, 'all')
  expect(flagsIn(page).sort()).toEqual(names)
  const inExamples = page.split('EXAMPLES')[1]?.match(/(?<= --)[a-z-]+/g) ?? []
  expect(names).toEqual(expect.arrayContaining(inExamples))
})

test('an unknown group of flags is a usage error that names the groups', async () => {
  const { exitCode, stderr } = await lockstepInWorker(['users', 'list', '--help', 'pace'])
  expect(exitCode).toBe(2)
  expect(stderr).toContain('The groups are main, client and output.')
})

test.each([
  ['', '--help'],
  ['help', '--help'],
  ['--help rotate', 'rotate'],
  ['rotate start -h', 'rotate start --help'],
  ['rotate start payments --yes --help', 'rotate start --help'],
  ['help rotate start', 'rotate start --help'],
  ['rotate help start', 'rotate start --help'],
  ['-v', '--version'],
  ['version', '--version'],
])('"lockstep %s" prints the same as "lockstep %s"', async (typed, usual) => {
  expect(await help(typed)).toBe(await help(usual))
})
