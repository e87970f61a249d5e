import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, jest, test } from '@jest/globals'
import type { Cluster } from '../../src/domain/cluster.js'
import type { EniIp } from '../../src/domain/ids.js'
import { clusterOf, hsmOf, MemoryClusterSource, twoClones } from '../helpers/clusters.js'
import { run } from '../helpers/run-command.js'
import { tempFolders } from '../helpers/temp-folder.js'

const folder = tempFolders()
delete process.env['AWS_ENDPOINT_URL']
delete process.env['LOCKSTEP_REGIONS']
afterEach(() => {
  jest.restoreAllMocks()
})

const { a, b } = twoClones('hsm1.medium')
const c = clusterOf('c', 'eu-west-1', [hsmOf('c', 1)], { hsmType: a.hsmType })
const A = 'us-east-1/cluster-aaaaaaaaaaa'
const B = 'eu-west-1/cluster-bbbbbbbbbbb'

/** AWS with these clusters, and a file to work on. */
const bench = async (clusters: readonly Cluster[]) => {
  const place = await folder()
  const source = new MemoryClusterSource(clusters)
  const file = join(place, 'some.cfg')
  const config = async (...args: readonly string[]) => {
    const ended = await run(['config', ...args, '--json'], { clusterSource: async () => source })
    return { ...ended, json: JSON.parse(ended.stdout) }
  }
  return {
    place,
    source,
    file,
    generate: (...more: readonly string[]) =>
      config('generate', '--source', A, '--destination', B, '--out', file, ...more),
    update: (...more: readonly string[]) => config('update', file, '--yes', ...more),
    check: (...more: readonly string[]) => config('check', file, ...more),
  }
}
const cmuOf = (...addresses: readonly string[]) =>
  JSON.stringify({ servers: addresses.map((hostname) => ({ hostname, name: hostname, port: 2225 })) })
const cliOf = (...clusters: readonly (readonly [string | undefined, ...string[]])[]) =>
  JSON.stringify({
    clusters: clusters.map(([cluster_id, ...addresses]) => ({
      type: 'hsm1',
      cluster: { cluster_id, servers: addresses.map((hostname) => ({ hostname, port: 2223 })) },
    })),
  })
const hostnamesIn = async (file: string) =>
  [...(await readFile(file, 'utf8')).matchAll(/"hostname": ?"(.*?)"/g)].map(([, hostname]) => hostname)

