// The commands that need no lockstep.yaml never change, or leave out, a clone by mistake.

import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import { expectScreen } from '../assertions/screens.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { type RunningFleet, simulate } from '../harness/simulator.js'
import { A, B, C, EU, US } from '../world/layout.js'

const ENV = { AWS_MAX_ATTEMPTS: '1', LC_ALL: 'C.UTF-8', NEW: 'TEST-new-1', ADMIN: 'TEST-officer-1' }
const SET_PASSWORD =
  'users:set-password --user app --password env:NEW --admin-password env:ADMIN --yes'
const UPDATE = 'config:generate --out merged.cfg'
/** The third clone's Region. */
const OHIO = 'us-east-2'
const UPDATE_WITHOUT_EU = `${UPDATE} --cluster ${US}/${A} --cluster ${OHIO}/${C}`
/** Regions without a clone. */
const [LONDON, TOKYO] = ['eu-west-2', 'ap-northeast-1']

let fleet: RunningFleet
beforeEach(async () => {
  const users = [
    { type: 'CO', name: 'admin', password: ENV.ADMIN },
    { type: 'CU', name: 'app', password: 'TEST-old-1' },
  ]
  const clusters = [
    { clusterId: A, region: US },
    { clusterId: B, region: EU, clonedFrom: A },
    { clusterId: C, region: OHIO, clonedFrom: A },
  ].map((cluster) => ({ ...cluster, hsmType: 'hsm1.medium', hsms: 2 }))
  // The simulator can deny only a Region that has a cluster.
  const unrelated = [LONDON, TOKYO].map((region) => ({
    name: region,
    users,
    clusters: [{ region, hsms: 1 }],
  }))
  fleet = await simulate({ version: 1, families: [{ name: 'all', users, clusters }, ...unrelated] })
})
afterEach(() => fleet.stop())
afterAll(runUtilitiesInProcess())

describe('--skip in a change', () => {
  test.each([
    ['has no clone', [], `--skip ${LONDON}`],
    ["doesn't exist", [], '--skip eu-wset-1'],
    ['is denied like other unused Regions', [LONDON, TOKYO], `--skip ${LONDON}`],
    ["is denied, although its name is unlike any clone's", [TOKYO], `--skip ${TOKYO}`],
    [
      'is denied, and has none of the named clusters',
      [LONDON],
      `--cluster ${A} --cluster ${B} --skip ${LONDON}`,
    ],
    ['has none of the named clusters', [], `--cluster ${A} --cluster ${B} --skip ${LONDON}`],
  ])('is refused for a Region that %s', async (_, denied, flags) => {
    await deny(...denied)
    const { exitCode, stderr } = await run(`${SET_PASSWORD} ${flags}`)
    expect(exitCode).toBe(2)
    expect(stderr).toContain("can't skip")
    expect(await changedRegions()).toEqual([])
  })

  test.each([
    ['healthy', OHIO, async () => undefined],
    ['throttled', OHIO, () => fleet.fault('throttle', '--region', OHIO)],
    ['unreachable', OHIO, () => fleet.fault('aws-reset', '--region', OHIO)],
    ['the denied source of the others', US, () => deny(US)],
  ])('spares a Region that is %s', async (_, region, prepare) => {
    await prepare()
    expect((await run(`${SET_PASSWORD} --skip ${region}`)).exitCode).toBe(6)
    expect(await changedRegions()).toEqual([EU, US, OHIO].filter((name) => name !== region))
  })
})

test('a --skip that may be a typo is accepted once every cluster is named, and its reminder has them all', async () => {
  await deny(OHIO, TOKYO)
  const line = `${SET_PASSWORD} --skip ${OHIO}`
  const clusterFlags = /--cluster .*/.exec((await run(line)).stderr)?.[0]
  const { exitCode, stdout } = await run(`${line} ${clusterFlags?.replace('CLUSTER-ID', C)}`)
  expect(exitCode).toBe(6)
  expect(stdout).toContain(`--cluster ${OHIO}/${C}`)
  expect(await changedRegions()).toEqual([EU, US])
})

