import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { lockstep } from '../helpers/lockstep.js'
import { run } from '../helpers/run-command.js'
import { tempFolders } from '../helpers/temp-folder.js'

const [A, B, C] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb', 'cluster-ccccccccccc']
const [SOURCE, USER, STORE] = [
  `--source ${A}`,
  '--user CU:app',
  '--store file:HERE/new.age --store-passphrase env:PHRASE',
]
const [CLUSTERS, OFFICER] = [`${SOURCE} --destination ${B}`, '--officer admin --officer-password env:OFFICER']
const START = `rotate start ${CLUSTERS} ${USER} ${OFFICER}`
const [ALL, BUT_NEW] = [`${START} ${STORE} --new-password env:NEW`, `${START} ${STORE}`]
const REPAIR = `users repair ${CLUSTERS} ${USER} ${OFFICER}`
const NONE = 'r-20260301-031500-none'
const LITERAL = 'TEST-SECRET-typed-1'
const noLiteral = (flag: string) => `${flag} names where a secret comes from; the secret itself is not accepted there`

/** A command line, how it ends, and the whole message. `HERE` is a folder with the files that are made below. */
const WRONG: readonly (readonly [line: string, exitCode: number, code: string, message: string])[] = [
  // What is meant
  [`rotate start ${OFFICER} ${USER}`, 2, 'FLAG_MISSING', '--source, --new-password and --store are missing'],
  [`rotate start ${CLUSTERS} ${OFFICER}`, 2, 'FLAG_MISSING', '--user, --new-password and --store are missing'],
  [`${ALL} --user app_crypto`, 2, 'USER_MALFORMED', 'the user "app_crypto" has no user type'],
  [`${ALL} --user XX:app`, 2, 'USER_MALFORMED', 'the user "XX:app" has an unknown user type'],
  [`${ALL} --user crypto-user:APP`, 2, 'USER_TWICE', '--user names CU:APP twice'],
  [`rotate plan --source ${A}`, 2, 'FLAG_MISSING', '--user is missing'],
  [
    `rotate plan --source us-east-1/cluster_1 --out HERE/p.json`,
    2,
    'BAD_CLUSTER_REFERENCE',
    '"us-east-1/cluster_1" does not name a cluster',
  ],
  [`${ALL} --destination ${A}`, 2, 'SOURCE_IS_DESTINATION', `${A} is both source and destination`],
  [`${ALL} --destination ${B}`, 2, 'DUPLICATE_DESTINATION', `${B} is named twice as destination`],
  [`clusters verify ${A}`, 2, 'TOO_FEW_CLUSTERS', 'two clusters or more are compared, and 1 was named'],
  [`clusters verify ${C} ${C}`, 2, 'DUPLICATE_CLUSTER', `${C} is named twice`],
  [`config generate ${SOURCE}`, 2, 'FLAG_MISSING', '--out is missing'],
  // Where AWS is asked
  ['clusters list --region us_east_1', 2, 'BAD_REGION', '"us_east_1" has not the form of a Region'],
  ['clusters list --region us-esat-1', 2, 'UNKNOWN_REGION', 'no Region "us-esat-1" with a CloudHSM endpoint is known'],
  [
    'clusters list --endpoint-url ftp://here',
    2,
    'BAD_ENDPOINT_URL',
    'endpoint "ftp://here" is not an http or https URL without a user name',
  ],
  ['clusters list --role-arn admin', 2, 'BAD_ROLE_ARN', '--role-arn "admin" is not the ARN of a role'],
  // How it is done
  [`${ALL} --pause-before lunch`, 2, 'UNKNOWN_STAGE', 'there is no stage "lunch" to pause before'],
  [`${ALL} --wait-for-drain soon`, 2, 'BAD_TIME', '--wait-for-drain "soon" is not a time'],
  [
    `${ALL} --allow-unreachable 10.0.0.1 --reason power`,
    2,
    'BAD_HSM',
    '--allow-unreachable "10.0.0.1" is not the ID of an HSM',
  ],
  // Who signs
  [
    `${ALL} --approver alice=stick`,
    2,
    'SIGNER_MALFORMED',
    '--approver "alice=stick" does not have the form NAME=SIGNER',
  ],
  [
    `${ALL} --approver alice=packet:HERE`,
    2,
    'KEY_MISSING',
    '--approver names alice, and no public key of alice is given, so that nobody could check what is signed',
  ],
  [`${ALL} --approver ${C}=alice=packet:HERE`, 2, 'SIGNER_FOR_NOBODY', `--approver names ${C}, which takes no part`],
  [`${ALL} --officer-mfa stick`, 2, 'SIGNER_MALFORMED', '--officer-mfa "stick" does not have the form SIGNER'],
  [`${ALL} --user-mfa CU:x=packet:HERE`, 2, 'SIGNER_FOR_NOBODY', '--user-mfa names CU:x, which takes no part'],
  [`${ALL} --approver-key alice`, 2, 'KEY_MALFORMED', '--approver-key "alice" does not have the form NAME=FILE'],
  [`${ALL} --wait-for-approval soon`, 2, 'BAD_TIME', '--wait-for-approval "soon" is not a time'],
  ['approve HERE', 2, 'FLAG_MISSING', '--as is missing'],
  ['approve HERE --as alice', 2, 'FLAG_MISSING', '--key is missing'],
  [
    'approve HERE/nothing --as alice --key HERE/a.key',
    2,
    'PACKET_UNREADABLE',
    'HERE/nothing is no packet: WHAT.txt does not exist',
  ],
  ['approve HERE --as alice --key HERE/a.key', 2, 'PACKET_UNREADABLE', 'HERE is no packet: WHAT.txt does not exist'],
  [`${ALL} --lock redis:x`, 2, 'LOCK_MALFORMED', '--lock "redis:x" names no lock'],
  [
    `${ALL} --officer ${C}=admin`,
    2,
    'OFFICER_FOR_NOBODY',
    `--officer names ${C}, which takes no part in this rotation`,
  ],
  // Passwords
  [`${START} ${STORE}`, 2, 'FLAG_MISSING', '--new-password is missing'],
  [`${BUT_NEW} --new-password ${LITERAL}`, 2, 'LITERAL_SECRET', noLiteral('--new-password')],
  [`${BUT_NEW} --new-password CU:app=${LITERAL}`, 2, 'LITERAL_SECRET', noLiteral('--new-password')],
  [`${ALL} --current-password ${LITERAL}`, 2, 'LITERAL_SECRET', noLiteral('--current-password')],
  [`${ALL} --officer-password ${B}=${LITERAL}`, 2, 'LITERAL_SECRET', noLiteral('--officer-password')],
  [`${ALL} --store-identity ${LITERAL}`, 2, 'LITERAL_SECRET', noLiteral('--store-identity')],
  [`users prove ${USER} --password ${LITERAL}`, 2, 'LITERAL_SECRET', noLiteral('--password')],
  [
    `${BUT_NEW} --new-password env:SHORT`,
    2,
    'PASSWORD_RULES',
    'the new password of CU:app has 7 characters, fewer than 8',
  ],
  [
    `${BUT_NEW} --new-password env:LONG`,
    2,
    'PASSWORD_RULES',
    'the new password of CU:app has 33 characters, more than 32',
  ],
  [`${BUT_NEW} --new-password env:COLON`, 2, 'PASSWORD_RULES', 'the new password of CU:app holds ":"'],
  [`${BUT_NEW} --new-password env:BLANK`, 2, 'PASSWORD_RULES', 'the new password of CU:app holds a blank'],
  [`${BUT_NEW} --new-password env:DASH`, 2, 'PASSWORD_RULES', 'the new password of CU:app begins with "-"'],
  [
    `${BUT_NEW} --new-password CU:other=env:NEW`,
    2,
    'PASSWORD_FOR_NOBODY',
    '--new-password names CU:other, which takes no part',
  ],
  [`${ALL} --current-password env:NEW`, 2, 'NEW_EQUALS_CURRENT', 'the new password of CU:app is its current one'],
  [
    `${BUT_NEW} --new-password env:NOT_SET`,
    2,
    'SECRET_VARIABLE',
    '--new-password takes the new password of the users from the environment variable NOT_SET, which is not set',
  ],
  [
    `${BUT_NEW} --new-password prompt`,
    2,
    'NO_TERMINAL',
    '--new-password asks for the new password of the users on a terminal, and there is none',
  ],
  // Stores and files
  [`${START} --new-password env:NEW`, 2, 'FLAG_MISSING', '--store is missing'],
  [
    `${START} --new-password env:NEW --store cloud:x`,
    2,
    'STORE_MALFORMED_NAME',
    '--store "cloud:x" names no credential store',
  ],
  [
    `${START} --new-password env:NEW --store file:HERE/new.age`,
    2,
    'STORE_KEYS',
    'nothing says how the store is encrypted',
  ],
  [`rotate start --plan HERE/notes.txt`, 2, 'PLAN_MALFORMED', 'the plan HERE/notes.txt is not JSON'],
  [
    `rotate start --plan HERE/plan.json`,
    2,
    'PLAN_MALFORMED',
    'the plan HERE/plan.json is malformed at version: Invalid input: expected 1',
  ],
  ['users list', 2, 'FLAG_MISSING', 'which HSMs is not said'],
  [
    `store get ${USER} --stage current --to screen ${STORE}`,
    2,
    'TO_MALFORMED',
    '--to "screen" names neither a file nor a command',
  ],
  [
    `store get ${USER} --stage current --to file:HERE/out ${STORE}`,
    3,
    'STORE_MISSING',
    'there is no credential store HERE/new.age',
  ],
  // Repairs
  [REPAIR, 2, 'ORIGIN_MISSING', 'neither --from nor --to-current says what the HSMs are to hold'],
  [
    `${REPAIR} --from ${A} --to-current`,
    2,
    'TWO_ORIGINS',
    '--from and --to-current each say what the HSMs are to hold; only one of them can',
  ],
  [`${REPAIR} --from ${C}`, 2, 'UNKNOWN_HSM', `--from names ${C}, which is no HSM or cluster of this repair`],
  ['rotate rollback --rotation last', 2, 'ROTATION_MALFORMED', '"last" is not the ID of a rotation'],
  ['rotate resume', 3, 'NO_ROTATION', 'there is no rotation in HERE/state/rotations'],
  [
    `rotate status --rotation ${NONE}`,
    3,
    'ROTATION_NOT_FOUND',
    `there is no rotation "${NONE}" at HERE/state/rotations/${NONE}.jsonl`,
  ],
  [
    'rotate unlock',
    2,
    'FLAG_MISSING',
    '--rotation is missing: no rotation that is known here has left a shared lock behind, and those of this machine end with their process',
  ],
  [`rotate recover ${CLUSTERS} ${USER}`, 2, 'FLAG_MISSING', '--store is missing'],
]

