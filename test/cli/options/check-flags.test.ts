import { expect, test } from '@jest/globals'
import { parseResponseTimeout } from '../../../src/cli/options/values.js'
import { run } from '../../helpers/run-command.js'

const PASSWORD = 'TEST-hunter2'
const START = 'lockstep rotate start payments'
const HELP = 'lockstep rotate start --help'

const errorOf = async (line: string) => {
  const { stdout, stderr, exitCode } = await run([...line.split(' '), '--json'])
  const { message, next } = JSON.parse(stdout).error as {
    message: string
    next: { command: string | null }[]
  }
  return {
    exitCode,
    message,
    commands: next.flatMap(({ command }) => command ?? []),
    printed: stdout + stderr,
  }
}

test.each([
  [
    '--regoin eu-west-1 -y',
    'rotate start has no flag --regoin',
    [`${START} --region eu-west-1 --yes`],
  ],
  ['--dryrun', 'rotate start has no flag --dryrun', [`${START} --dry-run`]],
  ['--dryrun --rehearse', 'rotate start has no flag --dryrun', [HELP]],
  ['--store --yes', '--store needs a value', [HELP]],
  ['--yes=false', '--yes takes no value', [HELP]],
  ['--ticket a --ticket b', '--ticket can be used only once', [HELP]],
  ['--plan p.json --user CU:app', "--user can't be used with --plan", [`${START} --plan p.json`]],
  ['--rollout all', '--rollout doesn\'t accept "all"', [`${START} --rollout all-at-once`]],
  ['--lockout-limit 2', '--lockout-limit "2" isn\'t a whole number from 3 to 50', [HELP]],
  [
    '--response-timeout 2min',
    '--response-timeout "2min" isn\'t a time',
    [`${START} --response-timeout 2m`],
  ],
  [
    `--new-password CU:app=${PASSWORD} --admin-password ${PASSWORD}`,
    "--new-password doesn't accept the password itself",
    ['prompt', 'generate'].map(
      (form) => `${START} --new-password CU:app=${form} --admin-password prompt`,
    ),
  ],
])('rotate start %s is a usage error: %s', async (flags, message, commands) => {
  expect(await errorOf(`rotate start payments ${flags}`)).toMatchObject({
    exitCode: 2,
    message,
    commands,
  })
})

test.each([
  `rotate start payments ${PASSWORD}`,
  `rotate start payments --json -- ${PASSWORD}`,
  `rotate start --admin admin ${PASSWORD}!`,
  `rotate start --pw ${PASSWORD}`,
  `rotate start --admn ${PASSWORD}`,
  `rotate start --new-pasword=${PASSWORD}`,
  `rotate start -p${PASSWORD}`,
  `rotate start --dryrun ${PASSWORD}`,
  `rotate start --yes=${PASSWORD}`,
  `rotate start --new-password correct ${PASSWORD}`,
  `rotate:list ${PASSWORD}`,
  `users verify --password ${PASSWORD}`,
  `approve folder --key-passphrase ${PASSWORD}`,
  `completion ${PASSWORD}`,
])("the error of %s doesn't repeat what may be a password", async (line) => {
  const { exitCode, printed } = await errorOf(line)
  expect([exitCode, printed.includes(PASSWORD)]).toEqual([2, false])
})

test('a time has a unit, or is in seconds', () => {
  expect(['90', '90s', '2m', '1h'].map(parseResponseTimeout)).toEqual([
    90_000, 90_000, 120_000, 3_600_000,
  ])
})
