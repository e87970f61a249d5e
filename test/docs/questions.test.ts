import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { Config } from '@oclif/core'
import { projectPath } from '../harness/project.js'

const config = await Config.load({ root: projectPath(), userPlugins: false })
const readme = readFileSync(projectPath('docs/README.md'), 'utf8')

test.each([
  'doctor',
  'status',
  'check',
  'users verify',
  'selftest',
])("the help's summary of %s has the question that the index's table gives it", async (name) => {
  const row = readme.split('\n').find((line) => line.includes(`| [\`${name}\`]`))
  const question = row?.split('|')[1]?.trim()
  const { summary } = await config.findCommand(name.replace(' ', ':'), { must: true }).load()
  expect(question).toBeTruthy()
  expect(summary).toContain(question)
})
