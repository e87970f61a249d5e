import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect, test } from '@jest/globals'
import { verdictOnIncident } from '../../../src/cli/views/incident-verdict.js'
import type { RunRecord } from '../../../src/dr/record/record-schema.js'
import { pageText } from '../../assertions/screens.js'
import { runOnFleet } from '../../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../../harness/in-process-utilities.js'
import { readSecretValue } from '../../harness/read-secret.js'
import { fleetFixture, simulate } from '../../harness/simulator.js'
import { A, AP, B, C, EU, US } from '../../world/layout.js'

const FAILOVER = `dr:failover payments --yes --lost ${US} --out dr.html`
const FAILBACK = 'dr:failback payments --yes --out dr.html'
const UNRECORDED_FAILBACK = 'dr:failback payments --yes'
const RECOVERED = `payments recovered from the loss of ${US}`
const NO_REGION = `failover of payments from ${US} found no working Region`

afterAll(runUtilitiesInProcess())

test('a record says "recovered" only after the failback, whatever its reason, and keeps the bad news', async () => {
  await using drill = await startDrill()
  await drill.run(`rotate:start payments --yes --pause-before ${EU}`)
  await drill.run(`${FAILOVER} --reason DR-1`)
  await drill.fault('extra-key', '--region', EU, '--user', 'CU:app_crypto')
  await drill.fault('unreachable', '--region', US)
  await drill.run(FAILBACK)
  expect(await drill.text()).not.toContain(RECOVERED)

  await drill.fault('unreachable', '--off')
  expect((await drill.run(FAILBACK)).exitCode).toBe(6)
  expect((await drill.run(FAILBACK)).exitCode).toBe(0)
  const page = await drill.firstPage()
  expect(page).toContain(RECOVERED)
  expect(page).toContain('A rotation was interrupted')
  // Both the list of problems and the table of commands say what is left.
  expect(page?.match(/left something to do[^<]*/g)).toEqual([
    expect.stringMatching(/: .*finish the rotation\.$/),
    expect.stringMatching(/: .*finish the rotation$/),
  ])
  expect(page).toMatch(/failback \(command 2\) (failed|paused)/)
  const sections = page?.split('<h2>') ?? []
  expect(sections.filter((text) => text.includes(`made-in-${EU}`))).toEqual([
    expect.stringMatching(/^Keys that the failback copied/),
  ])
})

test("a record names a key that was left out, and doesn't hide a family that failed", async () => {
  await using drill = await startDrill()
  await drill.run(FAILOVER.replace('payments', '--all'))
  await drill.fault('extra-key', '--region', EU, '--user', 'CU:app_crypto')
  const label = drill.keys().flat().at(-1)?.attributes['label']
  await drill.run(`${FAILBACK} --except ${label}`)
  const page = await drill.text()
  expect(page).toContain(`left out 1 key that ${US}/${A} lacked: ${label}`)
  expect(page).toContain('no completed failback of broken')
})

test('the file of an outage that has ended is refused, and both commands are led to the same new one', async () => {
  await using drill = await startDrill()
  await drill.run(FAILOVER)
  await drill.run(FAILBACK)
  const ended = await drill.read()
  for (const command of [FAILOVER, FAILBACK]) {
    const before = await readSecretValue(drill, EU, 'lockstep/payments')
    const { error } = JSON.parse((await drill.run(`${command} --json`)).stdout)
    expect(error.code).toBe('FILE_UNUSABLE')
    expect(await readSecretValue(drill, EU, 'lockstep/payments')).toEqual(before)
    await drill.run(`${error.remedy.command.replace('lockstep dr ', 'dr:')} --yes`)
  }
  expect(await drill.read()).toBe(ended)
  expect(await drill.read('dr-2.html')).toContain(RECOVERED)
})

