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

testNeeding('cfn-lint')('cfn-lint accepts both templates, but not a misspelled key', async () => {
  const files = {
    'scheduler.yaml': deployFile('scheduler.yaml'),
    'member-role.yaml': deployFile('member-role.yaml'),
    'wrong.yaml': withMistake(deployFile('scheduler.yaml'), 'StopTimeout', 'StopTimeOut'),
  }
  const output = await outputOf(
    'cfn-lint',
    ['--format=parseable', '--', ...Object.keys(files)],
    files,
  )
  expect(output.trim().split('\n')).toEqual([expect.stringMatching(/^wrong\.yaml:.*StopTimeOut/)])
})

testNeeding('validators')(
  'asl-validator accepts the state machine, but not a missing state',
  async () => {
    const { checkStateMachine } = await validators()
    const check = (text: string) => checkStateMachine(stackOf(text).StateMachine.Definition)
    const template = deployFile('scheduler.yaml')
    expect(check(template)).toEqual([])
    expect(check(withMistake(template, 'Next: Paused', 'Next: Pause'))).toContainEqual(
      expect.stringMatching(/Pause\b/),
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
  'systemd accepts the service and its timer, but not a misspelled key',
  async () => {
    const [service, timer] = [deployFile('lockstep@.service'), deployFile('lockstep@.timer')]
    const verify = (text: string) =>
      outputOf(
        'systemd-analyze',
        ['verify', '--recursive-errors=no', './lockstep@.service', './lockstep@.timer'],
        {
          'lockstep@.service': text,
          'lockstep@.timer': timer,
        },
      )
    expect(await verify(service)).toBe('')
    expect(await verify(withMistake(service, 'KillMode', 'Killmode'))).toMatch(
      /Unknown key.*Killmode/,
    )
  },
)

testNeeding('systemd-analyze')('the timer elapses once a day', async () => {
  const args = ['calendar', '--iterations=2', '--base-time=2030-01-01 12:00 UTC']
  const output = await outputOf(
    'systemd-analyze',
    [...args, ...valuesOf(deployFile('lockstep@.timer'), 'OnCalendar=')],
    {},
  )
  expect(output.match(/2030-\S+ \S+ UTC/g)).toEqual([
    '2030-01-02 03:00:00 UTC',
    '2030-01-03 03:00:00 UTC',
  ])
})