describe('a denied Region', () => {
  test('stops a change if a clone came from there', async () => {
    await deny(US)
    const { exitCode, stderr } = await run(SET_PASSWORD)
    expect(exitCode).toBe(3)
    expect(await changedRegions()).toEqual([])
    expectScreen('search-missed-origin.txt', stderr)
    expect((await run(`init main --user app --yes --cluster ${EU}/${B}`)).stderr).toContain(
      'Only if the original is deleted',
    )
  })

  test.each([
    SET_PASSWORD,
    `users:sync --user app --from HSM --to ${EU} --admin-password env:ADMIN --yes`,
    `init main --user app --yes --cluster ${A}`,
    UPDATE,
  ])('stops %s although it is unused, and the step gets past that', async (line) => {
    const source = (await fleet.state()).hsms.find(({ clusterId }) => clusterId === A)
    await deny(LONDON, TOKYO)
    const { exitCode, stderr } = await run(line.replace('HSM', `${source?.hsmId}`))
    expect(exitCode).toBe(3)
    expect(await readdir(fleet.dir)).not.toContain('merged.cfg')
    expect(await changedRegions()).toEqual([])
    const step = lastCommandIn(stderr)
    for (const clusterId of [A, B, C]) expect(step).toContain(clusterId)
    expect((await run(line === UPDATE ? step : `${step} --yes`)).exitCode).toBe(0)
  })

  test("doesn't stop a command that only reads", async () => {
    await run(UPDATE)
    await deny(LONDON, TOKYO)
    for (const line of ['users:list', `${UPDATE} --check`])
      expect((await run(line)).exitCode).toBe(0)
  })

  test('and a Region that is down take one step, whose reminder asks for the skipped clone', async () => {
    await deny(LONDON)
    await fleet.fault('throttle', '--region', OHIO)
    const { stderr } = await run(SET_PASSWORD)
    expectScreen('search-denied-and-down.txt', stderr)
    const { exitCode, stdout } = await run(`${lastCommandIn(stderr)} --yes`)
    expect(exitCode).toBe(6)
    expect(await changedRegions()).toEqual([EU, US])

    await fleet.fault('throttle', '--region', OHIO, '--off')
    await fleet.fault('region-denied', '--off')
    const reminder = `${lastCommandIn(stdout)} --password env:NEW --admin-password env:ADMIN --yes`
    expect(stdout).toMatch(/Replace\s+CLUSTER-ID/)
    expect((await run(reminder)).exitCode).toBe(2)
    await run(reminder.replace('CLUSTER-ID', C))
    expect(await changedRegions()).toEqual([EU, US, OHIO])
  })
})

describe("an update of CMU's config", () => {
  beforeEach(() => run(UPDATE))

  test('keeps the running HSMs of a Region that the named clusters leave out', async () => {
    const before = await readConfig()
    await deny(EU)
    const { exitCode, stderr } = await run(UPDATE_WITHOUT_EU)
    expect(exitCode).toBe(3)
    expect(await readConfig()).toBe(before)
    // The simulator chooses its addresses at random.
    expectScreen('config-missed-servers.txt', stderr.replaceAll(/127[\d.]+\d/g, 'ADDRESS'))
  })

  test("keeps a denied Region's running HSMs if the search's step skips another Region", async () => {
    await deny(EU)
    await fleet.fault('throttle', '--region', TOKYO)
    const step = lastCommandIn((await run(UPDATE)).stderr)
    expect(step).toContain(`--skip ${TOKYO}`)
    expect((await run(step)).exitCode).toBe(3)
    expect(JSON.parse(await readConfig()).servers).toHaveLength(6)
  })

  test.each([
    UPDATE,
    `${UPDATE_WITHOUT_EU} --cluster ${EU}/${B}`,
  ])('removes the running HSMs of a skipped Region in %s', async (line) => {
    expect((await run(`${line} --skip ${EU}`)).exitCode).toBe(0)
    expect(JSON.parse(await readConfig()).servers).toHaveLength(4)
  })

  test('removes an HSM that AWS is deleting, which excuses no other', async () => {
    const [hsm] = (await fleet.state()).hsms
    await fleet.fault('degraded', '--hsm', `${hsm?.hsmId}`, '--state', 'DELETE_IN_PROGRESS')
    expect((await run(UPDATE_WITHOUT_EU)).stderr).toMatch(/would lack [\d.]+ and [\d.]+\n/)
    expect((await run(UPDATE)).exitCode).toBe(0)
    expect(JSON.parse(await readConfig()).servers).toHaveLength(5)
  })

  test("removes unlisted HSMs that don't accept connections", async () => {
    await fleet.fault('unreachable', '--region', EU)
    expect((await run(UPDATE_WITHOUT_EU)).exitCode).toBe(0)
    expect(JSON.parse(await readConfig()).servers).toHaveLength(4)
  })
})

function run(line: string): ReturnType<typeof runOnFleet> {
  return runOnFleet({ cwd: fleet.dir, env: { ...fleet.env, ...ENV } }, line)
}

/** Returns the last command that a screen suggests, as `run` takes it. */
function lastCommandIn(screen: string): string {
  const command = screen.match(/(?<=^ +lockstep ).*/gm)?.at(-1) ?? ''
  return command.replace(/^(users|config) /, '$1:')
}

async function deny(...regions: string[]): Promise<void> {
  for (const region of regions) await fleet.fault('region-denied', '--region', region)
}

function readConfig(): Promise<string> {
  return readFile(join(fleet.dir, 'merged.cfg'), 'utf8')
}

async function changedRegions(): Promise<string[]> {
  const { hsms } = await fleet.check('CU:app', ENV.NEW)
  return Object.entries({ [EU]: B, [US]: A, [OHIO]: C })
    .filter(([, id]) => hsms.some(({ clusterId, match }) => match && clusterId === id))
    .map(([region]) => region)
}
