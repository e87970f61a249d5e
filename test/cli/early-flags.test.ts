import { expect, test } from '@jest/globals'
import { Config } from '@oclif/core'
import { moveEarlyFlags } from '../../src/cli/early-flags.js'
import { projectPath } from '../harness/project.js'

const config = await Config.load({ root: projectPath(), userPlugins: false })

function moved(line: string): string {
  return moveEarlyFlags(line.split(' '), config).join(' ')
}

test.each([
  ['--profile prod status', 'status --profile prod'],
  ['--file=a=b --json check payments', 'check --file=a=b --json payments'],
  ['--verbose rotate --role-name r start -y', 'rotate start --verbose --role-name r -y'],
  ['--transcript t users:list', 'users:list --transcript t'],
  ['--file a --profile b init x', 'init --file a --profile b x'],
  ['--profile rotate status', 'status --profile rotate'],
])('the early flags of "%s" move behind the name', (line, expected) => {
  expect(moved(line)).toBe(expected)
})

test.each([
  ['--file a --profile p status --file b', 'status --profile p --file b'],
  ['--profile a users --profile b list --profile=c', 'users list --profile=c'],
])('in "%s", the later value replaces the earlier ones', (line, expected) => {
  expect(moved(line)).toBe(expected)
})

test.each([
  ['--file a --profile p clusters list', 'clusters list --profile p'],
  ['--file a --profile p approve requests', 'approve requests'],
  ['clusters list --file a', 'clusters list --file a'],
  ['--role-name r clusters list', 'clusters list --role-name r'],
  ['--file a selftest', 'selftest --file a'],
])('only what steps need is ignored, so "%s" becomes "%s"', (line, expected) => {
  expect(moved(line)).toBe(expected)
})

test.each([
  'rotate --yes rollback',
  '--region us-east-1 status',
  'rotate start payments --file a',
  'rotate',
])('"%s" stays as it is', (line) => {
  expect(moved(line)).toBe(line)
})

test.each([
  '--profile a --profile b init x',
  '--profile=a users --profile b set-password',
])('"%s" is refused, since it would search both accounts', (line) => {
  expect(() => moved(line)).toThrow('--profile comes twice')
})

test('after the command, --profile may be repeated, also under an alias', () => {
  expect(moved('--profile a init x --profile b --profile c')).toBe('init x --profile b --profile c')
})

test.each([
  '--profile status',
  'rotate --profile start',
  '--json',
  '--file',
])('"%s" lacks a command', (line) => {
  expect(() => moved(line)).toThrow('missing command')
})
