import { appendFile, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { Decrypter, Encrypter } from 'age-encryption'
import { testFamily } from '../../helpers/families.js'
import type { Ended } from '../../helpers/lockstep.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'
import { STORE_IDENTITY, STORE_RECIPIENT } from '../../helpers/stores.js'
import { lockstepOnTerminal } from '../../helpers/terminal.js'
import { NEW_PASSWORD, type Workplace } from '../../helpers/workplace.js'

const NAMES = [
  'flags',
  'family',
  'typed',
  'older',
  'newer',
  'status',
  'watched',
  'stale',
  'damaged',
  'prompted',
] as const
const families = Object.fromEntries(NAMES.map((name) => [name, testFamily(name)]))
const fleet = sharedFleet(families)

const PAUSE = ['--pause-before=canary']
const onOtherHost = (place: Workplace) => ({
  env: { LOCKSTEP_STATE_DIR: join(place.folder, 'other') },
})
const nextCommand = ({ json }: Ended): string[] => [
  ...json.error.next[0].command.split(' ').slice(1),
  '--json',
]
const COMPLETED = { exitCode: 0, json: { outcome: 'completed' } }

test('a start with flags only is resumed by the printed command, also on another host', async () => {
  const place = await fleet.at('flags')
  const paused = await place.start(PAUSE)
  const bare = await place.run(['rotate', 'resume', '--json'])
  expect(bare).toMatchObject({ exitCode: 2, json: { error: { code: 'FLAG_MISSING' } } })
  expect(await place.run([...nextCommand(paused), '--dry-run'])).toMatchObject({
    exitCode: 0,
    json: { outcome: 'paused' },
  })

  expect(await place.run(nextCommand(paused), onOtherHost(place))).toMatchObject(COMPLETED)
  expect((await place.status()).json.outcome).toBe('paused')
  expect(await place.resume()).toMatchObject(COMPLETED)
  expect(await place.status()).toMatchObject(COMPLETED)
})

test("without FAMILY the journal names the family, whose new-password doesn't replace the pending one", async () => {
  const place = await fleet.at('family')
  const family = {
    ...{
      source: families['family']?.source,
      destination: families['family']?.destination,
      user: 'CU:app_crypto',
    },
    ...{
      admin: 'admin',
      'admin-password': 'env:ADMIN',
      'current-password': 'env:OLD',
      'new-password': 'generate',
    },
    ...{
      store: 'file:credentials.age',
      'store-recipient': STORE_RECIPIENT,
      'store-identity': 'env:STORE_KEY',
    },
  }
  await place.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments: family } }))
  await place.run(['rotate', 'start', 'payments', '--new-password=env:NEW', '--yes', ...PAUSE])
  expect(await place.run(['rotate', 'resume', '--json'])).toMatchObject(COMPLETED)
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])

  const status = ['rotate', 'status', 'payments', '--json']
  expect((await place.run(status)).json.journalCheck).toBe('intact')
  expect(await place.run(status, onOtherHost(place))).toMatchObject(COMPLETED)
})

test('a typed --new-password replaces the pending one', async () => {
  const place = await fleet.at('typed')
  await place.start([...PAUSE, '--new-password=generate'])
  expect(await place.resume(['--new-password=env:NEW'])).toMatchObject(COMPLETED)
  expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
})

test('without a name a command takes the only open rotation, and list shows all but a broken one', async () => {
  const [older, newer] = [await fleet.at('older'), await fleet.at('newer')]
  const sameHost = { env: { LOCKSTEP_STATE_DIR: older.stateDir } }
  const first = (await older.start(PAUSE)).json.rotationId
  const second = (await newer.start(PAUSE, sameHost)).json.rotationId
  const unnamed = await older.run(['rotate', 'rollback', ...older.resumeFlags, '--json'])
  expect(unnamed).toMatchObject({ exitCode: 2, json: { error: { code: 'SEVERAL_ROTATIONS' } } })
  expect(await newer.resume([`--rotation=${second}`], sameHost)).toMatchObject(COMPLETED)
  expect((await older.rollback()).json).toMatchObject({ rotationId: first, outcome: 'rolled-back' })
  expect((await older.resume(older.clusterFlags)).json).toMatchObject({
    rotationId: first,
    outcome: 'rolled-back',
  })

  await appendFile(join(older.stateDir, 'rotations', `${first}.jsonl`), '{}\n{}\n')
  expect(await older.run(['rotate', 'list', '--json'])).toMatchObject({
    exitCode: 6,
    json: {
      rotations: [{ rotationId: second, outcome: 'completed' }],
      unreadable: [{ rotationId: first, error: { code: 'JOURNAL_BROKEN' } }],
    },
  })
})

