import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { pageText } from '../assertions/screens.js'
import { blocksIn, sectionOf } from '../docs/code-blocks.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { testWith } from '../harness/installed.js'
import { type RunningProgram, spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { readSecretValue } from '../harness/read-secret.js'
import { fleetFixture, type RunningFleet, simulate } from '../harness/simulator.js'
import { A, AP, B, C, EU, US } from '../world/layout.js'

const STANDBYS = {
  running: { cluster: B, settings: { destinations: [`${EU}/${B}`] }, guideBlock: 0, hooks: '' },
  cold: {
    cluster: C,
    settings: { cold: [`${AP}/${C}`] },
    guideBlock: 1,
    hooks: `stop ${AP}\nstart ${AP}\n`,
  },
}

const FAMILY = {
  source: `${US}/${A}`,
  users: ['app_crypto'],
  'admin-password': 'secretsmanager:hsm-admin/payments',
  state: 'secretsmanager:lockstep/payments',
  secret: 'hsm/payments/{user}',
  'before-change': 'echo "stop $LOCKSTEP_REGION" >> hooks.log',
  'after-change': 'echo "start $LOCKSTEP_REGION" >> hooks.log',
}

/** Matches the comment with which the runbook begins a block for one of two hosts. */
const ON_HOST = /^# On the host in (\S+)\n/

afterAll(runUtilitiesInProcess())

test.each([
  ['guide', 'running'],
  ['guide', 'cold'],
  ['runbook', 'running'],
  ['runbook', 'cold'],
] as const)("the %s's drill works with only a %s standby, and leaves production running", async (page, kind) => {
  const standby = STANDBYS[kind]
  await using fleet = await simulate(await fleetWithOnly(standby.cluster))
  const run = (line: string) => runOnFleet({ env: fleet.env, cwd: fleet.dir }, line)
  const payments = { ...FAMILY, ...standby.settings }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify({ families: { payments } }))
  expect(await run('rotate:start --yes')).toMatchObject({ exitCode: 0 })
  await writeFile(join(fleet.dir, 'hooks.log'), '')
  const { password } = await readSecretValue(fleet, US, 'hsm/payments/app_crypto')

  const script =
    page === 'guide'
      ? blocksIn(sectionOf('Run a drill', 'docs/drills.md'), 'sh')[standby.guideBlock]
      : drillBlocks((await run('dr:runbook')).stdout)
          .filter((block) => !ON_HOST.test(block))
          .join('')
  for (const line of script?.trim().split('\n') ?? []) {
    const command = line.replace('lockstep ', '').replace(/^dr (.*)/, 'dr:$1 --yes')
    expect({ line, ...(await run(command)) }).toMatchObject({ line, exitCode: 0 })
  }

  expect(await readFile(join(fleet.dir, 'hooks.log'), 'utf8')).toBe(standby.hooks)
  const { hsms } = await fleet.check('CU:app_crypto', String(password))
  const accepting = hsms.filter(({ match }) => match).map(({ clusterId }) => clusterId)
  expect(accepting).toEqual([A, A, standby.cluster, standby.cluster])
  expect(await readFile(join(fleet.dir, 'drill.html'), 'utf8')).toContain(
    `payments recovered from the loss of ${US}`,
  )
})

/** Rotates a family with a cold standby, and makes a key that the standby's backup lacks. */
async function prepareColdDrill(fleet: RunningFleet): Promise<void> {
  const payments = { ...FAMILY, ...STANDBYS.cold.settings }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify({ families: { payments } }))
  await runOnFleet({ env: fleet.env, cwd: fleet.dir }, 'rotate:start --yes')
  await fleet.fault('extra-key', '--region', US, '--user', 'CU:app_crypto')
}

/** Runs the guide's script, in which `lockstep` is a shell function with this body. */
function runDrillScript(fleet: RunningFleet, lockstep: string): RunningProgram['ended'] {
  const [block] = blocksIn(sectionOf('Script a cold drill', 'docs/drills.md'), 'sh')
  const env = { ...fleet.env, NODE: process.execPath, PROGRAM: projectPath('bin/run.js') }
  const script = `lockstep() { ${lockstep}; }\n${block}`
  return spawnProgram('bash', ['-c', script], { cwd: fleet.dir, env }).ended
}

