import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { blockOf } from '../../docs/code-blocks.js'
import { testWith } from '../../harness/installed.js'
import { spawnProgram } from '../../harness/lockstep.js'
import { projectPath } from '../../harness/project.js'
import { tempFolders } from '../../harness/temp-folder.js'

const newFolder = tempFolders()

testWith('shellcheck', 'shellcheck accepts the scripts', async () => {
  const scripts = [
    'entrypoint.sh',
    'cloudhsm-cli.sh',
    'push-image.sh',
    'run-job.sh',
    'upgrade-chart.sh',
    '../.ci/check-image',
  ]
  const { ended } = spawnProgram('shellcheck', scripts, { cwd: projectPath('deploy') })
  expect(await ended).toMatchObject({ exitCode: 0, stdout: '' })
})

testWith('systemd-analyze', "systemd accepts the jobs' units, and that of the recipe", async () => {
  const recipe = join(await newFolder(), 'signer.service')
  await writeFile(recipe, blockOf('systemd with a file', 'ini'))
  const folder = projectPath('deploy/systemd')
  const units = (await readdir(folder))
    .filter((name) => name.startsWith('lockstep-'))
    .map((name) => join(folder, name))
  // A misspelled key is only printed, and doesn't change the exit code.
  const { ended } = spawnProgram('systemd-analyze', [
    'verify',
    '--man=no',
    '--recursive-errors=no',
    recipe,
    ...units,
  ])
  expect(await ended).toEqual({ exitCode: 0, stdout: '', stderr: '' })
})
