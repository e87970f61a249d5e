// The random scenarios have one family each. These tests follow the advice for several.

import { describe, expect, test } from '@jest/globals'
import { checkFamilies } from '../../src/check/check-family.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import { failOver } from '../../src/dr/failover/failover.js'
import { readStatusReport } from '../../src/status/status-report.js'
import { commandsIn } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { sample } from '../harness/test-all.js'
import { A, AP, C, EU, FIRST_PASSWORD, US } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'
import { advisedIn, operateFleet, type Standbys } from './fleet-operator.js'

const FLEETS = {
  warm: { a: ['warm'], b: ['warm'] },
  cold: { a: ['cold'], b: ['cold'] },
  'cold in two Regions': { a: ['cold'], b: ['cold in EU'], c: ['cold'] },
  both: { a: ['warm', 'cold'], b: ['warm', 'cold'] },
  'mixed, cold first': { a: ['cold'], b: ['warm', 'cold'] },
  'mixed, cold last': { a: ['warm', 'cold'], b: ['warm'], c: ['cold'] },
} satisfies Record<string, Standbys>

const FAIL_OVER = `dr failover --all --lost ${US}`

const OUTAGES = Object.entries(FLEETS).flatMap(([fleet, standbys]) =>
  (['shared', 'own'] as const).flatMap((clusters) =>
    ['status', 'check'].flatMap((first) =>
      ['with', 'without'].map((route) => ({ fleet, standbys, clusters, first, route })),
    ),
  ),
)

test.each(
  sample(OUTAGES, 7),
)('with standbys that are $fleet, on $clusters clusters, the advice of $first leads every family through an outage, $route a route', async ({
  standbys,
  clusters,
  first,
  route,
}) => {
  const { world, names, follow, workingStandbys, isFailedOver } = await operateFleet(
    standbys,
    clusters,
  )
  world.setLost(US)
  await follow(first, 'dr failover')
  expect(names.filter((name) => workingStandbys(name).length > 0)).toEqual(names)
  expect(names.filter(isFailedOver)).toEqual(names)

  world.setLost(US, false)
  for (const region of [EU, AP]) world.hsms.setReachable(region, route === 'with')
  await follow('status', 'dr failback')
  expect(names.filter(isFailedOver)).toEqual([])
})

describe('--all --start', () => {
  test.each([
    'shared',
    'own',
  ] as const)('starts cold standbys beside warm ones, on %s clusters', async (clusters) => {
    const { enter, names, workingStandbys } = await operateFleet(FLEETS.both, clusters)
    expect(await enter(`${FAIL_OVER} --start ${AP}`)).not.toContain("Didn't start")
    for (const name of names) expect(workingStandbys(name)).toEqual([EU, AP])
  })

  test('starts only last Regions in a mixed fleet, and tells the others how until they work', async () => {
    const { world, enter, workingStandbys } = await operateFleet(FLEETS['mixed, cold last'], 'own')
    const screen = await enter(`${FAIL_OVER} --start ${AP}`)
    expect(screen.match(/.*Didn't start.*/g)).toEqual([
      expect.stringMatching(/^! a: .* instead of --all/),
    ])
    await enter(`${FAIL_OVER} --start ${AP}`)
    expect(world.hsms.in(AP)).toHaveLength(2)
    expect(workingStandbys('c')).toEqual([AP])

    await enter(`dr failover a --lost ${US} --start ${AP}`)
    expect(workingStandbys('a')).toEqual([EU, AP])
    expect(await enter(`${FAIL_OVER} --start ${AP}`)).not.toContain("Didn't start")
  })

  test('starts nothing for a family that has lost nothing, and says so', async () => {
    const { world, enter, workingStandbys } = await operateFleet(FLEETS['mixed, cold first'], 'own')
    expect(await enter(`dr failover --all --lost ${EU} --start ${AP}`)).toContain(
      `a: Didn't start ${AP}`,
    )
    expect(world.hsms.in(AP)).toHaveLength(2)
    expect(workingStandbys('b')).toContain(AP)
  })

  test("starts no spare while another family's settings have a mistake", async () => {
    const { world, open } = await operateFleet(FLEETS.both)
    const request = { lost: [US], start: [AP], all: true, confirm: world.confirm }
    await world.run(async (family) =>
      failOver(await open(family, ['a', 'mistaken'], skipping(US)), request),
    )
    expect(world.hsms.in(AP)).toEqual([])
  })

  test("stays in the advice for a family whose warm standby doesn't answer", async () => {
    const { world, enter } = await operateFleet(FLEETS['mixed, cold first'], 'own')
    world.setLost(EU)
    expect(advisedIn(await enter(`${FAIL_OVER} --start ${AP}`))).toEqual([
      `dr failover b --lost ${US} --lost ${EU} --start ${AP}`,
    ])
  })

  test("goes on for the others if one family's start can't be planned", async () => {
    const { world, names, open, workingStandbys } = await operateFleet(
      FLEETS['cold in two Regions'],
    )
    const results = await world.run(async (family) => {
      family.aws.isSimulated = async ({ region }) => {
        if (region === EU) throw new LockstepError('AWS_UNREACHABLE', "the endpoint doesn't answer")
        return true
      }
      const request = { lost: [US], start: [EU, AP], all: true, confirm: world.confirm }
      return failOver(await open(family, names, skipping(US)), request)
    })
    expect(results.map(({ outcome, error }) => error?.code ?? outcome)).toEqual([
      'done',
      'AWS_UNREACHABLE',
      'done',
    ])
    expect(names.map(workingStandbys)).toEqual([[AP], [], [AP]])
  })
})

