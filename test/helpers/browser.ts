import { spawnSync } from 'node:child_process'

const NAMES = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable']

/** `LOCKSTEP_TEST_BROWSER`, or a Chromium on the PATH, or null. Nothing is downloaded. */
export const browserPath = (): string | null => {
  const named = process.env['LOCKSTEP_TEST_BROWSER']
  if (named) return named
  const { stdout } = spawnSync(
    'sh',
    ['-c', NAMES.map((name) => `command -v ${name}`).join(' || ')],
    {
      encoding: 'utf8',
    },
  )
  return stdout.trim() || null
}
