import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { helpFor } from '../../../src/cli/help/help.js'
import { HELP_GROUPS } from '../../../src/cli/options/option.js'
import { COMMANDS, optionsOf } from '../../../src/cli/options/table.js'
import { formatFor } from '../../../src/host/terminal/wrap.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { lockstep, projectPath } from '../../helpers/lockstep.js'
import { asTerminal } from '../../helpers/terminal.js'

const read = (path: string): string => readFileSync(projectPath(path), 'utf8')

const help = (line: string, columns = 80): Promise<string> =>
  asTerminal(columns, async () => {
    const command = COMMANDS.find((name) => `${line} `.startsWith(`${name} `))
    return formatFor(process.stdout, await helpFor(line.split(' '), command, read))
  })

const flagsIn = (page: string): string[] => page.match(/(?<=^ {2}(-y, )?--)[a-z-]+/gm) ?? []
const TOPICS = [...new Set(COMMANDS.map((command) => command.split(' ')[0] ?? ''))]

test('rotate start --help shows the ten flags that matter, and names the groups', async () => {
  const page = await help('rotate start --help')
  expect(flagsIn(page).join(' ')).toBe(
    'source destination user admin admin-password new-password current-password store dry-run yes',
  )
  expect(page.match(/(?<=^ {2})[a-z]+(?= {2})/gm)).toEqual(Object.keys(HELP_GROUPS).slice(1))
})

test.each([
  ...new Set([...COMMANDS, ...TOPICS]),
])('%s --help has at most 28 lines, and fits any terminal', async (name) => {
  expect((await help(`${name} --help`)).split('\n').length).toBeLessThanOrEqual(28)
  for (const columns of [60, 80, 120]) {
    // Examples are never wrapped.
    const text = (await help(`${name} --help`, columns)).replace(/^EXAMPLES\n( .*\n)*/m, '')
    expect(text.split('\n').filter((line) => line.length > columns)).toEqual([])
  }
  expect(await help(`${name} --help`, 0)).toBe(await help(`${name} --help`, 80))
})

test.each(
  COMMANDS,
)('each flag of %s is in exactly one group, and in --help all', async (command) => {
  const names = optionsOf(command).map(({ name }) => name)
  const grouped: string[] = []
  for (const group of new Set(optionsOf(command).map(({ group }) => group))) {
    grouped.push(...flagsIn(await help(`${command} --help ${group}`)))
  }
  const all = await help(`${command} --help=all`)
  expect([grouped.sort(), flagsIn(all).sort()]).toEqual([names.sort(), names.sort()])
  expect(names).toEqual(
    expect.arrayContaining(all.split('EXAMPLES')[1]?.match(/(?<= --)[a-z-]+/g) ?? []),
  )
})

test('an unknown group of flags is a usage error that names the groups', async () => {
  const { exitCode, next } = await operatorErrorOf(() => help('users list --help pace'))
  expect([exitCode, next[0]]).toEqual([2, 'The groups are main, client and output.'])
})

test.each([
  ['rotate sttaus', 'unknown command "rotate sttaus"', 'lockstep rotate status'],
  ['user list payments', 'unknown command "user"', 'lockstep users list payments'],
  ['resume payments --yes', 'unknown command "resume"', 'lockstep rotate resume payments --yes'],
  ['doctr payments', 'unknown command "doctr"', 'lockstep doctor payments'],
  [
    'rotate sart --new-password TEST-1',
    'unknown command "rotate sart"',
    'lockstep rotate start --help',
  ],
  ['rotate stop payments', 'unknown command "rotate stop"', 'lockstep rotate --help'],
  ['rotate TEST-1', 'unknown command', 'lockstep rotate --help'],
  ['frobnicate TEST-1', 'unknown command "frobnicate"', 'lockstep --help'],
  ['--profile prod clusters list', 'the command must come before its flags', 'lockstep --help'],
])('lockstep %s fails with "%s" and suggests %s', async (line, message, command) => {
  expect(await operatorErrorOf(() => help(line))).toMatchObject({
    exitCode: 2,
    message,
    next: [{ command }],
  })
})

test('the program prints help on stdout, and an unknown command as text or JSON', async () => {
  const lines = ['rotate', 'rotate start -h', 'rotate sart', 'rotate sart --json']
  const [topic, command, text, json] = await Promise.all(
    lines.map((line) => lockstep(line.split(' '))),
  )
  expect(topic).toMatchObject({ exitCode: 0, stdout: `${await help('rotate')}\n` })
  expect(command).toMatchObject({ exitCode: 0, stdout: `${await help('rotate start --help')}\n` })
  expect(text).toMatchObject({
    exitCode: 2,
    stdout: '',
    stderr: expect.stringMatching(/start\nCode: USAGE\n$/),
  })
  expect(json).toMatchObject({ exitCode: 2, json: { error: { code: 'USAGE' } } })
})
