import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import type { Browser, Page } from 'playwright-core'
import { renderCheckPage } from '../../src/cli/check/html.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import { renderHtml } from '../../src/report/html/page.js'
import { brokenFamily, checkOf, familyBehind, readyFamily } from '../cli/check/checked-families.js'
import { browserPath } from '../helpers/browser.js'
import { A, APP, B, begin, change, login, recordOf, reportAfter, stop, write } from './rotations.js'

const executablePath = browserPath()
const withBrowser = executablePath === null ? describe.skip : describe

const HOSTILE =
  '<img src=x onerror=document.title="taken">"\'><script>document.title="taken"</script>'

const record = recordOf({ users: [APP, HOSTILE as UserKey], skipped: [{ ...B, hsmId: null }] })
const report = renderHtml(
  reportAfter([
    ...begin('start', record, {
      reason: HOSTILE,
      identities: ['arn:aws:sts::111122223333:assumed-role/rotation/alice'],
    }),
    {
      ...{
        type: 'signing-requested',
        request: 1,
        kind: 'quorum',
        operation: 'set-password',
        user: APP,
        where: A,
      },
      ...{ signers: [], needed: 2, folders: [], code: '', expiresAt: '' },
    },
    { type: 'signed', request: 1, by: 'carol' },
    write(A),
    ...begin('resume', record),
    ...change(A),
    login(B, 'refused', 'old'),
    stop({ code: 'CHANGE_FAILED', where: A, user: HOSTILE as UserKey, detail: HOSTILE }),
  ]),
)

const check = renderCheckPage(
  checkOf(readyFamily('ledger'), familyBehind(HOSTILE), brokenFamily('signing', HOSTILE)),
  { user: HOSTILE, host: 'bastion', version: '1.0.0', isSimulator: true },
)

let browser: Browser | undefined
afterAll(() => browser?.close())

withBrowser.each([
  ['the report of a rotation with errors', report, 'carol (2 needed)'],
  ['the page of a check', check, 'lockstep repair'],
])('%s', (_name, html, shown) => {
  let page: Page
  const requestsAndErrors: string[] = []

  beforeAll(async () => {
    const { chromium } = await import('playwright-core')
    // Chromium's sandbox doesn't run as root.
    const args = process.getuid?.() === 0 ? ['--no-sandbox'] : []
    browser ??= await chromium.launch({ executablePath: executablePath ?? '', args })
    page = await browser.newPage()
    page.on('request', (request) => requestsAndErrors.push(request.url()))
    page.on('console', (message) => requestsAndErrors.push(message.text()))
    await page.setContent(html)
  })

  test('the HTML page loads nothing, and shows markup in names as text', async () => {
    expect(requestsAndErrors).toEqual([])
    const text = await page.locator('main').innerText()
    expect(text).toContain(shown)
    expect(text).toContain(HOSTILE)
    expect(await page.locator('img, script, [onerror]').count()).toBe(0)
  })

  test.each([
    ['a phone', 'screen', 390],
    ['a sheet of paper', 'print', 794],
  ] as const)('the HTML page fits %s', async (_, media, width) => {
    await page.emulateMedia({ media })
    await page.setViewportSize({ width, height: 900 })
    const tooWide = `[...document.querySelectorAll('main *')]
      .filter((element) => element.getBoundingClientRect().right > innerWidth).map(({ outerHTML }) => outerHTML)`
    expect(await page.evaluate(tooWide)).toEqual([])
  })

  test.each([
    'light',
    'dark',
  ] as const)('the HTML page passes the accessibility checks of axe in %s colors', async (colorScheme) => {
    await page.emulateMedia({ media: 'screen', colorScheme })
    await page.evaluate(
      readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'),
    )
    const violations =
      'axe.run().then(({ violations }) => violations.map(({ id, nodes }) => [id, nodes[0].html]))'
    expect(await page.evaluate(violations)).toEqual([])
  })
})
