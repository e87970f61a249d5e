import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { expect, test } from '@jest/globals'
import { startBin } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'
import { BLOCK, followPage } from './reader.js'

const newFolder = tempFolders()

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

test("the README's picture shows what a rotation prints now, or needs `npm run picture`", async () => {
  const fresh = resolve(await newFolder(), 'terminal.svg')
  const { ended } = startBin(process.execPath, ['scripts/picture.mjs', fresh], {
    cwd: projectPath(),
  })
  expect(await ended).toMatchObject({ exitCode: 0 })
  expect(readPicture(projectPath('docs/terminal.svg'))).toBe(readPicture(fresh))
})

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
  const named = ['src', 'templates', 'scripts', 'deploy']
    .flatMap((folder) => readdirSync(projectPath(folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .flatMap(
      ({ parentPath, name }) =>
        readFileSync(resolve(parentPath, name), 'utf8').match(/docs\/[\w-]+\.md/g) ?? [],
    )
  expect(named).not.toEqual([])
  expect(named.filter((page) => !existsSync(projectPath(page)))).toEqual([])
})

/** Returns a picture's words and colors, without the dates and durations that differ between runs. */
function readPicture(path: string): string {
  return readFileSync(path, 'utf8').replaceAll(/ x="[\d.]+"|\d{4}-\d\d-\d\d|\b\d+s\b/g, '')
}

function readProse(page: string): string {
  return readFileSync(page, 'utf8').replaceAll(BLOCK, '')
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
