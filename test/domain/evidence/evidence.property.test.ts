import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import type { Report } from '../../../src/domain/evidence/report/report.js'
import { reportOfJournal } from '../../helpers/reports.js'
import { UTILITIES } from '../../property/replay.js'
import { story } from '../../property/story-arbitrary.js'
import { tellStory } from '../../property/tell-story.js'

// The same stories every time; whether the engine keeps its promises in them is judged elsewhere.
const SEED = 20_260_301

/** What is open is owed, and what is owed is open. */
const openDebts = ({ incidents, debts }: Report) => {
  const owed = debts.map((debt) => debt.hsmId ?? ('clusterId' in debt ? debt.clusterId : ''))
  const open = incidents.flatMap(({ what, remedy }) => (remedy === null ? [what] : []))
  return {
    owed: owed.filter((id) => !open.some((what) => what.startsWith(id))),
    open: open.filter((what) => DEBT.test(what) && !owed.some((id) => what.startsWith(id))),
  }
}
const DEBT = /left behind|left out|was missed|not taken back/

test.each(
  UTILITIES,
)('whatever happens in a rotation by %s, its report is whole and fits what it owes', async (utility) => {
  let count = 0
  const told = fc.asyncProperty(story(utility), async (drawn) => {
    for (const journal of (await tellStory(drawn)).journals) {
      const report = reportOfJournal(journal)
      expect(openDebts(report)).toEqual({ owed: [], open: [] })
      expect(report.verdict.standing === 'open').toBe(report.outcome === 'paused')
      count += 1
    }
  })
  await fc.assert(told, { seed: SEED, numRuns: 10 })
  expect(count).toBeGreaterThan(4)
})
