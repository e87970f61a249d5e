import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'

const root = new URL('../../', import.meta.url)
const read = (path: string) => readFileSync(new URL(path, root), 'utf8')
const bundled: string[] = JSON.parse(read('dist/bundled.json'))

test('the dependencies in package.json are exactly the packages that src imports', () => {
  const imported = readdirSync(new URL('src', root), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) => read(`src/${file}`).match(/(?<=(?: from |import\()')(?:@[\w-]+\/)?[\w-]+(?=['/])/g) ?? [])
  expect(new Set(imported)).toEqual(new Set(Object.keys(JSON.parse(read('package.json')).dependencies)))
})

test('the bundle has no package that a scanner would skip as a development dependency', () => {
  const { packages } = JSON.parse(read('package-lock.json'))
  expect(bundled.filter((folder) => packages[folder].dev)).toEqual([])
})

test('the bundle has one copy of the AWS SDK and of the prompt library', () => {
  const names = bundled.flatMap((folder) => /(@aws-sdk\/[^/]+|@smithy\/[^/]+|@inquirer\/core)$/.exec(folder)?.[0] ?? [])
  expect(names).toEqual([...new Set(names)])
})
