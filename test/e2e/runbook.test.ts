import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { afterAll, expect, jest, test } from '@jest/globals'
import { split } from 'shlex'
import { extractRecordJson } from '../../src/cli/output-files.js'
import { runsOf } from '../../src/dr/record/record.js'
import { recordSchema } from '../../src/dr/record/record-schema.js'
import { expectAtAGlance, expectScreen, pageText } from '../assertions/screens.js'
import { listenOnLoopback } from '../aws/stand-ins.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { runLockstep, spawnProgram, startLockstep } from '../harness/lockstep.js'
import { readSecretValue } from '../harness/read-secret.js'
import { onHsmRequest, type RunningFleet, simulate } from '../harness/simulator.js'
import { Workspace } from '../harness/workspace.js'
import { AP, EU, US } from '../world/layout.js'
import { startLockstepInTerminal } from './terminal.js'

/**
 * Each family's standby, and how many keys its applications make there. The users of `cards`
 * alternate, and the standby of `ledger` is cold.
 */
const FAMILIES = [
  { name: 'payments', users: ['payments'], letters: 'ab', standby: EU, hsms: 2, newKeys: 25 },
  { name: 'cards', users: ['cards_a', 'cards_b'], letters: 'cd', standby: EU, hsms: 2, newKeys: 5 },
  { name: 'ledger', users: ['ledger'], letters: 'ef', standby: AP, hsms: 0, newKeys: 10 },
].map(({ letters, ...family }) => {
  const [source = '', clone = ''] = [...letters].map((letter) => `cluster-${letter.repeat(11)}`)
  return { ...family, source, clone }
})

/** The number of keys with which each family begins: one pair. */
const FIRST_KEYS = 2

type Host = Parameters<typeof runOnFleet>[0]

afterAll(runUtilitiesInProcess())

test("the runbook's two commands take three families through an outage, and no application starts without its keys", async () => {
  await using fleet = await simulate(describeFleet())
  const hooks: string[] = []
  using applications = await listenForHooks(fleet, hooks)
  const host = { env: { ...fleet.env, TERM: 'dumb', ADMIN: 'TEST-officer-1' }, cwd: fleet.dir }
  await writeFile(
    join(fleet.dir, 'lockstep.yaml'),
    JSON.stringify(describeSettings(applications.port)),
  )
  {
    // The last rotation was an hour ago, so the next one is due.
    const { now } = Date
    using _ = jest.spyOn(Date, 'now').mockImplementation(() => now() - 3_600_000)
    expect((await runOnFleet(host, 'rotate:start --all --yes')).exitCode).toBe(0)
  }
  const { stdout: runbook } = await runOnFleet(host, 'dr:runbook')
  const blocks = runbook.split('\n---\n')[0]?.matchAll(/```sh\n(.*?)\n```/gs) ?? []
  const [failover = '', failback = '', ...others] = [...blocks].flatMap(([, block = '']) =>
    block.split('\n'),
  )
  expect(others).toEqual([])

  // The source's Region is lost, with its job, while that job has the applications stopped.
  hooks.length = 0
  const job = startLockstep(split('rotate start payments --due --yes'), host)
  {
    using _ = onHsmRequest((operation) => operation === 'change' && job.child.kill('SIGKILL'))
    await job.ended
  }
  await fleet.fault('region-lost', '--region', US)
  expect(hooks.splice(0)).toEqual([`stop payments in ${US}`])

  const failoverRun = await paste(failover, host)
  expect(failoverRun).toMatchObject({ exitCode: 0, questions: 1 })
  expectAtAGlance(failoverRun.screen.split('(y/N)')[0] ?? '', /^Fail over/m)
  // A cold start has one more step, which starts the applications.
  expectAtAGlance(failoverRun.screen, /✔ Failed over/, 80)
  expect(hooks.splice(0)).toEqual([`stop ledger in ${AP}`, `start ledger in ${AP} with 2 keys`])
  for (const { name, clone, newKeys } of FAMILIES) {
    const make = (_: unknown, at: number) =>
      `key generate-symmetric aes --label new-${at} --key-length-bytes 32`
    await asApplication(fleet, name, clone, Array.from({ length: newKeys }, make))
  }

  // The Region returns at night, and its job finds every rotation due.
  await fleet.fault('region-lost', '--off')
  {
    const requests: string[] = []
    using _ = onHsmRequest((operation) => requests.push(operation))
    const { exitCode } = await runLockstep(split('rotate start --all --due --yes'), host)
    expect({ exitCode, requests, hooks }).toEqual({ exitCode: 0, requests: [], hooks: [] })
  }

  const failbackRun = await paste(failback, host)
  expect(failbackRun).toMatchObject({ exitCode: 6, questions: 1 + FAMILIES.length })
  for (const { name } of FAMILIES)
    expect(failbackRun.screen).toMatch(new RegExp(`${name} \\(\\d of 3\\): Copy`))
  expect(failbackRun.screen).toMatch(/\(1 of 3\): Copy.*\(2 of 3\): Copy.*\(3 of 3\): Copy/s)
  expect(hooks.splice(0)).toEqual([
    `stop payments in ${US}`,
    `start payments in ${US} with 27 keys`,
  ])
  await expectAllKeys(fleet)

  expectAtAGlance(failbackRun.screen, /✔ Failed back/, 80)
  expect(failbackRun.screen).toContain('when the traffic is back')
  // One family's rotation is unfinished, so the last syncs follow its resume, and going cold waits.
  expect(failbackRun.screen).toMatch(/rotate resume(.*lockstep keys sync){3}/s)
  expect(failbackRun.screen).not.toContain('Go cold again')
  expect((await runOnFleet(host, 'status')).stdout).toContain('when the traffic is back')
  const [resume = ''] = /lockstep rotate resume.*/.exec(failbackRun.screen) ?? []
  expect(await paste(resume, host)).toMatchObject({ exitCode: 0, questions: 1 })
  expect(hooks).toEqual([`stop payments in ${EU}`, `start payments in ${EU} with 27 keys`])
  await expectAllKeys(fleet)
  const { stdout } = await runOnFleet(host, 'rotate:start --all --due --dry-run --json')
  expect(JSON.parse(stdout).families).toMatchObject(
    ['not-due', 'planned', 'planned'].map((outcome) => ({ outcome })),
  )

  const page = await readFile(join(fleet.dir, 'outage.html'), 'utf8')
  const [firstPage] = page.split('<footer>')
  expect(pageText(firstPage ?? '')).toContain(`recovered from the loss of ${US}`)
  expect(firstPage).toContain('A rotation was interrupted')
  for (const { source, newKeys } of FAMILIES)
    expect(firstPage).toMatch(new RegExp(`${source}.*>${newKeys} copied`))
  const record = recordSchema.parse(extractRecordJson(page))
  const changes = runsOf(record).map(({ command, timeline }) => {
    const count = (kind: string) => timeline.filter(({ type }) => type === kind).length
    return { command, newHsms: count('hsm-created'), writes: count('write'), keys: count('key') }
  })
  expect(changes).toEqual([
    { command: 'failover', newHsms: 2, writes: 1, keys: 0 },
    { command: 'failback', newHsms: 0, writes: 1, keys: 40 },
  ])
  expect(record.auditLog).toHaveLength(6)
})

