import { expect, test } from '@jest/globals'
import { targetsIn } from '../../src/check/clusters.js'
import { findingOf } from '../../src/check/findings.js'
import type { FamilyCheck } from '../../src/check/verdict.js'
import { wordFinding } from '../../src/cli/check/words.js'
import type { Problem } from '../../src/common/problems/problem.js'
import { lineOf } from '../helpers/command-line.js'
import { familyOf } from '../world/command.js'
import { type Setup, World } from '../world/world.js'

const worldOf = (setup: Setup = {}) => new World({ clusters: [1, 1], ...setup })

const checkIn = async (world: World, flags = '') =>
  (await world.A.run(`check ${flags}`.trim())).check as FamilyCheck

test("a login with a given password makes no Region ready whose applications get the store's", async () => {
  const world = worldOf()
  for (const hsm of ['a1', 'b1']) world.hsm(hsm).setByHand('other')
  const { regions } = await checkIn(world, '--current-password env:other')
  expect(regions).toMatchObject([{ state: 'unknown' }, { state: 'unknown' }])
})

/** The commands of the worst finding, for a family with the profile `prod`. */
const commandsOf = (world: World, { findings }: FamilyCheck) => {
  const called = { line: lineOf('check'), settings: { ...familyOf(world), profiles: ['prod'] } }
  const [worst] = findings.map((finding) => wordFinding(finding, called))
  return worst?.next.flatMap(({ command }) => command ?? [])
}

test('after logins without an answer, the advice is one more login and no repair', async () => {
  const world = worldOf()
  world.at('login cluster-b', 'no-answer', { times: 3 })
  for (const _ of [1, 2, 3]) await checkIn(world)
  expect(commandsOf(world, await checkIn(world))).toEqual([
    'lockstep check payments --lockout-limit 6',
  ])
  expect((await checkIn(world, '--lockout-limit 6')).state).toBe('ready')
})

test("a check warns if the admin's failed login would stop the next rotation", async () => {
  const world = worldOf()
  world.adminPassword = 'typo'
  await world.A.run('start')
  const checked = await checkIn(world)
  expect(checked.state).toBe('ready')
  expect(commandsOf(world, checked)).toEqual(['lockstep check payments --admin-login --retry'])
})

test("the advice for an HSM that can't be reached looks at AWS and at this host", async () => {
  const world = worldOf()
  world.hsm('b1').network = 'silent'
  expect(commandsOf(world, await checkIn(world))).toEqual([
    'lockstep clusters list --region eu-west-1 --profile prod --verbose',
    'lockstep doctor payments',
  ])
})

test('the advice for a cluster without HSMs shows where one can be added', async () => {
  const world = worldOf()
  world.hsm('b1').state = 'DELETED'
  expect(commandsOf(world, await checkIn(world))?.[0]).toMatch(
    /^aws cloudhsmv2 describe-clusters .*SubnetMapping.* --profile prod$/,
  )
})

test('a cluster that AWS is modifying has a finding, and still gets a login', () => {
  const cluster = worldOf().hsm('b1').cluster
  const listing = { ...cluster.listing(), state: 'MODIFY_IN_PROGRESS' }
  const listed = { clusterId: cluster.id, region: cluster.region, listing }
  expect(targetsIn(listed, 'cloudhsm-cli')).toMatchObject({
    targets: [{ clusterId: cluster.id }],
    problems: [{ code: 'CLUSTER_NOT_ACTIVE' }],
  })
})

test("a cluster isn't known to be missing unless every Region has answered", () => {
  const problem = { code: 'CLUSTER_NOT_FOUND', reason: 'not-discovered' } as Problem
  const severityWith = (...problems: object[]) =>
    findingOf({ ...problem, problems } as Problem).severity
  expect([severityWith(), severityWith({ region: 'eu-west-1' })]).toEqual(['error', 'unknown'])
})

test("checks that wait for each other count each other's failed logins", async () => {
  const world = worldOf({ utility: 'cmu' })
  world.hsm('b1').setByHand('other')
  world.hsm('b1').account().failures = 2
  const checks = [1, 2, 3].map(() => world.A.launch('check --retry'))
  for (const check of checks) await check.stopped()
  expect(world.hsm('b1').account().failures).toBe(3)
})

test("a Region says whether the applications' user is locked or missing", async () => {
  const world = worldOf({ clusters: [1, 1, 1] })
  world.hsm('b1').account().failures = 5
  world.hsm('c1').accounts.delete('app')
  const { regions } = await checkIn(world)
  expect(regions.map(({ users }) => users)).toEqual(['same', 'locked', 'missing'])
})
