import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { generateConfig } from '../../src/config-generation/generate-config.js'
import type { EniIp } from '../../src/core/ids.js'
import type { Cluster } from '../../src/core/model/cluster.js'
import { activeTargets } from '../../src/hsm/api/target.js'
import { parseHostConfig } from '../../src/hsm/client-config/host-config.js'
import { routeTargets } from '../../src/hsm/common/routes.js'
import { clusterCertificate } from '../../src/simulator/fleet/cluster-certificate.js'
import { errorOf } from '../assertions/errors.js'
import { RecordingIo } from '../harness/io.js'
import { skipping } from '../harness/skip.js'
import { tempFolders } from '../harness/temp-folder.js'
import { hsmOf, twoClones } from '../hsm/client-config/clusters.js'

const newFolder = tempFolders()
const { a, b } = twoClones()
const [A2, A3, A4, B2, B3] = ['10.1.0.2', '10.1.0.3', '10.1.0.4', '10.2.0.2', '10.2.0.3'] as const
const EMPTY = { clusters: [] }

test.each([
  ["isn't ACTIVE", { state: 'DEGRADED' }],
  ['has a joining HSM', { hsms: [...b.hsms, hsmOf('b', 4, { state: 'CREATE_IN_PROGRESS' })] }],
  ["has the source's addresses", { hsms: a.hsms }],
])('no config is generated if a clone %s', async (_, change) => {
  const error = await errorOf(generate([a, { ...b, ...change }], EMPTY))
  expect(error.code).toBe('CLUSTER_UNUSABLE')
})

test('a DEGRADED clone gets a config once its failed HSM is skipped', async () => {
  const failed = hsmOf('b', 4, { state: 'DEGRADED' })
  const degraded = { ...b, state: 'DEGRADED', hsms: [...b.hsms, failed] }
  const { servers } = await generate([degraded], EMPTY, { skip: skipping(failed.hsmId) })
  expect(servers).toMatchObject(b.hsms.map(({ hsmId }) => ({ hsmId })))
})

test.each([
  'TEST-secret',
  '{"servers": [] "TEST-secret": 1}',
  '{"clusters": [], /* TEST-secret */}',
  ...[100, 100_000].map(
    (depth) => `{"servers": [], "a": ${'['.repeat(depth)}${']'.repeat(depth)}}`,
  ),
  '{"servers": "TEST-secret"}',
])("a file that isn't a client config is refused without its text (%#)", async (text) => {
  expect(await errorOf(() => parseHostConfig('host.cfg', text))).toMatchObject({
    code: 'CLIENT_CONFIG_UNUSABLE',
    message: expect.not.stringContaining('TEST-'),
  })
})

describe('for CloudHSM CLI', () => {
  const SETTINGS = {
    hsm_ca_file: '/srv/ca.crt',
    client_key_hsm_tls_path: '/srv/tls.key',
    options: { retries: 7 },
  }
  const UNRELATED = clusterEntry('cluster-ddddddddddd', ['10.4.0.2'], {
    hsm_ca_file: '/srv/other.crt',
  })

  function clusterEntry(id: string | undefined, hostnames: string[], settings: object = SETTINGS) {
    const servers = hostnames.map((hostname) => ({ hostname, port: 2223, enable: true }))
    return { type: 'hsm1', cluster: { cluster_id: id, ...settings, servers } }
  }

  test("without the host's settings, a new config has what AWS's configure tool writes", async () => {
    const { config } = await generate([b], EMPTY, { isUpdate: false })
    expect(config.document).toEqual({
      clusters: [
        clusterEntry(b.clusterId, [B2, B3], { hsm_ca_file: '/opt/cloudhsm/etc/customerCA.crt' }),
      ],
      logging: {
        log_type: 'file',
        log_file: '/opt/cloudhsm/run/cloudhsm-cli.log',
        log_level: 'info',
        log_interval: 'daily',
      },
    })
  })

  test("a new config has the host's settings and log, but no unrelated cluster, and a clone has its own type", async () => {
    const logging = { log_type: 'term' }
    const host = {
      clusters: [UNRELATED, { ...clusterEntry(undefined, [A3]), type: 'hsm2m' }],
      logging,
    }
    const { config, warnings } = await generate([a, b], host, { isUpdate: false })
    expect(config.document).toEqual({
      clusters: [
        { ...clusterEntry(a.clusterId, [A2, A3, A4]), type: 'hsm2m' },
        clusterEntry(b.clusterId, [B2, B3]),
      ],
      logging,
    })
    expect(warnings).toEqual([])
  })

  test('an update drops a cold member and a replaced HSM, and keeps a skipped or unrelated cluster', async () => {
    const clusters = [
      UNRELATED,
      clusterEntry(a.clusterId, [A2]),
      clusterEntry(undefined, ['10.2.0.99', B3]),
    ]
    const omitted = [a.clusterId]
    const updated = clusterEntry(b.clusterId, [B3, B2])
    const cold = await generate([b], { clusters }, { omitted, listed: [{ ...a, hsms: [] }, b] })
    expect(cold.config.document).toEqual({ clusters: [UNRELATED, updated] })
    const skipped = await generate([b], { clusters }, { omitted, listed: [b] })
    expect(skipped.config.document).toEqual({ clusters: [UNRELATED, clusters[1], updated] })
  })

  test("an update replaces the placeholder of AWS's package, and keeps its settings (pix-proxy-samples)", async () => {
    const { config } = await generate([b], {
      clusters: [clusterEntry(undefined, ['%%HSM_IP_ADDRESS%%'])],
    })
    expect(config.document).toEqual({ clusters: [clusterEntry(b.clusterId, [B2, B3])] })
  })

  test('an update keeps the spelling of an IPv6 address', async () => {
    const hsms = [hsmOf('b', 2, { eniIp: null, eniIpV6: '2001:db8::2' as EniIp })]
    const document = { clusters: [clusterEntry(b.clusterId, ['2001:DB8:0::2'])] }
    expect((await generate([{ ...b, hsms }], document)).config.document).toEqual(document)
  })

  test("a shared address is trusted if the host's config has it for that cluster", async () => {
    const listed = [a, { ...b, hsms: a.hsms }]
    const options = {
      utility: 'cloudhsm-cli',
      io: new RecordingIo(),
      listedClusters: () => listed,
    } as const
    const host = parse({ clusters: [clusterEntry(a.clusterId, [A2, A3, A4])] })
    const routes = listed.map((cluster) =>
      routeTargets(activeTargets('cloudhsm-cli', cluster), host, options),
    )
    expect(await Promise.allSettled(routes)).toMatchObject([
      { status: 'fulfilled' },
      { reason: { kind: 'shared-address' } },
    ])
  })

  test("a CA file with only a chain's root doesn't rule out a cluster at a shared address", async () => {
    const caFile = join(await newFolder(), 'ca.crt')
    await writeFile(caFile, clusterCertificate('root of a chain'))
    const certificate = clusterCertificate('payments')
    const listed = [a, b].map((cluster) => ({ ...cluster, hsms: a.hsms, certificate }))
    const host = parse({
      clusters: [{ type: 'hsm1', cluster: { hsm_ca_file: caFile, servers: [] } }],
    })
    const options = {
      utility: 'cloudhsm-cli',
      io: new RecordingIo(),
      listedClusters: () => listed,
    } as const
    await expect(
      routeTargets(activeTargets('cloudhsm-cli', a), host, options),
    ).rejects.toMatchObject({ kind: 'shared-address' })
  })
})

