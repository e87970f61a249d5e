import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { tempFolders } from '../helpers/temp-folder.js'
import {
  deployFile,
  documentsIn,
  stackOf,
  testNeeding,
  validators,
  valuesOf,
  withMistake,
} from './files.js'

// Each validator also gets a file with a mistake, because several of them exit with 0 whatever they
// find.

const newFolder = tempFolders()

/** Runs a program on these files, and returns all that it prints. */
const outputOf = async (
  program: string,
  args: string[],
  files: Record<string, string>,
): Promise<string> => {
  const cwd = await newFolder()
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text)
  const { stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' })
  return stdout + stderr
}

testNeeding('cfn-lint')('cfn-lint accepts the templates, but not a misspelled key', async () => {
  const files = {
    'scheduler.yaml': deployFile('scheduler.yaml'),
    'member-role.yaml': deployFile('member-role.yaml'),
    'hsm-access.yaml': deployFile('hsm-access.yaml'),
    'wrong.yaml': withMistake(
      deployFile('hsm-access.yaml'),
      'Description: !Ref',
      'Descripton: !Ref',
    ),
  }
  const output = await outputOf(
    'cfn-lint',
    ['--format=parseable', '--', ...Object.keys(files)],
    files,
  )
  expect(output.trim().split('\n')).toEqual([expect.stringMatching(/^wrong\.yaml:.*Descripton/)])
})

testNeeding('validators')(
  'asl-validator accepts the state machines, but not a missing state',
  async () => {
    const { checkStateMachine } = await validators()
    const check = (text: string) => {
      const { RotateMachine, CheckMachine } = stackOf(text)
      return [RotateMachine, CheckMachine].flatMap(({ Definition }) =>
        checkStateMachine(Definition),
      )
    }
    const template = deployFile('scheduler.yaml')
    expect(check(template)).toEqual([])
    expect(check(withMistake(template, 'Next: Hung', 'Next: Hang'))).toContainEqual(
      expect.stringMatching(/Hang\b/),
    )
  },
)

testNeeding('validators')(
  "Kubernetes' schema accepts the manifests, but not a wrong key or value",
  async () => {
    const { checkManifest } = await validators()
    const check = async (text: string) =>
      (await Promise.all(documentsIn(text).map(checkManifest))).flat()
    const manifests = deployFile('cronjob.yaml')
    expect(await check(manifests)).toEqual([])
    expect(
      await check(withMistake(manifests, 'readOnlyRootFilesystem', 'readonlyRootFilesystem')),
    ).toEqual([expect.stringMatching(/^unknown key .*readonlyRootFilesystem$/)])
    expect(await check(withMistake(manifests, 'Forbid', 'Never'))).toEqual([
      expect.stringMatching(/concurrencyPolicy/),
    ])
  },
)

testNeeding('validators')(
  'dockerfile-utils accepts the Dockerfile, but not an unknown flag',
  async () => {
    const { checkDockerfile } = await validators()
    const dockerfile = deployFile('Dockerfile')
    expect(checkDockerfile(dockerfile)).toEqual([])
    expect(checkDockerfile(withMistake(dockerfile, '--from=', '--form='))).toEqual([
      expect.stringMatching(/form/),
    ])
  },
)

testNeeding('systemd-analyze')(
  'systemd accepts the services and their timers, but not a misspelled key',
  async () => {
    const names = ['rotate.service', 'rotate.timer', 'check.service', 'check.timer']
    const units = {
      ...Object.fromEntries(
        names.map((name) => [`lockstep-${name}`, deployFile(`lockstep-${name}`)]),
      ),
      'wrong.service': withMistake(deployFile('lockstep-check.service'), 'KillMode', 'Killmode'),
    }
    const paths = Object.keys(units).map((name) => `./${name}`)
    const args = ['verify', '--recursive-errors=no', ...paths]
    const output = await outputOf('systemd-analyze', args, units)
    expect(output.trim().split('\n')).toEqual([
      expect.stringMatching(/wrong\.service.*Unknown key.*Killmode/),
    ])
  },
)

testNeeding('systemd-analyze').each([
  ['lockstep-rotate.timer', ['2030-01-02 03:00:00 UTC', '2030-01-03 03:00:00 UTC']],
  ['lockstep-check.timer', ['2030-01-01 12:20:00 UTC', '2030-01-01 12:50:00 UTC']],
])('%s elapses at %j', async (timer, times) => {
  const args = ['calendar', '--iterations=2', '--base-time=2030-01-01 12:00 UTC']
  const output = await outputOf(
    'systemd-analyze',
    [...args, ...valuesOf(deployFile(timer), 'OnCalendar=')],
    {},
  )
  expect(output.match(/2030-\S+ \S+ UTC/g)).toEqual(times)
})
