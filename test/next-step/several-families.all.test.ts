// Each situation is made in a world of its own, and the results of several are rendered together.

import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderCheck } from '../../src/cli/views/check.js'
import { renderStatus } from '../../src/cli/views/status.js'
import { getOrCreate } from '../../src/core/collections.js'
import { stepsOfWorstFamily } from '../../src/next-step/several-families.js'
import { readStatus } from '../../src/status/status-report.js'
import { commandsIn, expectScreen, textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { AP, B, C, EU, FIRST_PASSWORD, US, USER } from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld, type World } from '../world/world.js'

const DAY_MS = 86_400_000
const WARM = [{ region: EU, hsms: 1 }]
const COLD = [{ region: AP, hsms: 0 }]

/** A family's standbys, and then what happens to it. */
type Situation = [typeof WARM, ...((world: World) => unknown)[]]

const CAN_WAIT = {
  overdue: [WARM, (world) => world.time.pass(100 * DAY_MS)],
  'paused on purpose': [WARM, (world) => world.change('rotate', { pauseBefore: EU })],
  'in a drill': [WARM, failOver],
  'failed over': [WARM, lose, failOver],
  'lost, without a standby': [[], lose],
  'without a route to the standby': [WARM, (world) => world.hsms.setReachable(EU, false)],
} satisfies Record<string, Situation>

const URGENT = {
  refused: [WARM, refuse],
  'stopped by a hook': [WARM, failHook],
  'stopped by a kill': [WARM, kill],
  'lost, with a warm standby': [WARM, lose],
  'lost, with a cold standby': [COLD, lose],
  'failed over without a start': [COLD, lose, failOver],
  'failed over, and refused': [WARM, lose, failOver, refuse],
  'in a drill without a start': [COLD, failOver],
  'in a drill, and refused': [WARM, failOver, refuse],
} satisfies Record<string, Situation>

const SITUATIONS = {
  ...CAN_WAIT,
  ...URGENT,
  healthy: [WARM],
  behind: [[...WARM, ...COLD], (world) => world.change('rotate', { skip: skipping(AP) })],
  'paused, with a key missing': [
    WARM,
    (world) => world.change('rotate', { pauseBefore: EU }),
    makeKeyInSource,
  ],
  'with a key missing': [WARM, makeKeyInSource],
  'with a key only in the standby': [WARM, checkKeys, (world) => world.hsms.makeKey(EU, 'new')],
  'with a deleted key': [WARM, checkKeys, (world) => world.hsms.deleteKey('signing', US)],
  'without keys': [WARM, (world) => world.hsms.deleteKey('signing')],
  'with a new HSM': [WARM, (world) => world.hsms.add(B)],
  'with a half-started spare': [[...WARM, ...COLD], lose, failOver, addSpareHsm],
} satisfies Record<string, Situation>

type Name = keyof typeof SITUATIONS

const NAMES = Object.keys({ ...CAN_WAIT, ...URGENT }) as Name[]
const PAIRS = NAMES.flatMap((a) => NAMES.flatMap((b) => (a === b ? [] : [[a, b]]))).filter((pair) =>
  pair.some((name) => name in URGENT),
)

const reports = new Map<string, ReturnType<typeof play>>()

