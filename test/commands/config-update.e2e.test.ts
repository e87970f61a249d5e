import { chmod, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { lockstepOnTerminal } from '../helpers/lockstep-on-terminal.js'
import { singleFamily, testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const HSM2 = 'hsm2m.medium'
const fleet = sharedFleet({
  cmu: testFamily('updcmu', { source: 2, destination: 1, hsmType: 'hsm1.medium' }),
  cli: testFamily('updcli', { source: 2, destination: 1, hsmType: HSM2 }),
  gone: testFamily('updgone', { source: 1, destination: 1, hsmType: 'hsm1.medium' }),
  silent: testFamily('updsilent', { source: 1, destination: 1, hsmType: 'hsm1.medium' }),
  fresh: singleFamily('updfresh', { source: 2, hsmType: HSM2 }),
  both: testFamily('updboth', { source: 1, destination: 1, hsmType: HSM2 }),
  old: singleFamily('updold', { source: 2, hsmType: 'hsm1.medium' }),
  asked: singleFamily('updasked', { source: 1, hsmType: HSM2 }),
})

/** A command in the Regions of these fleets alone. */
const config = async (place: Workplace, ...args: readonly string[]) =>
  place.run(['config', ...args], { env: { LOCKSTEP_REGIONS: 'us-east-1,eu-west-1,ap-south-1' } })
const idIn = (ref: string) => ref.split('/')[1] as string
const addressesOf = async (place: Workplace) => (await place.truth()).map(({ eniIp }) => eniIp)
const hostnamesIn = (text: string) => [...text.matchAll(/"hostname": "(.*)"/g)].map(([, hostname]) => hostname)

/** What a suggestion says to type. */
const pasted = (suggestion: string) => (suggestion.split('   ')[0] as string).split(' ').slice(1)

describe.each(['cmu', 'cli'] as const)('a generated configuration (%s)', (name) => {
  test('follows HSMs that are replaced, added and deleted, and keeps what was set', async () => {
    const place = await fleet.at(name)
    const source = place.clusterFlags[0]?.split('=')[1] as string
    const out = join(place.folder, 'merged.cfg')
    await config(place, 'generate', ...place.clusterFlags, `--out=${out}`)
    const key = name === 'cmu' ? '"ssl_ciphers": ""' : '"log_level": "info"'
    const set = name === 'cmu' ? '"ssl_ciphers": "mine"' : '"log_level": "debug", "mine": [1]'
    await writeFile(out, (await readFile(out, 'utf8')).replaceAll(key, set))
    const [first] = (await place.hsmIds()).source
    await fleet.fault('replaced', '--hsm', first as string, '--aws-too')
    await fleet.fault('added', '--cluster', idIn(source))

    const checked = await config(place, 'check', out)
    expect([checked.exitCode, checked.stdout]).toEqual([
      6,
      expect.stringMatching(/Try this:\n {2}\* lockstep config update \S+merged.cfg\n$/),
    ])
    const before = await readFile(out, 'utf8')
    const preview = await config(place, 'update', out, '--dry-run', '--json')
    expect([preview.exitCode, preview.json.changed, preview.json.servers.length]).toEqual([6, false, 4])
    expect([await readFile(out, 'utf8'), await config(place, 'update', out, '--json')]).toMatchObject([
      before,
      { exitCode: 3, json: { error: { code: 'DECLINED' } } },
    ])

    const updated = await config(place, 'update', out, '--yes', '--json')
    expect([updated.exitCode, updated.json.changed, updated.json.sha256]).toEqual([0, true, preview.json.sha256])
    expect(await readFile(updated.json.backup, 'utf8')).toBe(before)
    const after = await readFile(out, 'utf8')
    expect(hostnamesIn(after)).toEqual(await addressesOf(place))
    expect(after).toContain(name === 'cmu' ? '"ssl_ciphers": "mine"' : '"mine": [')
    expect(await config(place, 'check', out)).toMatchObject({ exitCode: 0 })

    await fleet.fault('added', '--cluster', idIn(source), '--off')
    expect((await config(place, 'update', out, '--yes')).stdout).toContain('updated for')
    expect(hostnamesIn(await readFile(out, 'utf8'))).toEqual(await addressesOf(place))
    expect(await config(place, 'update', out)).toMatchObject({
      exitCode: 0,
      stdout: `${out} lists what AWS reports now; nothing to write.\n`,
    })
  })
})

test('on a terminal the difference stands above the question', async () => {
  const place = await fleet.at('asked')
  await config(place, 'generate', ...place.clusterFlags, '--out=merged.cfg')
  await fleet.fault('added', '--cluster', 'cluster-updaskedxxxone')
  const update = (answer: string) =>
    lockstepOnTerminal(['config', 'update', 'merged.cfg'], { env: place.env, cwd: place.folder }, [
      [/is not listed[\s\S]*\+ +"hostname": "[\s\S]*Update merged\.cfg\? What it replaces is kept beside it\./, answer],
    ])
  const declined = await update('n\r')
  expect([declined.exitCode, declined.screen]).toEqual([3, expect.stringContaining('declined; nothing was written')])
  const updated = await update('y\r')
  expect([updated.exitCode, updated.screen]).toEqual([
    0,
    expect.stringContaining('merged.cfg updated for cloudhsm-cli, 2 HSMs'),
  ])
})

test('a cluster that is gone is never dropped by itself, and the command that drops it works', async () => {
  const place = await fleet.at('gone')
  const out = join(place.folder, 'merged.cfg')
  await config(place, 'generate', ...place.clusterFlags, `--out=${out}`)
  const before = await readFile(out, 'utf8')
  await fleet.fault('cluster-state', '--cluster', 'cluster-updgonexxxxdst', '--state', 'DELETED')
  const refused = await config(place, 'update', out, '--yes', '--json')
  expect([refused.exitCode, refused.json.error]).toEqual([
    3,
    {
      code: 'CLUSTER_GONE',
      message: `AWS does not list eu-west-1/cluster-updgonexxxxdst any more, and ${out} was generated for it`,
      suggestions: [
        `lockstep config generate --source us-east-1/cluster-updgonexxxxsrc --out ${out} --base ${out}   writes it without it`,
        'aws sts get-caller-identity   shows whether this is the account that had it',
      ],
    },
  ])
  expect(await readFile(out, 'utf8')).toBe(before)
  const checked = await config(place, 'check', out, '--json')
  expect([checked.exitCode, checked.json.suggestions]).toEqual([6, refused.json.error.suggestions])
  expect(await place.run(pasted(refused.json.error.suggestions[0]))).toMatchObject({ exitCode: 0 })
  expect(await config(place, 'update', out)).toMatchObject({ exitCode: 0 })
})

test('a Region that does not answer stops everything', async () => {
  const place = await fleet.at('silent')
  const out = join(place.folder, 'merged.cfg')
  await config(place, 'generate', ...place.clusterFlags, `--out=${out}`)
  const [near] = await addressesOf(place)
  const bare = await place.write(
    'cmu.cfg',
    (await readFile(projectPath('fixtures/configs/aws-configure.cfg'), 'utf8')).replaceAll('10.2.0.2', near as string),
  )
  await fleet.fault('region-denied', '--region', 'eu-west-1')
  try {
    for (const [file, words] of [
      [out, 'cluster eu-west-1/cluster-updsilentxxdst was not seen: eu-west-1 denied'],
      [bare, `nobody knows which cluster servers[0] (${near}) of ${bare} is: eu-west-1 denied`],
    ] as const) {
      const before = await readFile(file, 'utf8')
      const { exitCode, json } = await config(place, 'update', file, '--yes', '--json')
      expect([exitCode, json.error.code]).toEqual([3, 'CLUSTER_UNSEEN'])
      expect(json.error.message).toContain(words)
      expect(await readFile(file, 'utf8')).toBe(before)
    }
  } finally {
    await fleet.fault('region-denied', '--region', 'eu-west-1', '--off')
  }
})

describe("a file of AWS's own configure tools", () => {
  const UNCONFIGURED = {
    clusters: [
      {
        type: 'hsm1',
        cluster: {
          hsm_ca_file: '/opt/cloudhsm/etc/customerCA.crt',
          servers: [{ hostname: '%%HSM_IP_ADDRESS%%', port: 2223, enable: true }],
          options: { disable_key_availability_check: true },
        },
      },
    ],
    logging: { log_type: 'term', log_level: 'warn' },
  }

  test('cloudhsm-cli.cfg is filled on a new host, follows its cluster, and stays what it is', async () => {
    const place = await fleet.at('fresh')
    const file = await place.write('cloudhsm-cli.cfg', JSON.stringify(UNCONFIGURED, null, 4))
    await chmod(file, 0o644)
    const refused = await config(place, 'update', file, '--yes', '--json')
    expect([refused.exitCode, refused.json.error.code]).toEqual([3, 'CLUSTER_UNKNOWN'])
    expect(refused.json.error.suggestions[0]).toContain(`lockstep config update ${file} --source CLUSTER`)

    expect(await config(place, 'update', file, '--yes', place.clusterFlags[0] as string)).toMatchObject({ exitCode: 0 })
    expect(hostnamesIn(await readFile(file, 'utf8'))).toEqual(await addressesOf(place))
    const cluster = 'cluster-updfreshxxxone'
    await fleet.fault('added', '--cluster', cluster)
    expect(await config(place, 'check', file)).toMatchObject({ exitCode: 6 })
    expect(await config(place, 'update', file, '--yes')).toMatchObject({ exitCode: 0 })
    expect(hostnamesIn(await readFile(file, 'utf8')).sort()).toEqual((await addressesOf(place)).sort())
    await fleet.fault('added', '--cluster', cluster, '--off')
    expect(await config(place, 'update', file, '--yes')).toMatchObject({ exitCode: 0 })
    expect(await config(place, 'check', file)).toMatchObject({ exitCode: 0 })

    const text = await readFile(file, 'utf8')
    const servers = (await addressesOf(place)).map((hostname) => ({ hostname, port: 2223, enable: true }))
    const [element] = UNCONFIGURED.clusters
    const expected = {
      ...UNCONFIGURED,
      clusters: [{ ...element, cluster: { cluster_id: cluster, ...element?.cluster, servers } }],
    }
    expect(text).toBe(JSON.stringify(expected, null, 4))
    expect((await stat(file)).mode & 0o777).toBe(0o644)
    const left = (await readdir(place.folder)).filter((name) => name.startsWith('cloudhsm-cli.cfg'))
    expect(left.filter((name) => !/^cloudhsm-cli\.cfg\.\d{8}T\d{6}Z(-\d)?\.bak$/.test(name))).toEqual([
      'cloudhsm-cli.cfg',
    ])
    expect(left).toHaveLength(4)
  })

  test('with two clusters each keeps its settings, and what is missing is not guessed', async () => {
    const place = await fleet.at('both')
    const [source, destination] = await addressesOf(place)
    const element = (id: string, hostname: string | undefined, ca: string) => ({
      type: 'hsm1',
      cluster: { cluster_id: id, hsm_ca_file: ca, servers: [{ hostname, port: 2223, enable: true }] },
    })
    const ids = ['cluster-updbothxxxxsrc', 'cluster-updbothxxxxdst'] as const
    // The order of a file is its own: here the destination stands first.
    const document = { clusters: [element(ids[1], destination, '/b.crt'), element(ids[0], source, '/a.crt')] }
    const file = await place.write('cloudhsm-cli.cfg', JSON.stringify(document))
    expect(await config(place, 'check', file)).toMatchObject({ exitCode: 0 })
    await fleet.fault('added', '--cluster', ids[0])
    const { json } = await config(place, 'update', file, '--yes', '--json')
    expect(json.servers.map(({ clusterId }: { clusterId: string }) => clusterId)).toEqual([ids[1], ids[0], ids[0]])
    const after = JSON.parse(await readFile(file, 'utf8'))
    expect(
      after.clusters.map((one: (typeof document.clusters)[0]) => [one.cluster.hsm_ca_file, one.cluster.servers.length]),
    ).toEqual([
      ['/b.crt', 1],
      ['/a.crt', 2],
    ])
    await fleet.fault('cluster-state', '--cluster', ids[1], '--state', 'DELETED')
    const refused = await config(place, 'update', file, '--yes', '--json')
    expect([refused.exitCode, refused.json.error.message]).toEqual([
      3,
      `AWS lists no cluster for clusters[0] (${ids[1]}) of ${file}: it was deleted, or other credentials see it`,
    ])
    expect(await config(place, ...pasted(refused.json.error.suggestions[0]).slice(1), '--yes')).toMatchObject({
      exitCode: 0,
    })
    expect(JSON.parse(await readFile(file, 'utf8')).clusters).toEqual([after.clusters[1]])
  })

  test('cloudhsm_mgmt_util.cfg gets the whole cluster; an address that is gone is asked about', async () => {
    const place = await fleet.at('old')
    const text = await readFile(projectPath('fixtures/configs/aws-configure.cfg'), 'utf8')
    const [first, second] = await addressesOf(place)
    const file = await place.write('cloudhsm_mgmt_util.cfg', text.replaceAll('10.2.0.2', second as string))
    expect(await config(place, 'update', file, '--yes')).toMatchObject({ exitCode: 0 })
    const whole = await readFile(file, 'utf8')
    // The one that was there keeps its server ID.
    expect(hostnamesIn(whole)).toEqual([second, first])
    const [pattern] = JSON.parse(text).servers
    expect(JSON.parse(whole)).toEqual({
      ...JSON.parse(text),
      servers: [second, first].map((address) => ({ ...pattern, hostname: address, name: address })),
    })
    await writeFile(file, whole.replaceAll(first as string, '10.9.9.9'))
    const refused = await config(place, 'update', file, '--yes', '--json')
    expect([refused.exitCode, refused.json.error]).toEqual([
      3,
      {
        code: 'CLUSTER_UNKNOWN',
        message: `AWS lists no cluster for servers[1] (10.9.9.9) of ${file}: it was deleted, or other credentials see it`,
        suggestions: [
          `lockstep config update ${file} --source us-east-1/cluster-updoldxxxxxone   lists the HSMs of us-east-1/cluster-updoldxxxxxone and no others`,
          '--destination CLUSTER   beside that, where another one should be listed',
        ],
      },
    ])
    expect(await config(place, ...pasted(refused.json.error.suggestions[0]).slice(1), '--yes')).toMatchObject({
      exitCode: 0,
    })
    expect(await readFile(file, 'utf8')).toBe(whole)
  })
})
