import { readFileSync } from 'node:fs'
import { beforeEach, describe, expect, jest, test } from '@jest/globals'
import { LockstepCommand } from '../../src/advice/command.js'
import { stepLines } from '../../src/advice/step.js'
import { checkFamily } from '../../src/check/check-family.js'
import type { StatusWithStep } from '../../src/check/status-report.js'
import { readStatus } from '../../src/check/status-report.js'
import { ERROR_CODES, exitCodeOf, LockstepError } from '../../src/common/errors.js'
import type { RunEvent } from '../../src/common/operator.js'
import { NO_REPEATED_FLAGS } from '../../src/common/repeated-flags.js'
import type { ChangeResult, PlanSummary } from '../../src/rotation/change.js'
import { renderError } from '../../src/ui/errors.js'
import { formatFor, paragraphs } from '../../src/ui/lines.js'
import { Progress } from '../../src/ui/progress.js'
import { canRedraw, joinText, paint } from '../../src/ui/style.js'
import { renderTable } from '../../src/ui/table.js'
import { renderCheckPage } from '../../src/ui/views/check-page.js'
import { renderHistory } from '../../src/ui/views/history.js'
import { renderPlan } from '../../src/ui/views/plan.js'
import { planHeadline, questionAbout } from '../../src/ui/views/plan-wording.js'
import { renderPause } from '../../src/ui/views/results.js'
import { renderStatus } from '../../src/ui/views/status.js'
import { errorOf } from '../helpers/errors.js'
import { projectPath } from '../helpers/project.js'
import { expectScreen, textOf } from '../helpers/screens.js'
import { skipping } from '../helpers/skip.js'
import { AP, B, EU } from '../world/layout.js'
import { failBackOne, failOverOne } from '../world/recovery.js'
import { rotated, World } from '../world/world.js'

const TERMINAL = { isTTY: true, columns: 80 }

beforeEach(() => {
  Object.assign(process.env, { LC_ALL: 'C.UTF-8', TERM: 'xterm', FORCE_COLOR: '0', NO_COLOR: '' })
})

describe('screens', () => {
  test("a rotation shows its plan, each HSM's command, and what was verified", async () => {
    const world = new World({ utility: 'cmu', hooks: true, settings: { bakeTimeMs: 300_000 } })
    expectScreen('rotate.txt', screenOfRun(world, await world.change('rotate')))
  })

  test('a stage that failed is shown with its undo', async () => {
    const world = new World()
    world.calls.at({ name: 'setPassword', region: EU }, 'deny')
    expectScreen('rotate-paused.txt', screenOfRun(world, await world.change('rotate')))
  })

  test("a plan with blockers names each Region's", async () => {
    const world = new World()
    world.setLost(EU)
    world.setLost(AP)
    await errorOf(world.change('rotate'))
    expectScreen('plan-blockers.txt', renderPlan(lastPlan(world), world.settings))
  })

  test("each plan's first line names its action, and a takeover has its own question", async () => {
    const world = new World({ hooks: true })
    const dryRun = { dryRun: true }
    await world.change('repair')
    await world.change('repair', { restart: true })
    world.calls.at({ name: 'setPassword', region: EU }, 'kill-after')
    await world.startChange('rotate').stopped()
    for (const action of ['repair', 'rollback', 'failover'] as const)
      await world.change(action, { ...dryRun, asksPerson: true })
    await world.run((family) => failOverOne(family, { lost: [AP], confirm: async () => false }))
    await world.run((family) =>
      failBackOne(family, { ...dryRun, asksPerson: true, confirm: world.confirm }),
    )
    const lines = world.plans.map(
      (plan) => `${planHeadline(plan)}\n  ${String(questionAbout([plan]))}`,
    )
    expectScreen('plan-headlines.txt', lines.join('\n'))
  })

  test("the status doesn't count an HSM as verified that has joined since", async () => {
    const world = await rotated()
    world.hsms.add(B)
    expectScreen('status-joined.txt', screenOf(await world.run(readStatus)))
  })

  test('the status shows a Region that is behind, and the history', async () => {
    const world = new World()
    await world.change('rotate')
    await world.change('rotate', { skip: skipping(EU), reason: 'CHG-1234' })
    const status = await world.run(readStatus)
    expectScreen('status.txt', screenOf(status))
  })

  test('a running stage is a task with its commands under it, and the later stages follow', async () => {
    const world = new World({ utility: 'cmu' })
    await world.change('rotate')
    const progress = new Progress()
    progress.setPlan(lastPlan(world))
    const firstSync = world.events.findIndex(
      (event) => 'command' in event && event.command.startsWith('sync'),
    )
    for (const event of world.events.slice(0, firstSync + 1)) progress.apply(event)
    expectScreen('rotate-running.txt', [...progress.runningLines(), ...progress.upcomingTitles()])
  })

  test('a wait says for what it is, and counts down until it ends', () => {
    using now = jest.spyOn(Date, 'now').mockReturnValue(0)
    const progress = new Progress()
    const wait: RunEvent = { type: 'wait-started', what: 'hsm-a', until: '1970-01-01T00:02:00Z' }
    progress.apply(wait)
    expect(progress.logLine(wait, false)).toBe('Waiting for hsm-a (2m left)')
    now.mockReturnValue(75_000)
    expect(progress.runningLines()).toEqual(['Waiting for hsm-a (45s left)'])
    progress.apply({ type: 'wait-ended', what: 'hsm-a' })
    expect(progress.isBusy).toBe(false)
  })
})