describe('for CMU', () => {
  const GONE = '10.1.0.99'

  function enabled(hostname: string) {
    return { hostname, enable: 'yes' }
  }

  test.each([
    ['one HSM of each clone', [B3, A3], [B3, A3, A2, A4, B2], 0],
    ['a replaced HSM', [A2, GONE, A4, B2, B3], [A2, A3, A4, B2, B3], 1],
    ['a deleted HSM', [A2, A3, A4, GONE, B2, B3], [A2, A3, A4, B2, B3], 2],
    ['an HSM twice', [A2, A2, B2], [A2, A3, B2, A4, B3], 1],
    ['a placeholder', ['%%HSM_IP_ADDRESS%%'], [A2, A3, A4, B2, B3], 0],
  ])('with %s, server IDs stay if they can, and each other one gets a warning', async (_, before, after, warningCount) => {
    for (const isUpdate of [true, false]) {
      const base = { servers: before.map(enabled) }
      const { config, servers, warnings } = await generate([a, b], base, { isUpdate })
      expect(config.document).toMatchObject({ servers: after.map((hostname) => ({ hostname })) })
      expect(servers).toMatchObject(after.map((eniIp, serverId) => ({ eniIp, serverId })))
      expect(warnings).toHaveLength(warningCount)
    }
  })

  test.each([
    ['"enable": "no"', { enable: 'no' }],
    ['no "enable"', {}],
  ])('a server with %s has no ID, so an update keeps the later IDs and warns of none', async (_, keys) => {
    const base = { servers: [enabled(A2), { hostname: A3, ...keys }, ...[A4, B2, B3].map(enabled)] }
    expect(parse(base).servers).toEqual([A2, A4, B2, B3])
    const { config, warnings } = await generate([a, b], base)
    expect(config.document).toMatchObject({ servers: [A2, A4, B2, B3, A3].map(enabled) })
    expect(warnings).toEqual([])
  })

  test('the config may have comments and trailing commas', () => {
    const text = `// Unlike "clusters": in the other utility's file.
      { "servers": [ /* first */ { "hostname": "${A2}", "enable": "yes", }, ], }`
    expect(parseHostConfig('host.cfg', text).servers).toEqual([A2])
  })

  test("a new HSM gets its own cluster's key, but no other server's name or port", async () => {
    const servers = [
      { ...enabled(A2), pkey: '/a.key' },
      { ...enabled(B2), name: 'second', port: 2, pkey: '/b.key' },
    ]
    const { config } = await generate([a, b], { servers })
    expect(config.document).toMatchObject({
      servers: [
        ...servers,
        { pkey: '/a.key' },
        { pkey: '/a.key' },
        { name: B3, port: 2225, pkey: '/b.key' },
      ],
    })
  })

  test('a server of another CA stays in an update, and is left out of a new config', async () => {
    const unrelatedServer = {
      ...enabled('192.0.2.1'),
      e2e_encryption: { owner_cert_path: '/other.crt' },
    }
    const base = { servers: [unrelatedServer, enabled(B2)] }
    const [updated, created] = [
      await generate([b], base),
      await generate([b], base, { isUpdate: false }),
    ]
    expect(updated.config.document).toMatchObject({ servers: [...base.servers, { hostname: B3 }] })
    expect(created.config.document).toMatchObject({ servers: [{ hostname: B3 }, { hostname: B2 }] })
  })
})

function parse(document: object) {
  return parseHostConfig('host.cfg', JSON.stringify(document))
}

/** Generates a config from a base document, whose form chooses the utility. */
function generate(
  clones: Cluster[],
  document: object,
  options: Partial<Parameters<typeof generateConfig>[1]> = {},
) {
  const utility = 'servers' in document ? 'cmu' : 'cloudhsm-cli'
  return generateConfig(clones, {
    utility,
    base: parse(document),
    isUpdate: true,
    listed: clones,
    omitted: [],
    skip: skipping(),
    ...options,
  })
}