test('a dry run lists the keys but is not recorded, and a simulated run is not added to a real record', async () => {
  await using drill = await startDrill()
  await drill.run(FAILOVER)
  const page = await drill.read()
  await drill.fault('extra-key', '--region', EU, '--user', 'CU:app_crypto')
  expect((await drill.run(`${FAILBACK} --dry-run`)).stdout).toMatch(/Copy \d keys? of payments/)
  expect(await drill.read()).toBe(page)

  const real = page.replace('"simulated": true', '"simulated": false')
  await writeFile(join(drill.dir, 'dr.html'), real)
  expect((await drill.run(FAILBACK)).stderr).toContain('simulated and real')
  expect(await drill.read()).toBe(real)
})

test('a failover without --lost records the Region that the state calls lost', async () => {
  await using drill = await startDrill()
  await drill.run(FAILOVER)
  expect(JSON.parse((await drill.run('dr:failover payments --json')).stdout)).toMatchObject({
    families: [{ lost: [US] }],
    clusters: [{ region: EU }],
  })
})

test("a drill whose standby AWS doesn't let start is recorded as failed, and its outage as ended", async () => {
  await using drill = await startDrill({ cold: [`${AP}/${C}`] })
  await drill.fault('action-denied', '--action', 'CreateHsm')
  expect((await drill.run(`${FAILOVER} --start ${AP}`)).stderr).toContain('--role-name')
  expect((await drill.run(FAILBACK)).exitCode).toBe(0)
  expect((await drill.state()).hsms.filter(({ region }) => region === AP)).toEqual([])
  const text = await drill.text()
  expect(text).toContain(`✖The ${NO_REGION}\n`)
  expect(text).toContain(`Its result: The ${NO_REGION}.`)
  expect(text).toContain('The failover (command 1) failed: AWS denied CreateHsm')
  expect(text).not.toMatch(/recovered|left something to do/)

  expect((await drill.run('history payments')).stdout).toMatch(
    /failover from \S+ +partial .*: AWS denied/s,
  )
  const { history } = JSON.parse((await drill.run('history payments --json')).stdout)
  expect(history).toMatchObject([{ result: 'done' }, { result: 'done' }])
})

test('repeating a failback with --out completes the record, which then is never green', async () => {
  await using drill = await startDrill()
  await drill.run(FAILOVER)
  await drill.run(UNRECORDED_FAILBACK)
  for (let count = 0; count < 2; count++) {
    const { exitCode, stderr } = await drill.run(FAILBACK)
    expect(exitCode).toBe(0)
    expect(stderr.includes('the earlier failback')).toBe(count === 0)
    const text = await drill.text()
    expect(text).toContain(`!${RECOVERED}, but this record lacks the failback's details\n`)
    expect(text).toContain('Ended (UTC)not recorded')
    expect(text.match(/user\/simulated failed back on /g)).toHaveLength(1)
  }
})

test('after failbacks without --out, a new outage is led to a file that is accepted', async () => {
  await using drill = await startDrill()
  for (const name of ['dr.html', 'dr-2.html']) {
    await drill.run(FAILOVER.replace('dr.html', name))
    await drill.run(UNRECORDED_FAILBACK)
  }
  const ended = await drill.read()
  for (const command of [FAILOVER, FAILBACK]) {
    const { error } = JSON.parse((await drill.run(`${command} --json`)).stdout)
    await drill.run(`${error.remedy.command.replace('lockstep dr ', 'dr:')} --yes`)
  }
  expect(await drill.read()).toBe(ended)
  expect(await drill.read('dr-3.html')).toContain(RECOVERED)
})

test('a failback without --out that leaves a Region lost leaves the record open', async () => {
  await using drill = await startDrill({ destinations: [`${EU}/${B}`], cold: [`${AP}/${C}`] })
  await drill.run(`${FAILOVER} --lost ${AP}`)
  await drill.run(`${UNRECORDED_FAILBACK} --skip ${AP}`)
  expect((await drill.run(FAILBACK)).stderr).toContain('Wrote dr.html')
  expect(await drill.text()).toContain(`✔${RECOVERED}`)
})