describe('config update of a generated configuration', () => {
  test('--json has the keys of config generate, and what differs', async () => {
    const { source, generate, update, file } = await bench([a, b])
    await generate()
    source.clusters = [a, { ...b, hsms: [hsmOf('b', 2)] }]
    const { json, exitCode } = await update()
    expect(exitCode).toBe(0)
    expect(Object.keys(json).sort()).toEqual([
      ...['backup', 'changed', 'diff', 'differences', 'ok', 'path', 'proofConfigs', 'servers', 'sha256', 'skipped'],
      ...['utility', 'warnings'],
    ])
    expect(json).toMatchObject({ path: file, changed: true, ok: false, utility: 'cmu', skipped: [], warnings: [] })
    expect(json.differences.map(({ message }: { message: string }) => message)).toEqual([
      'hsm-bbbbbbbbbb3 (10.2.0.3) is no HSM of eu-west-1/cluster-bbbbbbbbbbb any more',
    ])
    expect(json.diff).toContain('-            "hostname": "10.2.0.3"')
  })

  test('a new HSM gets the settings of its own cluster, though no other HSM of it is left', async () => {
    const { source, generate, update, file } = await bench([a, b])
    await generate()
    const document = JSON.parse(await readFile(file, 'utf8'))
    for (const server of document.servers.slice(3)) server.e2e_encryption.owner_cert_path = '/b.crt'
    await writeFile(file, JSON.stringify(document))
    source.clusters = [a, { ...b, hsms: [hsmOf('b', 7)] }]
    await update()
    const { servers } = JSON.parse(await readFile(file, 'utf8'))
    expect(
      servers.slice(2).map((one: (typeof servers)[0]) => [one.hostname, one.e2e_encryption.owner_cert_path]),
    ).toEqual([
      ['10.1.0.4', '/opt/cloudhsm/etc/customerCA.crt'],
      ['10.2.0.7', '/b.crt'],
    ])
  })

  test('clusters that were left out stay so; a new member of the family is named', async () => {
    const { source, generate, update, check, file } = await bench([a, b, c])
    await generate('--leave-out', 'cluster-ccccccccccc')
    expect((await update()).json).toMatchObject({ ok: true, changed: false, warnings: [] })
    source.clusters = [
      a,
      { ...b, hsms: [hsmOf('b', 2)] },
      c,
      clusterOf('d', 'eu-west-1', [hsmOf('d', 1)], { hsmType: a.hsmType }),
    ]
    const { json, stderr } = await update()
    expect(json.warnings).toEqual([
      'eu-west-1/cluster-ddddddddddd belongs to family-ffffffffffff as well, and is not listed',
    ])
    expect(stderr).toContain(`Warning: ${json.warnings[0]}`)
    expect(JSON.parse(await readFile(`${file}.map.json`, 'utf8')).leftOut).toEqual([
      { clusterId: 'cluster-ccccccccccc', region: 'eu-west-1', profile: null },
    ])
    expect((await check()).exitCode).toBe(0)
  })

  test('an HSM that is not ACTIVE stops it, unless it is skipped knowingly', async () => {
    const { source, generate, update, check, file } = await bench([a, b])
    await generate()
    source.clusters = [a, { ...b, hsms: [hsmOf('b', 2), hsmOf('b', 3, { state: 'DEGRADED' })] }]
    const refused = await update()
    expect([refused.exitCode, refused.json.error.code]).toEqual([3, 'HSM_NOT_ACTIVE'])
    expect(refused.json.error.suggestions[1]).toMatch(
      `lockstep config update ${file} --skip-inactive   to leave it out`,
    )
    expect((await check()).json.suggestions).toEqual(refused.json.error.suggestions)
    const skipped = await update('--skip-inactive')
    expect([skipped.exitCode, skipped.json.changed, skipped.json.skipped.length]).toEqual([0, true, 1])
    expect(await hostnamesIn(file)).not.toContain('10.2.0.3')
  })

  test.each([
    ['an address', 'LISTED_BY_HAND', '192.168.0.9 (servers[5])', []],
    ['other clusters', 'CLUSTERS_ARE_MAPPED', 'no flag can', ['--source', 'cluster-ccccccccccc']],
  ])('%s that the map does not know: refused, nothing written', async (what, code, words, flags) => {
    const { generate, update, file } = await bench([a, b])
    await generate()
    if (what === 'an address') {
      const document = JSON.parse(await readFile(file, 'utf8'))
      document.servers.push({ ...document.servers[0], hostname: '192.168.0.9' })
      await writeFile(file, JSON.stringify(document))
    }
    const before = await readFile(file, 'utf8')
    const { exitCode, json } = await update(...flags)
    expect([exitCode, json.error.code]).toEqual([code === 'LISTED_BY_HAND' ? 3 : 2, code])
    expect(json.error.message).toContain(words)
    expect(json.error.suggestions[0]).toContain(
      `lockstep config generate --source ${A} --destination ${B} --out ${file} --base ${file}   `,
    )
    expect(await readFile(file, 'utf8')).toBe(before)
  })

  test('a file that somebody changes while the question stands there is left alone', async () => {
    const { source, generate, file } = await bench([a, b])
    await generate()
    source.clusters = [a, { ...b, hsms: [hsmOf('b', 2)] }]
    const edited = (await readFile(file, 'utf8')).replace('client.crt', 'other.crt')
    const confirm = async (question: string) => {
      expect(question).toBe(`Update ${file}? What it replaces is kept beside it.`)
      await writeFile(file, edited)
      return true
    }
    const { exitCode, stderr } = await run(['config', 'update', file], {
      clusterSource: async () => source,
      operator: async () => ({ confirm }),
    })
    expect([exitCode, await readFile(file, 'utf8')]).toEqual([3, edited])
    expect(stderr).toContain(`Error: ${file} was changed by somebody else meanwhile; nothing was written`)
  })
})