test("a rotation that another host has ended doesn't count as open once a newer one has begun", async () => {
  const place = await fleet.at('stale')
  await place.start(PAUSE)
  await place.rollback([], onOtherHost(place))
  const { rotationId } = (await place.start(PAUSE)).json
  expect((await place.status()).json.rotationId).toBe(rotationId)
})

test("status answers from the journal if the store fails, and says that it wasn't compared", async () => {
  const place = await fleet.at('status')
  await place.start(PAUSE)
  expect((await place.status(place.storeFlags)).stderr).toBe('')
  await rm(place.storePath)
  expect(await place.status(place.storeFlags)).toMatchObject({
    exitCode: 4,
    stderr: expect.stringMatching(/doesn't exist.*only this host's journal says this/s),
    json: { journalCheck: 'not-checked', clusters: [{ new: 1 }, { new: 0 }] },
  })
})

test('status --watch follows a running rotation to its end', async () => {
  const place = await fleet.at('watched')
  const gate = join(place.folder, 'gate')
  let watching: Promise<Ended> | undefined
  const openGate = (text: string) => text.includes('Watching') && writeFile(gate, '')
  await place.start([`--before-change=until [ -e ${gate} ]; do sleep 0.05; done`], {
    onStderr: (text) => {
      if (text.includes('[COMPLETED] Checks'))
        watching ??= place.run(['rotate', 'status', '--watch', '--json'], { onStderr: openGate })
    },
  })
  expect(await watching).toMatchObject({ ...COMPLETED, stderr: expect.stringContaining('Canary') })
})

test("status never shows an older rotation instead of one that it can't read", async () => {
  const place = await fleet.at('damaged')
  await place.start(PAUSE)
  await place.rollback()
  const { rotationId } = (await place.start(PAUSE)).json
  await appendFile(join(place.stateDir, 'rotations', `${rotationId}.jsonl`), '{}\n{}\n')
  const status = (flags: readonly string[]) => place.run(['rotate', 'status', '--json', ...flags])

  expect(await status([])).toMatchObject({
    exitCode: 3,
    json: { error: { code: 'JOURNAL_BROKEN' } },
  })
  expect(await status(place.storeFlags)).toMatchObject({
    exitCode: 4,
    json: { rotationId, outcome: 'paused', journalCheck: 'modified' },
  })

  await place.rollback()
  expect(await status(['--store=command:false'])).toMatchObject({
    json: { error: { code: 'STORE_UNREADABLE' } },
  })
})

test("status with a family prompts for the store, and so finds another host's rotation", async () => {
  const place = await fleet.at('prompted')
  const family = {
    ...{
      source: families['prompted']?.source,
      destination: families['prompted']?.destination,
      user: 'CU:app_crypto',
    },
    ...{
      admin: 'admin',
      'admin-password': 'env:ADMIN',
      'current-password': 'env:OLD',
      'new-password': 'generate',
    },
    store: 'file:credentials.age',
  }
  const writeFamily = (keys: object) =>
    place.write(
      'lockstep.yaml',
      JSON.stringify({ version: 1, families: { payments: { ...family, ...keys } } }),
    )
  // With a passphrase, every write is slow. So the store gets one only after the rotations.
  await writeFamily({ 'store-identity': 'env:STORE_KEY' })
  const start = ['rotate', 'start', 'payments', '--yes']
  await place.run(start)
  await place.run([...start, ...PAUSE], onOtherHost(place))
  await writeFamily({})
  const passphrase = 'TEST-passphrase-1'
  const [decrypter, encrypter] = [new Decrypter(), new Encrypter()]
  decrypter.addIdentity(STORE_IDENTITY)
  encrypter.setPassphrase(passphrase)
  encrypter.setScryptWorkFactor(1)
  await writeFile(
    place.storePath,
    await encrypter.encrypt(await decrypter.decrypt(await readFile(place.storePath))),
  )

  const status = await lockstepOnTerminal(
    ['rotate', 'status', 'payments'],
    { env: place.env, cwd: place.folder },
    [[/Passphrase of the store/, passphrase]],
  )
  expect(status).toMatchObject({ exitCode: 4, screen: expect.stringContaining('PAUSE_REQUESTED') })
})

test.each([
  'start',
  'resume',
  'status',
])('rotate %s without a family suggests the one in lockstep.yaml', async (name) => {
  const place = await fleet.at('prompted')
  await place.write(
    'one.yaml',
    'version: 1\nfamilies: { payments: { source: us-east-1/cluster-aaaaaaaaaaa } }',
  )
  const env = { LOCKSTEP_FILE: 'one.yaml', LOCKSTEP_STATE_DIR: join(place.folder, 'fresh') }
  const { json } = await place.run(['rotate', name, '--json'], { env })
  expect(json.error.next).toMatchObject([{ command: `lockstep rotate ${name} payments` }])
})