test("a failback of three families ends with each one's last sync, and with how to go cold", async () => {
  await using fleet = await simulate(describeFleet())
  using applications = await listenForHooks(fleet, [])
  const host = { env: { ...fleet.env, ADMIN: 'TEST-officer-1' }, cwd: fleet.dir }
  await writeFile(
    join(fleet.dir, 'lockstep.yaml'),
    JSON.stringify(describeSettings(applications.port)),
  )
  await runOnFleet(host, 'rotate:start --all --yes')
  await runOnFleet(host, `dr:failover --all --yes --lost ${US} --start ${AP}`)
  const { stdout } = await runOnFleet(host, 'dr:failback --all --yes')
  expectScreen('failback-all.txt', stdout)
  expectAtAGlance(stdout, /Failed back/)
})

test('a command that is killed stays in the record, with its writes and copied keys so far', async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'after-change':
      'if [ -n "$KILL" ]; then until [[ $(< dr.json) == *replicate*replicate* ]] || ((SECONDS > 30)); do :; done; kill -9 $PPID; fi',
  })
  await runOnFleet(workspace.host(), 'dr:failover --yes --lost us-east-1')
  await runOnFleet(workspace.host(), 'rotate:start --yes --skip us-east-1')
  for (const region of [US, EU])
    await workspace.fleet.fault('extra-key', '--region', region, '--user', 'CU:app_crypto')
  expect(
    (await workspace.run('dr failback --yes --out dr.json', { KILL: 'yes' })).exitCode,
  ).toBeNull()
  await runOnFleet(workspace.host(), 'dr:failback --yes --take-over --out dr.json')
  const { earlier, outcome } = recordSchema.parse(JSON.parse(await workspace.read('dr.json')))
  expect([...earlier.map((run) => run.outcome), outcome]).toEqual(['unfinished', 'done'])
  expect(earlier[0]?.timeline.filter(({ type }) => type === 'write')).toHaveLength(1)
  expect(earlier[0]?.timeline.filter(({ type }) => type === 'key')).toHaveLength(2)
})

