import { readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { beforeEach, expect, test } from '@jest/globals'
import type { Cluster } from '../../src/clusters/cluster.js'
import type { Sha256 } from '../../src/common/ids.js'
import type { DiscoveryProblem } from '../../src/common/problems/clusters.js'
import { parseFamiliesFile } from '../../src/family/file/parse-file.js'
import { awsFailure } from '../helpers/aws-failure.js'
import { clusterOf, hsmOf, MemoryClusterSource, twoClones } from '../helpers/clusters.js'
import { run } from '../helpers/run-command.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
let path: string
beforeEach(async () => {
  path = join(await newFolder(), 'lockstep.yaml')
  process.env['LOCKSTEP_STATE_DIR'] = await newFolder()
})

const { a, b: original } = twoClones()
const b = { ...original, sourceBackupId: 'backup-bbbbbbbbbb2' }
const unrelated = clusterOf('c', 'ap-south-1', [hsmOf('c', 2)], {
  certificateFingerprint: '0'.repeat(64) as Sha256,
})

const init = (
  clusters: readonly Cluster[],
  words: string[] = [],
  problems: DiscoveryProblem[] = [],
) =>
  run(['families', 'init', ...words, `--file=${path}`], new MemoryClusterSource(clusters, problems))
/** The families that were written, with their text. */
const readFamilies = async (file: string) =>
  parseFamiliesFile(file, await readFile(file, 'utf8')).map(({ name, text }) => ({
    name,
    settings: text,
  }))
const commandsIn = (text: string) => text.match(/(?<=^#? +lockstep ).*(?= --file)/gm)

test('families init with a name and a user writes a complete family, and prints the next commands', async () => {
  const { stdout } = await init([a, b], ['payments', '--user=CU:app'])
  expect((await readFamilies(path)).map(({ name, settings }) => ({ name, ...settings }))).toEqual([
    {
      name: 'payments',
      source: `us-east-1/${a.clusterId}`,
      destination: [`eu-west-1/${b.clusterId}`],
      user: ['CU:app'],
      admin: 'admin',
      'admin-password': 'prompt',
      'new-password': 'generate',
      store: 'file:payments.age',
      every: '90d',
    },
  ])
  expect(commandsIn(stdout)).toEqual(['doctor payments'])
  expect(commandsIn(await readFile(path, 'utf8'))).toEqual([
    'doctor payments',
    'rotate start payments --current-password prompt',
  ])
})

test('families init without a user leaves one line to uncomment, and says how to find the user', async () => {
  expect(commandsIn((await init([a, b])).stdout)).toEqual(['users list main', 'doctor main'])
  await writeFile(path, (await readFile(path, 'utf8')).replace('# user:', 'user:'))
  expect(await readFamilies(path)).toMatchObject([{ settings: { user: ['CU:app_crypto'] } }])
})

test('families init gives the name to the largest family, numbers the others, and gives each its own store', async () => {
  await init([a, b, unrelated], ['hsm'])
  expect(await readFamilies(path)).toMatchObject([
    {
      name: 'hsm',
      settings: { source: `us-east-1/${a.clusterId}`, store: expect.stringMatching(/hsm\.age$/) },
    },
    { name: 'hsm-2', settings: { store: expect.stringMatching(/hsm-2\.age$/) } },
  ])
})

test('families init keeps the role and what a typed path means, but not --region', async () => {
  const role = 'arn:aws:iam::111122223333:role/Rotation'
  await init([a], [`--role-arn=${role}`, '--region=us-east-1', '--store=file:here.age'])
  const [family] = await readFamilies(path)
  expect(family?.settings).toMatchObject({ 'role-arn': role, store: `file:${resolve('here.age')}` })
  expect(family?.settings).not.toHaveProperty('region')
})

test('families init writes a single profile once, and several before each cluster', async () => {
  await init([{ ...a, profile: 'prod' }], ['--profile=prod'])
  expect(await readFamilies(path)).toMatchObject([
    { settings: { source: `us-east-1/${a.clusterId}`, profile: ['prod'] } },
  ])
  path += '2'
  await init([{ ...a, profile: 'prod' }], ['--profile=prod', '--profile=standby'])
  expect(await readFamilies(path)).toMatchObject([
    { settings: { source: `prod:us-east-1/${a.clusterId}` } },
  ])
})

test("families init lists an empty clone as cold, and names a Region that didn't answer", async () => {
  const failure = {
    operation: 'DescribeClusters',
    failure: awsFailure('unreachable', 'timed out'),
    named: false,
  } as const
  const { stdout, stderr } = await init(
    [a, { ...b, hsms: [] }],
    [],
    [{ region: 'sa-east-1', profile: null, ...failure }],
  )
  expect(stdout).toContain(`eu-west-1/${b.clusterId} has no HSMs, and is listed as cold.`)
  expect(stderr).toContain("sa-east-1 didn't answer: timed out")
})

test.each<[string[], Cluster[], number]>([
  [['my/family'], [a], 2],
  [['--store=passwords'], [a], 2],
  [['--user=XX:app'], [a], 2],
  [['payments'], [], 3],
])('families init %j writes nothing if the file would be unusable', async (words, clusters, exitCode) => {
  expect([(await init(clusters, words)).exitCode, await readdir(dirname(path))]).toEqual([
    exitCode,
    [],
  ])
})

test("families init doesn't replace a file", async () => {
  await writeFile(path, 'mine')
  const { stderr } = await init([a])
  expect([stderr, await readFile(path, 'utf8')]).toEqual([
    expect.stringContaining('FAMILIES_EXIST'),
    'mine',
  ])
})

test('families list shows each family, and exits with 2 if one has a mistake', async () => {
  await init([a, b], ['payments', '--user=CU:app'])
  const list = () => run(['families', 'list', `--file=${path}`])
  expect((await list()).exitCode).toBe(0)

  const text = await readFile(path, 'utf8')
  await writeFile(path, text.replace('families:\n', 'families:\n  ledger: {sorce: x}\n'))
  const { stdout, exitCode } = await list()
  expect(exitCode).toBe(2)
  expect(stdout).toMatch(/^payments +2 +90 d +CU:app$/m)
  expect(stdout).toMatch(/ledger can't be used.*unknown key "sorce"/s)
})

test.each([
  [[], 'payments', 'ledger', ['ledger', 'payments']],
  [[], 'prod', 'Prod', ['main', 'main-2']],
  [[], 'main-2', 'ledger', ['ledger', 'main']],
  [['hsm'], 'payments', 'ledger', ['hsm', 'hsm-2']],
])('families init %j with the tags %s and %s writes %j', async (words, first, second, names) => {
  await init([{ ...a, nameTag: first }, b, { ...unrelated, nameTag: second }], words)
  expect((await readFamilies(path)).map(({ name }) => name)).toEqual(names)
})

test("families list --scheduled says once that a job can't answer the prompt of the defaults", async () => {
  await init([a, b, unrelated], ['--user=CU:app'])
  const { stdout, exitCode } = await run(['families', 'list', '--scheduled', `--file=${path}`])
  expect(exitCode).toBe(2)
  expect(stdout).toContain("2 families can't be used")
  expect(stdout.match(/admin-password is a prompt/g)).toHaveLength(1)
})

test.each([
  [[], true],
  [['--role-arn=arn:aws:iam::111122223333:role/Rotation'], false],
])('with %j, that --role-name gets a warning is %s', async (words, warns) => {
  const { stderr } = await init([a], ['--role-name=Reader', ...words])
  expect(stderr.includes('--role-name has no effect')).toBe(warns)
})

test.each([
  ['', 0, ['no lock table']],
  ['lock: dynamodb:us-east-1/lockstep', 0, null],
  ['store-passphrase: prompt', 2, ['store-passphrase is a prompt']],
])('families list --scheduled with the default "%s" exits with %d, and says %j', async (line, code, said) => {
  await init([a, b, unrelated], ['--user=CU:app'])
  const text = await readFile(path, 'utf8')
  await writeFile(path, text.replace('password: prompt', `password: env:ADMIN\n  ${line}`))
  const { stdout, stderr, exitCode } = await run([
    'families',
    'list',
    '--scheduled',
    `--file=${path}`,
  ])
  expect([exitCode, (stdout + stderr).match(/no lock table|\S+ is a prompt/g)]).toEqual([
    code,
    said,
  ])
})
