import { execFileSync } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from './helpers/lockstep.js'
import { tempFolders } from './helpers/temp-folder.js'

const newFolder = tempFolders()
const read = (path: string) => readFileSync(projectPath(path), 'utf8')
const bundled: string[] = JSON.parse(read('dist/bundled.json'))

test('the dependencies in package.json are the packages that src imports, and the bundler', () => {
  const imported = readdirSync(projectPath('src'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .flatMap(
      (file) =>
        read(`src/${file}`).match(/(?<=(?: from |import\()')(?:@[\w-]+\/)?[\w-]+(?=['/])/g) ?? [],
    )
  expect(new Set([...imported, 'esbuild'])).toEqual(
    new Set(Object.keys(JSON.parse(read('package.json')).dependencies)),
  )
})

test('the bundle has no package that a scanner would skip as a development dependency', () => {
  const { packages } = JSON.parse(read('package-lock.json'))
  expect(bundled.filter((folder) => packages[folder].dev)).toEqual([])
})

test('the bundle has one copy of the AWS SDK and of the prompt library', () => {
  const names = bundled.flatMap(
    (folder) => /(@aws-sdk\/[^/]+|@smithy\/[^/]+|@inquirer\/core)$/.exec(folder)?.[0] ?? [],
  )
  expect(names).toEqual([...new Set(names)])
})

test('the build writes the same manifest as oclif manifest', async () => {
  const folder = await newFolder()
  cpSync(projectPath('package.json'), join(folder, 'package.json'))
  cpSync(projectPath('dist/app'), join(folder, 'dist/app'), { recursive: true })
  symlinkSync(projectPath('node_modules'), join(folder, 'node_modules'))
  const oclif = [
    '--require',
    projectPath('bin/built.js'),
    projectPath('node_modules/oclif/bin/run.js'),
  ]
  const env = { HOME: folder, OCLIF_SKIP_NEW_VERSION_CHECK: 'true' }
  execFileSync(process.execPath, [...oclif, 'manifest'], { cwd: folder, env })
  const { commands } = JSON.parse(readFileSync(join(folder, 'oclif.manifest.json'), 'utf8'))
  expect(JSON.parse(read('oclif.manifest.json')).commands).toEqual(commands)
})
