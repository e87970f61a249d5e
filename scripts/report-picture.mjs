// Writes docs/report.png from the report that `npm start` leaves in dist. Needs an installed
// Chromium. To shrink the file to a third: pngquant --strip --force --output docs/report.png 48
// docs/report.png
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chromium } from 'playwright-core'

const root = join(import.meta.dirname, '..')
const { browserPath } = await import(pathToFileURL(join(root, 'dist/test/helpers/browser.js')).href)
const executablePath = browserPath()
if (executablePath === null)
  throw new Error("can't find Chromium: install it, or set LOCKSTEP_TEST_BROWSER")
const browser = await chromium.launch({
  executablePath,
  args: process.getuid?.() === 0 ? ['--no-sandbox'] : [],
})
try {
  const page = await browser.newPage({
    viewport: { width: 1080, height: 900 },
    deviceScaleFactor: 1.5,
  })
  await page.goto(pathToFileURL(join(root, 'dist/report.html')).href)
  // The timelines below it would make the picture too tall for the README.
  const { y, height } = await page.locator('section[aria-labelledby=incidents]').boundingBox()
  const clip = { x: 0, y: 0, width: 1080, height: Math.ceil(y + height + 32) }
  await page.screenshot({ path: join(root, 'docs/report.png'), fullPage: true, clip })
} finally {
  await browser.close()
}
