import { readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import { type CommandPage, commandPage, type Described } from '../../../src/cli/help/command-page.js'
import { projectPath } from '../../helpers/lockstep.js'
import { run } from '../../helpers/run-command.js'

const { commands } = JSON.parse(readFileSync(projectPath('oclif.manifest.json'), 'utf8')) as {
  readonly commands: Readonly<Record<string, Described>>
}
const pages = Object.values(commands).map((command): [string, Described, CommandPage] => [
  command.id.replaceAll(':', ' '),
  command,
  commandPage(command),
])

describe('the page of a command', () => {
  test.each(pages)('%s names no flag that it lacks', (_, { flags }, { usage, examples }) => {
    const named = [...[...usage, ...examples].join(' ').matchAll(/(?<= )--([a-z-]+)/g)].map(([, name = '']) => name)
    expect(named.filter((name) => !(name in flags))).toEqual([])
  })

  test('of the program itself breaks no word and fits as well', async () => {
    const { stdout } = await run(['--help'])
    expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([])
    expect(stdout).toMatch(/^ {2}cloudhsm-lockstep\//m)
  })

  test.each(pages)('%s --help says all of it, and fits a terminal of 80 columns', async (command, _, page) => {
    const { stdout, exitCode } = await run([...command.split(' '), '--help'])
    expect(exitCode).toBe(0)
    const isOneWord = (line: string) => /^ *\S+(?: \\)?$/.test(line)
    const lines = stdout.split('\n').filter((line) => line.length > 80 && !isOneWord(line))
    expect(lines).toEqual([])
    const said = stdout.replace(/\s+/g, ' ')
    const terms = [...page.sections.flatMap(([, rows]) => rows), ...page.exitCodes].map((row) => row.join(' '))
    expect([...page.about, ...terms].filter((text) => !said.includes(text.replace(/\s+/g, ' ')))).toEqual([])
  })
})
