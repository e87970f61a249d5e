import { spawnSync } from 'node:child_process'
import { UTILITIES } from '../../src/clusters/choose-utility.js'
import {
  clustersOf,
  FAMILY,
  FIRST_PASSWORD,
  type Fleet,
  formatFleet,
  usersOf,
  usualFleet,
} from './fleet.js'
import { type Bench, projectPath, timed } from './measure.js'
import { Site } from './site.js'
import { print, row, seconds, times } from './table.js'

/** A fifth of the usual latencies. With those, the script for CMU alone takes over two minutes. */
const LARGE = { hsms: [4, 4, 4], users: 20, hsmMs: 20, awsMs: 10 }

/** Compares a rotation of many users with an `expect` script that has only the HSMs to do. */
export const measureManyUsers = async ({ program, quick }: Bench): Promise<void> => {
  const size = quick ? usualFleet(quick) : { ...usualFleet(quick), ...LARGE }
  print(`Many users: ${size.users} on ${formatFleet(size)}`)
  if (spawnSync('expect', ['-v']).error) return print("  Not measured: expect isn't installed.")

  for (const utility of UTILITIES) {
    await using ourSite = await Site.open(program, { ...size, utility })
    await using theirSite = await Site.open(program, { ...size, utility, hasStore: false })
    // Side by side, because both take long and the script does little but wait.
    const [ours, script] = await Promise.all([ourSite.rotate(), rotateByExpect(theirSite)])
    row(`by ${utility}`, seconds(ours.seconds), `with ${ours.requests.length} requests to AWS`)
    row("  the expect script's", seconds(script), `${times(script / ours.seconds)} its speed`)
  }
}

const rotateByExpect = async (site: Site): Promise<number> => {
  const { fleet } = site
  const config = site.path('merged.cfg')
  await site.lockstep('config', 'generate', FAMILY, `--out=${config}`)

  const env = { ...site.env(), OLD: FIRST_PASSWORD, NEW: 'TEST-new-1' }
  const script = projectPath(`test/bench/${fleet.utility}.exp`)
  const variable = fleet.utility === 'cmu' ? 'LOCKSTEP_CMU' : 'LOCKSTEP_CLOUDHSM_CLI'
  const utility = site.simulator.env[variable] ?? ''
  const args = [script, utility, config, targetsOf(fleet).join(' '), usersOf(fleet).join(' ')]
  const run = await timed('expect', args, env)

  for (const user of usersOf(fleet)) await site.requireEverywhere(env.NEW, user)
  return run.seconds
}

/** The first line of each script says what it takes. */
const targetsOf = (fleet: Fleet): (string | number)[] => {
  if (fleet.utility !== 'cmu')
    return clustersOf(fleet).flatMap(({ clusterId, hsms }) => [clusterId, hsms])
  const count = fleet.hsms.reduce((sum, hsms) => sum + hsms)
  const canary = fleet.hsms[0] ?? 0
  return [...new Set([0, canary, ...Array(count).keys()])]
}
