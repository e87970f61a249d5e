import { expect, test } from '@jest/globals'
import { USER } from '../../helpers/cli-rotation.js'
import { cmuFamily } from '../../helpers/payments.js'
import { secretSearch } from '../../helpers/secret-search.js'
import { sharedFleet } from '../../helpers/shared-fleet.js'

// No other text resembles eight characters of these, and each needs escaping somewhere.
const env = { NEW: 'nQ7+w/Vx3"Kd&9zR%new1', OLD: 'oT4=m?Jb8<Lc$2sY%old2', OFFICER: 'fH6~p;Gw5>Ue^1aX%off3' }
const users = [
  { type: 'CO', name: 'admin', password: env.OFFICER },
  { type: 'CU', name: 'app_crypto', password: env.OLD },
]
const fleet = sharedFleet({ watched: cmuFamily('watched', { users }) })

test('a CMU rotation that fails and resumes shows no password in files, output or processes', async () => {
  const place = await fleet.at('watched')
  const search = secretSearch(Object.values(env), [place.folder, fleet.running.dir])
  await fleet.fault('refuse', '--operation', 'change')
  const paused = await search.during((watch) => place.start([], { env, ...watch }))
  await fleet.fault('refuse', '--off')
  const resumed = await place.resume(['--silence-timeout=2'], { env })
  search.inFiles()

  expect([paused.exitCode, resumed.exitCode]).toEqual([4, 0])
  expect(await place.holds(USER, env.NEW)).toEqual([true, true])
  expect([...search.programs]).toContainEqual(expect.stringContaining('cmu/main.js'))
  expect([...search.leaks]).toEqual([])
  for (const { stdout, stderr } of [paused, resumed]) expect(search.inText(stdout + stderr)).toEqual([])
})
