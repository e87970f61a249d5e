import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from './helpers/lockstep.js'

const read = (path: string): string => readFileSync(projectPath(path), 'utf8')

const filesBelow = (folder: string, name: RegExp): string[] =>
  readdirSync(projectPath(folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => name.test(file))
    .map((file) => join(folder, file))

const PAGES = [
  ...readdirSync(projectPath()).filter((file) => file.endsWith('.md')),
  ...['docs', 'deploy', 'src', 'test'].flatMap((folder) => filesBelow(folder, /\.md$/)),
]

/** Returns the anchors that GitHub gives a page's headings. */
const anchorsOf = (page: string): string[] =>
  [...read(page).matchAll(/^#+ (.*)/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )

const exists = (path: string, anchor?: string): boolean =>
  existsSync(projectPath(path)) && (anchor === undefined || anchorsOf(path).includes(anchor))

test('every link between pages has a target', () => {
  const broken = PAGES.flatMap((page) =>
    [...read(page).matchAll(/\]\(([^)#:]*)(?:#([^)]*))?\)/g)]
      .filter(([, path, anchor]) => !exists(path ? join(dirname(page), path) : page, anchor))
      .map(([link]) => `${page}: ${link}`),
  )
  expect(broken).toEqual([])
})

test('every page that the program or a template names exists', () => {
  const broken = [...filesBelow('src', /\.ts$/), ...filesBelow('deploy', /\.yaml$/)].flatMap(
    (file) =>
      [...read(file).matchAll(/(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)]
        .filter(([, path = '', anchor]) => !exists(path, anchor))
        .map(([link]) => `${file}: ${link}`),
  )
  expect(broken).toEqual([])
})

test('every command on a page has only flags that it takes', () => {
  const { commands } = JSON.parse(read('oclif.manifest.json'))
  const wrong: string[] = []
  for (const page of PAGES.filter((path) => path !== 'CONTRIBUTING.md')) {
    for (const [line, first, second] of read(page).matchAll(
      /lockstep ([a-z]+) ([\w-]+)[^`|#&;\n]*/g,
    )) {
      const command = commands[`${first}:${second}`] ?? commands[`${first}`]
      if (command === undefined) continue
      const known = ['help', ...Object.keys(command.flags)].flatMap((name) => [name, `no-${name}`])
      const flags = line.match(/(?<= --)[\w-]+/g) ?? []
      if (!flags.every((flag) => known.includes(flag))) wrong.push(`${page}: ${line}`)
    }
  }
  expect(wrong).toEqual([])
})
