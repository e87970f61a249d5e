import { beforeEach, describe, expect, jest, test } from '@jest/globals'
import { drawLines } from '../../../src/cli/render/lines.js'
import { type LiveTasks, liveTasksOf } from '../../../src/cli/terminal/live-tasks.js'
import { logLines } from '../../../src/cli/terminal/log-lines.js'
import { permanentLines } from '../../../src/cli/terminal/permanent-lines.js'
import { Progress } from '../../../src/cli/terminal/progress.js'
import { fitToHeight } from '../../../src/cli/terminal/task-list.js'
import { TerminalIo } from '../../../src/cli/terminal/terminal-io.js'
import type { RunEvent } from '../../../src/core/io/io.js'
import { NO_GLOBAL_FLAGS } from '../../../src/core/steps/global-flags.js'
import type { PlanSummary } from '../../../src/rotation/model/change.js'
import { expectScreen } from '../../assertions/screens.js'
import { failOverFromSource } from '../../dr/outage-steps.js'
import { AP, B, EU, US, USER } from '../../world/layout.js'
import { rotatedWorld, World } from '../../world/world.js'

beforeEach(() => {
  Object.assign(process.env, { LC_ALL: 'C.UTF-8', FORCE_COLOR: '1', NO_COLOR: '' })
})

test('a family that waits for its turn has no spinner until that has come', () => {
  const progress = new Progress('cards: ')
  progress.apply({ type: 'phase-started', phase: 'prepare' })
  progress.apply({ type: 'turn-requested' })
  expect(liveTasksOf(progress)).toEqual({ running: [], waiting: ['cards: Waiting for its turn'] })
  progress.apply({ type: 'turn-started' })
  expect(liveTasksOf(progress).running).toHaveLength(1)
})

