import { copyFile, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { testFamily } from '../helpers/families.js'
import { chained, forge, replacing } from '../helpers/journals.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { STORE_RECIPIENT } from '../helpers/stores.js'

const NAMES = [
  'stray',
  'settings',
  'misfit',
  'tokens',
  'newer',
  'subset',
  'reason',
  'list',
] as const
const families = Object.fromEntries(NAMES.map((name) => [name, testFamily(name)]))
const fleet = sharedFleet(families)

const clusterOf = (name: string, role: 'source' | 'destination') =>
  families[name]?.[role]?.split('/')[1] ?? ''

/** A workplace with the family `payments`, in `lockstep.yaml` unless another file is named. */
const withFamily = async (name: (typeof NAMES)[number], file = 'lockstep.yaml') => {
  const place = await fleet.at(name)
  const payments = {
    ...{
      source: families[name]?.source,
      destination: families[name]?.destination,
      user: 'CU:app_crypto',
      every: '90d',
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
  await place.write(file, JSON.stringify({ version: 1, families: { payments } }))
  const run = (line: string) => place.run([...line.split(' '), '--json'])
  const journalOf = (rotationId: string) => join(place.stateDir, 'rotations', `${rotationId}.jsonl`)
  return { place, run, journalOf }
}

test('a stray journal is named, and stops no command of another rotation', async () => {
  const { place, run, journalOf } = await withFamily('stray')
  await run('rotate start payments --yes --pause-before canary')
  await writeFile(
    journalOf('r-20990101-000000-aaaa'),
    chained([{ at: 'x', event: { type: 'login' } }]),
  )
  const stderr = expect.stringMatching(/line 1 of .*r-20990101-000000-aaaa.*mv /s)
  expect(await run('rotate list')).toMatchObject({
    exitCode: 6,
    stderr,
    json: { rotations: [{ outcome: 'paused' }] },
  })
  expect(await run('rotate status')).toMatchObject({ exitCode: 4, stderr })
  expect(await run('report payments')).toMatchObject({ exitCode: 0, stderr })
  expect(await run('rotate rollback payments --dry-run')).toMatchObject({ exitCode: 0 })
  expect(await run('rotate resume payments')).toMatchObject({
    exitCode: 0,
    json: { outcome: 'completed' },
  })
  expect((await run('doctor payments')).stdout).toContain('ignoring r-20990101-000000-aaaa')
  expect(await run('rotate start payments --due --yes')).toMatchObject({ exitCode: 0 })
  // Only without a store does it read the journals.
  const sync = [
    'users',
    'sync',
    ...place.clusterFlags,
    '--user=CU:app_crypto',
    `--from=${clusterOf('stray', 'source')}`,
  ]
  const synced = await place.run([
    ...sync,
    '--admin=admin',
    '--admin-password=env:ADMIN',
    '--yes',
    '--json',
  ])
  expect(synced.stderr).toContain('ignoring r-20990101-000000-aaaa')
  expect(synced.stdout).not.toContain('JOURNAL_')
  await rm(journalOf('r-20990101-000000-aaaa'))
})

test("status neither reads the --file of an earlier run nor repeats that run's flags", async () => {
  const { run } = await withFamily('settings', 'theirs.yaml')
  await run(
    'rotate start payments --file theirs.yaml --yes --pause-before canary --after-change ./theirs',
  )
  const { json } = await run('rotate status')
  expect(json.journalCheck).toBe('not-checked')
  expect(json.error.next.slice(0, 2)).toMatchObject([
    { text: expect.stringMatching(/^Add the family/) },
    { command: `lockstep rotate resume --rotation ${json.rotationId}` },
  ])
  const resumed = await run('rotate resume payments --file theirs.yaml')
  expect(resumed.stderr).toContain("an earlier run had --after-change, and this one doesn't")
})

test("a journal of other users than its family's decides neither whose secret is read nor what a command names", async () => {
  const { place, run, journalOf } = await withFamily('misfit')
  const { rotationId } = (await run('rotate start payments --yes --pause-before canary')).json
  await forge(journalOf(rotationId), replacing('CU:app_crypto', 'CO:evil'))
  for (const line of ['rotate status', `report payments --rotation ${rotationId}`]) {
    const { json, stdout } = await run(line)
    expect(json).toMatchObject({ users: ['CU:app_crypto'], journalCheck: 'modified' })
    expect(stdout).not.toContain('evil')
  }
  const withoutStore = await place.write(
    'lockstep.yaml',
    JSON.stringify({
      version: 1,
      families: { payments: { source: families['misfit']?.source, user: 'CU:app' } },
    }),
  )
  expect((await run(`rotate status --file ${withoutStore}`)).json.error.code).toBe(
    'JOURNAL_DOES_NOT_FIT',
  )
})

test('a journal with a later ID changes neither which rotation is the last nor what is behind', async () => {
  const { run, journalOf } = await withFamily('newer')
  const first = (await run('rotate start payments --yes')).json.rotationId
  const clusterId = clusterOf('newer', 'destination')
  await run(`rotate start payments --yes --skip ${clusterId}`)
  const { rotationId } = (await run('rotate status payments')).json
  const forged = 'r-20990101-000000-aaaa'
  await copyFile(journalOf(first), journalOf(forged))
  await forge(journalOf(forged), replacing(first, forged))

  for (const command of ['status', 'resume', 'rollback']) {
    const truth = { exitCode: 6, json: { rotationId, behind: [{ clusterId }] } }
    expect(await run(`rotate ${command} payments`)).toMatchObject(truth)
    expect(await run(`rotate ${command} payments --rotation ${forged}`)).toMatchObject({
      exitCode: 6,
      stderr: expect.stringContaining("Only this host's journal says this"),
      json: { behind: [{ clusterId }] },
    })
  }
})

test("with a family, a journal doesn't choose whose secrets are read", async () => {
  const { place, run, journalOf } = await withFamily('subset')
  const { rotationId } = (await run('rotate start payments --yes --pause-before canary')).json
  await forge(journalOf(rotationId), replacing('CU:app_crypto', 'CU:other'))
  const settings = await readFile(join(place.folder, 'lockstep.yaml'), 'utf8')
  await place.write(
    'lockstep.yaml',
    settings.replace('"CU:app_crypto"', '["CU:app_crypto","CU:other"]'),
  )
  const { json } = await run(`rotate status payments --rotation ${rotationId}`)
  expect(json).toMatchObject({ users: ['CU:app_crypto'], journalCheck: 'modified' })
})

test('the commands of hooks and command: values reach no journal, event, notification, report or store', async () => {
  const place = await fleet.at('tokens')
  const token = `: 'TOKEN' "TOKEN";\n`
  const access =
    'if [ "$LOCKSTEP_STORE_ACTION" = read ]; then touch store; cat store; else cat >store; fi'
  const store = `--store=command:${token}${access}`
  const flags = [
    store,
    '--admin=admin',
    `--admin-password=command:${token}echo "$ADMIN"`,
    '--events=events',
  ]
  const more = [
    `--notify=command:${token}cat >>sent`,
    `--before-change=${token}true`,
    `--after-change=${token}false`,
  ]
  const start = [
    'rotate',
    'start',
    ...place.clusterFlags,
    '--user=CU:app_crypto',
    '--new-password=generate',
  ]
  await place.run([...start, store, '--events=events', '--dry-run'])
  await place.run([...start, ...flags, '--approver=alice command:TOKEN'])
  const ended = await place.run([
    ...start,
    ...flags,
    ...more,
    '--current-password=env:OLD',
    '--yes',
  ])
  expect(ended.stdout).toContain('TOKEN')
  await place.run(['report', store, '--out=report.tar'])
  await place.run(['rotate', 'resume', `--store=command:${token}false`, '--events=events'])

  const journals = (await readdir(join(place.stateDir, 'rotations'))).map(
    (name) => `state/rotations/${name}`,
  )
  const read = (name: string) => readFile(join(place.folder, name), 'utf8')
  for (const name of [...journals, 'events', 'sent', 'report.tar', 'store']) {
    expect([name, (await read(name)).match(/.{0,80}TOKEN/)?.[0]]).toEqual([name, undefined])
  }
  expect(await read('sent')).toMatch(
    /in place of CMD\): lockstep rotate resume .*--store command:CMD .*--after-change CMD/,
  )
})

test('a journal has the message that paused a run, and status tells the code in the store in words', async () => {
  const { place, run, journalOf } = await withFamily('reason')
  const locks = join(place.stateDir, 'locks')
  const start = [
    'rotate',
    'start',
    'payments',
    '--yes',
    '--json',
    '--before-change',
    `rm -r ${locks}`,
  ]
  const { rotationId, error } = (await place.run(start)).json
  expect(error.message).toBe(`this run's lock was removed from ${locks}`)
  expect(await readFile(journalOf(rotationId), 'utf8')).toContain(error.message)
  expect((await run('rotate status payments')).json.error).toMatchObject({
    code: 'LOCK_LOST',
    message: 'the run has lost the lock of a cluster',
  })
})

test("rotate list has the code of an error that isn't the rotation's own", async () => {
  const { run, journalOf } = await withFamily('list')
  const { rotationId } = (await run('rotate start payments --yes --pause-before source')).json
  const busy = '"EXTERNAL","cause":{"code":"STORE_BUSY","message":""}'
  await forge(journalOf(rotationId), replacing('"PAUSE_REQUESTED","before":"source"', busy))
  expect((await run('rotate list')).json).toMatchObject({ rotations: [{ code: 'STORE_BUSY' }] })
})
