import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { FIRST_VERSIONS } from '../conventions/engines.js'
import { type ProgramExit, spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'

const newFolder = tempFolders()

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
  async function runAs(version: string, source: string): Promise<ProgramExit> {
    const cwd = await newFolder()
    for (const path of ['bin', 'package.json']) {
      cpSync(projectPath(path), join(cwd, path), { recursive: true })
    }
    mkdirSync(dirname(join(cwd, built)), { recursive: true })
    writeFileSync(join(cwd, built), source)
    const claim = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`
    writeFileSync(join(cwd, 'claim.cjs'), claim)
    return spawnProgram(process.execPath, ['--require', './claim.cjs', program], { cwd }).ended
  }
})
