import { expect, test } from '@jest/globals'
import { verdictOnIncident } from '../../../src/cli/views/incident-verdict.js'
import type { FamilyRecord, RegionRecord, RunRecord } from '../../../src/dr/record/record-schema.js'
import { AP, US } from '../../world/layout.js'

/** How one command can end. test/dr/record gets such results from real commands. */
const ENDINGS = {
  worked: failover({ outcome: 'done', lost: [US], regions: regions(true, true) }),
  partly: failover({ outcome: 'partial', lost: [US], regions: regions(true, null) }),
  failed: failover({ outcome: 'partial', lost: [US], regions: regions(false, null) }),
  error: failover({ outcome: 'failed' }),
  killed: failover({ outcome: 'unfinished' }),
  mistaken: failover({ outcome: 'done', lost: [AP], regions: regions(true) }),
  unaffected: failover({ outcome: 'done', regions: regions(true) }),
  back: failback({ outcome: 'done', lost: [US], isOver: true, regions: regions(true) }),
  'back-partly': failback({ outcome: 'partial', lost: [US], isOver: true }),
  'gave-up': failback({ outcome: 'done', lost: [US], givenUp: [US], isOver: true }),
  'back-paused': failback({ outcome: 'paused', lost: [US] }),
  'back-error': failback({ outcome: 'failed' }),
  'back-killed': failback({ outcome: 'unfinished' }),
  'back-needless': failback({ outcome: 'up-to-date', isOver: true }),
}

const RECOVERED = `pay recovered from the loss of ${US}`
const WORK_LEFT = `${RECOVERED}, with work left to do`
const INCOMPLETE = "but the last failover wasn't complete"
const NO_REGION = `failover of pay from ${US} found no working Region`
const NO_FAILOVER = 'This record has no completed failover of pay'
const NO_FAILBACK = 'no completed failback of pay'

/** The failbacks of the table's columns. Those that leave the outage open share the last one. */
const FAILBACKS = [
  ['back', 'back-paused back', 'back-killed back', 'back back-needless'],
  ['back-partly'],
  ['back-paused', 'back-error', 'back-killed', 'back-needless', ''],
]

const TABLE = [
  {
    failovers: ['worked', 'failed worked', 'killed worked', 'partly worked', 'mistaken worked'],
    verdicts: [
      `ok: ${RECOVERED}`,
      `warning: ${WORK_LEFT}`,
      `warning: This record has ${NO_FAILBACK} to ${US}`,
    ],
  },
  {
    failovers: ['partly', 'worked partly', 'worked killed', 'worked error'],
    verdicts: [
      `warning: ${RECOVERED}, ${INCOMPLETE}`,
      `warning: ${WORK_LEFT}, ${INCOMPLETE}`,
      `warning: This record has ${NO_FAILBACK} to ${US}`,
    ],
  },
  { failovers: ['failed'], verdicts: unrecovered(`failed: The ${NO_REGION}`) },
  {
    failovers: ['failed failed', 'failed killed'],
    verdicts: unrecovered(`failed: The last ${NO_REGION}`),
  },
  { failovers: ['worked failed'], verdicts: unrecovered(`warning: The last ${NO_REGION}`) },
  {
    failovers: ['error'],
    verdicts: unrecovered(
      'failed: The failover of pay found no working Region',
      `this record has ${NO_FAILBACK}`,
    ),
  },
  { failovers: ['killed', ''], verdicts: unrecovered(`warning: ${NO_FAILOVER}`, NO_FAILBACK) },
]

const ROWS = TABLE.flatMap(({ failovers, verdicts }) =>
  failovers.flatMap((over) =>
    FAILBACKS.flatMap((backs, column) =>
      backs.map((back) => [`${over} ${back}`.trim(), verdicts[column]] as const),
    ),
  ),
)

// Without either command there is no record, and a needless failback alone has a test below.
test.each(
  ROWS.filter(([pay]) => pay !== '' && pay !== 'back-needless'),
)('the record of "%s" says %s', (pay, verdict) => {
  expect(verdictOn({ pay })).toBe(verdict)
})

test('a recovery names the Region that was given up', () => {
  expect(verdictOn({ pay: 'worked gave-up' })).toBe(`ok: ${RECOVERED}, and gave up ${US}`)
})

test('the record of nothing but a needless failback has no failover', () => {
  expect(verdictOn({ pay: 'back-needless' })).toBe('warning: This record has no completed failover')
})

test.each([
  ['worked back', 'worked back', `ok: cards and ${RECOVERED}`],
  ['worked back', 'partly back', `warning: cards and ${RECOVERED}, ${INCOMPLETE}`],
  ['worked back', 'failed back', `failed: The ${NO_REGION}`],
  ['worked back', 'back', `warning: ${NO_FAILOVER}`],
  ['worked back', 'worked', `warning: This record has ${NO_FAILBACK} to ${US}`],
  [
    'back',
    'failed back',
    `failed: The ${NO_REGION}, and this record has no completed failover of cards`,
  ],
  ['unaffected back-error back-needless', 'worked back-error back', `ok: ${RECOVERED}`],
  // A later `dr failover --all` for the other family sees this one work in its returned Region.
  ['failed worked back', 'failed back unaffected', `failed: The ${NO_REGION}`],
])('the record of two families with "%s" and "%s" says %s', (cards, pay, verdict) => {
  expect(verdictOn({ cards, pay })).toBe(verdict)
})

/** Returns the verdicts of a row whose failover keeps any failback from being a recovery. */
function unrecovered(
  verdict: string,
  ifOpen = `this record has ${NO_FAILBACK} to ${US}`,
): string[] {
  return [verdict, verdict, `${verdict}, and ${ifOpen}`]
}

/** Returns the tone and the text for families whose commands have had these `ENDINGS`. */
function verdictOn(endingsByFamily: Record<string, string>): string {
  const runs = Object.entries(endingsByFamily).flatMap(([family, endings]) =>
    endings.split(' ').map((name) => {
      const { command, result } = ENDINGS[name as keyof typeof ENDINGS]
      const defaults = { family, lost: [], givenUp: [], isOver: false, regions: [] }
      return { command, families: [{ ...defaults, ...result }] } as RunRecord
    }),
  )
  const { tone, text } = verdictOnIncident(runs)
  return `${tone}: ${text}`
}

function failover(result: Partial<FamilyRecord>) {
  return { command: 'failover', result }
}

function failback(result: Partial<FamilyRecord>) {
  return { command: 'failback', result }
}

function regions(...results: RegionRecord['works'][]): RegionRecord[] {
  return results.map((works) => ({ works }) as RegionRecord)
}
