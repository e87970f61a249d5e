import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'

/** Matches an exported declaration, with the doc comment before it if there is one. */
const EXPORT =
  /^(?:\/\*\*((?:(?!\*\/).)*)\*\/\n)?export (?:default |abstract |async )*(function|class|interface|type|const)\*? (\w+)/gms

const EXPORTS = ['src', 'test'].flatMap((folder) =>
  readdirSync(projectPath(folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .flatMap((name) => readExports(`${folder}/${name}`)),
)

test('no two exported types or functions have the same name', () => {
  const names = EXPORTS.filter(({ keyword }) => keyword !== 'const').map(({ name }) => name)
  expect(names).toContain('converge')
  expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([])
})

test('every export has a doc comment that begins with a description, and not with a tag', () => {
  const undocumented = EXPORTS.filter(({ comment }) => /^[\s*]*(@|$)/.test(comment))
  expect(undocumented.map(({ file, name }) => `${name} in ${file}`)).toEqual([])
})

/** Reads a file's exports. Of a function's overloads, only the first counts. */
function readExports(file: string) {
  const matches = [...readFileSync(projectPath(file), 'utf8').matchAll(EXPORT)]
  return matches
    .map(([, comment = '', keyword, name]) => ({ file, name, keyword, comment }))
    .filter(({ name }, index, all) => name !== all[index - 1]?.name)
}