const newFolder = tempFolders()
const before = { ...process.env }
let here = ''

beforeAll(async () => {
  here = await newFolder()
  await mkdir(join(here, 'folder'))
  await writeFile(join(here, 'notes.txt'), 'these are my notes\n')
  await writeFile(join(here, 'plan.json'), '{"version":99}')
  for (const name of Object.keys(process.env)) if (/^(AWS|LOCKSTEP)_/.test(name)) delete process.env[name]
  const passwords = { OFFICER: 'TEST-officer-1', NEW: 'TEST-new-1', PHRASE: 'TEST-phrase-1', SHORT: 'TEST-7c' }
  const odd = { LONG: `TEST-${'x'.repeat(28)}`, COLON: 'TEST:new-1', BLANK: 'TEST new-1', DASH: '-TEST-new-1' }
  Object.assign(process.env, passwords, odd, { LOCKSTEP_STATE_DIR: join(here, 'state') })
})
afterAll(() => {
  process.env = before
})

const refuse = async (): Promise<never> => {
  throw new Error('neither AWS nor an HSM is asked for what is wrong already')
}

test.each(WRONG)('%s', async (line, exitCode, code, message) => {
  const argv = line.replaceAll('HERE', here).split(' ')
  const asked = { clusterSource: refuse, console: refuse }
  const { stdout, stderr, exitCode: ended } = await run([...argv, '--json'], asked)
  const { error, ...others } = JSON.parse(stdout)
  expect([ended, error.code, error.message.replaceAll(here, 'HERE')]).toEqual([exitCode, code, message])
  expect(others).toEqual({})
  expect(error.suggestions).not.toEqual([])
  const words = await run(argv, asked)
  expect([words.exitCode, words.stdout]).toEqual([exitCode, ''])
  expect(words.stderr.replaceAll(here, 'HERE')).toContain(`Error: ${message}\nCode: ${code}\nTry this:\n  * `)
  expect(stdout + stderr + words.stderr).not.toMatch(/TEST-SECRET|^\s+at /m)
  // Nothing is begun.
  expect((await readdir(here)).filter((name) => !['folder', 'notes.txt', 'plan.json', 'state'].includes(name))).toEqual(
    [],
  )
  expect(await readdir(join(here, 'state/rotations')).catch(() => [])).toEqual([])
})

test.each([
  'rotate start',
  'rotate plan',

  'users drift',
  'config generate',
])('%s alone is told where the names stand that it could be given', async (line) => {
  const { error } = JSON.parse((await run([...line.split(' '), '--json'])).stdout)
  expect(error.code).toBe('FLAG_MISSING')
  expect(error.suggestions[0]).toBe('lockstep families list   shows names that may stand behind the command')
})

test.each([
  ['rotate sart', 'there is no command "rotate sart"', ['did you mean lockstep rotate start?', 'lockstep --help']],
  ['users list merged.cfg', 'Unexpected argument: merged.cfg', ['lockstep users list --help']],
])('as a program: %s', async (line, message, suggestions) => {
  const [json, words] = await Promise.all([lockstep([...line.split(' '), '--json']), lockstep(line.split(' '))])
  expect([json.exitCode, json.json]).toEqual([2, { error: { code: 'USAGE', message, suggestions } }])
  const lines = [`Error: ${message}`, 'Code: USAGE', 'Try this:', ...suggestions.map((one) => `  * ${one}`), '']
  expect([words.exitCode, words.stdout, words.stderr]).toEqual([2, '', lines.join('\n')])
})
