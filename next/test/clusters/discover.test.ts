import { readdirSync, readFileSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import type { Backup, Cluster } from '@aws-sdk/client-cloudhsm-v2'
import { afterAll, afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import nock from 'nock'
import type { Aws } from '../../src/aws/aws.js'
import { openAws } from '../../src/aws/open-aws.js'
import { readClusterRef } from '../../src/clusters/cluster.js'
import { describeClusters } from '../../src/clusters/describe.js'
import { discoverClusters, searchProfiles } from '../../src/clusters/discover.js'
import { addFamily } from '../../src/family/add-family.js'
import { chooseClusters, type NamedClusters } from '../../src/family/choose-clusters.js'
import { openFamily } from '../../src/family/open-family.js'
import { parseSettings, readSettingsFile } from '../../src/family/settings-file.js'
import { writeConfig } from '../../src/family/write-config.js'
import { formatFor } from '../../src/ui/style.js'
import { renderAddedFamily, renderClusters } from '../../src/ui/views/clusters.js'
import { renderConfig } from '../../src/ui/views/config.js'
import { at, useAwsEnvironment } from '../aws/stand-ins.js'
import { errorOf } from '../helpers/errors.js'
import { RecordingOperator } from '../helpers/operator.js'
import { projectPath } from '../helpers/project.js'
import { expectScreen } from '../helpers/screens.js'

/** What one Region answers. `error` is the name of its error for all calls. */
interface Answers {
  Clusters?: Cluster[]
  Backups?: Backup[]
  shared?: Backup[]
  error?: string
  backupsError?: string
}

const [US, EU] = [at('us-east-1'), at('eu-west-1')]
const [A, B] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']
const home = useAwsEnvironment()
let operator: RecordingOperator
let aws: Aws

beforeEach(() => {
  operator = new RecordingOperator()
  aws = openAws(operator)
})
afterEach(() => nock.cleanAll())
afterAll(() => nock.restore())

/** Serves a case of fixtures/aws with changes, as the enabled Regions. It returns the Regions that were called. */
function serve(
  name = 'two-regions-one-family',
  changes: Record<string, Answers> = {},
): Set<string> {
  const regions = fixture(name)
  const names = Object.keys({ ...regions, ...changes })
  const called = new Set<string>()
  nock(/account/)
    .persist()
    .post('/listRegions')
    .reply(200, { Regions: names.map((RegionName) => ({ RegionName })) })
  for (const region of names) {
    const {
      Clusters = [],
      Backups = [],
      shared = [],
      error,
      backupsError,
    } = { ...regions[region], ...changes[region] }
    cloudHsm(region)
      .persist()
      .post('/')
      .reply(function (_, body) {
        called.add(region)
        const isBackups = this.req.headers['x-amz-target']?.endsWith('Backups')
        const __type = error ?? (isBackups && backupsError)
        if (__type)
          return [__type === 'InternalFailure' ? 500 : 400, { __type, Message: 'No\u001b[2J' }]
        return [
          200,
          { Clusters, Backups: JSON.stringify(body).includes('Shared') ? shared : Backups },
        ]
      })
  }
  return called
}

function fixture(name = 'two-regions-one-family'): Record<string, Answers> {
  const folder = projectPath('fixtures/aws', name)
  return Object.fromEntries(
    readdirSync(folder).map((file) => [
      file.replace('.json', ''),
      JSON.parse(readFileSync(`${folder}/${file}`, 'utf8')),
    ]),
  )
}

/** Returns a further clone of the usual family, without HSMs. */
function coldClone(changes: Cluster = {}): Answers {
  const [clone] = fixture()['eu-west-1']?.Clusters ?? []
  return { Clusters: [{ ...clone, ClusterId: 'cluster-ddddddddddd', Hsms: [], ...changes }] }
}

function cloudHsm(region = 'us-east-1'): nock.Scope {
  return nock(`https://cloudhsmv2.${region}.amazonaws.com`)
}

function named(...refs: string[]): NamedClusters {
  return { aws, operator, refs: refs.flatMap((ref) => readClusterRef(ref) ?? []) }
}

/** Returns `ab` for cluster-aaaaaaaaaaa and cluster-bbbbbbbbbbb. */
function letters(clusters: readonly { clusterId: string }[]): string {
  return clusters.map(({ clusterId }) => clusterId.at(-1)).join('')
}

describe("one Region's list", () => {
  const ClusterId = 'cluster-aaaaaaaaaaa'

  test('all pages are read, past an empty one and an error that is retried', async () => {
    process.env['AWS_MAX_ATTEMPTS'] = '2'
    cloudHsm()
      .post('/')
      .reply(200, { Clusters: [{ ClusterId }], NextToken: 'two' })
    cloudHsm().post('/', /two/).reply(503, {})
    cloudHsm().post('/', /two/).reply(200, { Clusters: [], NextToken: 'three' })
    cloudHsm()
      .post('/', /three/)
      .reply(200, { Clusters: [{ ClusterId: 'cluster-bbbbbbbbbbb' }] })
    expect(letters(await describeClusters(aws, US))).toBe('ab')
  })

  test.each([
    ['CloudHsmAccessDeniedException', 'AWS_DENIED', 400],
    ['ExpiredTokenException', 'AWS_SIGN_IN_FAILED', 400],
    ['UnrecognizedClientException', 'AWS_SIGN_IN_FAILED', 400],
    ['ThrottlingException', 'AWS_FAILED', 400],
    ['CloudHsmInternalFailureException', 'AWS_UNREACHABLE', 500],
  ])("%s on a later page is %s, with AWS's words", async (__type, code, status) => {
    cloudHsm()
      .post('/')
      .reply(200, { Clusters: [{ ClusterId }], NextToken: 'two' })
    cloudHsm().post('/').reply(status, { __type, Message: 'Our words' })
    expect(await errorOf(describeClusters(aws, US))).toMatchObject({
      code,
      message: expect.stringContaining(`${__type}: Our words`),
    })
  })

  test.each([
    ['no JSON', 'SECRET'],
    ['no list', {}],
    ['a path as an ID', { Clusters: [{ ClusterId: '../etc' }] }],
    [
      'a name as an address',
      { Clusters: [{ ClusterId, Hsms: [{ HsmId: 'hsm-aaaaaaaaaaa', EniIp: 'example.com' }] }] },
    ],
  ])('a response with %s is an error', async (_, body) => {
    cloudHsm().post('/').reply(200, body)
    expect(await errorOf(describeClusters(aws, US))).toMatchObject({
      code: 'AWS_FAILED',
      message: expect.not.stringContaining('SECRET'),
    })
  })

  test('deleted clusters and HSMs are ignored, and unknown states are kept', async () => {
    const Hsms = ['DELETED', 'DELETE_IN_PROGRESS', 'NEW'].map((State, index) => ({
      State,
      HsmId: `hsm-aaaaaaaaaa${index + 2}`,
    }))
    cloudHsm()
      .post('/')
      .reply(200, {
        Clusters: [
          { ClusterId, Hsms },
          { ClusterId: 'cluster-bbbbbbbbbbb', State: 'DELETED' },
        ],
      })
    expect(await describeClusters(aws, US)).toMatchObject([
      { hsms: [{ state: 'NEW' }], leavingHsmIds: ['hsm-aaaaaaaaaa3'] },
    ])
  })
})

describe('a search', () => {
  test.each([
    ['two-regions-one-family', [2]],
    ['copied-backup-no-certificates', [2]],
    ['same-source-backup', [2]],
    ['parent-deleted', [2]],
    ['siblings-of-different-backups', [2]],
    ['purged-backup', [1, 1]],
    ['unrelated', [1, 1]],
    ['lineage-against-certificates', [1, 1]],
    ['three-regions-mixed', [2, 1]],
  ])('the clones of %s form groups of %j', async (name, sizes) => {
    serve(name)
    const { groups } = await searchProfiles(aws, {})
    expect(groups.map(({ clusters }) => clusters.length)).toEqual(sizes)
  })

  test('a clone is found in a Region that is newer than lockstep', async () => {
    serve(undefined, { 'eu-east-9': coldClone() })
    const { groups } = await searchProfiles(aws, {})
    expect(groups.map(({ clusters }) => letters(clusters))).toEqual(['adb'])
  })

  test("a Region that isn't enabled or lacks CloudHSM fails only if it's named", async () => {
    serve(undefined, {
      'af-south-1': { error: 'UnrecognizedClientException' },
      'eu-east-9': { error: 'InternalFailure' },
    })
    expect((await discoverClusters(aws, { from: [US] })).failures).toEqual([])
    const from = [at('af-south-1'), at('eu-east-9')]
    expect((await discoverClusters(aws, { from })).failures).toMatchObject(from)
  })

  test('credentials that all Regions reject are an error, and not an empty list', async () => {
    const rejects = { error: 'UnrecognizedClientException' }
    serve(undefined, { 'us-east-1': rejects, 'eu-west-1': rejects })
    expect((await errorOf(searchProfiles(aws, {}))).code).toBe('AWS_SIGN_IN_FAILED')
  })

  test("clusters count even if their backups can't be listed", async () => {
    serve(undefined, { 'eu-west-1': { backupsError: 'AccessDeniedException' } })
    const { clusters, failures } = await searchProfiles(aws, {})
    expect([letters(clusters), failures]).toMatchObject(['ba', [{ error: { code: 'AWS_DENIED' } }]])
  })

  test("an origin in a Region that wasn't searched is named", async () => {
    serve()
    const { unseenOrigins } = await searchProfiles(aws, { regions: [EU.region] })
    expect(unseenOrigins).toMatchObject([{ message: expect.stringContaining(A) }])
  })

  test('an origin in another account is named with that account', async () => {
    const shared = fixture()['eu-west-1']?.Backups ?? []
    serve(undefined, { 'us-east-1': { Clusters: [] }, 'eu-west-1': { Backups: [], shared } })
    const { unseenOrigins } = await searchProfiles(aws, {})
    expect(unseenOrigins).toMatchObject([{ message: expect.stringMatching(`${A}.*111122223333`) }])
  })

  test("an origin that was deleted isn't reported", async () => {
    serve(undefined, { 'us-east-1': { Clusters: [] } })
    expect((await searchProfiles(aws, {})).unseenOrigins).toEqual([])
  })

  test("clusters list shows the groups and the gaps, and escapes AWS's text", async () => {
    const denies = { error: 'AccessDeniedException' }
    const odd = coldClone({ HsmType: 'hsm\n\u001b[2J', TagList: [{ Key: 'Name', Value: '$(id)' }] })
    serve('three-regions-mixed', { 'us-west-1': denies, 'us-west-2': denies, 'eu-north-1': odd })
    expectScreen(
      'clusters-list.txt',
      formatFor({}, renderClusters(await searchProfiles(aws, {}), true)),
    )
  })
})

describe('--cluster', () => {
  test.each([
    ['no cluster stands for the only group of clones', [], 'ab', 'd'],
    ['one cluster is the source of its clones', ['cluster-bbbbbbbbbbb'], 'ba', 'd'],
    ['several clusters stand only for themselves', [B, A], 'ba', ''],
  ])('%s', async (_, refs, running, cold) => {
    serve(undefined, { 'eu-north-1': coldClone() })
    const chosen = await chooseClusters(named(...refs))
    expect([letters(chosen.clusters), letters(chosen.cold)]).toEqual([running, cold])
  })

  test.each([
    ['a choice between unrelated clusters', [], [], 'USAGE'],
    ['a pair with different certificates', [A, B], [], 'NOT_A_CLONE'],
    ['a cluster in the wrong Region', ['eu-west-1/cluster-aaaaaaaaaaa'], [], 'CLUSTER_NOT_FOUND'],
    ['a cluster whose Region fails', ['us-west-2/cluster-ddddddddddd'], [], 'AWS_UNREACHABLE'],
    ['skipping an unknown HSM', [A], ['hsm-zzzzzzzzzzz'], 'USAGE'],
    ["skipping a cluster's last HSM", [A], ['hsm-aaaaaaaaaa2', 'hsm-aaaaaaaaaa3'], 'USAGE'],
    ['skipping the only named cluster', [A], ['us-east-1'], 'CLUSTER_UNUSABLE'],
  ])('%s is refused', async (_, refs, skip, code) => {
    serve('unrelated', { 'us-west-2': { error: 'InternalFailure' } })
    expect((await errorOf(chooseClusters(named(...refs), skip))).code).toBe(code)
  })

  test("a skipped Region isn't called, and one that fails gets a warning", async () => {
    const called = serve(undefined, { 'us-west-2': { error: 'InternalFailure' } })
    await chooseClusters(named(B), ['us-east-1'])
    expect(called).toEqual(new Set(['eu-west-1', 'us-west-2']))
    expect(operator.warnings).toEqual([expect.stringContaining('us-west-2')])
  })
})

describe('init', () => {
  const FAMILIES = `# Ours\nversion: 2\nfamilies:\n    old:   # kept\n        source: ${A}\n# between\n        users: [old]\n`
  const DEFAULTS = '\n# For all\ndefaults:\n    state: secretsmanager:lockstep/{family}\n'
  let file: string
  beforeEach(() => {
    file = home.path('lockstep.yaml')
    serve(undefined, { 'eu-north-1': coldClone() })
  })

  test('a new file has the source, its clones and a state in a folder', async () => {
    const added = await addFamily(named(), { name: 'payments', users: ['app_crypto'], file })
    expectScreen('init.txt', renderAddedFamily(added).replaceAll(file, 'lockstep.yaml'))
    expectScreen('init.yaml', await readFile(file, 'utf8'))
  })

  test('an existing file keeps its text, and its defaults apply to the new family', async () => {
    await writeFile(file, FAMILIES + DEFAULTS)
    await addFamily(named(), { name: 'added', users: ['app'], file })
    const text = await readFile(file, 'utf8')
    expect(text.replace(/ {4}added:\n( .*\n)+/, '')).toBe(FAMILIES + DEFAULTS)
    expect((await readSettingsFile(file)).family('added').state.value).toBe('lockstep/added')
  })

  test('each cluster keeps the profile that found it', async () => {
    await home.configure(
      ...['one', 'two'].map(
        (name) => `[profile ${name}]\naws_access_key_id = A\naws_secret_access_key = B`,
      ),
    )
    await addFamily({ ...named(), profiles: ['two', 'one'] }, { name: 'same', users: ['a'], file })
    await addFamily(named(`one:${A}`, B), { name: 'mixed', users: ['b'], file })
    const settings = await readSettingsFile(file)
    const profiles = settings.names.map((name) =>
      settings.family(name).members.map(({ profile }) => profile),
    )
    expect(profiles).toEqual([
      ['two', 'two', 'two'],
      ['one', undefined],
    ])
  })

  test.each([
    ['a name that is taken', 'old', 'app', 'USAGE'],
    ['a path as the name', '../new', 'app', 'USAGE'],
    ["AWS's own user", 'new', 'kmsuser', 'USAGE'],
    ["another family's user", 'new', 'old', 'SETTINGS_INVALID'],
  ])('%s leaves the file unchanged', async (_, name, user, code) => {
    await writeFile(file, FAMILIES + DEFAULTS)
    expect((await errorOf(addFamily(named(), { name, users: [user], file }))).code).toBe(code)
    expect(await readFile(file, 'utf8')).toBe(FAMILIES + DEFAULTS)
  })
})

describe('config generate', () => {
  function family() {
    const keys = { source: A, destinations: [B], users: ['app'], state: 'file:state' }
    const file = parseSettings(
      JSON.stringify({ version: 2, families: { main: keys } }),
      'lockstep.yaml',
    )
    return openFamily(file.family(), operator)
  }

  test("a new file has the family's HSMs, and is then up to date", async () => {
    serve()
    const out = home.path('merged.cfg')
    const result = await writeConfig(family(), { out })
    expectScreen('config-generate.txt', renderConfig(result, { out: 'my merged.cfg' }))
    expect((await readFile(out, 'utf8')).match(/"10\.[\d.]+"/g)).toHaveLength(5)
    expect(await writeConfig(family(), { out })).toMatchObject({ diff: '', changed: false })
  })

  test("--check shows the difference and CMU's new server IDs, and writes nothing", async () => {
    serve(undefined, JSON.parse(JSON.stringify(fixture()).replaceAll('hsm2m', 'hsm1')))
    const out = home.path('merged.cfg')
    await writeConfig(named(), { out, skip: ['hsm-aaaaaaaaaa3'] })
    const text = await readFile(out, 'utf8')
    const result = await writeConfig(named(), {
      out,
      skip: ['hsm-aaaaaaaaaa4', 'hsm-bbbbbbbbbb2'],
      check: true,
    })
    expectScreen('config-check.txt', renderConfig(result, { out }).replaceAll(out, 'merged.cfg'))
    expect(await readFile(out, 'utf8')).toBe(text)
  })

  test("a clone gets the CA file of --base while the source's Region is skipped", async () => {
    const called = serve()
    const base = home.path('base.cfg')
    const { config } = await writeConfig(family(), { skip: ['eu-west-1'] })
    await writeFile(base, JSON.stringify(config.document).replace('customerCA', 'ourCA'))
    called.clear()
    const result = await writeConfig(family(), { base, skip: ['us-east-1'] })
    expect(result.config.document).toMatchObject({
      clusters: [
        {
          cluster: {
            cluster_id: 'cluster-bbbbbbbbbbb',
            hsm_ca_file: expect.stringContaining('ourCA'),
          },
        },
      ],
    })
    expect([...called]).toEqual(['eu-west-1'])
  })
})
