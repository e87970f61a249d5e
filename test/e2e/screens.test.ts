import { readFile } from 'node:fs/promises'
import { expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { onHsms } from '../helpers/observed.js'
import { testFamily } from '../helpers/payments.js'
import { lockstepOnScreen } from '../helpers/screen.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({ usual: testFamily('usual', { source: 2, destination: 2 }) })

/** From the first stage behind the plan on; what differs from run to run in characters that take the same room. */
const steady = (screen: string): string =>
  `${screen
    .replace(/[⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏]/g, '⠋')
    .replace(/^.*?^(?=✔ store-pending|⠋)/ms, '')
    .replace(/\b\d:\d\d\b/g, '0:00')
    .replace(/\b\d\d s\b/g, '30 s')
    .replace(/about \d+ (?:s|min)/, 'about 30 s')}\n`

test('a rotation is seen while it happens, by who runs it and by who watches', async () => {
  const place = await fleet.at('usual')
  const session = [...onHsms((await place.hsmIds()).source), 'logged-in', '--user', 'CU:app_crypto']
  await fleet.fault(...session)
  const where = { env: place.env, cwd: place.folder, columns: 80 }
  const run = lockstepOnScreen(
    [
      ...['rotate', 'start', ...place.clusterFlags, '--user=CU:app_crypto', '--current-password=env:OLD', '--yes'],
      ...['--new-password=generate', ...place.againFlags, '--spread=all-at-once', '--wait-for-drain=40s'],
    ],
    where,
  )
  const running = await run.until(/, waiting \d+ s.*changed 0\/1.*› waiting.*new 0\/4.*failed logins/s)
  const watch = lockstepOnScreen(['rotate', 'status', '--watch'], where)
  const watched = await watch.until(/old \(login-current.*new 0\/4.*failed logins/s)
  await fleet.fault(...session, '--off')
  expect(await Promise.all([run.ended, watch.ended])).toEqual([0, 0])
  for (const [name, screen] of Object.entries({ running, watched })) {
    expect(steady(screen)).toBe(await readFile(projectPath('fixtures/terminal', `80-${name}.txt`), 'utf8'))
  }
  // What was live is gone, and how it stands is there.
  for (const screen of [run.text(), watch.text()]) {
    expect(screen).toMatch(/^✔ finalize {2}\d:\d\d$[^›⠋]*: completed; /m)
  }
})
