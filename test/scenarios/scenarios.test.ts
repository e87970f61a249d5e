import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../harness/project.js'
import { TEST_ALL } from '../harness/test-all.js'
import { playScenario } from './play.js'
import { playUsersScenario } from './users.js'

const SCENARIOS = TEST_ALL ? 200 : 10
const USERS_SCENARIOS = TEST_ALL ? 1000 : 60

test(`${SCENARIOS} random scenarios keep the promises`, async () => {
  for (let seed = 1; seed <= SCENARIOS; seed++) {
    const { violation, lines } = await playScenario(seed)
    if (violation !== null) throw new Error([`Scenario ${seed}:`, ...lines].join('\n'))
  }
})

test(`in ${USERS_SCENARIOS} random scenarios, the steps of the users commands end, and lock nobody`, async () => {
  for (let seed = 1; seed <= USERS_SCENARIOS; seed++) {
    const { violation, lines } = await playUsersScenario(seed)
    if (violation !== null)
      throw new Error([`Scenario ${seed}: ${violation.reason}`, ...lines].join('\n'))
  }
})

test('the checker credits both of two failovers that write the same outage', async () => {
  const { violation, lines } = await playScenario(800326)
  const twoAtOnce = /^( *[\d.]+) +run \d+: lockstep failover .*\n\1 +run \d+: lockstep failover /m
  expect(lines.join('\n')).toMatch(twoAtOnce)
  expect(violation).toBeNull()
})

test('a seed gives the same scenario each time', async () => {
  // In scenario 23, two decisions have the same time, so their generations' IDs break the tie.
  const first = await playScenario(23)
  for (let repeats = TEST_ALL ? 9 : 1; repeats > 0; repeats--)
    expect(await playScenario(23)).toEqual(first)
  if (TEST_ALL)
    for (const seed of [1, 2, 3]) expect(await playScenario(seed)).toEqual(await playScenario(seed))
})

test('the README has a row for each exception that the checker makes, and for no other', () => {
  const folder = projectPath('test/scenarios')
  const code = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'))
  const readme = readFileSync(join(folder, 'README.md'), 'utf8')
  const named = code.join().match(/(?<=Exception ")[\w-]+(?=": )/g)
  expect(new Set(readme.match(/(?<=^\| `)[\w-]+/gm))).toEqual(new Set(named))
})