describe('what stays', () => {
  test("a stage's title is bold, and has no mark", () => {
    const lines = drawLines(permanentLines(new Progress(), firstStageOf(2)), NO_GLOBAL_FLAGS, {})
    expect(lines).toEqual(['', '\x1b[1mStage 1 of 2: us-east-1\x1b[22m'])
  })

  test('a terminal lists six HSMs and counts seven, but a log lists them all', async () => {
    const clusters = [
      { region: US, hsms: 7 },
      { region: EU, hsms: 6 },
    ]
    const { screen, log, lists } = replay(await rotatedWorld({ utility: 'cmu', clusters }))
    expect(screen).toContain('✔ syncUser on 6 HSMs, login verified')
    expect(screen.match(/✔ hsm-/g)).toHaveLength(6)
    expect(log.match(/syncUser \d+ \d+, login verified/g)).toHaveLength(12)
    expect(lists.flatMap(({ running }) => running)).toContain('Set the password (3 of 7 done)')
  })

  test.each([
    3, 7,
  ])('after a failure among %i HSMs, each that got a write has one line', async (hsms) => {
    const world = new World({ utility: 'cmu', clusters: [{ region: US, hsms }] })
    await world.change('rotate')
    const events = world.events.slice(
      0,
      world.events.findLastIndex(({ type }) => type === 'verified'),
    )
    events.push({ type: 'phase-failed', phase: 'set', isCanceled: false })
    const { screen, log } = replay(world, { events })
    expect(screen.match(/✔ hsm-/g)).toHaveLength(hsms - 1)
    expect(screen).toMatch(/✖ hsm-.*not confirmed\n {2}✖ Failed to set the password$/)
    expect(log).toMatch(/not confirmed\nFailed to set the password$/)
  })

  test('the line of a user who was copied back has its syncUser', async () => {
    const world = await rotatedWorld({ utility: 'cmu' })
    world.hsms.deleteUser(USER, world.hsms.in(EU)[0]?.hsmId)
    await world.change('repair')
    expect(replay(world).screen).toMatch(
      /✔ hsm-\w+ {2}syncUser \d \d, changePswd {2}login verified/,
    )
  })

  test.each([
    'deny',
    'drop-before',
  ] as const)('after the fault %s at syncUser, only changePswd has the tick', async (fault) => {
    const world = new World({ utility: 'cmu', clusters: [{ region: US, hsms: 2 }] })
    world.calls.at({ name: 'replicate' }, fault)
    await world.change('rotate')
    const { screen, log } = replay(world)
    expect(screen.match(/✔ hsm-\w+ +changePswd +login verified/g)).toHaveLength(2)
    expect(log).not.toContain('syncUser')
  })

  test('shared keys get a tick only if none of that batch has failed', async () => {
    const key = {
      type: 'key',
      command: 'key share',
      region: EU,
      clusterId: B,
      key: 'card',
      total: 2,
    } as const
    const shares = [false, true, true, true].map((succeeded, index) => ({
      ...key,
      succeeded,
      position: (index % 2) + 1,
    }))
    const { screen } = replay(await rotatedWorld(), { events: [firstStageOf(1), ...shares] })
    expect(screen.match(/. Shared.*keys/g)).toEqual(['✖ Shared 1 of 2 keys', '✔ Shared 2 keys'])
  })

  test('a failover reports the plan for a started cluster, whose row then names no Region', async () => {
    const world = await rotatedWorld({
      clusters: [
        { region: US, hsms: 1 },
        { region: EU, hsms: 0 },
      ],
    })
    await failOverFromSource(world, {
      start: [EU],
      onPlanAfterStart: (plan) => world.plans.push(plan),
    })
    expect(world.plans.at(-1)?.kind).toBe('failover')
    expect(replay(world).screen).toContain(`✔ ${B}  user change-password  login verified`)
  })

  test('a change that begins again after a mistyped password shows the same details', async () => {
    const world = await rotatedWorld({ utility: 'cmu', hooks: true })
    const firstTry: RunEvent[] = [
      { type: 'phase-started', phase: 'prepare' },
      { type: 'phase-failed', phase: 'prepare', isCanceled: false },
      { type: 'change-ended' },
    ]
    const retyped = replay(world, { events: [...firstTry, ...world.events] })
    expect(retyped.screen).toBe(replay(world).screen)
    expect(retyped.lists.slice(firstTry.length)).toEqual(replay(world).lists)
  })

  test('a before-change that fails gets a cross, and no stop or downtime is claimed', async () => {
    const world = new World({ hooks: true })
    world.calls.at({ name: 'before-change' }, 'deny')
    await world.change('rotate')
    const { screen } = replay(world)
    expect(screen).toContain('✖ before-change failed (0s)')
    expect(screen).not.toMatch(/Stopped|downtime|the hook/)
  })

  test('only a terminal leaves the error of a repeated after-change to the last screen', async () => {
    const world = new World({ hooks: true })
    world.calls.failAfterChange(US)
    await world.change('rotate')
    expect(replay(world).screen.match(/✖ after-change failed/g)).toHaveLength(3)
    const { written, emitted } = await showWarnings(world, true)
    expect(written).toContain('lockstep tries again in 2s.')
    expect(written).not.toContain('exited with code 1')
    expect(emitted).toContain('exited with code 1')
    expect((await showWarnings(world, false)).written).toContain('exited with code 1')
  })

  test("an undo says which password works, and doesn't repeat that the user is logged in", async () => {
    const world = new World({ hooks: true })
    world.settings = {
      ...world.settings,
      hooks: { ...world.settings.hooks, 'before-change': world.settings.hooks['after-change'] },
    }
    expect((await world.change('rotate')).error?.code).toBe('USER_LOGGED_IN')
    expectScreen('rotate-undone-progress.txt', replay(world).screen)
    expect(world.events.filter(({ type }) => type === 'warning')).toEqual([])
  })

  test('with alternating users, applications are restarted, and have no downtime', async () => {
    const keys = [{ label: 'card', owner: USER }]
    const shown = replay(await rotatedWorld({ alternate: true, hooks: true, keys }))
    expect(shown.screen).toContain('✔ Restarted applications')
    expect(JSON.stringify(shown)).not.toMatch(/down|Stop/)
  })

  test("a cold Region isn't said to work", async () => {
    const clusters = [
      { region: US, hsms: 1 },
      { region: EU, hsms: 0 },
    ]
    const { screen } = replay(await rotatedWorld({ hooks: true, clusters }))
    expect(screen.match(/.*work.*/g)).toEqual(['  ✔ us-east-1 works, after 1s of downtime'])
  })

  test.each([
    [EU, `✔ ${EU}  user`],
    [US, `✔ ${B}  ${US}  user`],
  ])("with a clone in %s, a shared stage names a cluster only if its Region isn't enough", async (region, row) => {
    const clusters = [US, region, AP].map((name) => ({ region: name, hsms: 1 }))
    const stages = [[...new Set([US, region, AP])]]
    const { screen } = replay(await rotatedWorld({ clusters, settings: { stages } }))
    expect(screen.replace(/ {3,}/g, '  ')).toContain(row)
  })

  test('with several families and users, a line names its family, Region and user', async () => {
    const clusters = [{ region: US, hsms: 2 }]
    const world = await rotatedWorld({
      utility: 'cmu',
      hooks: true,
      users: [USER, 'batch'],
      clusters,
    })
    expectScreen('rotate-all-progress.txt', replay(world, { prefix: 'payments: ' }).screen)
  })
})

