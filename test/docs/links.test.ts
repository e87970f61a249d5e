import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'
import { FENCED_BLOCK } from './code-blocks.js'

test('every link between pages leads to a file and a heading that exist', () => {
  const pages = ['.', 'deploy/terraform', 'docs', 'fixtures', 'src/simulator', 'test/scenarios']
    .flatMap((folder) => readdirSync(projectPath(folder)).map((name) => projectPath(folder, name)))
    .filter((path) => path.endsWith('.md'))
  const broken = []
  for (const page of pages) {
    for (const [, link = ''] of readProse(page).matchAll(/\]\((?!https?:)([^)]+)\)/g)) {
      const [file, anchor] = link.split('#')
      const target = resolve(dirname(page), file || page)
      const exists = existsSync(target) && (!anchor || readAnchors(target).includes(anchor))
      if (!exists) broken.push(`${page}: ${link}`)
    }
  }
  expect(broken).toEqual([])
})

test('every page that the program or a template names exists', () => {
  const named = readSources().match(/docs\/[\w-]+\.md/g) ?? []
  expect(named).not.toEqual([])
  expect(named.filter((page) => !existsSync(projectPath(page)))).toEqual([])
})

test('every heading that a message quotes is on the page that it names', () => {
  const quotes = [...readSources().matchAll(/"([^"\n]+?)\\?" in (docs\/[\w-]+\.md)/g)]
  expect(quotes).not.toEqual([])
  const broken = quotes.filter(
    ([, heading, page = '']) => !readProse(projectPath(page)).includes(`# ${heading}\n`),
  )
  expect(broken.map(([quote]) => quote)).toEqual([])
})

/** Returns the text of all files that can send a reader to a page. */
function readSources(): string {
  return ['src', 'templates', 'scripts', 'deploy']
    .flatMap((folder) => readdirSync(projectPath(folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(resolve(parentPath, name), 'utf8'))
    .join('\n')
}

function readProse(page: string): string {
  return readFileSync(page, 'utf8').replaceAll(FENCED_BLOCK, '')
}

/** Returns the anchors that GitHub makes of a page's headings. */
function readAnchors(page: string): string[] {
  return [...readProse(page).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )
}
