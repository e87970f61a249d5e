import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { answerCompletion } from '../../../src/cli/completion/answer.js'
import { type Choices, complete } from '../../../src/cli/completion/complete.js'
import { projectPath } from '../../helpers/lockstep.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()

const read = (file: string) => JSON.parse(readFileSync(projectPath(file), 'utf8'))
const choices: Choices = {
  commands: read('oclif.manifest.json').commands,
  topics: read('package.json').oclif.topics,
  values: { ID: () => ['r-2', 'r-1'] },
}
const completed = (line: string) => {
  const { words, pathFrom } = complete(line.split(' '), choices)
  return [words.map(([word]) => word), pathFrom]
}

describe('completion', () => {
  test.each([
    ['rot', ['rotate'], null],
    ['approv', ['approve'], null],
    ['rotate re', ['resume'], null],
    ['help rotate sta', ['start', 'status'], null],
    ['rotate status --rotation ', ['r-2', 'r-1'], null],
    ['rotate start --rollout ', ['one-region-at-a-time', 'all-at-once'], null],
    ['rotate start --rollout=a', ['--rollout=all-at-once'], null],
    ['rotate start --store ', ['file:', 'secretsmanager:', 'command:'], null],
    ['rotate start --store file:', [], 5],
    ['rotate start --store=file:x', [], 13],
    ['rotate start --admin-password eu=e', ['eu=env:'], null],
    ['rotate start --new-password CU:a=g', ['CU:a=generate'], null],
    ['rotate start --approver-key alice=', [], 6],
    ['approve --key ', ['command:'], 0],
    ['approve ', [], 0],
    ['completion z', ['zsh'], null],
    ['rotate start --reason ', [], null],
    ['rotate start --help pa', ['pace'], null],
    ['rotate nonsense ', [], null],
  ])('Tab after "lockstep %s" offers %j', (line, words, pathFrom) =>
    expect(completed(line)).toEqual([words, pathFrom]))

  test('completion offers a typed flag again only if it is repeatable', () => {
    const [words] = completed('rotate start --plan p.json --admin a --')
    expect(words).toContain('--admin')
    expect(words).not.toContain('--plan')
  })
})

test('completion offers the families of the families file', async () => {
  const path = join(await newFolder(), 'lockstep.yaml')
  const families = ['# by quarter', 'payments:', '  source: a', '"cards":', '  user:', '    - CU:a']
  const lines = [
    'version: 1',
    'defaults:',
    '  admin: admin',
    'families:',
    ...families.map((line) => `  ${line}`),
  ]
  await writeFile(path, lines.join('\n'))
  const files: Readonly<Record<string, object>> = {
    'oclif.manifest.json': { commands: { 'rotate:start': { args: { family: {} }, flags: {} } } },
    'package.json': { oclif: { topics: {} } },
  }
  const before = process.env['LOCKSTEP_FILE']
  process.env['LOCKSTEP_FILE'] = path
  try {
    expect(answerCompletion(['rotate', 'start', ''], (file) => JSON.stringify(files[file]))).toBe(
      '-\npayments\t\ncards\t',
    )
  } finally {
    if (before === undefined) delete process.env['LOCKSTEP_FILE']
    else process.env['LOCKSTEP_FILE'] = before
  }
})
