import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, jest, test } from '@jest/globals'
import { split } from 'shlex'
import { recordSchema } from '../../src/dr/record-schema.js'
import { recordIn } from '../../src/ui/output-files.js'
import { TerminalOperator } from '../../src/ui/terminal-operator.js'
import { runOnFleet } from '../helpers/in-process-command.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { startBin, startLockstep } from '../helpers/lockstep.js'
import { readSecretValue } from '../helpers/read-secret.js'
import { onHsmRequest, type RunningFleet, simulate } from '../helpers/simulator.js'
import { AP, EU, US } from '../world/layout.js'
import { Site } from './site.js'

/** Each family's standby, and how many keys its applications make there. `ledger`'s is cold. */
const FAMILIES = [
  { name: 'payments', letters: 'ab', standby: EU, hsms: 1, newKeys: 25 },
  { name: 'cards', letters: 'cd', standby: EU, hsms: 1, newKeys: 5 },
  { name: 'ledger', letters: 'ef', standby: AP, hsms: 0, newKeys: 10 },
].map(({ letters, ...family }) => {
  const [source = '', clone = ''] = [...letters].map((letter) => `cluster-${letter.repeat(11)}`)
  return { ...family, source, clone }
})

afterAll(runUtilitiesInProcess())

test("the runbook's first page takes three families through an outage, and its record has every change", async () => {
  await using fleet = await simulate(describeFleet())
  const host = { env: { ...fleet.env, TERM: 'dumb', ADMIN: 'TEST-officer-1' }, cwd: fleet.dir }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify(describeSettings()))
  expect((await runOnFleet(host, 'rotate:start --all --yes')).exitCode).toBe(0)
  const { stdout: runbook } = await runOnFleet(host, 'dr:runbook')
  const blocks = runbook.split('\n---\n')[0]?.matchAll(/```sh\n(.*?)\n```/gs) ?? []
  const commands = [...blocks].flatMap(([, block = '']) => block.split('\n'))
  expect(commands.length).toBeLessThanOrEqual(6)

  const rotation = startLockstep(split('rotate start payments --yes'), host)
  {
    using _ = onHsmRequest((operation) => operation === 'change' && rotation.child.kill('SIGKILL'))
    await rotation.ended
  }
  await fleet.fault('region-lost', '--region', US)
  const [failover = '', ...afterOutage] = commands
  const ends = [await paste(failover, host)]
  expect(ends[0]?.stdout).toMatch(/^payments +done +eu-west-1\n^cards .*\n^ledger +done +ap-s/m)
  for (const { name, clone, newKeys } of FAMILIES) {
    const make = (_: unknown, at: number) =>
      `key generate-symmetric aes --label new-${at} --key-length-bytes 32`
    await asApplication(fleet, name, clone, Array.from({ length: newKeys }, make))
  }
  await fleet.fault('region-lost', '--off')
  for (const command of afterOutage) ends.push(await paste(command, host))

  expect(ends.map(({ exitCode }) => exitCode)).toEqual([0, 6, 0, 0, 0])
  for (const { questions } of ends)
    expect(questions).toEqual([expect.stringMatching(/ for .*\?$|Copy .*\?$/)])
  for (const { name, source, clone, newKeys } of FAMILIES) {
    for (const clusterId of [source, clone]) {
      const answer = await asApplication(fleet, name, clusterId, ['key list'])
      expect(/"total_key_count": (\d+)/.exec(answer)?.[1]).toBe(String(2 + newKeys))
    }
  }

  const record = recordSchema.parse(
    recordIn(await readFile(join(fleet.dir, 'outage.html'), 'utf8')),
  )
  const changes = [...record.earlier, record].map(({ command, timeline }) => [
    command,
    ...['hsm-created', 'write', 'key'].map(
      (kind) => timeline.filter(({ type }) => type === kind).length,
    ),
  ])
  expect(changes).toEqual([
    ['failover', 2, 1, 0],
    ['failback', 0, 1, 0],
    ['keys sync', 0, 0, 40],
    ['resume', 0, 2, 0],
    ['failback', 0, 0, 0],
  ])
  expect(record.summary[2]).toMatchObject({ failback: 'done', regions: [{ wasCold: true }] })
  expect(record.auditLog).toHaveLength(6)
})