describe.each(['status', 'check'] as const)('%s', (command) => {
  async function screenOf(...names: Name[]) {
    const results = await reportsOn(...names)
    return command === 'status'
      ? renderStatus(results.map(({ status }) => status))
      : renderCheck({ checkedAt: '', families: results.map(({ check }) => check) })
  }

  test("hides an urgent family's step only if two failovers are both a failback's alternative", async () => {
    const hiding: Name[][] = []
    for (const pair of PAIRS) {
      const shown = commandsIn(await screenOf(...pair))
      const needed = (await reportsOn(...pair))
        .filter(({ name }) => name in URGENT)
        .map((report) => commandsIn(report[command].next).find((line) => !/failback/.test(line)))
      const isShown = (line = 'no step') =>
        shown.includes(line) || shown.includes(line.replace(/resume \w$/, 'resume --all'))
      if (!needed.every(isShown)) hiding.push(pair)
    }
    expect(PAIRS).toHaveLength(180)
    expect(hiding).toEqual([
      ['in a drill without a start', 'in a drill, and refused'],
      ['in a drill, and refused', 'in a drill without a start'],
    ])
  })

  test('advises no new rotation beside an urgent family, and no failback beside a failover', async () => {
    for (const pair of PAIRS) {
      const steps = textOf(await screenOf(...pair)).replace(/^Or:.*\n .*/gm, '')
      expect(steps).not.toContain('lockstep rotate start')
      if (steps.includes('lockstep dr failover'))
        expect(steps).not.toContain('lockstep dr failback')
    }
  })

  test('lists the steps by urgency, in whichever order the families are', async () => {
    const names: Name[] = [
      'lost, with a cold standby',
      'lost, with a warm standby',
      'stopped by a hook',
      'refused',
      'with a half-started spare',
    ]
    async function orderOf(families: Name[]) {
      const named = commandsIn(await screenOf(...families)).map((line) => line.match(/ ([a-e])\b/))
      return [...new Set(named.map((match) => match?.[1]))].join('')
    }
    expect(await orderOf(names)).toBe('abcde')
    expect(await orderOf(names.toReversed())).toBe('edcba')
  })

  test("repairs every family, if the worst family's step is one", async () => {
    for (const worst of ['behind', 'refused'] as const) {
      const commands = commandsIn(await screenOf('behind', 'healthy', worst))
      expect(commands[0]).toBe('lockstep repair --all')
    }
    expect(commandsIn(await screenOf('behind', 'stopped by a hook'))).not.toContain(
      'lockstep repair a',
    )
  })

  test('resumes all only while no family is failed over', async () => {
    const stopped: Name[] = ['stopped by a hook', 'stopped by a hook']
    expect(commandsIn(await screenOf(...stopped))).toEqual(['lockstep rotate resume --all'])
    expect(commandsIn(await screenOf(...stopped, 'failed over'))).toEqual([
      'lockstep rotate resume b',
      'lockstep rotate resume a',
    ])
  })

  test.each<Name>([
    'paused on purpose',
    'paused, with a key missing',
  ])('an urgent resume leaves out a family that is %s', async (paused) => {
    expect(commandsIn(await screenOf(paused, 'stopped by a hook'))).toEqual([
      'lockstep rotate resume b',
      'lockstep rotate rollback b',
    ])
    expect(commandsIn(await screenOf(paused, 'stopped by a hook', 'stopped by a hook'))).toEqual([
      'lockstep rotate resume c',
      'lockstep rotate resume b',
    ])
  })

  test('offers no rollback among resumes that are worded differently', async () => {
    expect(
      commandsIn(
        await screenOf('stopped by a hook', 'stopped by a kill', 'failed over'),
      ).toSorted(),
    ).toEqual(['lockstep rotate resume a', 'lockstep rotate resume b --take-over'])
  })

  test('still resumes all beside a family that is healthy, overdue or refused', async () => {
    for (const other of ['healthy', 'overdue', 'refused'] as const) {
      const screen = await screenOf('stopped by a hook', 'stopped by a hook', other)
      expect(commandsIn(screen)[0]).toBe('lockstep rotate resume --all')
    }
  })

  test('repairs all beside families that are healthy or overdue', async () => {
    const screen = await screenOf('refused', 'behind', 'refused', 'healthy', 'overdue')
    const repairs = commandsIn(screen).filter((line) => !line.includes('--current-password'))
    expect(repairs).toEqual(['lockstep repair --all'])
  })

  test.each<Name>([
    'paused on purpose',
    'paused, with a key missing',
    'in a drill',
  ])('names the families to repair beside one that is %s', async (other) => {
    const commands = commandsIn(await screenOf('refused', 'refused', other))
    expect(commands).toEqual(expect.arrayContaining(['lockstep repair a', 'lockstep repair b']))
  })

  test('names the only family that needs a repair', async () => {
    expect(commandsIn(await screenOf('refused', 'healthy'))[0]).toBe('lockstep repair a')
  })

  test('rotates every overdue family, and no other', async () => {
    expect(commandsIn(await screenOf('overdue', 'overdue', 'healthy'))).toEqual([
      'lockstep rotate start b',
      'lockstep rotate start a',
    ])
    expect(commandsIn(await screenOf('overdue', 'overdue'))).toEqual([
      'lockstep rotate start --all',
    ])
  })

  test('says nothing of --all if it has seen only some families', async () => {
    for (const name of ['overdue', 'refused'] as const) {
      const statuses = (await reportsOn(name, name)).map(({ status }) => status)
      expect(textOf(renderStatus(statuses, false, [], true))).not.toContain('--all')
    }
  })

  test('has no step if all are healthy', async () => {
    expect(textOf(await screenOf('healthy', 'healthy'))).not.toContain('Next:')
  })

  test('gives steps of one kind one instruction, and one alternative', async () => {
    const names: Name[] = ['refused', 'stopped by a hook', 'refused', 'lost, with a warm standby']
    expectScreen(`${command}-urgent-families.txt`, await screenOf(...names))
  })
})

test.each<[Name, Name]>([
  ['in a drill', 'overdue'],
  ['failed over', 'overdue'],
  ['failed over', 'lost, without a standby'],
])('status prefers the failback of a family that is %s to the step of one that is %s', async (a, b) => {
  const statuses = (await reportsOn(a, b)).map(({ status }) => status)
  for (const ordered of [statuses, statuses.toReversed()])
    expect(commandsIn(renderStatus(ordered))).toEqual(['lockstep dr failback --all'])
})

