import { expect, test } from '@jest/globals'
import { adviseSilences } from '../../../src/cli/advice/silence.js'
import type { Silence, Silent, Suspect } from '../../../src/common/silence.js'
import { parseSettings } from '../../../src/family/settings.js'
import type { RotationEvent } from '../../../src/rotation/journal/events.js'
import { lineOf } from '../../helpers/command-line.js'
import { begun, EU, hsmOf, run, stopped, summaryAfter, US } from '../../helpers/events.js'

const SETTINGS = parseSettings({
  source: 'us-east-1/cluster-aaaaaaaaaaa',
  destination: ['eu-west-1/cluster-bbbbbbbbbbb'],
})

const hsm = (...suspects: Suspect[]): Silent => ({ kind: 'hsm', suspects })
const aws = ({ region }: Suspect): Silent => ({ kind: 'aws', region })
const [EU_1, EU_2] = [hsmOf(EU, 0), hsmOf(EU, 1)]

const commandFor = (silent: Silent[], events: RotationEvent[] | null, command = 'rotate start') => {
  const silences = silent.map((one): Silence => ({ ...one, giveUpAt: '' }))
  const summary = events && summaryAfter([...events, stopped({ code: 'INTERRUPTED' })])
  return adviseSilences(silences, summary, lineOf(command), SETTINGS)?.command ?? null
}

test.each([
  ['AWS in the search', [aws(EU)], null, 'start payments --skip eu-west-1'],
  ['an HSM in the checks', [hsm(EU_1)], [run()], 'start payments --skip hsm-b1'],
  ['all HSMs of a cluster', [hsm(EU_1), hsm(EU_2)], begun(), 'resume payments --skip cluster-b'],
  ['AWS and an HSM there', [aws(EU), hsm(EU_1)], begun(), 'resume payments --skip eu-west-1'],
  ['either end of syncUser', [hsm(EU_1, hsmOf(US, 0))], begun(), 'resume payments'],
])('the silence of %s gets the command that follows Ctrl-C', (_, silent, events, command) => {
  expect(commandFor(silent, events)).toBe(`lockstep rotate ${command}`)
})

test('a silence in a rollback gets a rollback', () => {
  expect(commandFor([hsm(EU_1)], begun(), 'rotate rollback')).toBe(
    'lockstep rotate rollback payments --skip hsm-b1',
  )
})

test('a silence gets no command if nothing would be left', () => {
  expect(commandFor([aws(US), aws(EU)], null)).toBeNull()
  expect(commandFor([aws(US), aws(EU)], begun())).toBeNull()
})

test("a silence of the store's own Region gets the failover, since --skip wouldn't help", () => {
  expect(commandFor([aws(US), { kind: 'store', region: US.region }], begun())).toBe(
    'lockstep dr failover payments --lost us-east-1',
  )
})
