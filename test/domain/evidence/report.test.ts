import { describe, expect, test } from '@jest/globals'
import type { Incident, Report } from '../../../src/domain/evidence/report/report.js'
import type { UserKey } from '../../../src/domain/hsm-user.js'
import type { JournalEvent } from '../../../src/domain/rotation/journal-entry.js'
import {
  back,
  change,
  copy,
  DISCARDED,
  DONE,
  journalOf,
  type Line,
  loggedIn,
  login,
  REFUSED,
  RESUMED,
  TOLD,
} from '../../helpers/journal-lines.js'
import { COMPLETED, FOUR, reportAfter, reportOfJournal, UP_TO_SPREAD } from '../../helpers/reports.js'
import { APP, COPIED_REPAIR, type FactsGiven, hsm, planOver, ROTATION, rosterOf } from '../../helpers/rotation.js'

const [a, b, c, d] = [hsm('a'), hsm('b'), hsm('c'), hsm('d')]
const known: FactsGiven = { observed: [a, b, c, d].map((hsmId) => loggedIn(hsmId)) }
const paused = (message: string): JournalEvent => ({
  type: 'paused',
  stage: 'spread',
  code: 'HSM_UNREACHABLE',
  message,
  suggestions: [],
})
const DEBT: JournalEvent = { type: 'debt', debt: { hsmId: d, reason: 'it is being replaced' } }

describe('the verdict', () => {
  const toldOf = (lines: readonly Line[], facts: FactsGiven = {}): readonly string[] => {
    const { standing, sentence, remarks } = reportAfter(lines, facts, FOUR).verdict
    return [standing, sentence, ...remarks]
  }

  test('of a completed rotation says by what that is known', () => {
    expect(toldOf(COMPLETED)).toEqual([
      'done',
      'Every one of 4 HSMs holds the new password of CU:app, proved by a login on each.',
    ])
  })

  test('claims no login on an HSM where one reached the whole cluster', () => {
    const plan = { ...planOver(FOUR, 'cloudhsm-cli') }
    const [first, second] = [[a, b] as const, [c, d] as const]
    const lines: readonly Line[] = [
      ...[[change(first), DONE] as const, [login(first), DONE] as const],
      ...[[copy(plan.source.clusterId, second), DONE] as const, [login(second), DONE] as const],
    ]
    expect(toldOf(lines, { plan })[1]).toContain(
      'every one of 4 HSMs was given the new password of CU:app, and each of their clusters accepted a login with it.',
    )
  })

  test('of one that is not finished says how many are where, and why it stands still', () => {
    expect(toldOf([...UP_TO_SPREAD, paused(`${b} cannot be reached`)])).toEqual([
      'open',
      'Not finished, at spread: 2 of 4 HSMs hold the new password of CU:app, proved by a login on each; 2 are as before.',
      `It stands still because ${b} cannot be reached.`,
    ])
  })

  test('of a run that wrote down no end says that nobody knows whether it goes on', () => {
    expect(toldOf(UP_TO_SPREAD)[2]).toContain('in the middle of the work')
  })

  test('names what is owed', () => {
    const lines = COMPLETED.filter((line) => !JSON.stringify(line).includes(d) || 'type' in line)
    const [standing, sentence, remark] = toldOf([...lines.slice(0, -1), DEBT])
    expect([standing, sentence]).toEqual([
      'owed',
      '3 of 4 HSMs hold the new password of CU:app, proved by a login on each; 1 is as before.',
    ])
    expect(remark).toContain(d)
  })

  test('of a rollback says of how many nobody saw a login', () => {
    const returned = ([a, c] as const).flatMap((hsmId): readonly Line[] => [
      [change(hsmId, 'current'), DONE],
      [login(hsmId, 'current'), DONE],
    ])
    expect(toldOf([...UP_TO_SPREAD, back('change'), ...returned, DISCARDED, TOLD], known)).toEqual([
      'done',
      'Rolled back: every one of 4 HSMs holds what it held before for CU:app.',
      'Of 4 passwords 2 were shown by a login and 2 were never written.',
    ])
  })

  test('of a repair by copies does not call it proved', () => {
    const [, sentence] = toldOf([[copy(a, [b]), DONE]], COPIED_REPAIR)
    expect(sentence).toContain('which no login has proved')
  })

  test('of a repair does not call given what was there already', () => {
    const plan = planOver(FOUR, 'cloudhsm-cli')
    const lines: readonly Line[] = [
      [login([a, b]), DONE],
      [change([c, d]), DONE],
      [login([c, d]), DONE],
    ]
    const [, sentence] = toldOf(lines, { plan, procedure: 'repair', newCredential: 'kept' })
    expect(sentence).toMatch(
      /every one of 4 HSMs holds the password of CU:app that .* keeps, and each of their clusters/,
    )
  })
})

