import { readFileSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { Interfaces } from '@oclif/core'
import { testFamily } from '../helpers/families.js'
import { projectPath } from '../helpers/lockstep.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const family = testFamily('misplaced')
const fleet = sharedFleet({ family })

/** The first could be the name of a family, a user or a variable. The second could be none. */
const [WORD, ODD] = ['hunter2_Xy', 'hunter2!$Xy']

const LISTENERS = '--events events.jsonl --notify command:cat>>sent.jsonl'

/** A scheduled run notifies of every error. */
const START = `rotate start payments --due --yes ${LISTENERS}`

const { commands }: Interfaces.Manifest = JSON.parse(
  readFileSync(projectPath('oclif.manifest.json'), 'utf8'),
)

/** `families init` is left out: any word may name a new family. */
const WITH_ARGUMENT = Object.values(commands)
  .filter(({ id, args }) => Object.keys(args).length > 0 && id !== 'families:init')
  .map(({ id }) => `${id.replace(':', ' ')} PW`)

/** Runs a command as text and with `--json`, and returns all that it printed, logged and sent. */
const outputOf = async (line: string, password: string, keys: object = {}) => {
  const place = await fleet.at('family')
  const payments = {
    source: family.source,
    destination: family.destination,
    user: 'CU:app_crypto',
    admin: 'admin',
    'admin-password': 'env:ADMIN',
    'new-password': 'generate',
    store: 'file:credentials.age',
    'store-identity': 'env:STORE_KEY',
    every: '90d',
    ...keys,
  }
  await place.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
  await mkdir(place.stateDir, { mode: 0o700 })
  await place.write('state/prepared', '')
  const words = line.split(' ').map((word) => word.replace('PW', () => password))
  const runs = [await place.run(words), await place.run([...words, '--json'])]
  for (const { exitCode } of runs) expect([2, 3, 6]).toContain(exitCode)
  const read = (name: string) => readFile(join(place.folder, name), 'utf8').catch(() => '')
  const printed = runs.map(({ stdout, stderr }) => stdout + stderr).join('')
  return { printed, listened: (await read('events.jsonl')) + (await read('sent.jsonl')) }
}

test.each([
  `${START} --admin admin:PW`,
  `${START} --user CU:app:PW`,
  `${START} --admin-password PW`,
  `${START} --admin-password env:PW`,
  `${START} --admin-password ${family.destination}=env:PW`,
  `${START} --new-password CU:app_crypto=env:PW`,
  `${START} --store PW`,
  `${START} --region PW`,
  `${START} --endpoint-url https://me:PW/x@proxy.example`,
  'rotate plan payments --skip PW',
  'doctor payments --store-recipient PW',
  'store get payments --to PW',
  'store get payments --cluster PW',
  'users sync payments --from PW',
  'users sync payments --to PW',
  'rotate start payments --yes --current-password env:PW',
  'doctor payments --admin-password env:PW',
  'check payments --current-password PW',
  'check payments --current-password env:PW',
  'approve . --as alice --key alice.key --key-passphrase PW',
  'approve PW --as alice --key alice.key',
  ...WITH_ARGUMENT,
])("lockstep %s doesn't repeat the password", async (line) => {
  for (const password of [WORD, ODD]) {
    expect(JSON.stringify(await outputOf(line, password))).not.toContain('hunter2')
  }
})

test("families init doesn't repeat what can't name a family", async () => {
  expect((await outputOf('families init PW --file new.yaml', ODD)).printed).not.toContain('hunter2')
})

test.each([
  { 'admin-password': WORD },
  { admin: `admin:${WORD}` },
  { admin: ODD },
  { user: `CU:app:${WORD}` },
  { user: WORD },
])("the password in lockstep.yaml's %j isn't repeated", async (keys) => {
  for (const line of [START, 'families list']) {
    expect(JSON.stringify(await outputOf(line, '', keys))).not.toContain('hunter2')
  }
})

test.each([
  ['families list --file', `families: {payments: {admin-password:${WORD}}}`],
  ['families list --file', `families: {payments: {admin-password: {[${WORD}]: 1}}}`],
  ['families list --file', `families: {payments: {admin-password: "\\U${WORD}"}}`],
  ['clusters list --accounts', WORD],
  ['clusters list --accounts', `*${WORD}`],
  ['clusters list --accounts', `!${WORD} x`],
])("lockstep %s doesn't repeat the password in the file %s", async (line, text) => {
  const place = await fleet.at('family')
  await place.write('mistaken.yaml', text)

  const { exitCode, stdout, stderr } = await place.run([...line.split(' '), 'mistaken.yaml'])

  expect(exitCode).toBe(2)
  expect(stdout + stderr).not.toContain('hunter2')
})

test('the search sees the events and the notification of such a run', async () => {
  const { listened } = await outputOf(`${START} --admin-password env:PW`, WORD)
  expect(listened).toMatch(/"ended".*SECRET_VARIABLE.*\n.*"refused".*SECRET_VARIABLE/s)
})
