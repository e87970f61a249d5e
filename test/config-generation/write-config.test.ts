import { execFileSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import nock from 'nock'
import type { Aws } from '../../src/aws/aws.js'
import { openAws } from '../../src/aws/open-aws.js'
import { renderConfig } from '../../src/cli/views/config.js'
import { writeConfig } from '../../src/config-generation/write-config.js'
import { parseClusterRef } from '../../src/core/model/cluster.js'
import type { ClusterSelector } from '../../src/discovery/choose-clusters.js'
import { openFamily } from '../../src/family/context/family.js'
import { parseSettings } from '../../src/family/settings/settings-file.js'
import { errorOf } from '../assertions/errors.js'
import { expectScreen, textOf } from '../assertions/screens.js'
import { useAwsEnvironment } from '../aws/stand-ins.js'
import { readFixture, serveFixture } from '../discovery/fixture-regions.js'
import { RecordingIo } from '../harness/io.js'
import { skipping } from '../harness/skip.js'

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

function selectorFor(...refs: string[]): ClusterSelector {
  return { aws, io, refs: refs.flatMap((ref) => parseClusterRef(ref) ?? []) }
}

describe('config generate', () => {
  function family() {
    const keys = { source: A, destinations: [B], users: ['app'], state: 'file:state' }
    const file = parseSettings(JSON.stringify({ families: { main: keys } }), 'lockstep.yaml')
    return openFamily(file.family(), io)
  }

  test("a new file has the family's HSMs, and is then up to date", async () => {
    serveFixture()
    const out = home.path('merged.cfg')
    const result = await writeConfig(family(), { out })
    expectScreen('config-generate.txt', renderConfig(result, 'my merged.cfg'))
    expect((await readFile(out, 'utf8')).match(/"10\.[\d.]+"/g)).toHaveLength(5)
    expect(await writeConfig(family(), { out })).toMatchObject({ diff: '', changed: false })
  })

  test.each([
    'pkcs11',
    'jce',
    'dyn',
    'ksp',
  ])("cloudhsm-%s.cfg is refused with AWS's tool for it, but can be the base", async (library) => {
    serveFixture()
    const path = home.path(`cloudhsm-${library}.cfg`)
    const text = '{"clusters": [{"type": "hsm1", "cluster": {"hsm_ca_file": "ca", "servers": []}}]}'
    await writeFile(path, text)
    const { code, remedy } = await errorOf(writeConfig(family(), { out: path }))
    expect(code).toBe('USAGE')
    expect(remedy?.instruction).toContain(`configure-${library}`)
    const out = home.path(`from-${library}.cfg`)
    expect((await writeConfig(family(), { base: path, out })).changed).toBe(true)
    expect(await readFile(path, 'utf8')).toBe(text)
  })

  test("the command that tries the host's own file has no --config", async () => {
    serveFixture()
    const out = home.path('host.cfg')
    const result = await writeConfig(family(), { out })
    expect(textOf(renderConfig(result, out, { clientConfig: out }))).toContain(
      'interactive --cluster-id',
    )
  })

  test('a cluster with one HSM gets a warning', async () => {
    const [clone] = readFixture()['eu-west-1']?.Clusters ?? []
    serveFixture(undefined, {
      'eu-west-1': { Clusters: [{ ...clone, Hsms: clone?.Hsms?.slice(0, 1) }] },
    })
    const { warnings } = await writeConfig(family(), {})
    expect(warnings.map(String)).toContainEqual(expect.stringContaining(`${B} has one HSM`))
  })

  test("--check shows the difference and CMU's new server IDs, and writes nothing", async () => {
    serveFixture(undefined, JSON.parse(JSON.stringify(readFixture()).replaceAll('hsm2m', 'hsm1')))
    const out = home.path('merged.cfg')
    await writeConfig(selectorFor(), { out, skip: skipping('hsm-aaaaaaaaaa3') })
    const text = await readFile(out, 'utf8')
    const result = await writeConfig(selectorFor(), {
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

  test('only an update that drops comments says so', async () => {
    serveFixture(undefined, JSON.parse(JSON.stringify(readFixture()).replaceAll('hsm2m', 'hsm1')))
    const out = home.path('merged.cfg')
    const skip = skipping('hsm-aaaaaaaaaa3')
    async function mentionsComments(request: object): Promise<boolean> {
      const { warnings } = await writeConfig(selectorFor(), request)
      return warnings.some((warning) => String(warning).includes('comments'))
    }
    await writeConfig(selectorFor(), { out })
    expect(await mentionsComments({ out, skip })).toBe(false)
    const text = `// Ask the HSM team first.\n${await readFile(out, 'utf8')}`
    await writeFile(out, text)
    expect(await mentionsComments({ out, skip })).toBe(false)
    expect(await readFile(out, 'utf8')).toBe(text)
    expect(await mentionsComments({ base: out, out: home.path('other.cfg') })).toBe(true)
    expect(await mentionsComments({ out })).toBe(true)
  })

  test.each([
    ['a byte order mark', 'utf8'],
    ['UTF-16', 'utf16le'],
  ] as const)('a file with %s is out of date, and an update changes nothing else', async (_, encoding) => {
    serveFixture()
    const out = home.path('merged.cfg')
    await writeConfig(family(), { out })
    const text = (await readFile(out, 'utf8')).replaceAll('\n', '\r\n')
    await writeFile(out, `\ufeff${text}`, encoding)
    const result = await writeConfig(family(), { out, check: true })
    expectScreen(
      'config-encoding.txt',
      textOf(renderConfig(result, out)).replaceAll(out, 'merged.cfg'),
    )
    await writeConfig(family(), { out })
    expect(await readFile(out, 'utf8')).toBe(text)
    expect(await writeConfig(family(), { out })).toMatchObject({ diff: '', warnings: [] })
  })

  test('--check can read the file from a pipe', async () => {
    serveFixture()
    const out = home.path('pipe')
    const { config } = await writeConfig(family(), {})
    execFileSync('/usr/bin/env', ['mkfifo', out])
    const [result] = await Promise.all([
      writeConfig(family(), { out, check: true }),
      writeFile(out, JSON.stringify(config.document)),
    ])
    expect(result.diff).toBe('')
  })

  test.each([
    ['a missing comma', '{\r\n// Ours\r\n"servers": [{"hostname": "a"},],\r\n"b": 1 "c": 2}', 4],
    ['a missing brace', '{\n"servers": [\n]', 3],
    ["a comment in CloudHSM CLI's config", '{\n// Ours\n"clusters": []}', 2],
  ])('the error for %s names its line', async (_, text, line) => {
    const out = home.path('merged.cfg')
    await writeFile(out, text)
    expect((await errorOf(writeConfig(family(), { out }))).message).toContain(`in line ${line},`)
  })

  test("a clone gets the CA file of --base while the source's Region is skipped", async () => {
    const calledRegions = serveFixture()
    const base = home.path('base.cfg')
    const { config } = await writeConfig(family(), { skip: skipping('eu-west-1') })
    await writeFile(base, JSON.stringify(config.document).replace('customerCA', 'ourCA'))
    calledRegions.clear()
    const result = await writeConfig(family(), { base, skip: skipping('us-east-1') })
    expect(result.config.document).toMatchObject({
      clusters: [
        { cluster: { cluster_id: 'cluster-aaaaaaaaaaa' } },
        {
          cluster: {
            cluster_id: 'cluster-bbbbbbbbbbb',
            hsm_ca_file: expect.stringContaining('ourCA'),
          },
        },
      ],
    })
    expect([...calledRegions]).toEqual(['eu-west-1'])
  })
})
