import { readFile } from 'node:fs/promises'
import { describe, expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { cmuFamily as testFamily } from '../helpers/payments.js'
import { lockstepOnScreen } from '../helpers/screen.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const size = { source: 3, destination: 2 }
const fleet = sharedFleet({
  narrow: testFamily('narrow', size),
  usual: testFamily('usual', size),
  wide: testFamily('wide', size),
})

/** From the first stage behind the plan on; what differs from run to run in characters that take the same room. */
const steady = (screen: string): string =>
  `${screen
    .replace(/[⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏]/g, '⠋')
    .replace(/^.*?^(?=✔ store-pending|⠋)/ms, '')
    .replace(/\b\d:\d\d\b/g, '0:00')
    .replace(/\b\d\d s\b/g, '30 s')
    .replace(/about \d+ (?:s|min)/, 'about 30 s')}\n`

describe.each([
  [60, 'narrow'],
  [80, 'usual'],
  [150, 'wide'],
] as const)('on a terminal of %i columns', (columns, name) => {
  test('a rotation is seen while it happens, by who runs it and by who watches', async () => {
    const place = await fleet.at(name)
    const [, held = ''] = (await place.hsmIds()).source
    const session = ['--hsm', held, 'logged-in', '--user', 'CU:app_crypto']
    await fleet.fault(...session)
    const where = { env: place.env, cwd: place.folder, columns }
    const run = lockstepOnScreen(
      [
        ...['rotate', 'start', ...place.clusterFlags, '--user=CU:app_crypto', '--user=CU:app_batch', '--yes'],
        ...['--new-password=generate', ...place.againFlags, '--spread=all-at-once', '--wait-for-drain=40s'],
      ],
      where,
    )
    const running = await run.until(/spread 1\/2.*copied 1\/2.*new 7\/10/s)
    const watch = lockstepOnScreen(['rotate', 'status', '--watch'], where)
    const watched = await watch.until(/new 7\/10/)
    await fleet.fault(...session, '--off')
    expect(await Promise.all([run.ended, watch.ended])).toEqual([0, 0])
    for (const [name, screen] of Object.entries({ running, watched })) {
      expect(steady(screen)).toBe(await readFile(projectPath('fixtures/terminal', `${columns}-${name}.txt`), 'utf8'))
    }
    // What was live is gone, and how it stands is there.
    for (const screen of [run.text(), watch.text()]) {
      expect(screen).toMatch(/^✔ finalize {2}\d:\d\d$[^›⠋]*: completed; /m)
    }
  })
})
