import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { createAnonymizer } from '../../src/selftest/anonymize.js'
import { projectPath } from '../harness/project.js'
import { expectReplay, parseReport } from './replay.js'

/** The folder for reports from real clusters, as CONTRIBUTING.md describes. */
const REPORTS = projectPath('fixtures/selftest')

for (const name of existsSync(REPORTS) ? readdirSync(REPORTS) : [])
  test(`${name} replays with the outcomes that it lists`, () =>
    expectReplay(parseReport(readFileSync(join(REPORTS, name), 'utf8'))))

test.each([
  ['User: arn:aws:sts::111122223333:assumed-role/ops/kim@acme.com is', 'User: [arn-1] is'],
  ['111122223333 as Admin_111122223333', '[account-1] as Admin_[account-1]'],
  ['10.0.0.7:2223, 10.0.0.8 and 0(10.0.0.7)', '192.0.2.1:2223, 192.0.2.2 and 0(192.0.2.1)'],
  ['[2600:1f18:aa::7]:2223 or fd00::1: no', '[2001:db8::1]:2223 or 2001:db8::2: no'],
  ['ip-10-0-0-7 at hsm.corp.acme.com', 'host-1 at host-1.example'],
  ['via http://proxy:3128/', 'via [url-1]'],
  ['"/home/kim/ca.crt" in sg-0123abcd', '"/path/1" in sg-1'],
  ['"serial-number": "5.3G1941-ICM000590"', '"serial-number": "serial-1"'],
  ['admin@cluster-tbaqkxd5ixe >', 'admin@cluster-00000000000000001 >'],
])('a report has placeholders in %s', (text, expected) => {
  expect(createAnonymizer()(text)).toBe(expected)
})

test('a report keeps versions, times, key references and commands', () => {
  const text =
    '5.17.1 2026-10-07T02:52:10Z 0x0000000000001234 0x000a000000001234 /opt/cloudhsm/etc/customerCA.crt attr.token=true --cluster-id hsm2m.medium Retry/Ignore/Abort?(R/I/A):'
  expect(createAnonymizer()(text)).toBe(text)
})
