import { expect, test } from '@jest/globals'
import { openDisplay } from '../../../src/cli/tasks/display.js'
import type { UserKey } from '../../../src/common/hsm-user.js'
import type { RotationEvent } from '../../../src/rotation/journal/events.js'
import {
  APP,
  begun,
  change,
  EU,
  finished,
  hsmOf,
  run,
  SIGNING_REQUEST,
  stopped,
  summaryAfter,
  US,
  unreachable,
  write,
} from '../../helpers/events.js'

const openLog = () => {
  const lines: string[] = []
  return { lines, display: openDisplay({ live: false, write: (line) => lines.push(line) }) }
}

const logOf = async (...events: RotationEvent[]): Promise<string[]> => {
  const { lines, display } = openLog()
  summaryAfter(events, display.onEvent)
  await display.end()
  return lines
}

const withoutTime = (lines: readonly string[]) =>
  lines.map((line) => line.replace(/^\S+Z (\S+) +/, '$1 '))

const SOURCE: RotationEvent = { type: 'step', step: 'source' }

/** The lines that follow the start of the step `source`. */
const sourceLog = async (events: RotationEvent[], record = {}): Promise<string[]> => {
  const lines = withoutTime(await logOf(...begun(record), SOURCE, ...events))
  return lines.slice(lines.indexOf('[STARTED] Source') + 1)
}

test('a log has each step and each target, however many users it has', async () => {
  const users = [APP, 'CU:batch' as UserKey]
  expect(
    await logOf(
      run({ users }),
      { type: 'listed', where: US, missing: [], locked: [] },
      { type: 'login', where: US, user: APP, password: 'admin', result: 'accepted' },
      ...begun({ users }).slice(1),
      SOURCE,
      ...users.flatMap((user) => change(US, user)),
      { type: 'step', step: 'finalize' },
      { type: 'store', user: APP, action: 'promoted' },
      finished('completed'),
      stopped(),
    ),
  ).toEqual([
    '2026-12-23T08:00:00Z [STARTED]   Checks',
    '2026-12-23T08:00:03Z [COMPLETED] Checks 2 HSMs reachable, admin logged in',
    '2026-12-23T08:00:03Z [STARTED]   Store',
    '2026-12-23T08:00:05Z [COMPLETED] Store new password stored',
    '2026-12-23T08:00:05Z [STARTED]   Source',
    '2026-12-23T08:00:06Z [OUTPUT]    us-east-1 cluster-a: user change-password, user 1 of 2',
    '2026-12-23T08:00:11Z [COMPLETED] us-east-1 cluster-a: user change-password, logins succeeded',
    '2026-12-23T08:00:12Z [COMPLETED] Source 2 HSMs verified',
    '2026-12-23T08:00:12Z [STARTED]   Finish',
    '2026-12-23T08:00:15Z [COMPLETED] Finish new password is current',
  ])
})

test('a write without a clear answer is logged as one that may have worked', async () => {
  const lines = await sourceLog([
    ...write(US, { kind: 'unknown', text: '' }),
    ...write(EU, { kind: 'refused', reason: 'user-logged-in', text: '' }),
    stopped(unreachable(US)),
  ])
  expect(lines.slice(2)).toEqual([
    '[FAILED] us-east-1 cluster-a: user change-password, may have changed: no clear answer',
    '[FAILED] eu-west-1 cluster-b: user change-password, stopped',
    '[FAILED] Source stopped',
  ])
})

test('a step that ends by an exception is logged as stopped', async () => {
  expect((await sourceLog(write(US, { kind: 'done' }))).slice(1)).toEqual([
    '[FAILED] us-east-1 cluster-a: user change-password, changed, not verified',
    '[FAILED] Source stopped',
  ])
})

test("a requested pause doesn't start or complete the steps after it", async () => {
  const lines = await logOf(...begun(), stopped({ code: 'PAUSE_REQUESTED', before: 'source' }))
  expect(withoutTime(lines).at(-1)).toBe('[COMPLETED] Store new password stored')
})

test('a changePswd after a refused syncUser is logged too', async () => {
  const facts = { user: APP, where: hsmOf(EU, 0), password: 'new' } as const
  const events: RotationEvent[] = [
    { ...facts, type: 'write', operation: 'replicate', command: 'syncUser 6 1' },
    { ...facts, type: 'write', operation: 'set-password', command: 'changePswd' },
    { ...facts, type: 'login', result: 'accepted' },
  ]
  expect((await sourceLog(events, { utility: 'cmu' })).slice(0, 3)).toEqual([
    '[OUTPUT] eu-west-1 hsm-b1: syncUser 6 1',
    '[OUTPUT] eu-west-1 hsm-b1: syncUser 6 1, changePswd',
    '[COMPLETED] eu-west-1 hsm-b1: syncUser 6 1, changePswd, login succeeded',
  ])
})

test('a wait shows its end, and a signing request its folder and code', async () => {
  const until = '2026-12-23T08:05:04.000Z'
  const lines = await sourceLog([{ type: 'wait', reason: 'bake-time', until }, SIGNING_REQUEST])
  expect(lines.slice(0, 4)).toEqual([
    '[OUTPUT] Waiting 5 min (until 2026-12-23T08:05:04Z): bake time',
    expect.stringContaining(
      '2 of alice, bob, carol must approve changing CU:app on cluster-a (us-east-1)',
    ),
    '[OUTPUT] Folder /stick/1',
    expect.stringContaining('Code K7Q2-9XPM'),
  ])
})

test('all earlier events and notes are written in order before suspended work begins', async () => {
  const { lines, display } = openLog()
  summaryAfter([run()], display.onEvent)
  display.note('the plan')
  const written = await display.suspend(async () => withoutTime(lines))
  await display.end()
  expect(written).toEqual(['[STARTED] Checks', '[OUTPUT] the plan'])
})

test('--after-change is announced below the last step, before it runs', async () => {
  const { lines, display } = openLog()
  const promoted: RotationEvent = { type: 'store', user: APP, action: 'promoted' }
  summaryAfter([...begun(), { type: 'step', step: 'finalize' }, promoted], display.onEvent)
  const written = await display.aroundHook(async () => withoutTime(lines), 'after-change')
  await display.end()
  expect(written.slice(-2)).toEqual([
    '[COMPLETED] Finish new password is current',
    '[OUTPUT] Running --after-change',
  ])
})

test('a release writes the notes that still wait for their turn, at once and only once', async () => {
  const { lines, display } = openLog()
  summaryAfter([run()], display.onEvent)
  display.note('stopping')
  display.release()
  expect(lines).toEqual(['stopping'])
  await display.end()
  expect(lines.filter((line) => line.includes('stopping'))).toHaveLength(1)
})

test('a brief log has the notices, and no step', async () => {
  const lines: string[] = []
  const display = openDisplay({ live: false, brief: true, write: (line) => lines.push(line) })
  summaryAfter([...begun(), SOURCE, ...change(US, APP), SIGNING_REQUEST], display.onEvent)
  await display.end()
  expect(lines[0]).toContain('Signing request')
  expect(lines.join()).not.toContain('Source')
})
