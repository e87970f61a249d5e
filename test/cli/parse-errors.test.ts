import { expect, test } from '@jest/globals'
import { lockstep, lockstepInWorker } from '../helpers/lockstep.js'

const PASSWORD = 'hunter'

const errorOf = async (line: string) => {
  const { exitCode, json } = await lockstepInWorker([...line.split(' '), '--json'])
  const { message, next } = json.error as {
    message: string
    next: { text: string; command: string | null }[]
  }
  return { exitCode, message, advice: next.map(({ text, command }) => command ?? text) }
}

test.each([
  ['--regoin eu-west-1', 'rotate start has no such flag', 'Did you mean --region?'],
  ['--yes --frobnicate', 'rotate start has no such flag', 'Check flag number 2.'],
  ['--store --yes', '--store needs a value', 'It takes STORE.'],
  ['--yes=false', '--yes takes no value', 'leave it out'],
  [
    'more',
    'rotate start takes only one argument, FAMILY, unless it has --due',
    'Give each value its own flag',
  ],
  ['--ticket a --ticket b', '--ticket can be used only once', 'rotate start --help'],
  ['--plan p.json --user CU:app', "--user can't be used with --plan", 'rotate start --help'],
  ['--rollout all', "--rollout doesn't accept that value", 'one-region-at-a-time or all-at-once'],
  ['--lockout-limit 2', "--lockout-limit doesn't accept that value", 'number from 3 to 50'],
  [`--new-password ${PASSWORD}`, "--new-password doesn't accept the password itself", 'env:NAME'],
])('rotate start %s is a usage error: %s', async (flags, message, advice) => {
  const error = await errorOf(`rotate start payments ${flags}`)
  expect(error).toMatchObject({ exitCode: 2, message })
  expect(error.advice[0]).toContain(advice)
})

test.each([
  ['approve', 'approve needs its argument DIR'],
  ['rotate list payments', 'rotate list takes no argument'],
  ['families init --alternate=false', '--alternate takes no value'],
  ['--profile prod clusters list', 'the command must come before its flags'],
])('lockstep %s is a usage error: %s', async (line, message) => {
  expect(await errorOf(line)).toMatchObject({ exitCode: 2, message })
})

test.each([
  ['rotate sttaus', ['rotate status']],
  ['user list payments', ['users list']],
  ['resume payments --yes', ['rotate resume']],
  ['doctr payments', ['doctor']],
  ['completion bash', ['autocomplete']],
  ['rotate payments', ['rotate start', 'rotate']],
  ['users delete', ['users']],
  ['syncUser 6 1', ['rotate start', 'users sync']],
  ['sync-user', ['rotate start', 'users sync']],
  ['changePswd CU app', ['rotate start', 'users sync']],
  ['user change-password', ['rotate start', 'users sync']],
  ['syncUser --help', ['rotate start', 'users sync']],
])('the unknown command %s points to %j', async (line, commands) => {
  const advice = commands.map((command) => `lockstep ${command} --help`)
  expect(await errorOf(line)).toMatchObject({ exitCode: 2, advice })
})

test.each([
  'PW',
  'PW --help',
  'help PW',
  '--PW',
  'rotate PW',
  'rotate PW --help',
  'rotate list PW',
  'rotate sart --new-password PW',
  'rotate start --help PW',
  'rotate start payments PW',
  'rotate start payments -- PW',
  'rotate start --admin admin PW!',
  'rotate start --PW',
  'rotate start --pw PW',
  'rotate start --new-pasword=PW',
  'rotate start -pPW',
  'rotate start --yes=PW',
  'rotate start --rollout PW',
  'rotate start --lockout-limit PW',
  'rotate start --plan plan.json --user PW',
  'rotate start --new-password correct PW',
  'check --current-password PW',
  'approve folder --key-passphrase PW',
  'autocomplete PW',
  'autocomplete bash PW',
])("the error of lockstep %s doesn't repeat what may be a password", async (line) => {
  const words = line.replace('PW', PASSWORD).split(' ')
  for (const args of [words, [...words, '--json']]) {
    const { exitCode, stdout, stderr } = await lockstepInWorker(args)
    expect(stdout + stderr).not.toContain(PASSWORD)
    expect(exitCode).toBe(2)
  }
})

test("autocomplete names a cache folder that it can't write", async () => {
  const env = { XDG_CACHE_HOME: '/dev/null' }
  const { exitCode, stderr } = await lockstep(['autocomplete', 'bash'], { env })
  expect(exitCode).toBe(2)
  expect(stderr).toMatch(/can't write \/dev\/null\/lockstep.*XDG_CACHE_HOME/s)
})

test("DEBUG=* doesn't print the arguments", async () => {
  const env = { DEBUG: '*', CLI_FLAGS_DEBUG: '1' }
  const { exitCode, stdout, stderr } = await lockstep(['rotate', 'start', '--pw', PASSWORD], {
    env,
  })
  expect(stdout + stderr).not.toContain(PASSWORD)
  expect(exitCode).toBe(2)
})
