import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeEach, expect, test } from '@jest/globals'
import { generate } from 'selfsigned'
import { openAws } from '../../src/aws/open-aws.js'
import { renderDiagnosis } from '../../src/cli/views/doctor.js'
import { systemClock } from '../../src/core/io/clock.js'
import { type Diagnosis, diagnoseFamilies, diagnoseHost } from '../../src/doctor/diagnose.js'
import { diagnoseSecrets } from '../../src/doctor/secrets.js'
import { Families } from '../../src/family/context/families.js'
import { openFamily } from '../../src/family/context/family.js'
import { parseSettings } from '../../src/family/settings/settings-file.js'
import { clusterCertificate } from '../../src/simulator/fleet/cluster-certificate.js'
import { expectScreen, textOf } from '../assertions/screens.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { RecordingIo } from '../harness/io.js'
import { fleetFixture, type RunningFleet, simulate } from '../harness/simulator.js'
import { KEY_MEMORY, US } from '../world/layout.js'
import { rotatedWorld } from '../world/world.js'

afterAll(runUtilitiesInProcess())

const PAYMENTS = {
  source: 'us-east-1/cluster-aaaaaaaaaaa',
  destinations: ['eu-west-1/cluster-bbbbbbbbbbb'],
  utility: 'cloudhsm-cli',
  users: ['app_crypto'],
  'admin-password': 'secretsmanager:hsm-admin/payments',
  state: 'secretsmanager:lockstep/payments',
  secret: 'hsm/payments/{user}',
}

const { cert: EXPIRED } = await generate([{ name: 'commonName', value: 'old' }], {
  keyType: 'ec',
  notBeforeDate: new Date('2019-01-01'),
  notAfterDate: new Date('2020-01-01'),
})

let fleet: RunningFleet
beforeEach(async () => {
  fleet = await simulate(fleetFixture('cmu-two-regions.yaml'))
  delete process.env['LOCKSTEP_CLOUDHSM_CLI_CONFIG']
  Object.assign(process.env, fleet.env)
})
afterEach(() => fleet.stop())

test("a Region's missing secrets lead to init", async () => {
  expectScreen('doctor.txt', renderDiagnosis(await diagnose({ cold: ['eu-north-1'] })))
})

test("doctor says that the state's readers are admins only if users names one", async () => {
  const warning = /read the state of payments is an admin/
  expect(JSON.stringify(await diagnose({ users: ['app_crypto', 'CO:backup'] }))).toMatch(warning)
  expect(JSON.stringify(await diagnose({}))).not.toMatch(warning)
})

test('doctor finds a mistyped user', async () => {
  const { checks } = await diagnose({ users: ['app_cryto'] })
  expect(checks.map(({ code }) => code)).toContain('USER_NOT_FOUND')
})

test('doctor quotes AWS about a DEGRADED HSM, and says to replace it', async () => {
  await fleet.fault('degraded', '--hsm', `${(await fleet.state()).hsms[0]?.hsmId}`)
  expect((await diagnose()).checks.filter(({ code }) => code !== null)).toMatchObject([
    {
      message: { details: [{ text: 'Delete this HSM.' }] },
      remedy: { instruction: expect.stringMatching(/^Replace/) },
    },
  ])
})

test('doctor needs no login and no write', async () => {
  await fleet.fault('refuse-login', '--counted')
  await fleet.fault('action-denied', '--action', 'PutSecretValue')
  const before = await fleet.state()
  expect(problemsOf(await diagnose())).toEqual([])
  expect(await fleet.state()).toEqual(before)
})

test.each([
  [undefined, []],
  [KEY_MEMORY, [null]],
  ['LOCKSTEP_STATE', [null]],
])('if a policy denies the label %s, doctor has the notes %j, and no problem', async (label, codes) => {
  const world = await rotatedWorld()
  if (label) world.calls.at({ label }, 'deny', 'always')
  const checks = await world.run((family) => diagnoseSecrets(family, US))
  expect(
    checks.filter(({ code, checked }) => code !== null || !checked).map(({ code }) => code),
  ).toEqual(codes)
})

test('doctor asks for no password or passphrase', async () => {
  expect(problemsOf(await diagnose({ state: 'file:state', 'admin-password': 'prompt' }))).toEqual(
    [],
  )
})

test("a missing utility doesn't hide a missing route", async () => {
  process.env['LOCKSTEP_CLOUDHSM_CLI'] = join(fleet.dir, 'missing')
  await fleet.fault('unreachable', '--region', 'eu-west-1')
  expect(problemsOf(await diagnose())).toEqual(['host utility', 'eu-west-1 route'])
})

