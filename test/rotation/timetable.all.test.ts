// The setup that deploy/ ships: every Region runs a rotation job and checks, each for all families.

import { readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import { checkFamilies, checkFamily, type FamilyCheck } from '../../src/check/check-family.js'
import { severityOf } from '../../src/cli/notify/notify.js'
import { changeView } from '../../src/cli/views/change-result.js'
import { renderPrometheus } from '../../src/cli/views/check-metrics.js'
import { resultNotice } from '../../src/cli/views/command-result.js'
import { failOver } from '../../src/dr/failover/failover.js'
import { Families } from '../../src/family/context/families.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import {
  aggregateResults,
  type CommandResult,
  exitCodeFor,
} from '../../src/family/results/command-result.js'
import { rotateAll } from '../../src/rotation/rotate-all.js'
import { projectPath } from '../harness/project.js'
import { skipping } from '../harness/skip.js'
import { isHook } from '../world/calls.js'
import { ADMIN, AP, EU, type Layout, US, USER } from '../world/layout.js'
import { VirtualTime } from '../world/virtual-time.js'
import { rotatedWorld, World } from '../world/world.js'

const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE
const NAMES = ['payments', 'signing', 'cards']
const REGIONS = [US, EU, AP]
const ECS_JOBS = 'terraform/modules/ecs-jobs/main.tf'

