import { expect, test } from '@jest/globals'
import { unknownCommand } from '../../src/cli/unknown-command.js'

const IDS = ['report', 'rotate:start', 'rotate:status', 'users:list']

test.each([
  [
    ['rotate', 'sttaus'],
    ['did you mean lockstep rotate status?', 'lockstep --help'],
  ],
  [
    ['user', 'list', 'payments'],
    ['did you mean lockstep users list?', 'lockstep --help'],
  ],
  [['frobnicate'], ['lockstep --help']],
  [[], ['lockstep --help']],
])('%j is answered with the command that is near', (words, next) => {
  const { message, exitCode, ...told } = unknownCommand(words, IDS)
  expect([message, exitCode, told.next]).toEqual([`there is no command "${words.join(' ')}"`, 2, next])
})
