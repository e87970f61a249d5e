import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { projectPath } from './helpers/lockstep.js'

// An update of one package can bring a second copy, whose classes and state are its own.
test('the bundle has one copy of the AWS SDK and of the prompt library', () => {
  const folders: string[] = JSON.parse(readFileSync(projectPath('dist/bundled.json'), 'utf8'))
  const names = folders
    .map((folder) => folder.replace(/.*node_modules\//, ''))
    .filter((name) => /^(@aws-sdk\/|@smithy\/|@inquirer\/core$)/.test(name))
  expect(names).toEqual([...new Set(names)])
})
