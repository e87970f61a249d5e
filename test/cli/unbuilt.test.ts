import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()

test('the programs of an unbuilt clone print the command that builds them', async () => {
  const folder = await newFolder()
  cpSync(projectPath('bin'), join(folder, 'bin'), { recursive: true })
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}')
  mkdirSync(join(folder, 'src'))
  const run = (program: string) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [
      join(folder, 'bin', program),
      '--help',
    ])
    return [status, `${stdout}`, `${stderr}`]
  }
  const advice = "lockstep isn't built yet. In its folder, run:\n  npm start\n"
  expect(run('run.js')).toEqual([1, '', advice])
  mkdirSync(join(folder, 'node_modules'))
  expect(run('lockstep-sim.js')).toEqual([1, '', advice])
})
