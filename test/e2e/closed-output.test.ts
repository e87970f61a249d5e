import { spawn } from 'node:child_process'
import { describe, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { endOf, openSite } from '../helpers/site.js'
import { lockstepOnTerminal } from '../helpers/terminal.js'
import type { Workplace } from '../helpers/workplace.js'

/** `rotate start` without `--yes`. */
const startArguments = ({ clusterFlags, resumeFlags }: Workplace): readonly string[] => [
  ...[
    'rotate',
    'start',
    ...clusterFlags,
    '--user=CU:app_crypto',
    '--new-password=env:NEW',
    ...resumeFlags,
  ],
  '--current-password=env:OLD',
]

/** The same with `--yes`, as a shell line that ends with `suffix`. */
const startIn = (site: Workplace, suffix: string): string =>
  [process.execPath, projectPath('bin/run.js'), ...startArguments(site), '--yes', suffix].join(' ')

const environmentOf = ({ env }: Workplace): Record<string, string> => ({
  PATH: process.env['PATH'] ?? '',
  ...env,
})

/**
 * Runs lines of bash in a process group of their own.
 * @returns what was printed
 */
const bash = (lines: string, env: Readonly<Record<string, string>>): Promise<string> =>
  new Promise((resolve) => {
    const child = spawn('bash', ['-c', lines], {
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
      detached: true,
    })
    let output = ''
    child.stdout.setEncoding('utf8').on('data', (piece: string) => {
      output += piece
    })
    child.on('close', () => resolve(output.trim()))
  })

describe('unwritable output', () => {
  test("a closed pipe and a full disk don't stop a rotation", async () => {
    await using site = await openSite()
    const line = startIn(site, '2>/dev/full | true; echo $PIPESTATUS')
    expect(await bash(line, environmentOf(site))).toBe('0')
    expect(await site.passwords()).toBe('new new')
  })

  test('a command that only prints exits with 0 on a closed pipe, and with 1 on a full disk', async () => {
    const lockstep = `${process.execPath} ${projectPath('bin/run.js')}`
    const simulator = `${process.execPath} ${projectPath('bin/lockstep-sim.js')}`
    const ended = 'echo $PIPESTATUS'
    const output = await bash(
      [
        'exec 2>&1',
        ...[
          `${lockstep} rotate start --help`,
          `${lockstep} rotate list --json`,
          `${simulator} --help`,
        ].map((command) => `${command} | true; ${ended}`),
        ...[`${lockstep} --version`, `${lockstep} rotate list`, `${simulator} --help`].map(
          (command) => `${command} > /dev/full; ${ended}`,
        ),
      ].join('\n'),
      { PATH: process.env['PATH'] ?? '', LOCKSTEP_STATE_DIR: '/nowhere' },
    )
    const failed = ['Code: OUTPUT_UNWRITABLE', '1']
    expect(output.split('\n').filter((line) => !line.startsWith('Error: '))).toEqual([
      '0',
      '0',
      '0',
      ...failed,
      ...failed,
      ...failed,
    ])
  })
})

test('Ctrl-C at the question exits with 130, and a terminal that closes later pauses the rotation', async () => {
  await using site = await openSite()
  const args = startArguments(site)
  const asked = await lockstepOnTerminal(args, { env: site.env, cwd: site.folder }, [
    [/\(y\/N\)/, '\u0003'],
  ])
  expect(asked.exitCode).toBe(130)
  expect(asked.screen).toContain('INTERRUPTED')
  expect(await site.kept()).toEqual({ rotations: [], store: false, locks: [] })
  // The hook ends when the terminal is closed.
  const hook =
    '--before-change=trap "" HUP; echo HOLDING-$LOCKSTEP_HOOK; while [ -t 1 ]; do sleep 0.05; done'
  const closed = await lockstepOnTerminal(
    [...args, '--yes', hook],
    { env: site.env, cwd: site.folder },
    [[/HOLDING-before-change/, null]],
  )
  expect(closed.exitCode).toBe(4)
  expect(endOf(await site.status())).toBe('4 paused INTERRUPTED')
  expect((await site.kept()).locks).toEqual([])
})

test('Ctrl-C for a whole pipeline ends its reader, reaches no utility, and pauses the rotation', async () => {
  await using site = await openSite()
  // bash survives, as an interactive one does.
  const interrupt = '"--before-change=trap \'\' INT; kill -INT -$$"'
  const line = `trap : INT; ${startIn(site, `${interrupt} 2>&1 | tee; echo $PIPESTATUS`)}`
  const output = await bash(line, environmentOf(site))
  expect(output.split('\n').at(-1)).toBe('4')
  expect(endOf(await site.status())).toBe('4 paused INTERRUPTED')
})
