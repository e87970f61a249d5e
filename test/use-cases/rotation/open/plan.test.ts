import { expect, test } from '@jest/globals'
import type { HsmId } from '../../../../src/domain/ids.js'
import { planAlone } from '../../../../src/use-cases/rotation/open/plan.js'
import { operatorErrorOf } from '../../../helpers/errors.js'
import { hsm } from '../../../helpers/rotation.js'
import { placeOf, reported } from '../../../helpers/run-bench.js'

const RULES = { lockoutLimit: 5, createMissing: false }
const [SOURCE, DESTINATION] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']

/** What `rotate plan` is refused with over three and two HSMs, some of which are out of reach. */
const planWithout = async (away: readonly HsmId[]) => {
  const { fleet, ports, users } = placeOf({ hsms: [3, 2] })
  for (const hsmId of away) fleet.at(hsmId).away = true
  const roster = fleet.hsms.map(({ server }) => server)
  const [source, ...destinations] = reported(roster)
  if (source === undefined) throw new Error('there is a source')
  const chosen = { source, destinations, leftOut: [], family: 'family-test', roster }
  return operatorErrorOf(() => planAlone(chosen, users, { console: ports.console, concurrency: 4 }, RULES))
}

test('a lost cluster can be left out of a plan, and single HSMs by a rotation without one', async () => {
  const { code, suggestions } = await planWithout([hsm('b'), hsm('d'), hsm('e')])
  expect(code).toBe('HSM_UNREACHABLE')
  expect(suggestions.slice(0, 2)).toEqual([
    `to plan without a cluster that is lost: --leave-out ${DESTINATION} --reason TEXT in the place of --destination ${DESTINATION}`,
    `rotate start can leave HSMs behind where it is given no --plan: --allow-unreachable ${hsm('b')} --reason TEXT`,
  ])
})

test('without its source nothing is planned', async () => {
  const { message, suggestions } = await planWithout([hsm('a'), hsm('b'), hsm('c')])
  expect(message).toContain(`no HSM of ${SOURCE} can be reached`)
  expect(suggestions[0]).toBe('nothing is planned without the source: name another cluster as --source')
})