test("in a record with two drills, a failed one doesn't inherit the success of the first", async () => {
  await using drill = await startDrill()
  const recordOf = async (line: string): Promise<RunRecord> =>
    JSON.parse((await drill.run(`${line} --json`)).stdout)
  const failover = `dr:failover payments --yes --lost ${US}`
  const first = await recordOf(failover)
  await drill.run(UNRECORDED_FAILBACK)
  await drill.fault('unreachable', '--region', EU)
  const second = await recordOf(failover)
  await drill.fault('unreachable', '--off')
  expect(verdictOnIncident([first, second, await recordOf(UNRECORDED_FAILBACK)])).toEqual({
    tone: 'warning',
    text: `The last ${NO_REGION}`,
  })
})

test('a record of more than 4 MB can still be added to, and no other report replaces it', async () => {
  await using drill = await startDrill()
  await drill.run(FAILOVER)
  await writeFile(join(drill.dir, 'dr.html'), (await drill.read()) + ' '.repeat(4_000_000))
  expect((await drill.run('check payments --out dr.html')).stderr).toContain('is the record')
  await drill.run(FAILBACK)
  expect(await drill.text()).toContain(`✔${RECOVERED}`)
})

test('a failover in which only one of two standbys works gets a warning', async () => {
  await using drill = await startDrill({ destinations: [`${EU}/${B}`], cold: [`${AP}/${C}`] })
  await drill.fault('action-denied', '--action', 'CreateHsm')
  await drill.run(`${FAILOVER} --start ${AP}`)
  await drill.run(FAILBACK)
  expect(await drill.text()).toContain(`!${RECOVERED}, but`)
})

test("a record that wasn't carried to the failback's host says that it lacks the failover", async () => {
  await using drill = await startDrill()
  await drill.run(FAILOVER.replace('dr.html', 'elsewhere.html'))
  await drill.run(`${FAILBACK} --no-keys`)
  expect(await drill.text()).toContain('!This record has no completed failover of payments\n')
})

test('status and check mention --out only while the lost Region answers and the outage is open', async () => {
  await using drill = await startDrill()
  async function expectReminder(isExpected: boolean): Promise<void> {
    for (const command of ['status payments', 'check payments', 'status', 'check'])
      expect([command, (await drill.run(command)).stdout.includes('--out')]).toEqual([
        command,
        isExpected,
      ])
  }
  await drill.run(FAILOVER)
  await drill.fault('region-lost', '--region', US, '--fast')
  expect((await drill.run('status payments')).stdout).not.toContain('--out')
  await drill.fault('region-lost', '--off')
  await expectReminder(true)
  await drill.run(FAILBACK)
  await expectReminder(false)
})

test("the check's page lists only a cold Region's logins and keys as not checked", async () => {
  await using drill = await startDrill({ destinations: [`${EU}/${B}`], cold: [`${AP}/${C}`] })
  expect((await drill.run('check payments --admin-login --out dr.html')).exitCode).toBe(0)
  const text = pageText(await drill.read())
  expect(text.match(/Not checked: logins.*/g)).toEqual([
    `Not checked: logins and present keys in ${AP}, which is cold`,
  ])
  expect(text).toContain('(RPO) may be older')
})

/** Starts a simulator for `payments`. The settings also have a family with a mistake. */
async function startDrill(standbys: object = { destinations: [`${EU}/${B}`] }) {
  const fleet = await simulate(fleetFixture('drill.yaml'))
  const payments = {
    source: `${US}/${A}`,
    ...standbys,
    users: ['app_crypto'],
    'admin-password': 'secretsmanager:hsm-admin/payments',
    state: 'secretsmanager:lockstep/payments',
    secret: 'hsm/payments/{user}',
  }
  const settings = { families: { payments, broken: {} } }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify(settings))
  const read = (name = 'dr.html') => readFile(join(fleet.dir, name), 'utf8')
  return {
    ...fleet,
    read,
    run: (line: string) => runOnFleet({ env: fleet.env, cwd: fleet.dir }, line),
    text: async () => pageText((await read()).split('<footer>')[0] ?? ''),
    firstPage: async () => (await read()).split('<footer>')[0],
  }
}