test("a utility that doesn't fit the clusters hides no other problem", async () => {
  await using newer = await simulate(fleetFixture('two-regions.yaml'))
  Object.assign(process.env, newer.env)
  await newer.fault('unreachable', '--region', 'eu-west-1')
  const { checks, next } = await diagnose({ utility: 'cmu' })
  expect(problemsOf({ checks, next }).slice(-2)).toEqual(['host utility', 'eu-west-1 route'])
  expect(checks.find(({ topic }) => topic === 'route')?.checked).toBe(false)
})

test("an open port doesn't pass for a route if the HSM turns the utility away", async () => {
  await fleet.fault('mtls', '--region', 'eu-west-1')
  expect(problemsOf(await diagnose())).toEqual(['host route'])
})

test('credentials that a Region refuses are one problem', async () => {
  await fleet.fault('expired-credentials', '--region', 'eu-west-1')
  expect(problemsOf(await diagnose())).toHaveLength(1)
})

test.each([
  ['expires on 2044-01-01', clusterCertificate('payments'), '2030'],
  ['expired on 2044-01-01', clusterCertificate('payments'), '2045'],
  ['expires on 2044-01-01', `${EXPIRED}\n${clusterCertificate('payments')}`, '2030'],
  ['has no PEM certificate', 'text', '2030'],
])('doctor sees that a CA file %s', async (expectedText, text, year) => {
  await useCaFile(text)
  const { checks } = await diagnose({}, { ...systemClock, now: () => Date.parse(year) })
  expect(checks.find(({ topic }) => topic === 'certificate')?.message.headline).toContain(
    expectedText,
  )
})

test("a CA file without the cluster's issuer is a problem only if the utility can't connect", async () => {
  await useCaFile(clusterCertificate('root of a chain'))
  const diagnosis = await diagnose()
  expect(problemsOf(diagnosis)).toEqual([])
  expect(diagnosis.checks.find(({ topic }) => topic === 'certificate')?.checked).toBe(false)
  await fleet.fault('unreachable', '--region', 'us-east-1')
  expect(problemsOf(await diagnose())).toEqual(['host certificate', 'us-east-1 route'])
})

test('without lockstep.yaml, one utility is enough', async () => {
  const io = new RecordingIo()
  process.env['LOCKSTEP_CLOUDHSM_CLI'] = join(fleet.dir, 'missing')
  expect(problemsOf(await diagnoseHost(openAws(io), io))).toEqual([])
  process.env['LOCKSTEP_CMU'] = join(fleet.dir, 'missing')
  expect(problemsOf(await diagnoseHost(openAws(io), io))).toEqual(['host utility'])
})

test('the verdict vouches for routes and access only with lockstep.yaml', async () => {
  const io = new RecordingIo()
  const verdictOf = (diagnosis: Diagnosis) => textOf(renderDiagnosis(diagnosis)).split('\n')[0]
  expect(verdictOf(await diagnoseHost(openAws(io), io))).toMatch(/no problem(?!.*(route|access))/)
  expect(verdictOf(await diagnose({}))).toMatch(/no problem.*routes.*access/)
})

async function useCaFile(text: string): Promise<void> {
  const [caFile, config] = [join(fleet.dir, 'ca.crt'), join(fleet.dir, 'host.cfg')]
  const cluster = {
    cluster_id: 'cluster-aaaaaaaaaaa',
    hsm_ca_file: caFile,
    servers: [{ hostname: '10.0.0.1', port: 2223, enable: true }],
  }
  await writeFile(caFile, text)
  await writeFile(config, JSON.stringify({ clusters: [{ type: 'hsm1', cluster }] }))
  process.env['LOCKSTEP_CLOUDHSM_CLI_CONFIG'] = config
}

async function diagnose(keys: object = {}, clock = systemClock): Promise<Diagnosis> {
  const text = JSON.stringify({ families: { payments: { ...PAYMENTS, ...keys } } })
  const settings = parseSettings(text, join(fleet.dir, 'lockstep.yaml')).family()
  const family = openFamily(settings, new RecordingIo(), { services: { clock } })
  return diagnoseFamilies(await Families.open([settings.name], async () => family))
}

function problemsOf({ checks }: Diagnosis): string[] {
  return checks
    .filter(({ code }) => code !== null)
    .map(({ region, topic }) => `${region ?? 'host'} ${topic}`)
}