/** When each Region starts its job and its first check, in minutes after the hour. */
const JOB_MINUTES = numbersIn(ECS_JOBS, /rotate_minute = \[(.*?)\]/)
const CHECK_MINUTES = numbersIn(ECS_JOBS, /check_minutes = range\(\[(.*?)\]/)
const [CHECK_INTERVAL = 0] = numbersIn('helm/values.yaml', /intervalMinutes: (\d+)/)
const [TIMER_MINUTE = 0] = numbersIn('systemd/lockstep-rotate.timer', /OnCalendar=\d+:(\d+)/)

interface Night {
  readonly hookMinutes: number
  readonly bakeMinutes?: number
  readonly alternate?: boolean
  readonly jobMinutes?: readonly number[]
}

const NIGHTS: [string, Night][] = [
  ['quick hooks', { hookMinutes: 0.1 }],
  ['hooks of a minute', { hookMinutes: 1 }],
  ['slow hooks', { hookMinutes: 5 }],
  ['bake-time', { hookMinutes: 0.5, bakeMinutes: 13 }],
  ['alternating users', { hookMinutes: 5, alternate: true }],
  ['alternating users and bake-time', { hookMinutes: 1, bakeMinutes: 13, alternate: true }],
  ["systemd's unedited timer", { hookMinutes: 1, jobMinutes: REGIONS.map(() => TIMER_MINUTE) }],
]

test('the Helm chart has the same minutes as the jobs on ECS', () => {
  const slots = /\(list ([\d ]+)\)/
  expect(numbersIn('helm/templates/rotate.yaml', slots)).toEqual(JOB_MINUTES)
  expect(numbersIn('helm/templates/check.yaml', slots)).toEqual(CHECK_MINUTES)
})

describe.each(NIGHTS)('with %s', (_, night) => {
  test('a healthy night rotates every family once, and sends only "done"', async () => {
    const site = await dueSite(night)
    const { jobs, checks } = await playNight(site, night)
    for (const world of site.worlds) {
      expect(world.calls.hsmWrites.map(({ region }) => region)).toEqual(REGIONS)
      expect(REGIONS.filter((region) => world.applicationsWork(region))).toEqual(REGIONS)
      expect(refusedLogins(world)).toBe(0)
    }
    expect(failingExitCodes(jobs)).toEqual([])
    expect(noticesOf(jobs).sort()).toEqual(['cards: done', 'payments: done', 'signing: done'])
    expect(metricsOf(checks)).not.toMatch(/region_works\{.* 0|needs_attention\{.* 1/)
  })

  test('an after-change that is broken in one Region reaches one family, and a job fails', async () => {
    const site = await dueSite(night)
    for (const { calls } of site.worlds)
      calls.at({ name: 'after-change', region: EU }, 'deny', 'always')
    const { jobs } = await playNight(site, night)
    const changed = site.worlds.filter(({ calls }) => calls.hsmWrites.length > 0)
    const stopped = site.worlds.filter(
      (world) => !REGIONS.every((region) => world.applicationsWork(region)),
    )
    expect(changed.length).toBe(1)
    expect(stopped.length).toBe(night.alternate ? 0 : 1)
    expect(failingExitCodes(jobs)).toContain(4)
    expect(jobs.flat().some(isCritical)).toBe(true)
  })
})

test.each([
  3, 15, 21,
])('no check reports a refusal during a cold drill from minute %i', async (minute) => {
  const clusters = [
    { region: US, hsms: 2 },
    { region: EU, hsms: 0 },
  ]
  // All worlds have the same cluster IDs, so a failover of several would start only one's cluster.
  const site = await dueSite({ hookMinutes: 1 }, { clusters }, ['payments'])
  const request = { lost: [US], start: [EU], confirm: async () => true }
  const drill = site.time
    .wait(minute * MINUTE)
    .then(async () => failOver(await openFamilies(site, US), request))
  const checks = await checkDuring(site, drill)
  expect((await drill).map(({ outcome }) => outcome)).toEqual(['done'])
  const findings = checks.flatMap((check) => check.findings)
  expect(findings.map(({ message }) => message).join()).toContain('CREATE_IN_PROGRESS')
  expect(findings.map(({ code }) => code)).not.toContain('LOGIN_REFUSED')
  expect(metricsOf(checks)).not.toMatch(/region_works\{.* 0/)
  // The failover itself tries the current password before it sets it.
  expect(site.worlds.map(refusedLogins)).toEqual([1])
})

test("the metrics show a run that is forgotten at the admin's login, before it has recorded a change", async () => {
  const world = await rotatedWorld()
  world.calls.at({ name: 'login', user: ADMIN }, 'suspend')
  const forgotten = await world.startChange('rotate').stopped()
  expect(metricsOf([await world.run(checkFamily)])).toMatch(/rotation_open\{.* 1/)
  await forgotten.resume().result()
  expect(metricsOf([await world.run(checkFamily)])).toMatch(/rotation_open\{.* 0/)
})

test("each job of a night reports a person's forgotten run, and only for that family", async () => {
  const night = { hookMinutes: 1 }
  const site = await dueSite(night)
  const signing = site.worlds[1] as World
  signing.calls.latencyMs = (call) => (isHook(call) ? DAY : 50)
  signing.startChange('rotate')
  await site.time.pass(MINUTE)
  const { jobs } = await playNight(site, night)
  expect(noticesOf(jobs)).toEqual(REGIONS.map(() => 'signing: failed'))
})

/** The families of one lockstep.yaml. Each has a world of its own, and so its own applications. */
interface Site {
  readonly time: VirtualTime
  readonly worlds: readonly World[]
}

/** Creates families whose rotations are due. */
async function dueSite(
  { hookMinutes, bakeMinutes = 0, alternate = false }: Night,
  layout: Layout = {},
  names = NAMES,
): Promise<Site> {
  const time = new VirtualTime()
  const worlds = names.map((name) => {
    const settings = { name, everyMs: 90 * DAY, bakeTimeMs: bakeMinutes * MINUTE }
    const keys = [{ label: 'signing', owner: USER }]
    const hooks = alternate ? 'only-after' : true
    const clusters = REGIONS.map((region) => ({ region, hsms: 1, certificate: 'absent' as const }))
    return new World({ clusters, alternate, hooks, keys, settings, ...layout }, time)
  })
  for (const world of worlds) {
    await world.change('rotate')
    world.calls.all.length = 0
    world.calls.latencyMs = (call) => (isHook(call) ? hookMinutes * MINUTE : 50)
  }
  await time.pass(90 * DAY)
  return { time, worlds }
}

/** Runs each Region's job and checks, and returns their results. */
async function playNight(site: Site, { jobMinutes = JOB_MINUTES }: Night) {
  const jobs = Promise.all(
    jobMinutes.slice(0, REGIONS.length).map(async (minute) => {
      await site.time.wait(minute * MINUTE)
      return rotateAll(await openFamilies(site), { due: true, confirm: async () => true })
    }),
  )
  const checks = await checkDuring(site, jobs)
  return { jobs: await jobs, checks }
}

/** Runs each Region's checks until `work` has ended, and once more after that. */
async function checkDuring(site: Site, work: Promise<unknown>): Promise<FamilyCheck[]> {
  const { time } = site
  const hour = time.now()
  const hasWorkEnded = watchSettled(work)
  const checks: FamilyCheck[] = []
  const schedules = Promise.all(
    CHECK_MINUTES.slice(0, REGIONS.length).map(async (first) => {
      for (let minute = first; !hasWorkEnded(); minute += CHECK_INTERVAL) {
        await time.wait(hour + minute * MINUTE - time.now())
        checks.push(...(await checkFamilies(await openFamilies(site))))
      }
    }),
  )
  await time.passUntil(watchSettled(schedules))
  await schedules
  return checks
}

/** Returns a function that tells whether a promise has settled. */
function watchSettled(promise: Promise<unknown>): () => boolean {
  let isSettled = false
  void Promise.allSettled([promise]).then(() => {
    isSettled = true
  })
  return () => isSettled
}

/** Opens all families for one command. Their runs never end, so that their calls keep working. */
function openFamilies({ worlds }: Site, ...skipped: string[]): Promise<Families> {
  const names = worlds.map(({ settings }) => settings.name)
  function open(name: string): Promise<FamilyContext> {
    const world = worlds[names.indexOf(name)] as World
    return new Promise((resolve) => world.start((family) => new Promise(() => resolve(family))))
  }
  return Families.open(names, open, skipping(...skipped))
}

/** Returns the exit codes for which the schedulers page. */
function failingExitCodes(jobs: readonly CommandResult[][]): number[] {
  const codes = jobs.map((results) => exitCodeFor(aggregateResults(results)))
  return codes.filter((code) => code !== 0 && code !== 5)
}

/** Returns the family and the outcome of each notification that jobs send. */
function noticesOf(jobs: readonly CommandResult[][]): string[] {
  return jobs.flat().flatMap((result) => {
    const notice = resultNotice(result, changeView())
    return notice ? `${result.family}: ${notice.outcome}` : []
  })
}

function isCritical(result: CommandResult): boolean {
  const notice = resultNotice(result, changeView())
  return notice !== null && severityOf(notice, false) === 'critical'
}

function refusedLogins({ calls }: World): number {
  return calls.matching({ name: 'login' }).filter(({ outcome }) => outcome !== 'done').length
}

function metricsOf(families: FamilyCheck[]): string {
  return renderPrometheus({ checkedAt: '', families })
}

/** Returns the numbers in the first group of a pattern, in a file of deploy/. */
function numbersIn(file: string, pattern: RegExp): number[] {
  const numbers = pattern
    .exec(readFileSync(projectPath('deploy', file), 'utf8'))?.[1]
    ?.match(/\d+/g)
  if (!numbers) throw new Error(`deploy/${file} doesn't match ${pattern}`)
  return numbers.map(Number)
}
