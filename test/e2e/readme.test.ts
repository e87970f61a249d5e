import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { blocksIn } from '../docs/code-blocks.js'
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
  const [plan = 'no plan'] = /Rotate the password .*\(simulator\)/s.exec(picture) ?? []
  expect(output.replaceAll(/\s+/g, ' ')).toContain(plan.replaceAll(/\s+/g, ' '))
  expect(plan).toMatch(/^2 eu-west-1 .* stop, then restart$/m)
})

test("the demo has the commands of the README's tour, in their order", () => {
  const tour = blocksIn(readFileSync(projectPath('README.md'), 'utf8'), 'sh').join('')
  const demo = readFileSync(projectPath('scripts/demo.sh'), 'utf8')
  expect(tour).toContain('lockstep clusters list')
  expect(demo.match(/(?<=^run ')lockstep.*?(?= --yes|')/gm)).toEqual(tour.match(/^lockstep.*/gm))
})
