import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { parse as parseScript, type Token } from 'acorn'
import { parse as parseYaml } from 'yaml'
import { type Ended, startBin } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'

const newFolder = tempFolders()
const RANGES: string[] = JSON.parse(read('package.json')).engines.node.split(' || ')
/** The first version of each range, such as `20.19.0`. */
const FIRST_VERSIONS = RANGES.map((range) => range.replace(/^\D+/, ''))

describe.each([
  ['bin/run.js', 'dist/src/cli/main.js', 'main'],
  ['bin/lockstep-sim.js', 'dist/src/simulator/cli/main.js', 'runSimulatorCli'],
])('%s', (program, built, entry) => {
  test.each([
    '18.20.5',
    '20.18.3',
    '21.7.3',
    '22.12.0',
    '23.11.1',
  ])('tells Node %s in one sentence what it needs, before it loads anything else', async (version) => {
    const ended = await runAs(version, 'this is no JavaScript')
    expect(ended).toMatchObject({ exitCode: 3, stdout: '' })
    expect(ended.stderr).toMatch(new RegExp(`^lockstep needs Node .*20\\.19.* ${version}\\.\\n$`))
  })

  test.each([...FIRST_VERSIONS, '20.100.0', '100.0.0'])('starts on Node %s', async (version) => {
    const ended = await runAs(version, `export function ${entry}() { process.exit(42) }`)
    expect(ended).toMatchObject({ exitCode: 42, stderr: '' })
  })

  test('fails if the program waits for something that can never happen', async () => {
    const source = `export function ${entry}() { return new Promise(() => {}) }`
    expect(await runAs(process.versions.node, source)).toMatchObject({ exitCode: 1 })
  })

  /** Runs a copy of bin/ on a Node that claims this version, with `source` as the built program. */
  async function runAs(version: string, source: string): Promise<Ended> {
    const cwd = await newFolder()
    for (const path of ['bin', 'package.json']) {
      cpSync(projectPath(path), join(cwd, path), { recursive: true })
    }
    mkdirSync(dirname(join(cwd, built)), { recursive: true })
    writeFileSync(join(cwd, built), source)
    const claim = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`
    writeFileSync(join(cwd, 'claim.cjs'), claim)
    return startBin(process.execPath, ['--require', './claim.cjs', program], { cwd }).ended
  }
})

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
