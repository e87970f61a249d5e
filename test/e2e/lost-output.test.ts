import { spawn } from 'node:child_process'
import { describe, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { lockstepOnTerminal } from '../helpers/lockstep-on-terminal.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD, type Workplace } from '../helpers/workplace.js'

const fleet = sharedFleet({ gone: testFamily('gone'), closed: testFamily('closed'), group: testFamily('group') })

/** `rotate start` but for the answer to its question. */
const startArguments = ({ clusterFlags, againFlags }: Workplace): readonly string[] => [
  ...['rotate', 'start', ...clusterFlags, '--user=CU:app_crypto', '--new-password=env:NEW', ...againFlags],
  '--current-password=env:OLD',
]

/** The same in a line of a shell, with what stands behind it. */
const startIn = (place: Workplace, behind: string): string =>
  [process.execPath, projectPath('bin/run.js'), ...startArguments(place), '--yes', behind].join(' ')

const environmentOf = ({ env }: Workplace): Record<string, string> => ({ PATH: process.env['PATH'] ?? '', ...env })

/**
 * Runs lines of bash in a process group of their own.
 * @returns what was printed
 */
const bash = (lines: string, env: Readonly<Record<string, string>>): Promise<string> =>
  new Promise((resolve) => {
    const child = spawn('bash', ['-c', lines], { env, stdio: ['ignore', 'pipe', 'inherit'], detached: true })
    let said = ''
    child.stdout.setEncoding('utf8').on('data', (piece: string) => {
      said += piece
    })
    child.on('close', () => resolve(said.trim()))
  })

describe('output that cannot be written', () => {
  test('ends no rotation: neither a reader that has gone nor a full disk', async () => {
    const place = await fleet.at('gone')
    const line = startIn(place, '2>/dev/full | true; echo $PIPESTATUS')
    expect(await bash(line, environmentOf(place))).toBe('0')
    expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
  })

  test('is a quiet end where nobody reads, and no success where an answer was all that was asked for', async () => {
    const lockstep = `${process.execPath} ${projectPath('bin/run.js')}`
    const simulator = `${process.execPath} ${projectPath('bin/lockstep-sim.js')}`
    const ended = 'echo $PIPESTATUS'
    const said = await bash(
      [
        'exec 2>&1',
        ...[`${lockstep} rotate start --help`, `${lockstep} rotate list --json`, `${simulator} --help`].map(
          (command) => `${command} | true; ${ended}`,
        ),
        ...[`${lockstep} --version`, `${lockstep} rotate list`, `${simulator} --help`].map(
          (command) => `${command} > /dev/full; ${ended}`,
        ),
      ].join('\n'),
      { PATH: process.env['PATH'] ?? '', LOCKSTEP_STATE_DIR: '/nowhere' },
    )
    const failed = ['Code: OUTPUT_UNWRITABLE', '1']
    expect(said.split('\n').filter((line) => !line.startsWith('Error: '))).toEqual([
      '0',
      '0',
      '0',
      ...failed,
      ...failed,
      ...failed,
    ])
  })
})

test('Ctrl-C at the question is 130; a terminal that is closed in the middle is heard as Ctrl-C is, and leaves with 4', async () => {
  const place = await fleet.at('closed')
  const args = startArguments(place)
  const asked = await lockstepOnTerminal(args, { env: place.env, cwd: place.folder }, [[/\(y\/N\)/, '\u0003']])
  expect(asked.exitCode).toBe(130)
  expect(asked.screen).toContain('INTERRUPTED')
  expect(await place.kept()).toEqual({ rotations: [], store: false, locks: [] })
  // The hook ends when the terminal is closed.
  const hook = '--before-change=trap "" HUP; echo HOLDING-$LOCKSTEP_HOOK; while [ -t 1 ]; do sleep 0.05; done'
  const closed = await lockstepOnTerminal([...args, '--yes', hook], { env: place.env, cwd: place.folder }, [
    [/HOLDING-before-change/, null],
  ])
  expect(closed.exitCode).toBe(4)
  expect((await place.status()).json).toMatchObject({ outcome: 'paused', error: { code: 'INTERRUPTED' } })
  expect((await place.kept()).locks).toEqual([])
})

test('Ctrl-C for a whole pipeline ends its reader, reaches no utility, and pauses the rotation', async () => {
  const place = await fleet.at('group')
  // bash goes on, as it does for a person.
  const interrupt = `'--before-change=trap "" INT; kill -INT 0'`
  const line = `trap : INT; ${startIn(place, `${interrupt} 2>&1 | tee; echo $PIPESTATUS`)}`
  const said = await bash(line, environmentOf(place))
  expect(said.split('\n').at(-1)).toBe('4')
  expect((await place.status()).json).toMatchObject({ outcome: 'paused', error: { code: 'INTERRUPTED' } })
})
