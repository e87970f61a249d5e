import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'

const EXPORTED = /(?<=^export (?:abstract |async )?(?:function\*?|class|interface|type) )\w+/gm

test('no two exported types or functions have the same name', () => {
  const files = ['src', 'test'].flatMap((folder) =>
    readdirSync(projectPath(folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => projectPath(folder, name)),
  )
  // A function with overloads has its name several times in one file.
  const names = files.flatMap((file) => [...new Set(readFileSync(file, 'utf8').match(EXPORTED))])
  expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([])
})