test('a command that is killed stays in the record, with its timeline so far', async () => {
  await using site = await Site.open('cloudhsm-cli', {
    'after-change':
      'if [ -n "$KILL" ]; then until [[ $(< dr.json) == *published* ]]; do :; done; kill -9 $PPID; fi',
  })
  await runOnFleet(site.host(), 'rotate:start --yes --pause-before eu-west-1')
  expect((await site.run('rotate resume --yes --out dr.json', { KILL: 'yes' })).exitCode).toBeNull()
  await runOnFleet(site.host(), 'rotate:resume --yes --take-over --out dr.json')
  const { earlier, outcome } = recordSchema.parse(JSON.parse(await site.read('dr.json')))
  expect([...earlier.map((run) => run.outcome), outcome]).toEqual(['unfinished', 'done'])
  expect(earlier[0]?.timeline.filter(({ type }) => type === 'write')).toHaveLength(2)
})

/** Runs a line of the runbook, and says yes to its questions. */
async function paste(line: string, host: Parameters<typeof runOnFleet>[0]) {
  const [program, topic, command, ...args] = split(line)
  expect(program).toBe('lockstep')
  using _ = poseAsTerminal()
  using ask = jest.spyOn(TerminalOperator.prototype, 'askYesNo').mockResolvedValue(true)
  const ended = await runOnFleet(host, `${topic}:${command}`, ...args)
  return { ...ended, questions: ask.mock.calls.flat() }
}

/** Only a person at a terminal is asked whether to take over from the killed rotation. */
function poseAsTerminal(): Disposable {
  const { stdin, stderr } = process
  const before = [stdin.isTTY, stderr.isTTY] as const
  stdin.isTTY = true
  stderr.isTTY = true
  return {
    [Symbol.dispose]() {
      stdin.isTTY = before[0]
      stderr.isTTY = before[1]
    },
  }
}

/** Runs commands in CloudHSM CLI as a Region's applications would, with the password in its secret. */
async function asApplication(
  fleet: RunningFleet,
  name: string,
  clusterId: string,
  commands: readonly string[],
): Promise<string> {
  const hsms = (await fleet.state()).hsms.filter((hsm) => hsm.clusterId === clusterId)
  const { password } = await readSecretValue(fleet, hsms[0]?.region ?? '', `hsm/${name}`)
  const servers = hsms.map(({ eniIp }) => ({ hostname: eniIp, port: 2223, enable: true }))
  const cluster = {
    hsm_ca_file: 'ca.crt',
    servers,
    options: { disable_key_availability_check: true },
  }
  const config = join(fleet.dir, 'application.cfg')
  await writeFile(config, JSON.stringify({ clusters: [{ type: 'hsm1', cluster }] }))
  const login = `login --username ${name} --role crypto-user --password ${password}`
  const stdin = [login, ...commands, ''].join('\n')
  const program = join(fleet.dir, 'cloudhsm-cli')
  return (await startBin(program, ['interactive', '--config', config], { stdin }).ended).stdout
}

function describeFleet(): object {
  const families = FAMILIES.map(({ name, source, clone, standby, hsms }) => ({
    name,
    users: [
      { type: 'CO', name: 'admin', password: 'TEST-officer-1' },
      { type: 'CU', name, password: 'TEST-old-1' },
    ],
    keys: [{ label: 'signing', owner: name }],
    clusters: [
      { clusterId: source, region: US, hsms: 1 },
      { clusterId: clone, region: standby, hsms, clonedFrom: source },
    ],
  }))
  const secrets = FAMILIES.flatMap(({ name, standby }) =>
    [US, standby].flatMap((region) => [
      { region, name: `lockstep/${name}` },
      { region, name: `hsm/${name}`, value: { username: name, password: 'TEST-old-1' } },
    ]),
  )
  return { version: 1, families, secrets, behaviour: { provisionMs: 0 } }
}

function describeSettings(): object {
  const families = FAMILIES.map(({ name, source, clone, standby, hsms }) => [
    name,
    {
      source: `${US}/${source}`,
      [hsms > 0 ? 'destinations' : 'cold']: [`${standby}/${clone}`],
      users: [name],
    },
  ])
  const defaults = {
    'admin-password': 'env:ADMIN',
    state: 'secretsmanager:lockstep/{family}',
    secret: 'hsm/{family}',
  }
  return { version: 2, defaults, families: Object.fromEntries(families) }
}
