import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { changeView } from '../../src/cli/views/change-result.js'
import { failureNotice, renderResults } from '../../src/cli/views/command-result.js'
import { renderPlans } from '../../src/cli/views/plan.js'
import { Secret } from '../../src/core/text/secret.js'
import { failOver } from '../../src/dr/failover/failover.js'
import type { CommandResult } from '../../src/family/results/command-result.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { rotateAll } from '../../src/rotation/rotate-all.js'
import { type JobRequest, rotateIfDue } from '../../src/rotation/schedule.js'
import { errorOf } from '../assertions/errors.js'
import { expectScreen, textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { TEST_ALL } from '../harness/test-all.js'
import { TWO_REGIONS } from '../world/each-call.js'
import {
  ADMIN,
  ADMIN_SECRET,
  AP,
  EU,
  FIRST_PASSWORD,
  type Layout,
  US,
  USER,
} from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'
import { failBackOne, failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE
const DAILY = { settings: { everyMs: DAY } }

describe('--due', () => {
  test.each([
    [100, 5],
    [90 * 24 * 60, 60],
  ])('a password that may get %d minutes old is due %d minutes early', async (every, early) => {
    const world = await rotatedWorld({ settings: { everyMs: every * MINUTE } })
    await world.time.pass((every - early - 1) * MINUTE)
    expect(await runJob(world)).toBe('not-due')
    expect(world.calls.all.filter(({ name }) => !/^(Describe|Get)/.test(name))).toEqual([])
    await world.time.pass(MINUTE)
    expect(await runJob(world)).toBe('done')
    expect(countPasswordsSet(world)).toBe(1)
    expect([US, EU, AP].filter((region) => !world.acceptsPublished(region))).toEqual([])
  })

  test("a job doesn't rotate if another has done so since it read the state", async () => {
    const world = await dueWorld()
    // Each Region has a state and a secret, so this is the last read before the decision.
    world.calls.at({ name: 'GetSecretValue' }, 'suspend', 6)
    const slow = await startJob(world).stopped()
    expect(await runJob(world)).toBe('done')
    expect((await errorOf(slow.resume().result())).code).toBe('IN_USE')
    expect(countPasswordsSet(world)).toBe(1)
  })

  test('a job that meets another at any call, even after the last stage, notifies nobody', async () => {
    const errors: unknown[] = []
    for (let nth = 1; ; nth += TEST_ALL ? 1 : 5) {
      const world = await rotatedWorld({ ...DAILY, ...TWO_REGIONS })
      await world.time.pass(DAY)
      world.calls.at({}, 'suspend', nth)
      await startJob(world).stopped()
      if (world.calls.all.length < nth) break
      await startJob(world)
        .result()
        .catch((error) => errors.push(error))
    }
    expect(errors.length).toBeGreaterThan(TEST_ALL ? 10 : 5)
    expect(errors.filter(failureNotice)).toEqual([])
  })

  test("a job reports a person's run that hangs in its last logins", async () => {
    const world = await rotatedWorld({ ...DAILY, ...TWO_REGIONS })
    const stop = world.calls.at(
      { name: 'login' },
      (call) => {
        if (world.state(EU)?.decisions.at(-1)?.endedAt && world.calls.hsmWrites.length > 0)
          call.fault = 'suspend'
      },
      'always',
    )
    await world.startChange('rotate').stopped()
    stop()
    expect(failureNotice(await errorOf(startJob(world).result()))?.code).toBe('IN_USE')
  })

  test("a job resumes a killed one's rotation, but only when its lease has expired", async () => {
    const world = await dueWorld()
    world.calls.at({ name: 'setPassword', region: EU }, 'kill-after')
    await runJob(world)
    expect(await runJobs(world, 3)).toEqual(['IN_USE', 'done', 'not-due'])
    expect(countPasswordsSet(world)).toBe(1)
  })

  test('a job resumes a rotation that was killed between two stages', async () => {
    const world = await dueWorld()
    world.calls.at({ name: 'DescribeClusters', region: EU }, 'kill-before', 2)
    expect(await runJob(world)).toBe('killed')
    expect([US, EU, AP].map((region) => world.state(region)?.changing)).toEqual([null, null, null])
    expect(await runJobs(world, 2)).toEqual(['IN_USE', 'done'])
    expect(countPasswordsSet(world)).toBe(1)
  })

  test('jobs that a forgotten client blocks leave the applications running, and give up', async () => {
    const world = await dueWorld({ hooks: true })
    world.applications.startStray(US, world.published(US))
    expect(await runJobs(world, 5)).toEqual([...Array(4).fill('paused'), 'blocked'])
    expect(world.hooks).toEqual(
      Array(4)
        .fill([`before-change ${US}`, `after-change ${US}`])
        .flat(),
    )
    expect([US, EU, AP].filter((region) => !world.acceptsPublished(region))).toEqual([])
  })

  test('a job repeats a failed after-change without another new password', async () => {
    const world = await dueWorld({ hooks: true })
    world.calls.failAfterChange(US)
    expect(await runJobs(world, 2)).toEqual(['paused', 'done'])
    expect([...world.applications.running.keys()]).toEqual([US, EU, AP])
    expect(countPasswordsSet(world)).toBe(1)
  })

  test('jobs never roll out a password whose canary is locked during each bake time', async () => {
    const world = await dueWorld({ settings: { bakeTimeMs: 10 * MINUTE } })
    function lockSoon(): void {
      world.time.after(MINUTE, () => world.hsms.lock(USER, EU))
    }
    world.calls.at({ name: 'setPassword', region: EU }, lockSoon, 'always')
    expect(await runJobs(world, 5)).toEqual([...Array(4).fill('paused'), 'blocked'])
    expect(world.calls.matching({ name: 'setPassword', region: AP })).toEqual([])
  })

  test('jobs that fail before the change leave the family ready, and give up', async () => {
    const world = await dueWorld({ hooks: true })
    const removeFault = world.calls.at({ name: 'login', user: ADMIN }, 'drop-before', 'always')
    expect(await runJobs(world, 5)).toEqual([...Array(4).fill('HSM_UNREACHABLE'), 'blocked'])
    expect(world.hooks).toEqual([])
    expect((await world.run(checkFamily)).state).toBe('ready')
    removeFault()
    await world.change('repair')
    expect(await runJob(world)).toBe('done')
  })

  test("a last attempt that is killed after it has finished doesn't block the next rotation", async () => {
    const world = await rotatedWorld({ ...DAILY, ...TWO_REGIONS, hooks: true })
    await world.time.pass(DAY)
    const mend = world.calls.at({ name: 'before-change' }, 'deny', 'always')
    for (let attempt = 1; attempt < 4; attempt++) expect(await runJob(world)).toBe('paused')
    mend()
    const stop = world.calls.at(
      {},
      (call) => {
        if (world.state(EU)?.decisions.at(-1)?.endedAt) call.fault = 'kill-before'
      },
      'always',
    )
    await startJob(world).stopped()
    stop()
    expect(world.state(EU)?.lease).not.toBeNull()
    await world.time.pass(DAY)
    expect(await runJob(world)).toBe('done')
  })

  test("jobs that succeed don't count toward the limit", async () => {
    const world = await dueWorld({ settings: { everyMs: 10 * MINUTE } })
    expect(await runJobs(world, 5)).toEqual(Array(5).fill('done'))
  })

  test('a wrong password of the admin costs one failed login, however many jobs run', async () => {
    const world = await dueWorld()
    world.cloud.write(US, ADMIN_SECRET, 'wrong-password')
    expect(await runJobs(world, 6)).toEqual(Array(6).fill('ADMIN_REFUSED'))
    expect(world.calls.matching({ name: 'login', user: ADMIN }).length).toBe(1)
  })

  test.each<[string, (world: World) => unknown]>([
    ['a person must finish it', (world) => world.change('rotate', { pauseBefore: EU })],
    ['eu-west-1 needs a repair', (world) => world.change('rotate', { skip: skipping(EU) })],
    ['rolled back', (world) => world.change('rollback')],
    ["lockstep didn't set", (world) => world.overwriteSecret(EU, new Secret('from-a-template'))],
  ])('a job is blocked, due or not, and says "%s"', async (reason, cause) => {
    const world = await rotatedWorld(DAILY)
    await cause(world)
    world.calls.all.length = 0
    expect(await startJob(world).result()).toMatchObject({
      outcome: 'blocked',
      reason: expect.stringContaining(reason),
    })
    await world.time.pass(DAY)
    expect(await runJob(world)).toBe('blocked')
    expect(world.calls.matching({ name: 'PutSecretValue' }).length).toBe(0)
  })

  test.each([
    ['repair', { pauseBefore: EU }],
    ['failover', { skip: skipping(US) }],
  ] as const)("a job leaves its own rotation alone after a person's %s", async (action, request) => {
    const world = await dueWorld()
    world.calls.at({ name: 'setPassword', region: EU }, 'deny')
    expect(await runJob(world)).toBe('paused')
    await world.change(action, request)
    expect(await runJob(world)).toBe('blocked')
  })

  test('a job needs "every", and for the first rotation a secret that has a password', async () => {
    expect(await runJob(new World())).toBe('SETTINGS_INVALID')
    expect(await runJob(new World({ ...DAILY, secrets: 'empty' }))).toBe('blocked')
    expect(await runJobs(new World(DAILY), 2)).toEqual(['done', 'not-due'])
  })

  test("a job makes no first rotation if the secret's password is refused", async () => {
    const world = new World(DAILY)
    world.overwriteSecret(US, new Secret('a-placeholder'))
    expect(await runJob(world)).toBe('PASSWORD_UNKNOWN')
    expect(world.calls.hsmWrites).toEqual([])
  })

  test("a job changes nothing while a Region doesn't answer", async () => {
    const world = await dueWorld({ hooks: true })
    world.setLost(US)
    expect(await runJob(world)).toBe('AWS_UNREACHABLE')
    expect(world.hooks).toEqual([])
    expect(world.calls.matching({ name: 'PutSecretValue' })).toEqual([])
  })

  test("without a secret, a job doesn't stop the Regions that work to finish one that is stopped", async () => {
    const world = await dueWorld({ hooks: true, secrets: 'none' })
    world.calls.at({ name: 'before-change', region: AP }, 'deny')
    world.calls.failAfterChange(AP)
    expect(await runJobs(world, 2)).toEqual(['paused', 'blocked'])
    expect([US, EU, AP].map((region) => world.state(region)?.changing?.stopped)).toEqual([
      undefined,
      undefined,
      true,
    ])
  })

  test('no job resumes a rotation after a failover, although it had paused and left no lease', async () => {
    const world = await dueWorld({ hooks: true })
    world.calls.at({ name: 'after-change' }, () => world.setLost(US))
    expect(await runJob(world)).toBe('paused')
    const failover = await world.run((family) =>
      failOverOne(family, { lost: [US], confirm: world.confirm }),
    )
    world.setLost(US, false)
    await world.time.pass(DAY)
    expect(failover.outcome).toBe('done')
    expect(await runJob(world)).toBe('on-hold')
    await world.run((family) => failBackOne(family, { confirm: world.confirm }))
    expect(await runJob(world)).toBe('blocked')
    expect(world.hooks.filter((hook) => !hook.endsWith(US))).toEqual([])
  })
})

describe('--all', () => {
  test('families take turns, even if they share no cluster', async () => {
    const clusters = { a: [0], b: [1], c: [2] }
    const { world, run } = manyFamilies(clusters)
    await run({})
    let running = 0
    let mostAtOnce = 0
    for (const event of world.events) {
      if (event.type === 'phase-started' && event.phase === 'prepare') running += 1
      if (event.type === 'change-ended') running -= 1
      mostAtOnce = Math.max(mostAtOnce, running)
    }
    expect(mostAtOnce).toBe(1)
    expect(countPasswordsSet(world)).toBe(Object.keys(clusters).length)
  })

  test('one question covers all families, and a no changes none', async () => {
    const { world, run } = manyFamilies({ a: [0], b: [0], c: [1] })
    for (const spare of world.settings.members.slice(2)) world.hsms.remove(spare.clusterId)
    const questions: (readonly PlanSummary[])[] = []
    async function confirm(plans: readonly PlanSummary[]): Promise<boolean> {
      return questions.push(plans) > 1
    }
    await run({ confirm })
    expect(questions.length).toBe(1)
    expect(countPasswordsSet(world)).toBe(0)
    await run({ confirm })
    expect(questions.length).toBe(2)
    expect(countPasswordsSet(world)).toBe(3)
    expectScreen('plan-all.txt', renderPlans(questions[0] ?? []))
  })

  test('families that share a cluster cost its admin one failed login, in any order', async () => {
    const { world, run } = manyFamilies({ a: [0], b: [0], c: [0], d: [1] })
    const [{ clusterId }] = world.settings.members
    world.hsms.setPassword(ADMIN, new Secret('changed-by-hand'), clusterId)
    await run()
    const results = await run({}, ['c', 'b', 'a', 'd'])
    expect(results.map(({ outcome }) => outcome)).toEqual(['failed', 'failed', 'failed', 'done'])
    expect(world.calls.matching({ name: 'login', user: ADMIN, clusterId }).length).toBe(1)
  })

  test('after a signal, the running family pauses, and no other starts', async () => {
    const { world, run } = manyFamilies({ a: [0], b: [0] })
    world.calls.at({ name: 'setPassword' }, 'signal')
    expect((await run()).map(({ outcome }) => outcome)).toEqual(['paused', 'blocked'])
    expect(world.hsms.accept('b', FIRST_PASSWORD)).toBe(true)
  })

  test('once a family is left stopped, no further rotation begins, also on the next night', async () => {
    const { world, run } = manyFamilies({ a: [0], b: [0] }, { hooks: true })
    await run()
    await world.time.pass(DAY)
    world.calls.failAfterChange(US)
    world.calls.all.length = 0
    expect(outcomesOf(await run({ due: true }))).toEqual(['paused', 'blocked'])
    // Without --due, the first family fails at its unfinished change, and does nothing.
    world.plans.length = 0
    expect(outcomesOf(await run())).toEqual(['failed', 'blocked'])
    expect(world.plans.map(({ family }) => family)).toEqual(['a'])
    expect(world.calls.hsmWrites.map(({ user }) => user)).toEqual(['a'])
    expect(outcomesOf(await run({ due: true }))).toEqual(['done', 'done'])
  })

  test('once applications have locked their user, no further rotation begins', async () => {
    const { world, run } = manyFamilies({ a: [0], b: [0] }, { hooks: true })
    world.calls.at({ name: 'after-change' }, () => world.hsms.lock('a', US))
    expect(outcomesOf(await run())).toEqual(['paused', 'blocked'])
  })

  test("a family that is taken over holds the others back, but one that is merely in use doesn't", async () => {
    const { world, run, open } = manyFamilies({ a: [0, 4], b: [0] })
    world.calls.at({ name: 'setPassword', user: 'a' }, 'suspend')
    const first = world.start(async (worldFamily) =>
      rotateAll(await open(worldFamily, ['a', 'b']), { confirm: world.confirm }),
    )
    await first.stopped()
    expect(outcomesOf(await run())).toEqual(['failed', 'done'])

    const request = { lost: [US], confirm: world.confirm }
    await world.run(async (worldFamily) =>
      failOver(await open(worldFamily, ['a'], skipping(US)), request),
    )
    await world.time.pass(MINUTE)
    expect(outcomesOf(await first.resume().result())[1]).toBe('blocked')
  })

  test('a skipped Region must belong to one family, but not to all', async () => {
    const { run } = manyFamilies({ a: [0, 4], b: [1] })
    expect((await errorOf(run({ skip: skipping(AP) }))).code).toBe('USAGE')
    expect((await run({ skip: skipping(EU) })).map(({ outcome }) => outcome)).toEqual([
      'partial',
      'done',
    ])
  })

  test('a failover of all families leaves the rotation of one that has lost no Region alone', async () => {
    const { world, run, open } = manyFamilies({ a: [0, 4], b: [1] })
    world.calls.at({ name: 'setPassword', user: 'b' }, 'suspend')
    await run({}, ['a'])
    const rotation = world.start(async (worldFamily) =>
      rotateAll(await open(worldFamily, ['b']), { confirm: world.confirm }),
    )
    await rotation.stopped()
    const request = { lost: [EU], confirm: world.confirm }
    await world.run(async (worldFamily) =>
      failOver(await open(worldFamily, ['a', 'b'], skipping(EU)), request),
    )
    expect(await rotation.resume().result()).toMatchObject([{ outcome: 'done' }])
  })

  test("each family has its own result, and one's mistake stops no other", async () => {
    const clusters = { payments: [0], billing: [1], signing: [2], tokens: [3], manual: [4] }
    const { world, run } = manyFamilies(clusters)
    await run({}, ['payments', 'billing'])
    await world.time.pass(DAY)
    await run({}, ['signing'])
    world.calls.at({ name: 'setPassword', user: 'billing' }, 'deny')
    const results = await run({ due: true }, ['broken', ...Object.keys(clusters)])
    expectScreen(
      'rotate-all.txt',
      textOf(renderResults(results, changeView())).replace(/\d{8}-\w+/, 'ID'),
    )
  })
})

/** Returns a world whose next scheduled rotation is due. */
async function dueWorld(layout: Layout = {}): Promise<World> {
  const world = await rotatedWorld({ ...layout, settings: { everyMs: DAY, ...layout.settings } })
  await world.time.pass(DAY)
  return world
}

function startJob(world: World, request: Partial<JobRequest> = {}) {
  return world.start((family) => rotateIfDue(family, { confirm: world.confirm, ...request }))
}

/** Runs a job, and returns its outcome, its error's code, or `killed`. */
async function runJob(world: World, request?: Partial<JobRequest>): Promise<string> {
  const job = await startJob(world, request).stopped()
  if (job.end === null) return job.state
  return 'value' in job.end ? job.end.value.outcome : (await errorOf(job.result())).code
}

/** Runs a job every half hour, and returns what `runJob` does for each. */
async function runJobs(world: World, count: number): Promise<string[]> {
  const outcomes: string[] = []
  while (outcomes.length < count) {
    outcomes.push(await runJob(world))
    await world.time.pass(30 * MINUTE)
  }
  return outcomes
}

function outcomesOf(results: readonly CommandResult[]): string[] {
  return results.map(({ outcome }) => outcome)
}

function countPasswordsSet(world: World): number {
  return new Set(world.calls.hsmWrites.map(({ password }) => password?.reveal())).size
}