test.each([
  0, 6,
])("the guide's script fails back and updates the standby after a failover that exits with %i", async (exitCode) => {
  await using fleet = await simulate(await fleetWithOnly(C))
  const host = { env: fleet.env, cwd: fleet.dir }
  await prepareColdDrill(fleet)

  const lockstep = `"$NODE" "$PROGRAM" "$@" || return; [ "$2" != failover ] || return ${exitCode}`
  expect(await runDrillScript(fleet, lockstep)).toMatchObject({ exitCode })
  expect(await clusterOfEachHsm(fleet)).toEqual([A, A, C, C])
  // A family isn't ready while it's failed over, or a cluster lacks a key.
  expect(await runOnFleet(host, 'check')).toMatchObject({ exitCode: 0 })
})

test.each([
  ['after a check has seen it', true, 6],
  ['before any check', false, 4],
])("the guide's script ends the outage without a key that was deleted %s", async (_, isSeen, exitCode) => {
  await using fleet = await simulate(await fleetWithOnly(C))
  const host = { env: fleet.env, cwd: fleet.dir }
  await prepareColdDrill(fleet)
  if (isSeen) await runOnFleet(host, 'check')
  const { password } = await readSecretValue(fleet, US, 'hsm/payments/app_crypto')
  const deletion = ['key', 'delete', '--filter', 'attr.label=signing', '--cluster-id', A]
  const pin = { CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: `app_crypto:${password}` }
  await spawnProgram(fleet.ready.cloudhsmCli, deletion, { env: pin }).ended

  const lockstep = '"$NODE" "$PROGRAM" "$@"'
  expect(await runDrillScript(fleet, lockstep)).toMatchObject({ exitCode })
  const labels = fleet.keys().map((keys) => keys.map(({ attributes }) => attributes['label']))
  expect(labels.map((each) => each.includes('signing'))).toEqual([false, false, true, true])
  expect(labels.filter((each) => each.includes(`made-in-${US}`))).toHaveLength(4)
  expect((await runOnFleet(host, 'status')).stdout).not.toContain('failed over')
})

testWith(
  'aws',
  "the runbook's quarterly check and drill work on two hosts without peering",
  async () => {
    await using fleet = await simulate(await fleetWithOnly(C))
    const payments = { ...FAMILY, ...STANDBYS.cold.settings }
    const fileIn = (region: string, name: string) => join(fleet.dir, region, name)
    for (const region of [US, AP]) {
      await mkdir(join(fleet.dir, region))
      await writeFile(fileIn(region, 'lockstep.yaml'), JSON.stringify({ families: { payments } }))
    }
    const paste = (block = '', stdin = '') => pasteOnHost(fleet, block, stdin)
    await paste('lockstep rotate start --yes')
    await writeFile(fileIn(US, 'hooks.log'), '')
    const { stdout: runbook } = await paste('lockstep dr runbook')

    const [quarterly, standbyDoctor] = blocksAfter('Every quarter', runbook)
    expect(await paste(quarterly)).toMatchObject({ exitCode: 0 })
    expect(await readFile(fileIn(US, 'readiness.html'), 'utf8')).toContain('payments is ready')
    const doctor = await paste(standbyDoctor)
    expect(doctor.exitCode).toBe(6)
    expect(doctor.stdout).toMatch(
      new RegExp(`Found 1 problem.*${US}[ ok]+failed.*${AP}[ ok]+not tried`, 's'),
    )

    const [check, failover, failback] = blocksAfter('Without peering', runbook)
    expect(await paste(check)).toMatchObject({ exitCode: 0 })
    expect(await paste(`${failover?.trim()} --yes`)).toMatchObject({ exitCode: 0 })
    const { password } = await readSecretValue(fleet, AP, 'hsm/payments/app_crypto')
    const { hsms } = await fleet.check('CU:app_crypto', String(password))
    expect(hsms.filter(({ match }) => match).map(({ clusterId }) => clusterId)).toEqual([
      A,
      A,
      C,
      C,
    ])
    await rename(fileIn(AP, 'drill.html'), fileIn(US, 'drill.html'))
    expect(await paste(`${failback?.trim()} --yes`)).toMatchObject({ exitCode: 0 })
    const record = pageText(await readFile(fileIn(US, 'drill.html'), 'utf8'))
    expect(record).toContain(`✔payments recovered from the loss of ${US}`)
    expect(record).toContain('(RPO) may be older than its backup')

    const [choices = '', lastCheck, deletion] = goColdBlocks(runbook)
    expect((await paste(lastCheck)).stdout).toContain(`can't reach ${C}`)
    expect((await paste('lockstep status')).stdout).not.toContain('failed over')
    await paste(choices + deletion, 'y\n')
    expect(await clusterOfEachHsm(fleet)).toEqual([A, A])
    expect(await paste(lastCheck)).toMatchObject({ exitCode: 0 })
    expect(await readFile(fileIn(US, 'hooks.log'), 'utf8')).toBe('')
  },
)