describe('what went wrong', () => {
  const incidentsAfter = (lines: readonly Line[], facts: FactsGiven = {}) =>
    reportAfter(lines, facts, FOUR).incidents.map(({ what, remedy }: Incident) => [what, remedy?.what ?? null])

  test('is nothing where nothing did', () => {
    expect(incidentsAfter(COMPLETED)).toEqual([])
  })

  test('stands beside what was done about it', () => {
    const lines: readonly Line[] = [
      ...UP_TO_SPREAD,
      [login(b), REFUSED],
      paused('it refuses'),
      RESUMED,
      [change(b), DONE],
      [login(b), DONE],
      DEBT,
    ]
    expect(incidentsAfter(lines)).toEqual([
      [
        `${b}: a login of CU:app with the new password failed: the password was wrong, or the user locked`,
        'changed there with the new password',
      ],
      ['Paused at spread: it refuses', 'gone on with by tester@here'],
      [`${d} was left behind: it is being replaced`, null],
    ])
  })

  test('a debt is told of once, and is over once the rotation was rolled back', () => {
    const rolledBack: JournalEvent = { type: 'finished', outcome: 'rolled-back' }
    const told = incidentsAfter([
      ...UP_TO_SPREAD,
      DEBT,
      DEBT,
      paused('it waits'),
      RESUMED,
      DEBT,
      back('none'),
      rolledBack,
    ])
    expect(told.filter(([what]) => what?.includes('left behind'))).toEqual([
      [`${d} was left behind: it is being replaced`, 'owed nothing since it was rolled back'],
    ])
  })

  test('a run that was killed is told of once somebody takes it up again', () => {
    expect(incidentsAfter([...UP_TO_SPREAD, RESUMED])).toEqual([
      ['The run before had ended without a word, as one that is killed', 'gone on with by tester@here'],
    ])
  })

  test.each<[string, JournalEvent, string]>([
    ['a command that failed', { type: 'applications-told', failure: 'it ended with 1' }, 'it ended with 1'],
    ['a cell of somebody else', { type: 'other-overwritten', user: APP, hsmId: b }, 'somebody else'],
    ['a utility left behind', { type: 'utility-ended' }, 'left behind'],
    ['a store that lost it', { type: 'accepted', what: 'another-credential' }, 'had lost the new password'],
    [
      'a newer rotation',
      { type: 'superseded', user: APP, clusterId: planOver(FOUR).source.clusterId, by: ROTATION, owing: [] },
      'a newer password',
    ],
    ['HSMs that were added', { type: 'targets-added', roster: [] }, 'Added'],
  ])('%s is told', (_what, event, words) => {
    expect(incidentsAfter([...UP_TO_SPREAD, event])[0]?.[0]).toContain(words)
  })
})

test('the course has each stage with its end, and the work on each HSM in it', () => {
  const { stages, turns } = reportAfter([...UP_TO_SPREAD, ...[[change(b), DONE] as const], RESUMED], {}, FOUR).course
  expect(stages.map(({ stage, end }) => `${stage} ${end}`)).toEqual([
    'prove completed',
    'canary completed',
    'spread cut-off',
  ])
  const onCanary = turns.filter(({ hsmIds }) => hsmIds.includes(c))
  expect(onCanary.map(({ stage, written, accepted }) => [stage, written, accepted])).toEqual([
    ['prove', 1, 0],
    ['canary', 1, 1],
  ])
})

test('many users that are alike are told of together, and few alone', () => {
  const named = (count: number) => {
    const plan = planOver(FOUR)
    const users = Array.from({ length: count }, (_, at) => {
      const name = `app${at}`
      return { type: 'CU', name, key: `CU:${name}` as UserKey, userId: at, idsAgree: true } as const
    })
    const one: Line = [change(a, 'new', 'CU:app0' as UserKey), DONE]
    return reportAfter([one], { plan: { ...plan, users } }, FOUR).matrix.map(({ users: { length } }) => length)
  }
  expect(named(3)).toEqual([1, 1, 1])
  expect(named(300)).toEqual([1, 299])
})

test('of a long journal the beginning and the end are told', () => {
  const lines = Array.from({ length: 4_500 }, (): JournalEvent => ({ type: 'aws', differences: [] }))
  const { journal }: Report = reportOfJournal(journalOf(lines, {}, rosterOf(1, 1)))
  const seqs = journal.told.map(({ seq }) => seq)
  expect([journal.lines, seqs.length, seqs[0], seqs[999], seqs[1_000], seqs.at(-1)]).toEqual([
    4_501, 2_000, 1, 1_000, 3_502, 4_501,
  ])
})

test('who made a password is not claimed once the journal that said so is lost', () => {
  const told = (facts: FactsGiven) => reportAfter(COMPLETED, facts, FOUR)
  expect(told({}).newCredential).toBe('given')
  expect(told({ recovered: true }).newCredential).toBe('unknown')
})

test('the first line tells of the logins that were made before it', () => {
  const words = (facts: FactsGiven) => reportAfter([], facts, FOUR).journal.told[0]?.words
  expect(words(known)).toMatch(/; logins before that: 4, all accepted$/)
})
