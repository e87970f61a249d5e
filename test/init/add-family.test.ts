import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import nock from 'nock'
import type { Aws } from '../../src/aws/aws.js'
import { openAws } from '../../src/aws/open-aws.js'
import { parseClusterRef } from '../../src/core/model/cluster.js'
import type { ClusterSelector } from '../../src/discovery/choose-clusters.js'
import { readSettingsFile } from '../../src/family/settings/settings-file.js'
import { addFamily } from '../../src/init/add-family.js'
import { errorOf } from '../assertions/errors.js'
import { expectScreen } from '../assertions/screens.js'
import { at, useAwsEnvironment } from '../aws/stand-ins.js'
import { coldClone, serveFixture } from '../discovery/fixture-regions.js'
import { RecordingIo } from '../harness/io.js'

const [A, B] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']
const home = useAwsEnvironment()
let io: RecordingIo
let aws: Aws

beforeEach(() => {
  io = new RecordingIo()
  aws = openAws(io)
})
afterEach(() => nock.cleanAll())
afterAll(() => nock.restore())

function namedClusters(...refs: string[]): ClusterSelector {
  return { aws, io, refs: refs.flatMap((ref) => parseClusterRef(ref) ?? []) }
}

describe('init', () => {
  const FAMILIES = `# Ours\nversion: 1\nfamilies:\n    old:   # kept\n        source: ${A}\n# between\n        users: [old]\n        state: file:old\n`
  const DEFAULTS = '\n# For all\ndefaults:\n    state: secretsmanager:lockstep/default\n'
  let file: string
  beforeEach(() => {
    file = home.path('lockstep.yaml')
    serveFixture(undefined, { 'eu-north-1': coldClone() })
  })

  test('a new file has the source, its clones and a state in Secrets Manager', async () => {
    await addFamily(namedClusters(), { name: 'payments', users: ['app_crypto'], file })
    expectScreen('init.yaml', await readFile(file, 'utf8'))
  })

  test.each([
    ['one --region', ['us-east-1'], [], ['us-east-1']],
    ['one --region and a cluster elsewhere', ['us-east-1'], [B], ['us-east-1 and eu-west-1']],
    ['one --region and two clusters', ['us-east-1'], [A, B], []],
    ['two values of --region', ['us-east-1', 'eu-west-1'], [], []],
    ['no --region', undefined, [], []],
  ])('with %s, it warns only after a search with a single --region', async (_, names, refs, searched) => {
    const regions = names?.map((name) => at(name).region)
    await addFamily({ ...namedClusters(...refs), regions }, { name: 'added', users: ['app'], file })
    expect(io.warnings.map((text) => /searched only (.*), so/.exec(text)?.[1])).toEqual(searched)
  })

  test('after a narrow search, it advises deleting the file only if that has no other family', async () => {
    const search = { ...namedClusters(), regions: [at('us-east-1').region] }
    await addFamily(search, { name: 'first', users: ['one'], file })
    await addFamily(search, { name: 'second', users: ['two'], file })
    expect(io.warnings).toEqual([
      expect.stringContaining(`delete ${file},`),
      expect.stringContaining(`delete the family from ${file},`),
    ])
  })

  test('an existing file keeps its text, and its defaults apply to the new family', async () => {
    await writeFile(file, FAMILIES + DEFAULTS)
    await addFamily(namedClusters(), { name: 'added', users: ['app'], file })
    const text = await readFile(file, 'utf8')
    expect(text.replace(/ {4}added:\n( .*\n)+/, '')).toBe(FAMILIES + DEFAULTS)
    expect((await readSettingsFile(file)).family('added').state.value).toBe('lockstep/default')
  })

  test.each([
    ['a new file', null, false],
    ['a file that is indented further', FAMILIES + DEFAULTS, false],
    ['a family whose users alternate', null, true],
  ])('in %s, removing the "# " of the hooks turns both on', async (_, text, alternate) => {
    if (text) await writeFile(file, text)
    const family = { name: 'added', users: ['a', 'b'], file }
    await addFamily(namedClusters(), { ...family, ...(alternate && { alternate, secret: 'pin' }) })
    expect((await readSettingsFile(file)).family('added').hooks).toEqual({})

    await writeFile(file, (await readFile(file, 'utf8')).replaceAll(/# (?=\w+-change:)/g, ''))
    expect((await readSettingsFile(file)).family('added').hooks).toEqual({
      'before-change': './stop-apps',
      'after-change': alternate ? './roll-out' : './start-apps',
    })
  })

  test('a hook that the defaults set gets no example', async () => {
    await writeFile(file, `${FAMILIES}${DEFAULTS}    after-change: ./restart\n`)
    await addFamily(namedClusters(), { name: 'added', users: ['app'], file })
    expect((await readFile(file, 'utf8')).match(/# \w+-change/g)).toEqual(['# before-change'])
  })

  test("a second family follows the first one's last comment", async () => {
    await addFamily(namedClusters(), { name: 'first', users: ['a'], file })
    const first = await readFile(file, 'utf8')
    await addFamily(namedClusters(), { name: 'second', users: ['b'], file })
    expect(await readFile(file, 'utf8')).toContain(`${first}  second:`)
  })

  test("flags replace the file's defaults", async () => {
    await writeFile(file, FAMILIES + DEFAULTS)
    const flags = { state: 'file:/state', secret: 'hsm/{family}', alternate: true }
    await addFamily(namedClusters(), { name: 'added', users: ['a', 'b'], file, ...flags })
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
    await addFamily(
      { ...namedClusters(), profiles: ['two', 'one'] },
      { name: 'same', users: ['a'], file },
    )
    await addFamily(namedClusters(`one:${A}`, B), { name: 'mixed', users: ['b'], file })
    const settings = await readSettingsFile(file)
    const profiles = settings.names.map((name) =>
      settings.family(name).members.map(({ profile }) => profile),
    )
    expect(profiles).toEqual([
      ['two', 'two', 'two'],
      ['one', undefined],
    ])
  })

  test("a state of another kind doesn't match, even with the same name", async () => {
    const family = `{source: ${A}, users: [old], state: 'file:/states'}`
    await writeFile(file, `version: 1\nfamilies: {old: ${family}}${DEFAULTS}`)
    const initWith = (state: string) =>
      addFamily(namedClusters(), { name: 'old', users: [], state, file })
    expect(await initWith('file:/states')).toBeNull()
    expect((await errorOf(initWith('secretsmanager:/states'))).message).toContain('--state')
  })

  test("one --profile can't replace the profiles that tell a family's accounts apart", async () => {
    async function initWith(keys: string) {
      const family = `{profile: prod, source: ${A}, users: [old], ${keys}}`
      await writeFile(file, `version: 1\nfamilies: {old: ${family}}${DEFAULTS}`)
      return addFamily({ ...namedClusters(), profiles: ['dr'] }, { name: 'old', users: [], file })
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
    ['a state with {family}', { users: [], state: 'file:{family}' }, 'USAGE'],
    ["another family's user", { users: ['old'] }, 'SETTINGS_INVALID'],
    ['--alternate with one user', { alternate: true }, 'SETTINGS_INVALID'],
  ])('%s leaves the file unchanged', async (_, flags, code) => {
    await writeFile(file, FAMILIES + DEFAULTS)
    const family = { name: 'new', users: ['app'], file, ...flags }
    expect((await errorOf(addFamily(namedClusters(), family))).code).toBe(code)
    expect(await readFile(file, 'utf8')).toBe(FAMILIES + DEFAULTS)
  })
})
