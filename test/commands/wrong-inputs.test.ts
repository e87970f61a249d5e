import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { run } from '../helpers/run-command.js'
import { tempFolders } from '../helpers/temp-folder.js'

const [A, B] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']
const WHAT = `--source ${A} --destination ${B} --user CU:app`
const STORE = '--store file:HERE/new.age --store-passphrase env:PHRASE'
const START = `rotate start ${WHAT} --admin admin --admin-password env:ADMIN`
const [ALL, NEW] = [`${START} ${STORE} --new-password env:NEW`, `${START} ${STORE} --new-password`]
const LITERAL = 'TEST-SECRET-typed-1'

/** By code and exit code. `HERE` is a folder that has `notes.txt`. */
const WRONG: Readonly<Record<string, readonly string[]>> = {
  'USAGE 2': [
    'rotate list --all',
    'rotate start --store --yes',
    'rotate start --user CU:one CU:two',
    `${ALL} --pause-before lunch`,
  ],
  'FLAG_MISSING 2': [
    'rotate start',
    `${START} ${STORE}`,
    `${NEW} CU:app=generate --user CU:batch`,
    `rotate plan --source ${A}`,
    `config generate --source ${A}`,
    'rotate resume',
  ],
  'FLAG_TWICE 2': [`${ALL} --user crypto-user:APP`, `${ALL} --new-password generate`],
  'USER_MALFORMED 2': [`${ALL} --user app_crypto`, `${ALL} --user XX:app`],
  'BAD_CLUSTER_REFERENCE 2': ['rotate plan --source us-east-1/cluster_1 --user CU:app'],
  'DUPLICATE_CLUSTER 2': [`${ALL} --destination ${A}`],
  'BAD_TIME 2': [
    `${ALL} --wait-for-drain soon`,
    `${ALL} --bake-time 5min`,
    `${ALL} --response-timeout 2h`,
  ],
  'LOCK_MALFORMED 2': [`${ALL} --lock redis:x`],
  'LITERAL_SECRET 2': [
    `${NEW} ${LITERAL}`,
    `${NEW} CU:app=${LITERAL}`,
    `${ALL} --current-password ${LITERAL}`,
    `${ALL} --admin-password ${B}=${LITERAL}`,
    `rotate status --store-identity ${LITERAL}`,
  ],
  'PASSWORD_RULES 2': [`${NEW} env:SHORT`],
  'PASSWORD_FOR_OTHER_USER 2': [`${ALL} --current-password CU:other=env:NEW`],
  'SAME_PASSWORD 2': [`${ALL} --current-password env:NEW`],
  'NO_TERMINAL 2': [`${NEW} prompt`],
  'PLAN_MALFORMED 2': ['rotate start --plan HERE/notes.txt'],
  'PLAN_UNREADABLE 2': ['rotate start --plan HERE/none.json'],
  'OUT_UNWRITABLE 2': [`rotate plan ${WHAT} --out HERE/notes.txt/plan.json`],
  'FORMAT_MISSING 2': [`rotate plan ${WHAT} --out HERE/plan.html`],
  'ROTATION_MALFORMED 2': ['rotate rollback --rotation last'],
  'NO_ROTATION 3': ['rotate status', 'rotate status --rotation r-20260301-031500-none'],
  'STORE_MISSING 3': [`rotate resume ${STORE}`],
}

const newFolder = tempFolders()
const before = { ...process.env }
let here = ''

beforeAll(async () => {
  here = await newFolder()
  await writeFile(join(here, 'notes.txt'), 'these are my notes\n')
  // Without AWS credentials, a command that got as far as AWS would end with another code.
  for (const name of Object.keys(process.env))
    if (/^(AWS|LOCKSTEP)_/.test(name)) delete process.env[name]
  const passwords = {
    ADMIN: 'TEST-admin-1',
    NEW: 'TEST-new-1',
    PHRASE: 'TEST-phrase-1',
    SHORT: 'TEST-7c',
  }
  Object.assign(process.env, passwords, { HOME: here, LOCKSTEP_STATE_DIR: join(here, 'state') })
})
afterAll(() => {
  process.env = before
})

const CASES = Object.entries(WRONG).flatMap(([ending, lines]) =>
  lines.map((line) => [ending, line] as const),
)

test.each(CASES)('wrong input is refused with %s: %s', async (ending, line) => {
  const { stdout, stderr, exitCode } = await run([
    ...line.replaceAll('HERE', here).split(' '),
    '--json',
  ])
  const { error } = JSON.parse(stdout)
  expect(`${error.code} ${exitCode}`).toBe(ending)
  expect(error.next).not.toEqual([])
  expect(stdout + stderr).not.toMatch(/TEST-|^\s+at /m)
  expect(await readdir(here)).toEqual(['notes.txt'])
})
