import { expect, test } from '@jest/globals'
import type { CheckedFamily } from '../../../src/cli/check/document.js'
import { FORMATS, renderAs } from '../../../src/cli/check/formats.js'
import { renderCheckPage } from '../../../src/cli/check/html.js'
import { lineOf } from '../../helpers/command-line.js'
import { brokenFamily, checkOf, familyBehind, readyFamily } from './checked-families.js'

// `test/report/html.test.ts` opens this page in a browser.

const ORIGIN = { user: 'alice', host: 'bastion', version: '1.2.3', isSimulator: false }

const textOf = (families: readonly CheckedFamily[], origin = ORIGIN): string =>
  renderCheckPage(checkOf(...families), origin)
    .replace(/.*<main>/s, '')
    .replace(/<[^>]+>/g, ' ')
    .replaceAll('&#39;', "'")
    .replace(/\s+/g, ' ')

test("the page of a family has its verdict, date, author, findings and what wasn't checked", () => {
  const text = textOf([familyBehind('payments')])
  expect(text).toContain("payments wasn't ready in eu-west-1.")
  expect(text).toContain('Checked 2026-12-26 09:14:07 UTC')
  expect(text).toContain('Users CU:app_crypto')
  expect(text).toContain('Checked by alice on bastion Program lockstep 1.2.3')
  expect(text).toContain('eu-west-1 cluster-bbbbbbbbbbb not ready 2 of 2 behind')
  expect(text).toContain('Set the password there: lockstep repair payments')
  expect(text).toContain('Not checked keys (--keys)')
  expect(text).not.toContain('SIMULATOR')
})

test('the page of a ready family claims a login only where one succeeded', () => {
  const untried = readyFamily('payments', { login: null })
  expect(textOf([readyFamily('payments')])).toContain('Each Region accepted a login')
  expect(textOf([untried])).toContain('No login was tried in eu-west-1.')
  expect(textOf([untried, readyFamily('ledger')])).toContain("a login wasn't tried")
})

test('the page of several families counts them, and lists the worst first', () => {
  const text = textOf([readyFamily('alpha'), brokenFamily('beta', 'typo'), familyBehind('gamma')])
  expect(text).toContain("1 of 3 families wasn't ready. 1 not ready, 1 unknown, 1 ready.")
  expect(text).toMatch(/gamma not ready .* beta unknown .* alpha ready/)
})

test("the page of a check against the simulator can't pass for one against AWS", () => {
  expect(textOf([readyFamily('payments')], { ...ORIGIN, isSimulator: true })).toMatch(/^ SIMULATOR/)
})

test.each(FORMATS)('the format %s hides a typed command, which may contain a token', (format) => {
  const family = familyBehind("payments --store 'command:vault TOKEN'")
  const how = { line: lineOf('check'), verbose: false, isSimulator: false }
  expect(renderAs(format, checkOf({ ...family, family: 'payments' }), how)).not.toContain('TOKEN')
})