test('after a change, a stopped family and a paused one still get one resume', async () => {
  const reports = await reportsOn('paused on purpose', 'stopped by a hook')
  const steps = stepsOfWorstFamily(reports.map(({ status }) => status))
  expect(steps.flatMap(commandsIn)).toEqual(['lockstep rotate resume --all'])
})

test.each<[Name, Name, string]>([
  ['stopped by a hook', 'lost, with a warm standby', `dr failover b --lost ${US}`],
  ['lost, with a warm standby', 'failed over', `dr failover a --lost ${US}`],
  ['stopped by a hook', 'overdue', 'rotate resume a'],
])('after a change, a family that is %s and a worse one that is %s get only "%s"', async (a, b, line) => {
  const steps = stepsOfWorstFamily((await reportsOn(a, b)).map(({ status }) => status))
  expect(steps.map((step) => commandsIn(step)[0])).toEqual([`lockstep ${line}`])
})

describe('the syncs of a check', () => {
  async function syncsOf(names: Name[], isSubset = false): Promise<string[]> {
    const families = (await reportsOn(...names)).map(({ check }) => check)
    const commands = commandsIn(renderCheck({ checkedAt: '', families }, false, isSubset))
    return commands.flatMap((line) => /keys sync (.*)/.exec(line)?.[1] ?? []).sort()
  }
  const TWO: Name[] = ['with a key missing', 'with a key missing']
  const BOTH = [`a --from ${US}`, `b --from ${US}`]

  test.each<[Name, string[]]>([
    ['healthy', [`--all --from ${US}`]],
    ['without keys', [`--all --from ${US}`]],
    ['overdue', BOTH],
    ['with a key only in the standby', [...BOTH, `c --from ${EU}`]],
    ['with a deleted key', [...BOTH, expect.stringMatching(/^c .*--restore/) as never]],
    ['stopped by a hook', []],
  ])('for two families, beside one that is %s', async (other, syncs) => {
    expect(await syncsOf([...TWO, other])).toEqual(syncs)
  })

  test("don't get --all if the check has left families out", async () => {
    expect(await syncsOf(TWO, true)).toEqual(BOTH)
  })
})

test('status and check give the same step after AWS has added an HSM, and both name it', async () => {
  const results = await reportsOn('with a new HSM', 'with a new HSM', 'healthy')
  const families = results.map(({ check }) => check)
  const screens = [
    renderStatus(results.map(({ status }) => status)),
    renderCheck({ checkedAt: '', families }),
  ]
  for (const screen of screens) {
    expect(commandsIn(screen)).toEqual(['lockstep repair --all'])
    expect(textOf(screen)).toMatch(/a, b: AWS added hsm-\w+ in eu-west-1/)
  }
  expect(families.map(({ state }) => state)).toEqual(['ready', 'ready', 'ready'])
})

test('status gives a healthy family one row, and any other a row for each Region', async () => {
  const results = await reportsOn('healthy', 'behind', 'overdue')
  expectScreen('status-several-families.txt', renderStatus(results.map(({ status }) => status)))
})

/** Returns the status and the check of a family for each situation. They're named a, b and so on. */
async function reportsOn(...names: Name[]) {
  const results = []
  for (const [index, name] of names.entries()) {
    const family = 'abcde'.charAt(index)
    results.push(await getOrCreate(reports, `${family} ${name}`, () => play(family, name)))
  }
  return results
}

async function play(family: string, name: Name) {
  const [standbys, ...events]: Situation = SITUATIONS[name]
  const world = await rotatedWorld({
    hooks: true,
    clusters: [{ region: US, hsms: 1 }, ...standbys],
    keys: [{ label: 'signing', owner: USER }],
    settings: { name: family, everyMs: 90 * DAY_MS },
  })
  for (const event of events) await event(world)
  // The check comes first, since `status` knows of a refusal only once that is recorded.
  const check = await world.run(checkFamily, { isWholeFile: true })
  return { name, check, status: await world.run(readStatus, { isWholeFile: true }) }
}

function lose(world: World): void {
  world.setLost(US)
}

function failOver(world: World) {
  return world.run((family) => failOverOne(family, { lost: [US], confirm: world.confirm }))
}

function makeKeyInSource(world: World): void {
  world.hsms.makeKey(US, 'new')
}

function checkKeys(world: World) {
  return world.run(checkFamily)
}

function refuse(world: World): void {
  world.hsms.setPassword(USER, FIRST_PASSWORD, EU)
}

function failHook(world: World) {
  world.calls.at({ name: 'after-change' }, 'deny', 'always')
  return world.change('rotate')
}

function kill(world: World) {
  world.calls.at({ name: 'setPassword' }, 'kill-after')
  return world.startChange('rotate').stopped()
}

function addSpareHsm(world: World): void {
  world.hsms.add(C)
  for (const { password } of world.published(AP)) world.hsms.setPassword(USER, password, AP)
}
