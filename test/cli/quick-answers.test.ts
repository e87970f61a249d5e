import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { COMMANDS } from '../../src/cli/options/table.js'
import { normalizeArgv, quickAnswer } from '../../src/cli/quick-answers.js'
import { projectPath } from '../helpers/lockstep.js'

const read = (path: string): string => readFileSync(projectPath(path), 'utf8')
const answer = (line: string) => quickAnswer(normalizeArgv(line.split(' ').filter(Boolean)), read)

test.each([
  '--version',
  '-v',
  'version',
])('lockstep %s names the program, the platform and Node', (line) => {
  const { name, version } = JSON.parse(read('package.json'))
  expect(answer(line)).toBe(
    `${name}/${version} ${process.platform}-${process.arch} node-${process.version}`,
  )
})

test.each([
  '',
  '--help',
  '-h',
  'help',
])('"lockstep %s" names every topic, and only commands that exist', (line) => {
  const [steps = '', all = ''] = answer(line)?.split('ALL COMMANDS (add --help)') ?? []
  expect(new Set(all.match(/\w+/g))).toEqual(
    new Set(COMMANDS.map((command) => command.split(' ')[0])),
  )
  expect(COMMANDS).toEqual(
    expect.arrayContaining(steps.match(/(?<=^ {2}lockstep )[a-z]+( [a-z]+)?/gm) ?? ['none']),
  )
})

test.each([
  ['help rotate start', 'rotate start --help'],
  ['--help rotate', 'rotate --help'],
  ['rotate help start', 'rotate start --help'],
  ['rotate start --reason help', 'rotate start --reason help'],
])('"%s" is read as "%s", and has no quick answer', (typed, read) => {
  expect([normalizeArgv(typed.split(' ')).join(' '), answer(typed)]).toEqual([read, null])
})