describe.each(['status', 'check'])('the advice of %s', (command) => {
  test('starts all last Regions in one command, before and after a failover without --start', async () => {
    const { world, enter } = await operateFleet(
      { a: ['cold'], b: ['cold in EU'], c: ['warm'] },
      'own',
    )
    world.setLost(US)
    for (const line of [command, FAIL_OVER, command]) {
      const screen = await enter(line)
      expect(advisedIn(screen)).toEqual([`${FAIL_OVER} --start ${AP} --start ${EU}`])
      expect(screen).toContain(`this also starts ${AP}`)
    }
  })

  test('names each family if they have lost different Regions, beginning with a last Region', async () => {
    const { world, enter } = await operateFleet(FLEETS['mixed, cold first'], 'own')
    for (const region of [US, EU]) world.setLost(region)
    expect(advisedIn(await enter(command))).toEqual([
      `dr failover a --lost ${US} --start ${AP}`,
      // Two Regions seem lost, so this host may only lack a route.
      `dr failover b --lost ${US} --lost ${EU}`,
    ])
  })

  test("isn't hidden by a family that has no standby", async () => {
    const { world, enter } = await operateFleet({ a: ['cold'], b: [] })
    world.setLost(US)
    for (const line of [command, FAIL_OVER, command])
      expect(advisedIn(await enter(line))).toEqual([
        expect.stringContaining(`--lost ${US} --start ${AP}`),
      ])
  })

  test('fails over the others after one family was failed over by name', async () => {
    const { world, enter, follow, names, isFailedOver } = await operateFleet(FLEETS.warm)
    world.setLost(US)
    await enter(`dr failover a --lost ${US}`)
    await follow(command, 'dr failover')
    expect(names.filter(isFailedOver)).toEqual(names)
    expect(advisedIn(await enter(command))).toEqual(['dr failback --all'])
  })

  test('has no --start while a warm standby is left', async () => {
    const { world, enter } = await operateFleet(FLEETS.both)
    world.setLost(US)
    const screen = await enter(command)
    expect(advisedIn(screen)).toEqual([FAIL_OVER])
    expect(screen).not.toContain('no HSMs')
    expect(screen).toContain('--out')
  })

  test.each([
    'a failback',
    'a half-started spare',
  ])("puts the repair of a family's only Region before %s", async (other) => {
    const { world, enter } = await operateFleet({ a: ['warm'], b: ['warm', 'cold'] })
    world.setLost(US)
    await enter(FAIL_OVER)
    if (other === 'a half-started spare') world.hsms.add(C, 'CREATE_IN_PROGRESS')
    world.hsms.setPassword('a', FIRST_PASSWORD, EU)
    await enter('check a')
    expect(advisedIn(await enter(command))[0]).toBe(FAIL_OVER)
  })
})

test('status says which family has no HSMs outside the lost Region, until it has some', async () => {
  const { world, enter, follow } = await operateFleet(FLEETS['mixed, cold first'], 'own')
  const warnings = async () => (await enter('status')).match(/\w+ has no HSMs.*/g)
  expect(await warnings()).toBeNull()
  world.setLost(US)
  expect(await warnings()).toEqual([`a has no HSMs outside ${US}`])
  await enter(FAIL_OVER)
  expect(await warnings()).toEqual([`a has no HSMs outside ${US}`])
  await follow('status', 'dr failover')
  expect(await warnings()).toBeNull()
})

test("a check doesn't put a family that answers nowhere before a last Region's start", async () => {
  const { world, enter } = await operateFleet({ b: ['warm'], a: ['cold'] })
  for (const region of [US, EU]) world.setLost(region)
  await enter(`dr failover a --lost ${US}`)
  expect(advisedIn(await enter('check'))).toEqual([`${FAIL_OVER} --start ${AP}`])
})

test('a host that reaches no Region says nothing about a lack of HSMs', async () => {
  const { world, enter } = await operateFleet(FLEETS.cold)
  for (const region of [US, AP]) world.setLost(region)
  expect(await enter('status')).not.toContain('no HSMs')
})