describe('config update of a configuration without a map', () => {
  test('an address that two clusters have is asked about; --source answers', async () => {
    const twin = clusterOf('c', 'eu-west-1', [hsmOf('c', 1, { eniIp: '10.1.0.2' as EniIp })], { hsmType: a.hsmType })
    const { file, update } = await bench([a, twin])
    await writeFile(file, cmuOf('10.1.0.2', '10.1.0.3'))
    const { exitCode, json } = await update()
    expect([exitCode, json.error]).toEqual([
      3,
      {
        code: 'ADDRESS_AMBIGUOUS',
        message: `servers[0] (10.1.0.2) of ${file} may be eu-west-1/cluster-ccccccccccc or ${A}: both have an HSM with such an address`,
        suggestions: [
          `--source ${A} --destination eu-west-1/cluster-ccccccccccc   where it is eu-west-1/cluster-ccccccccccc`,
          `--source ${A}   where it is ${A}`,
        ],
      },
    ])
    expect((await update('--source', A)).exitCode).toBe(0)
    expect(await hostnamesIn(file)).toEqual(['10.1.0.2', '10.1.0.3', '10.1.0.4'])
  })

  test('clusters that are listed and not named are not lost', async () => {
    const { file, update } = await bench([a, b])
    await writeFile(file, cmuOf('10.1.0.2', '10.2.0.2'))
    const { exitCode, json } = await update('--source', A)
    expect([exitCode, json.error]).toEqual([
      3,
      {
        code: 'CLUSTER_NOT_NAMED',
        message: `${file} lists ${B} as well, which would be lost: servers[1] (10.2.0.2)`,
        suggestions: [
          `--source ${A} --destination ${B}   to keep ${B}`,
          `remove servers[1] from the file by hand, where ${B} should go`,
        ],
      },
    ])
    // Each new HSM stands behind those of its cluster.
    expect((await update()).json.servers.map(({ eniIp }: { eniIp: string }) => eniIp)).toEqual([
      ...['10.1.0.2', '10.1.0.3', '10.1.0.4', '10.2.0.2', '10.2.0.3'],
    ])
  })

  test('another cluster is added by name, and both can then be chosen by their IDs', async () => {
    const { file, update, check } = await bench([a, b])
    await writeFile(file, cliOf([undefined, '10.1.0.2', '10.1.0.3', '10.1.0.4']))
    expect((await check()).exitCode).toBe(0)
    expect((await update('--source', A, '--destination', B)).exitCode).toBe(0)
    const { clusters } = JSON.parse(await readFile(file, 'utf8'))
    expect(clusters.map((one: (typeof clusters)[0]) => one.cluster.cluster_id)).toEqual([a.clusterId, b.clusterId])
    expect((await check()).exitCode).toBe(0)
  })

  test('a family names the clusters as well', async () => {
    const { file, update, place } = await bench([a, b])
    await writeFile(file, cliOf([undefined, '%%HSM_IP_ADDRESS%%']))
    const families = join(place, 'lockstep.yaml')
    await writeFile(families, `version: 1\nfamilies:\n  payments: {source: ${A}, destination: ${B}, user: CU:app}\n`)
    expect((await update('payments', '--file', families)).json.servers).toHaveLength(5)
  })

  test('HSMs with two addresses are listed by either, in whatever spelling', async () => {
    const six = (at: number) => `2001:db8::${at}` as EniIp
    const dual = { ...a, hsms: [2, 3].map((at) => hsmOf('a', at, { eniIpV6: six(at) })) }
    const { file, source, update, check } = await bench([dual])
    await writeFile(file, cliOf([undefined, '2001:DB8:0::2', '2001:db8::3']))
    expect((await check()).json).toMatchObject({ ok: true, differences: [] })
    source.clusters = [{ ...dual, hsms: [...dual.hsms, hsmOf('a', 4, { eniIpV6: six(4) })] }]
    await update()
    expect(await hostnamesIn(file)).toEqual(['2001:DB8:0::2', '2001:db8::3', '2001:db8::4'])
  })

  test('keeps owner and mode, of the copy as well; whoever could not is told before the question', async () => {
    const { file, update, place } = await bench([a])
    await writeFile(file, cmuOf('10.1.0.2'), { mode: 0o640 })
    const { uid } = await stat(file)
    jest.spyOn(process as Required<typeof process>, 'geteuid').mockReturnValue(uid + 1)
    const { exitCode, json } = await update()
    expect([exitCode, json.error.message]).toEqual([
      2,
      `${file} cannot be written: it belongs to the user with the ID ${uid}, which only root could keep so`,
    ])
    expect(json.error.suggestions[0]).toContain(`sudo -E lockstep config update ${file}`)
    expect(await readdir(place)).toEqual(['some.cfg'])
    jest.restoreAllMocks()
    const { backup } = (await update()).json
    for (const path of [file, backup]) {
      const { mode, uid: owner } = await stat(path)
      expect([mode & 0o777, owner]).toEqual([0o640, uid])
    }
  })

  test.each([
    ['a generated one whose map is lost', 'MAP_MISSING', 3, []],
    ['--destination alone', 'FLAG_MISSING', 2, ['--destination', B]],
    ['a cluster nobody has', 'CLUSTER_NOT_FOUND', 3, ['--source', 'cluster-zzzzzzzzzzz']],
    ['HSMs that cmu does not reach', 'HSM_TYPE_NOT_SUPPORTED', 3, []],
  ])('%s: %s', async (what, code, exit, flags) => {
    const { file, update, generate } = await bench([{ ...a, hsmType: 'hsm2m.medium' }, b])
    if (code === 'MAP_MISSING') {
      await generate()
      await rm(`${file}.map.json`)
    } else await writeFile(file, cmuOf('10.1.0.2'))
    const before = await readFile(file, 'utf8')
    const { exitCode, json } = await update(...flags)
    expect([what, exitCode, json.error.code]).toEqual([what, exit, code])
    expect(await readFile(file, 'utf8')).toBe(before)
  })
})
