import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { type TestFamily, testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { STORE_RECIPIENT } from '../helpers/stores.js'
import { lockstepOnTerminal } from '../helpers/terminal.js'

const families = {
  shared: testFamily('shared'),
  stuck: testFamily('stuck'),
  first: testFamily('first'),
  second: testFamily('second'),
  watched: testFamily('watched'),
  dropped: testFamily('dropped'),
  next: testFamily('next'),
}
const fleet = sharedFleet(families)

const ALL = ['rotate', 'start', '--all', '--due', '--yes']

const clustersOf = ({ source, destination }: TestFamily) => ({ source, destination })

const job = async (own: Record<string, object>) => {
  const place = await fleet.at('second')
  const defaults = {
    region: ['us-east-1', 'eu-west-1'],
    user: 'CU:app_crypto',
    admin: 'admin',
    'admin-password': 'env:ADMIN',
    'current-password': 'env:OLD',
    'new-password': 'generate',
    'store-recipient': STORE_RECIPIENT,
    'store-identity': 'env:STORE_KEY',
    every: '90d',
    notify: 'command:echo "$(cat)" >> notified',
  }
  const entries = Object.entries(own).map(([name, keys]) => [
    name,
    { store: `file:${name}.age`, ...keys },
  ])
  const file = { version: 1, defaults, families: Object.fromEntries(entries) }
  await place.write('lockstep.yaml', JSON.stringify(file))
  const readLines = async (name: string) =>
    (await readFile(join(place.folder, name), 'utf8'))
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line))
  return { ...place, readLines }
}

test('--all --due gives each family its own result, log lines, events and notifications', async () => {
  const place = await job({
    typo: { ...clustersOf(families.first), 'admin-pasword': 'env:NEW' },
    stuck: { ...clustersOf(families.stuck), 'before-change': 'printf "sees [$NEW]"; false' },
    payments: clustersOf(families.shared),
    batch: {
      ...clustersOf(families.shared),
      user: 'CU:app_batch',
      'current-password': 'env:OLD_BATCH',
    },
  })
  await place.run(['doctor'])
  const { exitCode, json, stderr } = await place.run([...ALL, '--json', '--events=events'])

  expect(exitCode).toBe(4)
  expect(json.families).toMatchObject([
    { family: 'typo', outcome: 'refused', exitCode: 2, error: { code: 'BAD_FAMILIES' } },
    { family: 'stuck', outcome: 'paused', exitCode: 4, error: { code: 'HOOK_FAILED' } },
    { family: 'payments', outcome: 'completed', exitCode: 0 },
    { family: 'batch', outcome: 'completed', exitCode: 0 },
  ])
  expect(json.families[1].error.next[0].command).toBe('lockstep rotate resume stuck')

  const lines = stderr.trimEnd().split('\n')
  expect(lines.filter((line) => !/^(typo|stuck|payments|batch): /.test(line))).toEqual([])
  expect(lines).toContain('stuck: sees []')

  const endings = (await place.readLines('events')).filter(({ event }) => event.type === 'ended')
  expect(endings).toHaveLength(5)
  expect(endings.at(-1)).toMatchObject({ family: null, event: { exitCode: 4 } })

  const messages = (await place.readLines('notified')).filter((message) => 'exitCode' in message)
  expect(messages.map(({ family, event }) => `${family} ${event}`).sort()).toEqual([
    'batch completed',
    'payments completed',
    'stuck paused',
    'typo refused',
  ])

  const again = await place.run(['rotate', 'start', 'payments', 'typo', '--due'])
  expect(again.exitCode).toBe(2)
  expect(again.stdout).toMatch(/^payments +not due +0 +due on \d{4}-/m)
  expect(again.stdout).toMatch(/^Family typo\nError: .*unknown key/m)
  expect(again.stdout).toMatch(
    /\n1 refused, 1 not due\. 1 of 2 without a problem\. Look at .*typo.*\.\n$/,
  )
})

test('SIGTERM pauses the family that runs, and no other one starts', async () => {
  const hook = 'kill -TERM $PPID'
  const place = await job({
    first: { ...clustersOf(families.first), 'before-change': hook },
    second: clustersOf(families.second),
  })
  await place.run(['doctor'])
  const { exitCode, json } = await place.run([...ALL, '--parallel=1', '--json'], {
    ownProcess: true,
  })

  expect(exitCode).toBe(4)
  expect(json.families).toMatchObject([
    { outcome: 'paused', exitCode: 4, error: { code: 'INTERRUPTED' } },
    { outcome: 'refused', exitCode: 130 },
  ])
  expect((await place.kept()).rotations).toHaveLength(1)
})

test("a family that waits to remove its record doesn't hold up the next", async () => {
  const place = await job({
    dropped: clustersOf(families.dropped),
    next: { ...clustersOf(families.next), 'after-change': 'kill -TERM $PPID' },
  })
  await place.run(['doctor'])
  const cluster = families.dropped.source.replace(/.*\//, '')
  await fleet.fault('drop', '--operation', 'change', '--nth', '1', '--cluster', cluster)
  const { exitCode, stderr } = await place.run([...ALL, '--parallel=1'], { ownProcess: true })

  expect(stderr).toMatch(/^dropped: The work is done.*^next: .*Exit code 0, completed/ms)
  expect(exitCode).toBe(0)
})

test("check doesn't try one password on several families", async () => {
  const place = await job({ a: clustersOf(families.first), b: clustersOf(families.second) })
  const { exitCode, json } = await place.run(['check', '--current-password=env:OLD', '--json'])
  expect(exitCode).toBe(2)
  expect(json.error.message).toContain('--current-password is for one family')
})

test.each([
  ['--all', '--all needs --due'],
  ['a b', 'unless it has --due'],
  ['a --all --due', '--all takes no FAMILY'],
  ['--all --due --skip eu-west-1', '--skip is for one family'],
  ['a b --due --new-password env:NEW', '--new-password is for one family'],
  ['a c --due', 'has no such family'],
])('rotate start %s is refused for all families', async (words, message) => {
  const place = await job({ a: clustersOf(families.first), b: clustersOf(families.second) })
  const { exitCode, json } = await place.run(['rotate', 'start', ...words.split(' '), '--json'])
  expect(exitCode).toBe(2)
  expect(json.error.message).toContain(message)
})

test('a terminal gets no plan and no steps, but the warning that hooks are real', async () => {
  const place = await job({
    watched: { ...clustersOf(families.watched), 'before-change': 'false' },
  })
  await place.run(['doctor'])
  const { screen } = await lockstepOnTerminal(ALL, { env: place.env, cwd: place.folder })
  expect(screen).toContain('--before-change will really run')
  expect(screen).not.toMatch(/Downtime|\[STARTED]/)
})
