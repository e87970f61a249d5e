// A host whose CloudHSM CLI has no --config. Each printed command is pasted into a real shell.

import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/core/ids.js'
import { type AnyCommand, formatCommand } from '../../src/core/steps/command.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { clusterTarget } from '../../src/hsm/api/target.js'
import { checksKeyAvailability } from '../../src/hsm/client-config/cloudhsm-cli.js'
import { parseHostConfig } from '../../src/hsm/client-config/host-config.js'
import { describeRequiredHostConfig } from '../../src/hsm/cloudhsm-cli/host-config-fallback.js'
import { rewriteStep } from '../../src/hsm/cloudhsm-cli/rewrite-step.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { RecordingIo } from '../harness/io.js'
import { spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { readSecretValue } from '../harness/read-secret.js'
import { simulate } from '../harness/simulator.js'
import { twoClones } from '../hsm/client-config/clusters.js'

const A = 'cluster-aaaaaaaaaaa' as ClusterId
const B = 'cluster-bbbbbbbbbbb' as ClusterId
const FAILOVER = 'dr:failover pay --lost us-east-1 --yes'

test('doctor warns beforehand, and a new HSM does not keep a failover from working', async () => {
  await using host = await openHost()
  await host.rewriteAfter('doctor')
  expect(await host.run('doctor')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('after a cold start'),
  })
  await host.sim.fault('added', '--cluster', B)
  await host.loseSource()
  expect(await host.run(FAILOVER)).toMatchObject({ exitCode: 0 })
})

test('a cold failover works after its printed command, and the failback needs no other', async () => {
  await using host = await openHost({ standbyHsms: 0 })
  await host.rewriteAfter('rotate:start --yes')
  expect(await host.run('rotate:start --yes')).toMatchObject({ exitCode: 0 })
  await host.loseSource()
  await host.rewriteAfter(`${FAILOVER} --start eu-west-1`)
  expect(await host.run(`${FAILOVER} --start eu-west-1`)).toMatchObject({ exitCode: 0 })

  const { password } = await readSecretValue(host.sim, 'eu-west-1', 'hsm/pay')
  const { hsms } = await host.sim.check('CU:app', String(password))
  expect(hsms.map(({ match }) => match)).toEqual([true, true, true, true])
  await host.sim.fault('region-lost', '--region', 'us-east-1', '--off')
  expect(await host.run('dr:failback --yes')).toMatchObject({ exitCode: 0 })
})

test('if the utility does not find a new HSM, the error leads to the same rewrite', async () => {
  await using host = await openHost({ switches: { cliDiscovery: false } })
  await host.rewriteAfter('check')
  await host.sim.fault('added', '--cluster', B)
  await host.rewriteAfter('users:list')
  expect(await host.run('users:list')).toMatchObject({ exitCode: 0 })
})

test.each([
  true,
  false,
])("a leaving HSM isn't counted for a new one, with discovery %s", async (cliDiscovery) => {
  await using host = await openHost({ switches: { cliDiscovery } })
  await host.rewriteAfter('check')
  const leaving = (await host.sim.state()).hsms.find(({ clusterId }) => clusterId === B)?.hsmId
  await host.sim.fault('added', '--cluster', B)
  await host.sim.fault('degraded', '--hsm', String(leaving), '--state', 'DELETE_IN_PROGRESS')
  if (!cliDiscovery) await host.rewriteAfter('rotate:start --yes')
  expect(await host.run('rotate:start --yes')).toMatchObject({ exitCode: 0 })
  const { hsms } = await host.sim.check('CU:app', 'TEST-old-1')
  expect(hsms.filter(({ hsmId, match }) => match && hsmId !== leaving)).toEqual([])
})

test("only the host's own entry for a single HSM loses the key availability check", async () => {
  await using host = await openHost()
  const skipped = (await host.sim.state()).hsms[0]?.hsmId
  async function generate(path: string, flags: string): Promise<boolean[]> {
    await host.run(`config:generate --out ${path} ${flags}`)
    return parseHostConfig(path, await readFile(path, 'utf8')).entries.map(checksKeyAvailability)
  }
  await mkdir(join(host.sim.dir, 'app'))
  const otherPath = join(host.sim.dir, 'app', 'cloudhsm-cli.cfg')
  expect(await generate(otherPath, `--skip ${skipped}`)).toEqual([true, true])
  expect(await generate(host.configPath, `--skip ${skipped},eu-west-1`)).toEqual([false])
  expect(await generate(join(host.sim.dir, 'new.cfg'), 'pay')).toEqual([false, true])
  expect(await generate(host.configPath, 'pay')).toEqual([false, true])
})

test.each([
  'skip',
  'fail',
])('a dead address needs a rewrite only if the utility fails at it: %s', async (cliUnreachable) => {
  await using host = await openHost({ switches: { cliUnreachable } })
  await host.rewriteAfter('check')
  await host.editConfig('"servers": [', '"servers": [{ "hostname": "127.0.0.9" },')
  if (cliUnreachable === 'fail') await host.rewriteAfter('users:list')
  expect(await host.run('users:list')).toMatchObject({ exitCode: 0 })
})

