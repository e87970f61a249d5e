import { chmod, chown, copyFile, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { beforeEach, expect, test } from '@jest/globals'
import type { Cluster } from '../../src/clusters/cluster.js'
import type { EniIp } from '../../src/common/ids.js'
import { clusterOf, hsmOf, MemoryClusterSource } from '../helpers/clusters.js'
import { projectPath } from '../helpers/lockstep.js'
import { run } from '../helpers/run-command.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
let out: string
beforeEach(async () => {
  out = join(await newFolder(), 'client.cfg')
})

const a = clusterOf('a', 'us-east-1', [hsmOf('a', 2), hsmOf('a', 3)], { hsmType: 'hsm2m.medium' })
const b = clusterOf('b', 'eu-west-1', [hsmOf('b', 2)], { hsmType: 'hsm2m.medium' })
const replaced = { ...a, hsms: [hsmOf('a', 3), hsmOf('a', 4)] }
const hsm1 = (cluster: Cluster) => ({ ...cluster, hsmType: 'hsm1.medium' })

const generate = (clusters: readonly Cluster[], ...flags: string[]) => {
  const named = clusters.map(
    ({ clusterId }, index) => `--${index === 0 ? 'source' : 'destination'}=${clusterId}`,
  )
  return run(
    ['config', 'generate', ...named, `--out=${out}`, ...flags],
    new MemoryClusterSource(clusters),
  )
}
const refusal = async (clusters: readonly Cluster[]) => {
  const { exitCode, stdout } = await generate(clusters, '--json')
  return [exitCode, JSON.parse(stdout).error.code]
}
const text = () => readFile(out, 'utf8')
const addresses = async () => (await text()).match(/(?<="hostname": ")[^"]+/g)
const server = (hostname: string) => ({ hostname, port: 2223, enable: true })
const cliConfig = (servers: object[], more = {}) => ({
  clusters: [
    {
      type: 'hsm1',
      cluster: { hsm_ca_file: '/srv/ca.crt', options: { own: 1 }, servers, ...more },
    },
  ],
  logging: { log_type: 'term' },
})

test('config generate writes a file that lists the source first, with mode 0600, and nothing else', async () => {
  const { exitCode, stdout } = await generate([b, a], '--json')
  expect([exitCode, JSON.parse(stdout)]).toMatchObject([
    0,
    { utility: 'cloudhsm-cli', changed: true },
  ])
  expect(await addresses()).toEqual(['10.2.0.2', '10.1.0.2', '10.1.0.3'])
  expect([(await stat(out)).mode & 0o777, await readdir(dirname(out))]).toEqual([
    0o600,
    ['client.cfg'],
  ])
})

test('config generate --check exits with 6 if the file is missing or out of date, and never writes', async () => {
  expect([(await generate([a, b], '--check')).exitCode, await readdir(dirname(out))]).toEqual([
    6,
    [],
  ])
  await generate([a, b])
  const before = await text()
  expect((await generate([a, b], '--check')).exitCode).toBe(0)
  const { exitCode, stdout } = await generate([replaced, b], '--check')
  expect([exitCode, stdout, await text()]).toEqual([
    6,
    expect.stringMatching(/^\+.*10\.1\.0\.4/m),
    before,
  ])
})

test('an update of a client config shows the difference and keeps settings, indentation, owner and mode', async () => {
  const kept = { ...server('10.1.0.3'), port: 9, enable: false }
  await writeFile(out, JSON.stringify(cliConfig([server('10.1.0.2'), kept]), null, '\t'))
  await chmod(out, 0o664)
  if (process.getuid?.() === 0) await chown(out, 1234, 1234)
  const { uid, gid, mode } = await stat(out)
  expect((await generate([replaced])).stdout).toMatch(/^-.*10\.1\.0\.2/m)
  const expected = cliConfig([kept, server('10.1.0.4')], { cluster_id: a.clusterId })
  expect(await text()).toBe(`${JSON.stringify(expected, null, '\t')}\n`)
  expect(await stat(out)).toMatchObject({ uid, gid, mode })
})

test('the placeholder of a new installation is replaced, and clones get its settings', async () => {
  await writeFile(out, `\ufeff${JSON.stringify(cliConfig([server('%%HSM_IP_ADDRESS%%')]))}`)
  await generate([a, b])
  expect(await addresses()).toEqual(['10.1.0.2', '10.1.0.3', '10.2.0.2'])
  expect((await text()).match(/\/srv\/ca\.crt/g)).toHaveLength(2)
})

test.each([
  {},
  { cluster_id: b.clusterId },
])('another cluster in the file stays, with a warning: %j', async (id) => {
  await writeFile(out, JSON.stringify(cliConfig([server('10.2.0.2')], id)))
  expect(JSON.parse((await generate([a], '--json')).stdout).warnings).toEqual([
    expect.stringContaining('Found none of these clusters'),
    expect.stringContaining('also lists'),
  ])
  expect(await addresses()).toEqual(['10.2.0.2', '10.1.0.2', '10.1.0.3'])
})

test('an update of a client config that would list an address twice is refused', async () => {
  const before = JSON.stringify(cliConfig([server('10.1.0.2')], { cluster_id: b.clusterId }))
  await writeFile(out, before)
  expect([...(await refusal([a])), await text()]).toEqual([2, 'CONFIG_MALFORMED', before])
})

test('a disabled server with a DNS name stays, with a warning', async () => {
  await writeFile(out, JSON.stringify(cliConfig([{ ...server('hsm.example.com'), enable: false }])))
  expect((await generate([a])).stderr).toContain('hsm.example.com has "enable": false')
  expect(await addresses()).toContain('hsm.example.com')
})

test('a file that lists an HSM by its IPv6 address is up to date', async () => {
  await writeFile(
    out,
    JSON.stringify(cliConfig([server('FD00:0::2')], { cluster_id: a.clusterId })),
  )
  const hsms = [hsmOf('a', 2, { eniIpV6: 'fd00::2' as EniIp })]
  expect((await generate([{ ...a, hsms }], '--check')).exitCode).toBe(0)
})

test.each([
  ['my notes', 2, 'OUT_UNWRITABLE'],
  ['{"servers": ["web"]}', 2, 'CONFIG_MALFORMED'],
  ['{"clusters": [{"cluster": {"servers": [', 2, 'CONFIG_MALFORMED'],
  ['{"servers": [{"name": "a", "hostname": "a", "port": 2225}]}', 3, 'CONFIG_OF_OTHER_UTILITY'],
])('config generate refuses and keeps a file that contains %s', async (content, exitCode, code) => {
  await writeFile(out, content)
  expect([...(await refusal([a])), await text()]).toEqual([exitCode, code, content])
})

test("config generate refuses clusters that aren't clones", async () => {
  expect(await refusal([a, { ...b, certificateFingerprint: 'e'.repeat(64) as never }])).toEqual([
    3,
    'NOT_A_CLONE',
  ])
})

test("config generate refuses an HSM that isn't ACTIVE without --skip-inactive", async () => {
  const degraded = { ...a, hsms: [hsmOf('a', 2), hsmOf('a', 3, { state: 'DEGRADED' })] }
  expect(await refusal([degraded])).toEqual([3, 'HSM_NOT_ACTIVE'])
  await generate([degraded], '--skip-inactive')
  expect(await addresses()).toEqual(['10.1.0.2'])
})

test('config generate refuses HSMs that share an address', async () => {
  expect(await refusal([a, { ...b, hsms: [hsmOf('a', 2)] }])).toEqual([3, 'DUPLICATE_ADDRESS'])
})

test('config generate --check ends with the command that updates the file', async () => {
  const { stdout } = await generate([a], '--check')
  expect(stdout).toMatch(/\n {2}lockstep config generate --source.cluster-a+ --out.\S+\n$/)
})

test("config generate --out - prints the client config, and can't be checked", async () => {
  out = '-'
  expect(JSON.parse((await generate([a, b])).stdout).clusters).toHaveLength(2)
  expect((await generate([a, b], '--check', '--json')).exitCode).toBe(2)
})

test("a new file for hsm1.medium is what CMU's configure tool writes", async () => {
  await generate([hsm1(b)])
  expect(await text()).toBe(
    await readFile(projectPath('fixtures/configs/aws-configure.cfg'), 'utf8'),
  )
})

test("an update of CMU's file keeps its settings and lists the HSMs by server ID", async () => {
  await copyFile(projectPath('fixtures/configs/own-paths.cfg'), out)
  const before = JSON.parse(await text())
  await generate([a, b].map(hsm1))
  for (const flags of [['--check'], []]) {
    const { stdout } = await generate([replaced, b].map(hsm1), ...flags)
    expect(stdout).toMatch(/server 0 .* 10.1.0.3 +\(was 1\)\n.*\(new\)\n.* 10.2.0.2\n/)
    expect(stdout).toMatch(/removed +10.1.0.2 +\(was 0\)/)
  }
  const servers = ['10.1.0.3', '10.1.0.4', '10.2.0.2'].map((ip) => ({
    ...before.servers[0],
    hostname: ip,
    name: ip,
  }))
  expect(JSON.parse(await text())).toEqual({ ...before, servers })
  expect((await generate([replaced, b].map(hsm1), '--check')).exitCode).toBe(0)
})

test('config generate drops a cold cluster from the file once it is emptied', async () => {
  const flags = [`--source=${a.clusterId}`, `--cold=${b.clusterId}`, `--out=${out}`]
  await run(['config', 'generate', ...flags], new MemoryClusterSource([a, b]))
  expect(await addresses()).toContain('10.2.0.2')
  await run(['config', 'generate', ...flags], new MemoryClusterSource([a, { ...b, hsms: [] }]))
  expect(await addresses()).toEqual(['10.1.0.2', '10.1.0.3'])
})

test("config generate says to enable or remove a disabled server of CMU's file", async () => {
  const servers = [{ hostname: '10.1.0.2', name: 'one', port: 2225, enable: 'no' }]
  await writeFile(out, JSON.stringify({ servers }))
  const { exitCode, stderr } = await generate([hsm1(a)])
  expect([exitCode, JSON.parse(await text())]).toEqual([3, { servers }])
  expect(stderr).toMatch(/10\.1\.0\.2.*Enable or remove this server/s)
})
