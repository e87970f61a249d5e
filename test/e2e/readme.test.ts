import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'
import { followPage } from './follow-page.js'

test("the README's path is the rotation of its picture, with four prompts and no passphrase", async () => {
  const output = await followPage('README.md')
  expect(output.match(/^\? .*?(?= \(|$)/gm)).toEqual([
    '? Create them empty?',
    '? Rotate?',
    '? Enter the password of admin',
    '? Fail back?',
  ])
  const picture = readFileSync(projectPath('docs/terminal.svg'), 'utf8').replaceAll(/<.*?>/g, '')
  const [plan = 'no plan'] = /Rotate the password .*, as \S+/s.exec(picture) ?? []
  expect(output.replaceAll(/\s+/g, ' ')).toContain(plan.replaceAll(/\s+/g, ' '))
  expect(plan).toMatch(/^2 eu-west-1 .* stop, then restart$/m)
})