testWith('aws', "the runbook's way to go cold deletes only the cold cluster's HSMs", async () => {
  await using fleet = await simulate(await fleetWithOnly(C))
  await startColdCluster(fleet)
  const host = { env: fleet.env, cwd: fleet.dir }
  const [choices = '', check, deletion = ''] = goColdBlocks(
    (await runOnFleet(host, 'dr:runbook')).stdout,
  )
  const paste = (script: string, stdin: string) =>
    spawnProgram('bash', ['-c', script], { ...host, stdin }).ended
  expect(choices).not.toContain(A)
  // It must check every family, since another may still be failed over to that cluster.
  expect(check).toBe('lockstep check\n')

  // Neither production's line from another section nor a "no" deletes anything.
  await paste(`AT='--region ${US}' CLUSTER=${A}\n${deletion}`, 'y\n')
  await paste(choices + deletion, 'n\n')
  expect(await clusterOfEachHsm(fleet)).toEqual([A, A, C, C])

  expect((await paste(choices + deletion, 'y\n')).stdout).toMatch(/HSMs left: 0\n$/)
  expect(await clusterOfEachHsm(fleet)).toEqual([A, A])
})

testWith('aws', "the guide's way to go cold deletes the HSMs that it lists", async () => {
  await using fleet = await simulate(await fleetWithOnly(C))
  await startColdCluster(fleet)
  const [list, deletion] = goColdBlocks(
    sectionOf('Start a cold Region', 'docs/disaster-recovery.md'),
  )
  const script = `{ ${list} } | while read -r HSM _; do ${deletion} done`
  await spawnProgram('bash', ['-c', script], { env: fleet.env }).ended
  expect(await clusterOfEachHsm(fleet)).toEqual([A, A])
})

/**
 * Pastes a block into Bash on the host that it names, or else on the main Region's. Each host has its
 * own folder, and reaches only its own Region's HSMs.
 */
async function pasteOnHost(fleet: RunningFleet, block: string, stdin: string) {
  const [, region = US] = ON_HOST.exec(block) ?? []
  await fleet.fault('unreachable', '--off')
  await fleet.fault('unreachable', '--region', region === US ? AP : US)
  const script = `lockstep() { "$NODE" "$PROGRAM" "$@"; }\n${block}`
  const env = { ...fleet.env, NODE: process.execPath, PROGRAM: projectPath('bin/run.js') }
  return spawnProgram('bash', ['-c', script], { env, cwd: join(fleet.dir, region), stdin }).ended
}

/** Runs a drill that leaves the cold cluster with two HSMs. */
async function startColdCluster({ env, dir }: RunningFleet): Promise<void> {
  const payments = { ...FAMILY, ...STANDBYS.cold.settings }
  await writeFile(join(dir, 'lockstep.yaml'), JSON.stringify({ families: { payments } }))
  for (const line of ['rotate:start', `dr:failover --lost ${US} --start ${AP}`, 'dr:failback'])
    expect(await runOnFleet({ env, cwd: dir }, `${line} --yes`)).toMatchObject({ exitCode: 0 })
}

async function clusterOfEachHsm(fleet: RunningFleet): Promise<string[]> {
  return (await fleet.state()).hsms.map(({ clusterId }) => clusterId)
}

/** Returns the blocks of commands that follow the heading "Go cold again". */
function goColdBlocks(markdown: string): string[] {
  return blocksAfter('Go cold again', markdown)
}

/** Returns the fleet `drill` without its other standby, which a check would report as unlisted. */
async function fleetWithOnly(standby: string): Promise<object> {
  const fleet = parse(await readFile(fleetFixture('drill.yaml'), 'utf8'))
  const [family] = fleet.families
  family.clusters = family.clusters.filter(({ clusterId }: { clusterId: string }) =>
    [A, standby].includes(clusterId),
  )
  return { ...fleet, behaviour: { provisionMs: 0 } }
}

/** Returns the blocks of commands that follow the heading "Run a drill". */
function drillBlocks(markdown: string): string[] {
  return blocksAfter('Run a drill', markdown)
}

function blocksAfter(heading: string, markdown: string): string[] {
  return blocksIn(markdown.split(new RegExp(`^#.* ${heading}$`, 'm'))[1] ?? '', 'sh')
}