describe('the live list', () => {
  test("it has the running command, the stage's other steps and the later stages", async () => {
    const { lists } = replay(await rotatedWorld({ utility: 'cmu', hooks: true }))
    const list = lists.find(({ running }) => running.join().includes('syncUser'))
    expectScreen(
      'rotate-running.txt',
      [list?.running, list?.waiting, list?.laterStages].flat().join('\n'),
    )
  })

  test('of many later stages, it names three and counts the rest', () => {
    const progress = new Progress()
    progress.apply(firstStageOf(30))
    progress.apply({ type: 'phase-started', phase: 'set' })
    expect(liveTasksOf(progress).laterStages?.slice(2)).toEqual([
      'Stage 4 of 30: eu-west-1',
      '26 more stages',
    ])
  })

  test.each([
    23, 24, 100,
  ])('with %i lines, it leaves the last of 24 rows to the cursor', (length) => {
    const list = Array(length).fill('family').join('\n')
    expect(fitToHeight(list, 24).split('\n')).toHaveLength(23)
  })

  test('a wait says for what it is, and counts down until it ends', () => {
    using now = jest.spyOn(Date, 'now').mockReturnValue(0)
    const progress = new Progress()
    const wait: RunEvent = { type: 'wait-started', what: 'hsm-a', until: '1970-01-01T00:02:00Z' }
    progress.apply(wait)
    expect(logLines(progress, wait, false)).toEqual(['Waiting for hsm-a (2m left)'])
    now.mockReturnValue(75_000)
    expect(liveTasksOf(progress).running).toEqual(['Waiting for hsm-a (45s left)'])
    progress.apply({ type: 'wait-ended', what: 'hsm-a' })
    expect(liveTasksOf(progress).running).toEqual([])
  })
})

/** Returns what the last run leaves on a terminal and in a log, and the list after each event. */
function replay(world: World, { events = world.events, prefix = '' } = {}) {
  using _ = jest.spyOn(Date, 'now').mockReturnValue(world.time.now())
  const progress = new Progress(prefix)
  progress.expectChange(world.plans.at(-1) as PlanSummary)
  const screen: string[] = []
  const log: string[] = []
  const lists: LiveTasks[] = []
  for (const event of events) {
    progress.apply(event)
    screen.push(...drawLines(permanentLines(progress, event), NO_GLOBAL_FLAGS))
    log.push(...logLines(progress, event, false))
    lists.push(liveTasksOf(progress))
  }
  return { screen: screen.join('\n'), log: log.join('\n'), lists }
}

/** Returns what `TerminalIo` writes, and what it emits, for the last run's warnings. */
async function showWarnings(world: World, isTerminal: boolean) {
  const { isTTY, columns } = process.stderr
  using write = jest.spyOn(process.stderr, 'write').mockReturnValue(true)
  Object.assign(process.env, { TERM: 'xterm' })
  Object.assign(process.stderr, { isTTY: isTerminal, columns: 80 })
  const emitted: RunEvent[] = []
  const io = new TerminalIo(new AbortController().signal).on('event', (event) =>
    emitted.push(event),
  )
  for (const event of world.events) if (event.type === 'warning') io.report(event)
  await io.flush()
  Object.assign(process.stderr, { isTTY, columns })
  return { written: write.mock.calls.join(''), emitted: JSON.stringify(emitted) }
}

function firstStageOf(count: number): RunEvent {
  const later = Array(count - 1).fill([EU])
  return {
    type: 'stage-started',
    stage: 1,
    regions: [US],
    runningBefore: [US],
    targetCount: 1,
    later,
  }
}
