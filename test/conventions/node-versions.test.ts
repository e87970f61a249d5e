import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { parse as parseScript, type Token } from 'acorn'
import { parse as parseYaml } from 'yaml'
import { projectPath } from '../harness/project.js'
import { FIRST_VERSIONS, RANGES } from './engines.js'

test('the files in bin/ use only syntax that Node 12 knows', () => {
  const scripts = readdirSync(projectPath('bin')).filter((name) => name.endsWith('.js'))
  expect(scripts).toContain('check-node.js')
  for (const name of scripts) {
    const tokens: Token[] = []
    const options = { sourceType: 'module', allowHashBang: true, onToken: tokens } as const
    parseScript(read(`bin/${name}`), { ecmaVersion: 2020, ...options })
    // These two are the syntax of ES2020 that Node 12 lacks.
    expect(tokens.filter(({ type }) => ['?.', '??'].includes(type.label))).toEqual([])
  }
})

test('CI runs on the oldest Node, on each range in "engines", and on the newest Node', () => {
  const { node } = parseYaml(read('.github/workflows/ci.yml')).jobs.check.strategy.matrix
  expect(RANGES.at(-1)).toMatch(/^>=/)
  // "24" stands for the newest release of 24.
  expect(node).toEqual([...FIRST_VERSIONS.map(shorten), 'latest'])
})

test.each(['README.md', 'docs/host.md'])('%s names the versions in "engines"', (page) => {
  const sentence = /Node \d.*newer/.exec(read(page))?.[0]
  for (const version of FIRST_VERSIONS) expect(sentence).toContain(version.replace(/(\.0)+$/, ''))
})

function shorten(version: string): string {
  return version.replace(/\.0\.0$/, '')
}

function read(path: string): string {
  return readFileSync(projectPath(path), 'utf8')
}
