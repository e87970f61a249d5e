import { spawn } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseFault } from '../../src/simulator/cli/fault.js'
import {
  requestCheck,
  requestFault,
  requestShell,
  requestState,
} from '../../src/simulator/control-client.js'
import type { FaultReport } from '../../src/simulator/faults/catalog.js'
import { parseUser } from '../../src/simulator/faults/options.js'
import { parseFleet, readFleet } from '../../src/simulator/fleet/read-fleet.js'
import { type Ready, runSimulator } from '../../src/simulator/run-simulator.js'
import type { FleetState, PasswordCheck } from '../../src/simulator/server/control-server.js'
import { provideKeys } from './rsa-keys.js'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
const PROGRAM = join(ROOT, 'bin/lockstep-sim.js')

export interface RunningFleet {
  /** A temporary folder that `stop` removes. */
  readonly dir: string
  readonly ready: Ready
  /** For lockstep and for AWS's clients. */
  readonly env: Readonly<Record<string, string>>
  /** The variables of `lockstep-sim env --host NAME`, with that host's own state folder. */
  hostEnv(name: string): Promise<Readonly<Record<string, string>>>
  /** The same as `lockstep-sim state --json`. */
  state(options?: { readonly counters?: boolean }): Promise<FleetState>
  /** The same as `lockstep-sim check --json`. @param user `CU:name` */
  check(user: string, password: string): Promise<PasswordCheck>
  /** Takes the arguments of `lockstep-sim fault`: `fault('unreachable', '--hsm', id)`. */
  fault(...args: readonly string[]): Promise<FaultReport>
  stop(): Promise<void>
}

export interface RestorableFleet extends RunningFleet {
  /** @returns a function that restores all users and secrets to their current state */
  snapshot(): () => void
}

/** Path of a fleet in `fixtures/fleets/`. */
export const fleetFixture = (name: string): string => join(ROOT, 'fixtures/fleets', name)

/**
 * Runs a simulator in this process.
 * @param fleet an object, or the path of a fleet file
 * @param keyOwners users whose `generate` keys come from `keysOf`
 */
export const simulate = async (
  fleet: object | string,
  keyOwners: readonly string[] = [],
): Promise<RestorableFleet> => {
  const home = await mkdtemp(join(tmpdir(), 'lockstep-sim-'))
  const dir = join(home, 'sim')
  try {
    const read = typeof fleet === 'string' ? readFleet(fleet) : parseFleet(JSON.stringify(fleet))
    provideKeys(dir, keyOwners)
    const running = await runSimulator(read, dir)
    const stop = async () => {
      await running.stop()
      await rm(home, { recursive: true, force: true })
    }
    return { ...fleetAt(dir, running.ready, stop), snapshot: () => running.simulator.snapshot() }
  } catch (error) {
    await rm(home, { recursive: true, force: true })
    throw error
  }
}

/** Like `simulate`, but starts `bin/lockstep-sim.js`. The simulator never outlives this process. */
export const startSimulator = async (fleet: object | string): Promise<RunningFleet> => {
  const home = await mkdtemp(join(tmpdir(), 'lockstep-sim-'))
  const dir = join(home, 'sim')
  const path = typeof fleet === 'string' ? fleet : join(home, 'fleet.json')
  if (typeof fleet !== 'string') await writeFile(path, JSON.stringify(fleet))
  const args = [PROGRAM, 'start', '--fleet', path, '--dir', dir, '--ends-with-stdin']
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'pipe'] })
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()))
  let errors = ''
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    errors += chunk
  })
  try {
    return fleetAt(dir, JSON.parse(await firstLine(child.stdout, ended)), async () => {
      child.kill('SIGTERM')
      await ended
      await rm(home, { recursive: true, force: true })
    })
  } catch {
    child.kill('SIGKILL')
    await ended
    await rm(home, { recursive: true, force: true })
    throw new Error(`the simulator did not start: ${errors}`)
  }
}

const fleetAt = (dir: string, ready: Ready, stop: () => Promise<void>): RunningFleet => ({
  dir,
  ready,
  env: ready.env,
  hostEnv: async (name) => (await requestShell(dir, name)).variables,
  state: ({ counters = false } = {}) => requestState(dir, counters),
  check: (user, password) => requestCheck(dir, parseUser(user), password),
  fault: async (...words) => requestFault(dir, parseFault(words).request),
  stop,
})

const firstLine = (output: NodeJS.ReadableStream, ended: Promise<void>): Promise<string> =>
  new Promise((resolve, reject) => {
    let text = ''
    output.setEncoding('utf8')
    output.on('data', (chunk: string) => {
      text += chunk
      if (text.includes('\n')) resolve(text.slice(0, text.indexOf('\n')))
    })
    void ended.then(() => reject(new Error('ended')))
  })