describe('text', () => {
  test("text from the state can't control the terminal, forge a line or add HTML", async () => {
    const world = new World()
    const { status } = await world.change('rotate')
    const reason = '\x1b[2J\n<script>\u202e'
    const forged = { ...status, history: status.history.map((each) => ({ ...each, reason })) }
    expect(textOf(renderHistory({ ...forged, leftOut: [] }))).toContain(
      '\\x1b[2J\\n<script>\\u202e',
    )
    const families = [{ ...(await world.run(checkFamily)), history: forged.history }]
    const page = renderCheckPage({ checkedAt: '2027-02-01T12:00:00Z', families }, NO_REPEATED_FLAGS)
    expect(page).not.toContain('<script')
  })

  test("only lockstep's own colors reach a terminal, and none with NO_COLOR", () => {
    const line = joinText([paint('ok', 'a'), '\x1b[32mb\x1b[39m'])
    process.env['FORCE_COLOR'] = '1'
    expect(formatFor(TERMINAL, [line], NO_REPEATED_FLAGS)).toBe(
      '\x1b[32ma\x1b[39m \\x1b[32mb\\x1b[39m\n',
    )
    process.env['NO_COLOR'] = '1'
    expect(formatFor(TERMINAL, [line], NO_REPEATED_FLAGS)).toBe('a \\x1b[32mb\\x1b[39m\n')
  })

  test('a narrow terminal wraps sentences, but no command', () => {
    const command = new LockstepCommand('repair', { skip: 'eu-west-1' }, ['payments'])
    const remedy = ['lockstep can continue without that Region:', command]
    expect(formatFor({ isTTY: true, columns: 30 }, remedy, NO_REPEATED_FLAGS)).toBe(
      'lockstep can continue without\nthat Region:\n  lockstep repair payments --skip eu-west-1\n',
    )
  })

  test('a table that is too wide moves whole columns to a second line', () => {
    const narrow = { isTTY: true, columns: 30 } as typeof process.stdout
    using _stdout = jest.spyOn(process, 'stdout', 'get').mockReturnValue(narrow)
    const table = renderTable(['REGION', 'HSMS', 'CLUSTER'], [[EU, '2', 'cluster-bbbbbbbbbbb']])
    expect(textOf(table)).toBe('REGION     HSMS\n  CLUSTER\neu-west-1  2\n  cluster-bbbbbbbbbbb')
  })

  test.each([
    ['width 0', 0, {}],
    ['no UTF-8', 80, { LC_ALL: 'C' }],
    ['TERM=dumb', 80, { TERM: 'dumb' }],
  ])('a terminal with %s is never redrawn', (_, columns, env) => {
    expect(canRedraw(TERMINAL)).toBe(true)
    Object.assign(process.env, env)
    expect(canRedraw({ isTTY: true, columns })).toBe(false)
  })
})

describe('errors', () => {
  test.each([
    ['SETTINGS_INVALID', 2],
    ['AWS_DENIED', 3],
    ['IN_USE', 5],
  ] as const)('%s exits with %d', (code, exitCode) => {
    expect(exitCodeOf(new LockstepError(code, 'failed'))).toBe(exitCode)
  })

  test('a bug exits with 1, and shows where it is but not its message', () => {
    const bug = new SyntaxError('"TEST-leak\n    at TEST-leak" is not valid JSON')
    expect(exitCodeOf(bug)).toBe(1)
    expect(textOf(renderError(bug))).toMatch(/SyntaxError\n +at .*views\.test/)
    expect(textOf(renderError(bug))).not.toContain('TEST-leak')
  })

  test('docs/scripts.md has every error code with its meaning', () => {
    const page = readFileSync(projectPath('docs/scripts.md'), 'utf8')
    for (const [code, meaning] of Object.entries(ERROR_CODES)) {
      expect(page).toContain(`| \`${code}\` | ${meaning} |`)
    }
  })
})

function lastPlan(world: World): PlanSummary {
  return world.plans.at(-1) as PlanSummary
}

/** Returns what the last run leaves on a terminal. */
function screenOfRun(world: World, result: ChangeResult): string {
  const end = result.error ? renderPause(result, result.error) : renderStatus(result.status)
  const progress = new Progress()
  progress.setPlan(lastPlan(world))
  const steps = world.events.flatMap((event) => progress.apply(event))
  const plan = renderPlan(lastPlan(world), world.settings)
  return formatFor(
    TERMINAL,
    [...plan, '', ...steps, ...progress.stop(), '', ...paragraphs([end, stepLines(result.next)])],
    NO_REPEATED_FLAGS,
  )
}

function screenOf(status: StatusWithStep): string {
  return textOf(paragraphs([renderStatus(status), stepLines(status.next)]))
}
