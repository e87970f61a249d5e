// ShellCheck finds the variables that a hook leaves unquoted, through which others could add
// arguments.
import { expect } from '@jest/globals'
import { testWith } from '../harness/installed.js'
import { spawnProgram } from '../harness/lockstep.js'
import { printedHooks } from './code-blocks.js'

const FLAGS = [
  '--shell=bash',
  // By default, it lets a variable pass unquoted if it believes that to be a number.
  '--enable=quote-safe-variables',
  // A `command:` is in single quotes on purpose, since its own shell expands the variables.
  '--exclude=SC2016',
]

testWith('shellcheck', 'shellcheck accepts every hook, and every command: in one', async () => {
  for (const { file, code } of printedHooks()) {
    // In double quotes, a variable's value would become part of the command's code.
    expect(code).not.toContain('"command:')
    const commands = code.match(/(?<='command:)[^']*/g) ?? []
    // A command inherits what its hook has exported.
    const exports = code.match(/^export \w+=.*\n/gm)?.join('') ?? ''
    for (const stdin of [code, ...commands.map((command) => exports + command)]) {
      const ended = await spawnProgram('shellcheck', [...FLAGS, '-'], { stdin }).ended
      expect({ file, ...ended }).toEqual({ file, exitCode: 0, stdout: '', stderr: '' })
    }
  }
})