test('the rewrite skips a failed HSM, and lets the utility list the keys of the only other one', async () => {
  await using host = await openHost()
  await host.rewriteAfter('check')
  const { hsms } = await host.sim.state()
  const failed = String(hsms.find(({ clusterId }) => clusterId === B)?.hsmId)
  for (const fault of ['degraded', 'unreachable']) await host.sim.fault(fault, '--hsm', failed)
  await host.rewriteAfter(`check --skip ${failed}`)
  const { stdout } = await host.run(`check --skip ${failed} --json`)
  expect(JSON.parse(stdout).families[0].regions).toMatchObject([{ keys: 1 }, { keys: 1 }])
})

test('if the file needs root, only its installation runs under sudo, and no unnamed clone is added', async () => {
  await using host = await openHost()
  // Even root can't write into a missing folder, so this test works for every account.
  const path = join(host.sim.dir, 'only root', 'cloudhsm-cli.cfg')
  const cluster = { ...twoClones().a, clusterId: A }
  const { instruction, command } = rewriteStep(
    parseHostConfig(path, await readFile(host.configPath, 'utf8')),
    clusterTarget(cluster),
    { utility: 'cloudhsm-cli', io: new RecordingIo(), listedClusters: () => [cluster] },
  )
  expect(instruction).toContain('needs root')
  expect(String(describeRequiredHostConfig(path))).toContain('needs root')

  await mkdir(join(path, '..'))
  await rename(host.configPath, path)
  const globalFlags = { ...NO_GLOBAL_FLAGS, file: 'lockstep.yaml' }
  const line = formatCommand(command as AnyCommand, globalFlags)
  // Others may be able to write the current folder, and so swap a draft there.
  const draft = join(homedir(), 'cloudhsm-cli.cfg.new')
  expect(line).toContain(draft)
  await host.paste(line.replaceAll(draft, 'draft.cfg'))
  const { entries } = parseHostConfig(path, await readFile(path, 'utf8'))
  expect(entries.map(({ clusterId }) => clusterId)).toEqual([A])
})

/** Starts a source of two HSMs and its standby. The host's config lists neither of them yet. */
async function openHost({ standbyHsms = 2, switches = {} } = {}) {
  const hsmType = 'hsm2m.medium'
  const users = [
    { type: 'CO', name: 'admin', password: 'TEST-admin-1' },
    { type: 'CU', name: 'app', password: 'TEST-old-1' },
  ]
  const clusters = [
    { clusterId: A, region: 'us-east-1', hsms: 2, hsmType },
    { clusterId: B, region: 'eu-west-1', hsms: standbyHsms, hsmType, clonedFrom: A },
  ]
  const keys = [{ label: 'signing', type: 'aes', owner: 'app' }]
  const sim = await simulate({
    version: 1,
    behaviour: { cliConfigOption: false, ...switches },
    families: [{ name: 'pay', users, keys, clusters }],
    secrets: clusters.flatMap(({ region }) => [
      { region, name: 'lockstep/pay' },
      { region, name: 'hsm/pay', value: { username: 'app', password: 'TEST-old-1' } },
    ]),
  })
  const pay = {
    source: `us-east-1/${A}`,
    [standbyHsms === 0 ? 'cold' : 'destinations']: [`eu-west-1/${B}`],
    users: ['app'],
    'admin-password': 'env:ADMIN',
    state: 'secretsmanager:lockstep/pay',
    secret: 'hsm/pay',
  }
  await writeFile(join(sim.dir, 'lockstep.yaml'), JSON.stringify({ families: { pay } }))
  const configPath = join(sim.dir, 'cloudhsm-cli.cfg')
  const env = { ...sim.env, LOCKSTEP_CLOUDHSM_CLI_CONFIG: configPath, ADMIN: 'TEST-admin-1' }
  const place = { cwd: sim.dir, env }

  async function paste(command: string): Promise<void> {
    const script = `lockstep() { '${process.execPath}' '${projectPath('bin/run.js')}' "$@"; }
      sudo() { env -i "$@"; }
      ${command}`
    expect(await spawnProgram('bash', ['-c', script], place).ended).toMatchObject({ exitCode: 0 })
  }

  /** Runs a command that must print a `config generate`, and pastes that. */
  async function rewriteAfter(line: string): Promise<void> {
    const { stdout, stderr } = await runOnFleet(place, line)
    const command = /lockstep config generate(?:.*\\\n)*.*/.exec(stdout + stderr)
    if (command === null) throw new Error(`No rewrite was suggested: ${stdout}${stderr}`)
    await paste(command[0])
  }

  return {
    sim,
    configPath,
    paste,
    rewriteAfter,
    run: (line: string) => runOnFleet(place, line),
    editConfig: async (from: string, to: string) =>
      writeFile(configPath, (await readFile(configPath, 'utf8')).replace(from, to)),
    loseSource: () => sim.fault('region-lost', '--region', 'us-east-1', '--fast'),
    [Symbol.asyncDispose]: () => sim.stop(),
  }
}
