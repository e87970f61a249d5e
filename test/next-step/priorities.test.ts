// When several things are wrong, their order is part of promise 10. Each row of the table has two
// problems. The test shows that the lesser one has a step of its own, and that the other displaces it.

import { expect, test } from '@jest/globals'
import { Skip } from '../../src/core/model/skip.js'
import { ExternalCommand } from '../../src/core/steps/command.js'
import type { RequiredChange, Step } from '../../src/core/steps/step.js'
import { readRegionsWaitingForLost } from '../../src/family/regions/read-family.js'
import type { RunFacts } from '../../src/next-step/facts.js'
import { nextStep } from '../../src/next-step/next-step.js'
import { commandsIn } from '../assertions/screens.js'
import { AP, C, EU, US, USER } from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld, type World } from '../world/world.js'

const DAY_MS = 86_400_000

/** Something that is wrong with a family. */
interface Problem {
  /** Brings the problem about, if the states or the secrets show it. */
  arrange?(world: World): unknown
  /** What a command reports of it otherwise. */
  readonly facts?: RunFacts
  /** The first command of its step. */
  readonly command: RegExp
}

const PROBLEMS = {
  'an unreachable Region': {
    facts: { observations: new Map([[AP, { probe: 'unreachable' }]]) },
    command: /^lockstep dr failover payments .*--lost ap-southeast-2$/,
  },
  'a returned Region': { arrange: failOver, command: /^lockstep dr failback payments/ },
  'another run': { arrange: killRepair, command: /^lockstep repair payments .*--take-over$/ },
  'a password set by hand': {
    facts: { unknownPasswordOf: { type: 'CU', name: USER } },
    command: /^lockstep repair payments --current-password prompt$/,
  },
  'a blocker': { facts: { blockerRemedy: remedy('unblock') }, command: /^unblock$/ },
  'a new cluster': {
    facts: { newClusters: [{ region: AP, clusterId: C }], canSyncKeys: true },
    command: /^lockstep keys sync payments --from \S+ --to ap-southeast-2$/,
  },
  'an outage': { arrange: loseRegion, command: /^lockstep dr failback payments$/ },
  'missing keys': { facts: needing('keys'), command: /^lockstep keys sync payments$/ },
  'an added user': {
    arrange: addUser,
    command: /^lockstep repair payments --current-password batch=prompt$/,
  },
  'a paused rehearsal': {
    facts: { rerunAfterPause: { kind: 'rehearsal' } },
    command: /^lockstep repair payments --restart$/,
  },
  'an unfinished rotation': {
    arrange: (world) => world.change('rotate', { pauseBefore: EU }),
    command: /^lockstep rotate resume payments$/,
  },
  'a refused inactive user': {
    facts: needing('inactive-password'),
    command: /^lockstep rotate start payments$/,
  },
  'a Region that is behind': {
    arrange: (world) => world.change('rotate', { skip: Skip.parse(EU) }),
    command: /^lockstep repair payments$/,
  },
  'a refused password': {
    facts: { observations: new Map([[EU, { probe: 'refused' }]]) },
    command: /^lockstep repair payments$/,
  },
  'another finding': { facts: { otherRemedy: remedy('mend') }, command: /^mend$/ },
  'a pause without a trace': {
    facts: { changeOutcome: 'paused' },
    command: /^lockstep check payments$/,
  },
  'outdated admins': {
    facts: needing('admin-rotation'),
    command: /^lockstep rotate admin payments$/,
  },
  'an overdue rotation': {
    arrange: (world) => world.time.pass(2 * DAY_MS),
    command: /^lockstep rotate start payments$/,
  },
} satisfies Record<string, Problem>

type ProblemName = keyof typeof PROBLEMS

test.each<[ProblemName, ProblemName]>([
  ['an unreachable Region', 'a returned Region'],
  ['an unreachable Region', 'another run'],
  ['a returned Region', 'a password set by hand'],
  ['another run', 'a password set by hand'],
  ['a password set by hand', 'a blocker'],
  ['a blocker', 'a new cluster'],
  ['a new cluster', 'an outage'],
  ['an outage', 'missing keys'],
  ['an outage', 'an unfinished rotation'],
  ['a refused password', 'missing keys'],
  ['missing keys', 'a paused rehearsal'],
  ['missing keys', 'an unfinished rotation'],
  ['an outage', 'an added user'],
  ['missing keys', 'an added user'],
  ['an added user', 'a paused rehearsal'],
  ['an added user', 'an unfinished rotation'],
  ['a paused rehearsal', 'an unfinished rotation'],
  ['an unfinished rotation', 'a refused inactive user'],
  ['a refused password', 'a refused inactive user'],
  ['a refused inactive user', 'a Region that is behind'],
  ['a Region that is behind', 'another finding'],
  ['another finding', 'a pause without a trace'],
  ['a pause without a trace', 'outdated admins'],
  ['outdated admins', 'an overdue rotation'],
])('the step for %s comes before that for %s', async (greaterName, lesserName) => {
  const greater: Problem = PROBLEMS[greaterName]
  const lesser: Problem = PROBLEMS[lesserName]
  const world = await rotatedWorld({ settings: { everyMs: DAY_MS } })

  await lesser.arrange?.(world)
  expect(await firstCommand(world, lesser.facts)).toMatch(lesser.command)

  await greater.arrange?.(world)
  expect(await firstCommand(world, { ...lesser.facts, ...greater.facts })).toMatch(greater.command)
})

test('the step for a returned Region comes before that for another run, and takes over', async () => {
  const world = await rotatedWorld()
  await failOver(world)
  await killRepair(world)
  expect(await firstCommand(world)).toBe('lockstep dr failback payments --take-over')
})

test('a family without a problem has no next step', async () => {
  expect(await firstCommand(await rotatedWorld())).toBeUndefined()
})

function firstCommand(world: World, facts?: RunFacts): Promise<string | undefined> {
  return world.run(async (family) => {
    const regions = await readRegionsWaitingForLost(family, Skip.NOTHING)
    return commandsIn(nextStep(family, regions, Skip.NOTHING, facts))[0]
  })
}

function failOver(world: World): Promise<unknown> {
  return world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
}

function loseRegion(world: World): Promise<unknown> {
  world.setLost(US)
  return failOver(world)
}

function addUser(world: World): void {
  const { users, regions } = world.settings
  world.settings = { ...world.settings, users: [...users, { type: 'CU', name: 'batch' }] }
  for (const region of regions)
    world.cloud.send(region, 'CreateSecret', { Name: world.secretOf('batch') })
}

function killRepair(world: World): Promise<unknown> {
  world.calls.at({ name: 'login' }, 'kill-after')
  return world.startChange('repair').stopped()
}

function needing(needs: RequiredChange['needs']): RunFacts {
  return { requiredChanges: [{ needs }] }
}

function remedy(command: 'unblock' | 'mend'): Step {
  return { instruction: 'Run this:', command: ExternalCommand.of(command) }
}