test("another family's start isn't added to a failover that needs none", async () => {
  const { world, open } = await operateFleet({ a: ['cold'], b: ['warm'] })
  world.setLost(US)
  const { families } = await world.run(async (family) =>
    readStatusReport(await open(family, ['a', 'b'], skipping(), { isWholeFile: true })),
  )
  expect(families.map(({ next }) => next?.command)).toMatchObject([
    { flags: { all: true, start: [AP] } },
    { flags: { all: true, start: [] } },
  ])
})

test("an unfinished failover puts a last Region's start before another family's second loss", async () => {
  const { world, enter } = await operateFleet({ a: ['cold'], b: ['warm', 'cold'] }, 'own')
  for (const region of [US, EU]) world.setLost(region)
  expect(advisedIn(await enter(FAIL_OVER))).toEqual([
    `dr failover a --lost ${US} --start ${AP}`,
    `dr failover b --lost ${US} --lost ${EU}`,
  ])
})

test('without a route, --no-keys is advised for each family that needs it, and for no other', async () => {
  const { world, enter } = await operateFleet({ a: ['cold'], b: ['warm'], c: ['cold'] })
  await enter(`${FAIL_OVER} --start ${AP}`)
  world.hsms.setReachable(AP, false)
  const screen = await enter('dr failback --all')
  expect(advisedIn(screen).sort()).toEqual(['dr failback a --no-keys', 'dr failback c --no-keys'])
  expect(screen.match(/add --no-keys|^Or:/gm)).toEqual(['add --no-keys', 'Or:'])
})

test.each([
  'shared',
  'own',
] as const)('going cold waits for other families only if they use the cluster: %s', async (clusters) => {
  const { enter } = await operateFleet(FLEETS.cold, clusters)
  await enter(`${FAIL_OVER} --start ${AP}`)
  const screen = await enter('dr failback a')
  expect(screen).toContain('stop paying')
  expect(screen.includes('every family on them')).toBe(clusters === 'shared')
})

test('a failover from the wrong Region asks to check --lost, and neither swaps nor starts', async () => {
  const { world, enter } = await operateFleet(FLEETS.both)
  world.setLost(US)
  const screen = await enter(`dr failover a --lost ${EU}`)
  expect(screen).toContain('Next: check which Regions you have named in --lost.')
  expect(screen.match(/dr failover.*/g)).toEqual([`dr failover a --lost ${EU} --lost ${US}`])
})

test("a failover doesn't advise starting a Region that it calls lost", async () => {
  const { world, enter } = await operateFleet(FLEETS.both)
  world.setLost(AP)
  expect(advisedIn(await enter(`${FAIL_OVER} --start ${AP}`))).toEqual([
    `${FAIL_OVER} --lost ${AP}`,
  ])
})

test.each([
  'works',
  'refuses',
])("check doesn't fail over a family that %s in the Region whose other cluster is dead", async (login) => {
  const { world, follow, isFailedOver } = await operateFleet(FLEETS.cold, 'own')
  if (login === 'refuses') world.hsms.setPassword('b', FIRST_PASSWORD, C)
  world.hsms.setReachable(A, false)
  await follow('check', 'dr failover')
  expect(['a', 'b'].filter(isFailedOver)).toEqual(['a'])
  expect(world.hsms.in(AP)).toHaveLength(2)
})

test("check still fails over all families if no family's HSMs answer", async () => {
  const { world, enter } = await operateFleet({ ...FLEETS.cold, alone: [] }, 'own')
  world.hsms.setReachable(US, false)
  expect(advisedIn(await enter('check'))).toEqual([`${FAIL_OVER} --start ${AP}`])
})

test("an advised failover keeps --skip, except for the lost Region's HSMs", async () => {
  const clusters = [US, EU, EU].map((region) => ({ region, hsms: 2 }))
  const { world, run, open } = manyFamilies({ a: [0, 1], b: [0, 2] }, { clusters })
  await run()
  const [inLost = '', inStandby = ''] = [US, EU].map((region) => world.hsms.in(region)[0]?.hsmId)
  world.hsms.setReachable(US, false)
  const checks = await world.run(async (family) =>
    checkFamilies(
      await open(family, ['a', 'b'], skipping(inLost, inStandby), { isWholeFile: true }),
    ),
  )
  const failover = `lockstep ${FAIL_OVER} --skip ${inStandby}`
  expect(checks.flatMap(({ next }) => commandsIn(next))).toEqual([failover, failover])
})

test('one step starts the applications of a cold Region, after every password is delivered', async () => {
  const { enter } = await operateFleet({ ...FLEETS.cold, unstarted: ['warm', 'cold'] })
  const screen = await enter(`${FAIL_OVER} --start ${AP}`)
  expect(screen.match(/password get \w+|start any stopped .*/g)).toEqual([
    'password get a',
    'password get b',
    `start any stopped applications of a and b in ${AP} before it gets traffic`,
  ])
})
