import { expect, test } from '@jest/globals'
import type { Finding } from '../../../src/check/findings.js'
import { checkedFamily } from '../../../src/cli/check/checked-family.js'
import type { CheckedFamily } from '../../../src/cli/check/document.js'
import { renderCheck } from '../../../src/cli/check/table.js'
import { wordFinding } from '../../../src/cli/check/words.js'
import { lineOf } from '../../helpers/command-line.js'
import { checkOf, familyBehind, readyFamily } from './checked-families.js'

const linesOf = (family: CheckedFamily): readonly string[] =>
  renderCheck(checkOf(family), { line: lineOf('check'), verbose: false }).split('\n')

test("the screen of a family that isn't ready names the Regions that would work", () => {
  const [verdict, working] = linesOf(familyBehind('payments'))
  expect(verdict).toContain("payments isn't ready in eu-west-1")
  expect(working).toContain('us-east-1 and ap-southeast-2 would work now')
})

test("a Region without a replica isn't named as one that would work", () => {
  const family = readyFamily('payments', { secret: 'none' })
  expect(linesOf({ ...family, state: 'unknown' })[1]).not.toContain('eu-west-1')
})

test("the verdict blames no single Region if the others aren't known to be ready", () => {
  const family = familyBehind('payments')
  const regions = family.regions.map((region) =>
    region.state === 'ready' ? { ...region, state: 'unknown' as const } : region,
  )
  const lines = linesOf({ ...family, regions })
  expect(lines[0]).toContain("payments isn't ready (")
  expect(lines.join()).not.toContain('would work')
})

test('the table fits 80 columns with keys, faults and an old backup', () => {
  const backup = { backupId: 'a', createdAt: '2026-01-02T03:00:00Z', mayHaveOlderPasswords: true }
  const family = readyFamily('payments', { users: 'different', keys: 'different', backup })
  expect(linesOf(family).filter((line) => line.length > 80)).toEqual([])
})

test('the list of families says what the warning of a ready family is', () => {
  const onHold = { code: 'SCHEDULE_ON_HOLD', at: '2026-12-02T03:00:00Z' } as const
  const findings = [{ ...onHold, severity: 'warning', region: null } as const]
  const line = { ...lineOf('check'), family: 'ledger' }
  const checked = { ...readyFamily('ledger'), checkedAt: onHold.at, findings }
  const families = [checkedFamily(checked, {}, { line, settings: {} }), readyFamily('cards')]
  expect(renderCheck(checkOf(...families), { line, verbose: false })).toMatch(
    /^ledger +ready .* not rotated since a rollback$/m,
  )
})

test('the list of families says for how many each Region works, unless all are ready', () => {
  const listOf = (...families: CheckedFamily[]) =>
    renderCheck(checkOf(...families), { line: lineOf('check'), verbose: false })
  const mixed = listOf(familyBehind('payments'), readyFamily('cards'))
  expect(mixed).toContain('us-east-1 is known to work for 2 of 2')
  expect(mixed).toContain('eu-west-1 is known to work for 1 of 2')
  expect(listOf(readyFamily('payments'), readyFamily('cards'))).not.toContain('known to work')
})

test('the verdict on a ready family counts its warnings', () => {
  const findings = familyBehind('payments').findings.map(
    (finding) => ({ ...finding, severity: 'warning' }) as const,
  )
  expect(linesOf({ ...readyFamily('payments'), findings })[0]).toContain('is ready, with 1 warning')
})

test("keys that were asked for, and that a cluster didn't list, count as not checked", () => {
  const checked = { ...readyFamily('payments'), checkedAt: '', findings: [] }
  const family = checkedFamily(checked, { keys: true }, { line: lineOf('check'), settings: {} })
  expect(linesOf(family).at(-1)).toContain("keys (some clusters didn't list theirs)")
})

test("a secret that AWS doesn't serve has a next command, whatever the error is", () => {
  const secret = { name: 'hsm', access: { region: 'us-east-1' } }
  const error = { name: 'InvalidRequestException', message: '' }
  const failure = { kind: 'rejected', cause: { reason: 'error', error } }
  const problem = { code: 'STORE_UNREADABLE', reason: 'no-access', secret, failure }
  const finding = { code: 'PROBLEM', severity: 'unknown', region: null, problem } as Finding
  const { next } = wordFinding(finding, { line: lineOf('check', [], 'payments'), settings: {} })
  expect(next).toMatchObject([{ command: 'lockstep check payments' }])
})
