import { deepStrictEqual, ok } from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { RunningFleet } from '../helpers/simulator.js'
import { STORE_IDENTITY, STORE_RECIPIENT } from '../helpers/stores.js'
import {
  ADMIN_PASSWORD,
  clusterFlags,
  clustersOf,
  FIRST_PASSWORD,
  type Fleet,
  userFlags,
  userNames,
  withSimulator,
} from './fleet.js'
import { atLeast, atMost, LOCKSTEP, medians, print, projectPath, timed } from './measure.js'

export const LATENCY_MS = 20

/** lockstep and the script must send these operations equally often. */
const COMPARED = ['list', 'quorum', 'change', 'extract', 'insert'] as const

type Rotate = (env: Readonly<Record<string, string>>) => ReturnType<typeof timed>

/**
 * Prints how much faster lockstep rotates than the script, and how often it starts the utility.
 * @param startSeconds is added to each start of the utility
 * @throws if a rotation fails, or if the two didn't do the same work
 */
export const compareRotations = (fleet: Fleet, rounds: number, startSeconds = 0): Promise<void> =>
  withSimulator(fleet, LATENCY_MS, async (simulator) => {
    const utility = await countingUtility(simulator, fleet, startSeconds)
    const rotate = rotationsOn(simulator, fleet)
    const byScript = await scriptFor(simulator, fleet, utility.path)
    let starts = 0
    const { lockstep, script } = await medians(rounds, {
      script: () => rotate(byScript),
      lockstep: async () => {
        const before = await utility.starts()
        const result = await rotate((env) =>
          byLockstep(fleet, { ...simulator.env, ...env, ...utility.env }),
        )
        starts = Math.max(starts, (await utility.starts()) - before)
        return result
      },
    })

    const hsms = fleet.clusters.reduce((sum, count) => sum + count)
    const targets = fleet.utility === 'cmu' ? hsms : fleet.clusters.length
    const name = `${fleet.utility} ${fleet.clusters.join('+')} x ${fleet.users}`
    const times = [lockstep, script]
      .map((seconds) => `${seconds.toFixed(2)} s`.padStart(8))
      .join(' ')
    const ratio = atLeast(hsms >= 12 && fleet.users >= 20 ? 2.3 : 1, script / lockstep, 'x')
    print(
      `${name.padEnd(24)}${times} ${ratio}${atMost(2 * targets + 4, starts, 'starts')}`.trimEnd(),
    )
  })

/**
 * Each rotation begins with the password that the last one set, an empty state folder, and no
 * store.
 */
const rotationsOn = (simulator: RunningFleet, fleet: Fleet) => {
  let password = FIRST_PASSWORD
  let count = 0
  let firstWork: readonly number[] | undefined
  return async (rotate: Rotate) => {
    const next = `TEST-new-${++count}`
    const before = await workDone(simulator)
    const folder = join(simulator.dir, `state-${count}`)
    const result = await rotate({
      ADMIN: ADMIN_PASSWORD,
      OLD: password,
      NEW: next,
      LOCKSTEP_STATE_DIR: folder,
    })
    password = next

    const { hsms } = await simulator.check(`CU:app_${fleet.users}`, next)
    ok(
      hsms.every(({ match }) => match),
      "an HSM doesn't have the new password",
    )
    const work = (await workDone(simulator)).map((total, index) => total - (before[index] ?? 0))
    firstWork ??= work
    deepStrictEqual(
      work,
      firstWork,
      `lockstep and the script differ in ${COMPARED.join(', ')} or logouts`,
    )
    return result
  }
}

/**
 * Logouts count the users' logins. With CMU, lockstep's admin logs in more often, because it has
 * more sessions.
 */
const workDone = async (simulator: RunningFleet): Promise<readonly number[]> => {
  const { hsms } = await simulator.state({ counters: true })
  return [...COMPARED, 'logout' as const].map((name) =>
    hsms.reduce((sum, hsm) => sum + (hsm.operations?.[name] ?? 0), 0),
  )
}

/** With a passphrase, most of the time would go into key stretching. */
const byLockstep = (fleet: Fleet, env: Readonly<Record<string, string>>) => {
  const passwords = [
    '--admin-password=env:ADMIN',
    '--current-password=env:OLD',
    '--new-password=env:NEW',
  ]
  const store = [
    `--store=file:${env['LOCKSTEP_STATE_DIR']}.age`,
    `--store-recipient=${STORE_RECIPIENT}`,
    '--store-identity=env:IDENTITY',
  ]
  const flags = [
    ...clusterFlags(fleet),
    ...userFlags(fleet),
    '--admin=admin',
    ...passwords,
    ...store,
    '--yes',
  ]
  return timed(process.execPath, [LOCKSTEP, 'rotate', 'start', ...flags], {
    ...env,
    IDENTITY: STORE_IDENTITY,
  })
}

const scriptFor = async (
  simulator: RunningFleet,
  fleet: Fleet,
  utility: string,
): Promise<Rotate> => {
  const config = join(simulator.dir, 'merged.cfg')
  const generate = [LOCKSTEP, 'config', 'generate', ...clusterFlags(fleet), `--out=${config}`]
  await timed(process.execPath, generate, { ...simulator.env, LOCKSTEP_STATE_DIR: simulator.dir })

  const servers = fleet.clusters.flatMap((count) => Array(count).fill(null)).keys()
  const canary = fleet.clusters[0]
  const targets =
    fleet.utility === 'cmu'
      ? [...new Set([0, canary, ...servers])]
      : clustersOf(fleet).flatMap(({ clusterId }, index) => [clusterId, fleet.clusters[index]])
  const script = projectPath(`test/bench/${fleet.utility}.exp`)
  return (env) =>
    timed('expect', [script, utility, config, targets.join(' '), userNames(fleet).join(' ')], env)
}

/**
 * Wraps the simulated utility, to count and to delay its sessions. `--version` and `--help` connect
 * nowhere.
 */
const countingUtility = async ({ dir, env }: RunningFleet, fleet: Fleet, startSeconds: number) => {
  const variable = fleet.utility === 'cmu' ? 'LOCKSTEP_CMU' : 'LOCKSTEP_CLOUDHSM_CLI'
  const path = join(dir, 'counting-utility')
  const log = `${path}.starts`
  const delay = startSeconds > 0 ? `sleep ${startSeconds}` : ''
  const wrapper = `#!/bin/sh
case "$*" in *--version | *--help) ;; *) printf . >> '${log}'; ${delay} ;; esac
exec '${env[variable]}' "$@"
`
  await writeFile(path, wrapper, { mode: 0o755 })
  await writeFile(log, '')
  return { path, env: { [variable]: path }, starts: async () => (await readFile(log)).length }
}
