// These hosts were set up by hand, as AWS's pages describe, before lockstep came.

import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, jest, test } from '@jest/globals'
import type { Diagnosis } from '../../../src/doctor/diagnose.js'
import { clusterCertificate } from '../../../src/simulator/fleet/cluster-certificate.js'
import { expectScreen } from '../../assertions/screens.js'
import { run } from '../../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../../harness/in-process-utilities.js'
import { spawnProgram } from '../../harness/lockstep.js'
import { type RunningFleet, simulate } from '../../harness/simulator.js'

const [A, B] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb']

let fleet: RunningFleet
let environment: { restore(): void }
afterAll(runUtilitiesInProcess())
afterEach(async () => {
  environment.restore()
  await fleet.stop()
})

describe('with CMU', () => {
  test.each([
    ['a name of its own', { name: 'server1' }],
    ['the name of the server that it was copied from', { name: '10.0.0.1' }],
    ['no name', { name: undefined }],
    ['a relative path', { e2e_encryption: { owner_cert_path: 'ca.crt' } }],
    ['no enabled entry', { enable: 'no', e2e_encryption: { owner_cert_path: '/gone.crt' } }],
  ])('an HSM whose server has %s works, also in a generated config', async (_, keys) => {
    const { source, clone } = await setUp('hsm1.medium')
    await writeCmuConfig({ hostname: source.eniIp }, { hostname: clone.eniIp, ...keys })
    expect(await run('check')).toMatchObject({ exitCode: 0 })

    await run('config:generate --out', path('merged.cfg'))
    const { stdout } = await spawnProgram(fleet.env['LOCKSTEP_CMU'] ?? '', [path('merged.cfg')], {
      stdin: 'listUsers\nquit\n',
    }).ended
    expect(stdout.match(/app_crypto/g)).toHaveLength(4)
    expect(stdout).not.toContain('limited')
  })

  test("a server ID counts the enabled servers of the host's config, and the plan names its HSM", async () => {
    const { source, clone } = await setUp('hsm1.medium')
    await writeCmuConfig(
      { hostname: source.eniIp, enable: undefined },
      { hostname: clone.eniIp },
      { hostname: clone.eniIp, enable: 'no' },
      { hostname: source.eniIp },
    )
    await fleet.fault('missing-user', '--user', 'CU:batch', '--cluster', B)
    const { exitCode, stderr } = await run(
      'users:sync --user batch --from 1 --to 0 --yes --verbose',
    )
    expect(exitCode).toBe(0)
    const { hsms } = await fleet.check('CU:batch', 'TEST-batch-1')
    expect(hsms.filter(({ clusterId, match }) => match && clusterId === B)).toMatchObject([
      { hsmId: clone.hsmId },
    ])
    expect(stderr).toMatch(new RegExp(`${clone.hsmId}.*server 0`))
    expect(stderr).toMatch(/syncUser \d+ 0/)
  })

  test("for an HSM that the host's config lacks, a rotation shows the server ID of a generated one", async () => {
    const { source } = await setUp('hsm1.medium')
    await writeCmuConfig({ hostname: source.eniIp })
    const generated = await run('config:generate --json --out', path('with-ids.cfg'))
    const { stderr } = await run('rotate:start --yes')
    const { servers } = JSON.parse(generated.stdout)
    const shown = [...stderr.matchAll(/(hsm-\w+) \S+: syncUser \d+ (\d+)/g)]
    expect(shown).toHaveLength(3)
    for (const [, hsmId, serverId] of shown)
      expect(servers[Number(serverId)]).toMatchObject({ hsmId })
  })

  test.each([
    ["an HSM that AWS doesn't list", '1'],
    ['a disabled server', '2'],
    ['no server', '3'],
  ])('the server ID of %s is refused', async (_, serverId) => {
    const { source, clone } = await setUp('hsm1.medium')
    const { eniIp: hostname } = clone
    await writeCmuConfig(
      { hostname: source.eniIp },
      { hostname: '10.0.0.1' },
      { hostname, enable: 'no' },
    )
    await fleet.fault('missing-user', '--user', 'CU:batch', '--cluster', B)
    const before = await fleet.state()
    expect(await run('users:sync --user batch --from 0 --yes --to', serverId)).toMatchObject({
      exitCode: 2,
    })
    expect(await fleet.state()).toEqual(before)
  })

  test.each([
    ['rotate:start --yes', 3],
    ['check', 3],
    ['doctor', 6],
  ])('%s blames a CMU without -hpswd, and costs no user a failed login', async (command, expected) => {
    const { source } = await setUp('hsm1.medium')
    await writeCmuConfig({ hostname: source.eniIp })
    const script = `#!/bin/bash
      while read -r line; do
        echo "\${line/-hpswd/not-a-flag}"
        [[ $line != quit* ]] || break
      done | '${fleet.env['LOCKSTEP_CMU']}' "$@"`
    await writeFile(path('older-cmu'), script, { mode: 0o755 })
    process.env['LOCKSTEP_CMU'] = path('older-cmu')
    const before = await fleet.state()
    const { exitCode, stdout, stderr } = await run(command)
    expect(stdout + stderr).toContain('3.2.0')
    expect(exitCode).toBe(expected)
    expect((await fleet.state()).hsms).toEqual(before.hsms)
  })

  test('a missing CA file is named, and no HSM is blamed', async () => {
    const { source } = await setUp('hsm1.medium')
    await writeCmuConfig({ hostname: source.eniIp })
    await rm(path('ca.crt'))
    await expectHostFault(path('ca.crt'))
  })
})

