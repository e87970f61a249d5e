// These tables are made from oclif's list of commands, so a new command or flag joins them by itself.

import { readdir } from 'node:fs/promises'
import { afterAll, describe, expect, test } from '@jest/globals'
import { type Command, Config } from '@oclif/core'
import { run, runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { projectPath } from '../harness/project.js'
import { slowTest } from '../harness/slow-test.js'
import { useDrillFleet } from './drill-fleet.js'

afterAll(runUtilitiesInProcess())
const { fleet, env, hsmsWith } = await useDrillFleet()
const config = await Config.load({ root: projectPath(), userPlugins: false })
const COMMANDS = config.commands.filter(({ pluginName }) => pluginName === config.name)

/** The flags that some commands require, with a value that each of them accepts. */
const REQUIRED_VALUES: Record<string, string> = {
  as: 'alice',
  key: 'alice.key',
  user: 'app_crypto',
  from: 'us-east-1',
  to: 'file:password',
  cluster: 'us-east-1/cluster-aaaaaaaaaaa',
}

const FILE_FLAGS = ['base', 'events', 'file', 'key', 'out', 'transcript']

/** Each flag that is another spelling of a flag of some other command. */
const SPELLINGS = [
  'admin: admin-login',
  'admin: admin-password',
  'as: at',
  'at: as',
  'key: keys',
  'keys: key',
]

describe.each(COMMANDS.map((command) => [command.id, command] as const))('%s', (_, command) => {
  const options = Object.values(command.flags).flatMap((flag) =>
    flag.type === 'option' && flag.name !== 'reason' ? flag : [],
  )

  test('refuses an empty value or argument, and "-" for a file, and changes nothing', async () => {
    const files = await readdir(fleet.dir)
    for (const flag of options) {
      const { name } = flag
      for (const value of badValuesOf(flag))
        expect(await runWith(command, 'payments', { [name]: value })).toMatchObject({
          exitCode: 2,
          stderr: expect.stringMatching(`^.*--${name}\\b`),
        })
    }
    if (Object.keys(command.args).length > 0)
      expect(await runWith(command, '', {})).toMatchObject({
        exitCode: 2,
        stderr: expect.stringContaining('an argument has an empty value'),
      })
    expect(await readdir(fleet.dir)).toEqual(files)
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })

  test('has --verbose, and lists --json if it accepts that', async () => {
    expect(command.flags).toHaveProperty('verbose')
    expect('json' in command.flags).toBe((await command.load()).enableJsonFlag)
  })
})

slowTest(
  "a flag that only other commands have gets a guess only if it's another spelling",
  async () => {
    const known = COMMANDS.flatMap(({ flags }) => Object.keys(flags))
    const typed = [...new Set([...known, 'all-regions', 'no-restart'])]
    const guesses = new Set<string>()
    for (const { id, flags } of COMMANDS) {
      // `check` has --no-keys as the negation of --keys.
      const own = [...Object.keys(flags), id === 'check' && 'no-keys']
      for (const name of typed.filter((name) => !own.includes(name))) {
        const { exitCode, stderr } = await run(`${id} --${name}`)
        expect(exitCode).toBe(2)
        const guess = /did you mean --([\w-]+)/.exec(stderr)?.[1]
        if (guess) guesses.add(`${name}: ${guess}`)
      }
    }
    expect([...guesses].sort()).toEqual(SPELLINGS)
  },
)

test("an empty --reason doesn't hold up a failover", async () => {
  expect((await run('dr:failover payments --lost us-east-1 --reason', '')).exitCode).toBe(0)
})

test('empty variables of the environment count as unset', async () => {
  const empty = { AWS_PROFILE: '', LOCKSTEP_FILE: '', LOCKSTEP_PROFILE: '', LOCKSTEP_ROLE_NAME: '' }
  const host = { cwd: fleet.dir, env: { ...env, ...empty } }
  expect((await runOnFleet(host, 'status payments')).exitCode).toBe(0)
})

function badValuesOf({
  name,
  helpValue,
  delimiter,
}: Command.Flag.Cached & { type: 'option' }): string[] {
  const values = ['', ' ']
  if (delimiter) values.push('us-east-1,')
  if (helpValue === 'FILE' || FILE_FLAGS.includes(name)) values.push('-')
  if (helpValue === 'SOURCE') values.push('file:-')
  return values
}

/** Runs a command with `--yes` and its required flags, so that only `values` can be in its way. */
function runWith({ id, args, flags }: Command.Loadable, arg: string, values: object) {
  const required = Object.values(flags).filter((flag) => flag.required)
  const all = {
    ...Object.fromEntries(required.map(({ name }) => [name, REQUIRED_VALUES[name]])),
    ...values,
  }
  return runOnFleet(
    { cwd: fleet.dir, env },
    'yes' in flags ? `${id} --yes` : id,
    ...(Object.keys(args).length > 0 ? [arg] : []),
    ...Object.entries(all).flatMap(([name, value]) => [`--${name}`, String(value)]),
  )
}