/** Runs a printed command with the real program on a terminal, and says yes to each question. */
async function paste(line: string, host: Host) {
  const [program, ...args] = split(line)
  expect(program).toBe('lockstep')
  const screen = startLockstepInTerminal(args, host)
  let questions = 0
  // `until` throws once the program has ended.
  while (await screen.until(new RegExp(`(^\\? .*?){${questions + 1}}`, 'ms')).catch(() => false)) {
    screen.type('y\r')
    questions += 1
  }
  return { exitCode: await screen.ended, questions, screen: screen.text() }
}

/**
 * Stands in for the applications, and adds each call of a hook to `calls`. While `after-change`
 * waits for its answer, an application logs in to the simulated HSMs, and counts its keys.
 */
function listenForHooks(fleet: RunningFleet, calls: string[]) {
  const server = createServer(async ({ url = '' }, response) => {
    const [, action, name = '', region] = url.split('/')
    const { source = '', clone = '' } = FAMILIES.find((family) => family.name === name) ?? {}
    const keys =
      action === 'start'
        ? ` with ${await countKeys(fleet, name, region === US ? source : clone)} keys`
        : ''
    calls.push(`${action} ${name} in ${region}${keys}`)
    response.end()
  })
  return listenOnLoopback(server)
}

async function expectAllKeys(fleet: RunningFleet): Promise<void> {
  for (const { name, source, clone, newKeys } of FAMILIES)
    for (const clusterId of [source, clone])
      expect(await countKeys(fleet, name, clusterId)).toBe(FIRST_KEYS + newKeys)
}

async function countKeys(fleet: RunningFleet, name: string, clusterId: string): Promise<number> {
  // A cold cluster can't be asked.
  const answer = await asApplication(fleet, name, clusterId, ['key list']).catch(() => '')
  return Number(/"total_key_count": (\d+)/.exec(answer)?.[1] ?? 0)
}

/**
 * Runs commands in CloudHSM CLI as a Region's applications would, with the password in its secret.
 */
async function asApplication(
  fleet: RunningFleet,
  name: string,
  clusterId: string,
  commands: readonly string[],
): Promise<string> {
  const hsms = (await fleet.state()).hsms.filter((hsm) => hsm.clusterId === clusterId)
  const { username, password } = await readSecretValue(fleet, hsms[0]?.region ?? '', `hsm/${name}`)
  const servers = hsms.map(({ eniIp }) => ({ hostname: eniIp, port: 2223, enable: true }))
  const cluster = {
    hsm_ca_file: 'ca.crt',
    servers,
    options: { disable_key_availability_check: true },
  }
  const config = join(fleet.dir, `${clusterId}.cfg`)
  await writeFile(config, JSON.stringify({ clusters: [{ type: 'hsm1', cluster }] }))
  const login = `login --username ${username} --role crypto-user --password ${password}`
  const stdin = [login, ...commands, ''].join('\n')
  const program = join(fleet.dir, 'cloudhsm-cli')
  return (await spawnProgram(program, ['interactive', '--config', config], { stdin }).ended).stdout
}

function describeFleet(): object {
  const families = FAMILIES.map(({ name, users, source, clone, standby, hsms }) => ({
    name,
    users: [
      { type: 'CO', name: 'admin', password: 'TEST-officer-1' },
      ...users.map((name) => ({ type: 'CU', name, password: 'TEST-old-1' })),
    ],
    keys: [{ label: 'signing', owner: users[0], sharedWith: users.slice(1) }],
    clusters: [
      { clusterId: source, region: US, hsms: 2 },
      { clusterId: clone, region: standby, hsms, clonedFrom: source },
    ],
  }))
  const secrets = FAMILIES.flatMap(({ name, users, standby }) =>
    [US, standby].flatMap((region) => [
      { region, name: `lockstep/${name}` },
      { region, name: `hsm/${name}`, value: { username: users[0], password: 'TEST-old-1' } },
    ]),
  )
  return { version: 1, families, secrets, behaviour: { provisionMs: 0 } }
}

function describeSettings(port: number): object {
  function hook(action: string): string {
    const request = `GET /${action}/$LOCKSTEP_FAMILY/$LOCKSTEP_REGION HTTP/1.0`
    return `exec 3<>/dev/tcp/127.0.0.1/${port}; printf "${request}\\r\\n\\r\\n" >&3; read -r <&3`
  }
  const families = FAMILIES.map(({ name, users, source, clone, standby, hsms }) => [
    name,
    {
      source: `${US}/${source}`,
      [hsms > 0 ? 'destinations' : 'cold']: [`${standby}/${clone}`],
      users,
      state: `secretsmanager:lockstep/${name}`,
      secret: `hsm/${name}`,
      ...(users.length > 1 ? { alternate: true } : { 'before-change': hook('stop') }),
    },
  ])
  const defaults = {
    'admin-password': 'env:ADMIN',
    'after-change': hook('start'),
    every: '1h',
  }
  return { defaults, families: Object.fromEntries(families) }
}
