import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import nock from 'nock'
import type { Aws } from '../../src/aws/aws.js'
import { openAws } from '../../src/aws/open-aws.js'
import { renderConfig } from '../../src/cli/views/config.js'
import { writeConfig } from '../../src/config-generation/write-config.js'
import { parseClusterRef } from '../../src/core/model/cluster.js'
import type { NamedClusters } from '../../src/discovery/choose-clusters.js'
import { openFamily } from '../../src/family/context/family.js'
import { parseSettings, readSettingsFile } from '../../src/family/settings/settings-file.js'
import { addFamily } from '../../src/init/add-family.js'
import { errorOf } from '../assertions/errors.js'
import { expectScreen, textOf } from '../assertions/screens.js'
import { useAwsEnvironment } from '../aws/stand-ins.js'
import { coldClone, fixture, serve } from '../discovery/fixture-regions.js'
import { RecordingOperator } from '../harness/io.js'
import { skipping } from '../harness/skip.js'

const [A, B] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']
const home = useAwsEnvironment()
let io: RecordingOperator
let aws: Aws

beforeEach(() => {
  io = new RecordingOperator()
  aws = openAws(io)
})
afterEach(() => nock.cleanAll())
afterAll(() => nock.restore())

function named(...refs: string[]): NamedClusters {
  return { aws, io, refs: refs.flatMap((ref) => parseClusterRef(ref) ?? []) }
}