describe('with CloudHSM CLI', () => {
  test("a new config connects with the host's certificates", async () => {
    await setUpWithMutualTls()
    await run('config:generate --out', path('merged.cfg'))
    const args = ['user', 'list', '--config', path('merged.cfg'), '--cluster-id', B]
    const { stdout } = await spawnProgram(fleet.env['LOCKSTEP_CLOUDHSM_CLI'] ?? '', args).ended
    expect(stdout).toContain('app_crypto')
  })

  test("an update of the host's config shows the difference, and says that calls need --cluster-id", async () => {
    await setUpWithMutualTls()
    const { stdout, stderr } = await run('config:generate --out', path('host.cfg'))
    const screen = (stdout + stderr)
      .replaceAll(fleet.dir, '/srv')
      .replace(/127(\.\d+){2}/g, '10.0.0')
    expectScreen('config-update.txt', screen)
  })

  test('each update has a backup of its own, and a file that is up to date gets none', async () => {
    await setUpWithMutualTls()
    const versions = new Map<string, string>()
    for (const flags of [['--skip', 'eu-west-1'], [], []]) {
      const text = await readFile(path('host.cfg'), 'utf8')
      const { backup } = JSON.parse(
        (await run('config:generate --json --out', path('host.cfg'), ...flags)).stdout,
      )
      if (backup !== null) versions.set(backup, text)
    }
    expect(versions.size).toBe(2)
    for (const [backup, text] of versions) expect(await readFile(backup, 'utf8')).toBe(text)
  })

  test.each(['ca.crt', 'tls.key'])('a missing %s is named, and no HSM is blamed', async (name) => {
    await setUpWithMutualTls()
    await rm(path(name))
    await expectHostFault(path(name))
  })

  test('a host that has no CMU uses CloudHSM CLI for hsm1.medium', async () => {
    await setUpWithMutualTls('hsm1.medium')
    delete process.env['LOCKSTEP_CMU']
    expect(await run('check')).toMatchObject({ exitCode: 0 })
  })
})

/** Starts two clones, whose utilities need a CA file, and returns one HSM of each. */
async function setUp(hsmType: string) {
  const users = [
    { type: 'CO', name: 'admin', password: 'TEST-admin-1' },
    { type: 'CU', name: 'app_crypto', password: 'TEST-old-1' },
    { type: 'CU', name: 'batch', password: 'TEST-batch-1' },
  ]
  const clusters = [
    { region: 'us-east-1', clusterId: A, hsms: 2, hsmType },
    { region: 'eu-west-1', clusterId: B, hsms: 2, hsmType, clonedFrom: A },
  ]
  fleet = await simulate({
    version: 1,
    behaviour: { ownerCertificateChecked: true },
    families: [{ name: 'payments', users, clusters }],
    secrets: clusters.flatMap(({ region }) => [
      { name: 'state', region },
      {
        name: 'app',
        region,
        value: JSON.stringify({ username: 'app_crypto', password: 'TEST-old-1' }),
      },
    ]),
  })
  const payments = {
    source: `us-east-1/${A}`,
    destinations: [`eu-west-1/${B}`],
    users: ['app_crypto'],
    'admin-password': 'env:ADMIN',
    'client-config': 'host.cfg',
    'search-regions': ['us-east-1'],
    state: 'secretsmanager:state',
    secret: 'app',
  }
  await writeFile(path('lockstep.yaml'), JSON.stringify({ families: { payments } }))
  await writeFile(path('ca.crt'), clusterCertificate('payments'))
  environment = jest.replaceProperty(process, 'env', {
    ...process.env,
    ...fleet.env,
    LOCKSTEP_FILE: path('lockstep.yaml'),
    ADMIN: 'TEST-admin-1',
  })
  const [source, , , clone] = (await fleet.state()).hsms
  if (!source || !clone) throw new Error('the fleet lacks an HSM')
  return { source, clone }
}

/**
 * Starts two clones that enforce mutual TLS, and writes the host's config as `configure-cli -a`
 * leaves it, with one address and no cluster ID.
 */
async function setUpWithMutualTls(hsmType = 'hsm2m.medium'): Promise<void> {
  const { source } = await setUp(hsmType)
  await fleet.fault('mtls')
  for (const name of ['tls.crt', 'tls.key']) await writeFile(path(name), '')
  const cluster = {
    hsm_ca_file: path('ca.crt'),
    client_cert_hsm_tls_path: path('tls.crt'),
    client_key_hsm_tls_path: 'tls.key',
    servers: [{ hostname: source.eniIp }],
  }
  await writeFile(
    path('host.cfg'),
    `${JSON.stringify({ clusters: [{ type: 'hsm1', cluster }] }, null, 2)}\n`,
  )
}

async function writeCmuConfig(...servers: object[]): Promise<void> {
  const defaults = {
    name: 'first',
    enable: 'yes',
    port: 2225,
    e2e_encryption: { owner_cert_path: path('ca.crt') },
  }
  await writeFile(
    path('host.cfg'),
    JSON.stringify({ servers: servers.map((server) => ({ ...defaults, ...server })) }),
  )
}

/**
 * Asserts that `check` ends without a verdict, and that `doctor` finds only this unreadable file.
 */
async function expectHostFault(file: string): Promise<void> {
  const message = expect.stringContaining(`can't read ${file}`)
  expect(await run('check')).toMatchObject({ exitCode: 3, stdout: message })
  const { checks }: Diagnosis = JSON.parse((await run('doctor --json')).stdout)
  expect(checks.filter(({ code }) => code !== null)).toMatchObject([{ region: null, message }])
}

function path(name: string): string {
  return join(fleet.dir, name)
}
