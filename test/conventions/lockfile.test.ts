import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'

test('the lockfile has a checksum for every package', () => {
  const { packages } = JSON.parse(readFileSync(projectPath('package-lock.json'), 'utf8'))
  const paths = Object.keys(packages).filter((path) => path !== '')
  expect(paths.filter((path) => !packages[path].integrity?.startsWith('sha512-'))).toEqual([])
})