describe('init', () => {
  const FAMILIES = `# Ours\nversion: 1\nfamilies:\n    old:   # kept\n        source: ${A}\n# between\n        users: [old]\n`
  const DEFAULTS = '\n# For all\ndefaults:\n    state: secretsmanager:lockstep/{family}\n'
  let file: string
  beforeEach(() => {
    file = home.path('lockstep.yaml')
    serve(undefined, { 'eu-north-1': coldClone() })
  })

  test('a new file has the source, its clones and a state in Secrets Manager', async () => {
    await addFamily(named(), { name: 'payments', users: ['app_crypto'], file })
    expectScreen('init.yaml', await readFile(file, 'utf8'))
  })

  test('an existing file keeps its text, and its defaults apply to the new family', async () => {
    await writeFile(file, FAMILIES + DEFAULTS)
    await addFamily(named(), { name: 'added', users: ['app'], file })
    const text = await readFile(file, 'utf8')
    expect(text.replace(/ {4}added:\n( .*\n)+/, '')).toBe(FAMILIES + DEFAULTS)
    expect((await readSettingsFile(file)).family('added').state.value).toBe('lockstep/added')
  })

  test("a second family follows the first one's last comment", async () => {
    await addFamily(named(), { name: 'first', users: ['a'], file })
    const first = await readFile(file, 'utf8')
    await addFamily(named(), { name: 'second', users: ['b'], file })
    expect(await readFile(file, 'utf8')).toContain(`${first}  second:`)
  })

  test("flags replace the file's defaults", async () => {
    await writeFile(file, FAMILIES + DEFAULTS)
    const flags = { state: 'file:/state', secret: 'hsm/{family}', alternate: true }
    await addFamily(named(), { name: 'added', users: ['a', 'b'], file, ...flags })
    expect((await readSettingsFile(file)).family('added')).toMatchObject({
      state: { kind: 'file', value: '/state' },
      secret: 'hsm/added',
      alternate: true,
    })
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

  test("one --profile can't replace the profiles that tell a family's accounts apart", async () => {
    async function initWith(keys: string) {
      const family = `{profile: prod, source: ${A}, users: [old], ${keys}}`
      await writeFile(file, `version: 1\nfamilies: {old: ${family}}${DEFAULTS}`)
      return addFamily({ ...named(), profiles: ['dr'] }, { name: 'old', users: [], file })
    }
    expect(await initWith(`destinations: [${B}]`)).toBeNull()
    for (const keys of [
      `destinations: [{cluster: ${B}, profile: dr}]`,
      'cold: [{region: eu-north-1, profile: dr}]',
    ])
      expect((await errorOf(initWith(keys))).message).toContain("doesn't match --profile")
  })

  test.each([
    ['another user for an existing family', { name: 'old' }, 'USAGE'],
    ['another secret for an existing family', { name: 'old', users: [], secret: 'pin' }, 'USAGE'],
    ['a path as the name', { name: '../new' }, 'USAGE'],
    ["AWS's own user", { users: ['kmsuser'] }, 'USAGE'],
    ['a state without its kind', { users: [], state: 'lockstep/new' }, 'USAGE'],
    ["another family's user", { users: ['old'] }, 'SETTINGS_INVALID'],
    ['--alternate with one user', { alternate: true }, 'SETTINGS_INVALID'],
  ])('%s leaves the file unchanged', async (_, flags, code) => {
    await writeFile(file, FAMILIES + DEFAULTS)
    const family = { name: 'new', users: ['app'], file, ...flags }
    expect((await errorOf(addFamily(named(), family))).code).toBe(code)
    expect(await readFile(file, 'utf8')).toBe(FAMILIES + DEFAULTS)
  })
})

describe('config generate', () => {
  function family() {
    const keys = { source: A, destinations: [B], users: ['app'], state: 'file:state' }
    const file = parseSettings(JSON.stringify({ families: { main: keys } }), 'lockstep.yaml')
    return openFamily(file.family(), io)
  }

  test("a new file has the family's HSMs, and is then up to date", async () => {
    serve()
    const out = home.path('merged.cfg')
    const result = await writeConfig(family(), { out })
    expectScreen('config-generate.txt', renderConfig(result, 'my merged.cfg'))
    expect((await readFile(out, 'utf8')).match(/"10\.[\d.]+"/g)).toHaveLength(5)
    expect(await writeConfig(family(), { out })).toMatchObject({ diff: '', changed: false })
  })

  test("the command that tries the host's own file has no --config", async () => {
    serve()
    const out = home.path('host.cfg')
    const result = await writeConfig(family(), { out })
    expect(textOf(renderConfig(result, out, { clientConfig: out }))).toContain(
      'interactive --cluster-id',
    )
  })

  test('a cluster with one HSM gets a warning', async () => {
    const [clone] = fixture()['eu-west-1']?.Clusters ?? []
    serve(undefined, { 'eu-west-1': { Clusters: [{ ...clone, Hsms: clone?.Hsms?.slice(0, 1) }] } })
    const { warnings } = await writeConfig(family(), {})
    expect(warnings.map(String)).toContainEqual(expect.stringContaining(`${B} has one HSM`))
  })

  test("--check shows the difference and CMU's new server IDs, and writes nothing", async () => {
    serve(undefined, JSON.parse(JSON.stringify(fixture()).replaceAll('hsm2m', 'hsm1')))
    const out = home.path('merged.cfg')
    await writeConfig(named(), { out, skip: skipping('hsm-aaaaaaaaaa3') })
    const text = await readFile(out, 'utf8')
    const result = await writeConfig(named(), {
      out,
      skip: skipping('hsm-aaaaaaaaaa4', 'hsm-bbbbbbbbbb2'),
      check: true,
    })
    expectScreen(
      'config-check.txt',
      textOf(renderConfig(result, out)).replaceAll(out, 'merged.cfg'),
    )
    expect(await readFile(out, 'utf8')).toBe(text)
  })

  test("a clone gets the CA file of --base while the source's Region is skipped", async () => {
    const called = serve()
    const base = home.path('base.cfg')
    const { config } = await writeConfig(family(), { skip: skipping('eu-west-1') })
    await writeFile(base, JSON.stringify(config.document).replace('customerCA', 'ourCA'))
    called.clear()
    const result = await writeConfig(family(), { base, skip: skipping('us-east-1') })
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
