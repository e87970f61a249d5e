import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { mkdtemp, rm } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseFault } from '../../src/simulator/cli/fault.js'
import {
  requestFault,
  requestPasswordCheck,
  requestShell,
  requestState,
} from '../../src/simulator/control/client.js'
import type { FleetState, PasswordCheck } from '../../src/simulator/control/protocol.js'
import type { FaultReport } from '../../src/simulator/faults/catalog.js'
import { parseFaultUser } from '../../src/simulator/faults/options.js'
import { parseFleet, readFleet } from '../../src/simulator/fleet/read-fleet.js'
import type { ListedKey } from '../../src/simulator/hsm/key.js'
import type { Operation } from '../../src/simulator/hsm/protocol.js'
import { ConnectionFaults } from '../../src/simulator/server/connection-faults.js'
import { type ReadyLine, runSimulator } from '../../src/simulator/server/run-simulator.js'
import { projectPath } from './project.js'

/** A simulator in this process. End it with `await using`, or with `stop`. */
export interface RunningFleet extends AsyncDisposable {
  /** The simulator's temporary folder, which `stop` removes. */
  readonly dir: string
  /** What the simulator prints once it's ready, with its AWS endpoint and the utilities' paths. */
  readonly ready: ReadyLine
  /** The variables that point lockstep and AWS's clients at the simulator. */
  readonly env: Readonly<Record<string, string>>
  /** Returns the variables of `lockstep-sim env --host NAME`. */
  hostEnv(name: string): Promise<Readonly<Record<string, string>>>
  /** Returns what `lockstep-sim state --json` prints. */
  state(options?: { readonly counters?: boolean }): Promise<FleetState>
  /** Says which HSMs have this password for a user such as `CU:app_crypto`. It costs no login. */
  check(user: string, password: string): Promise<PasswordCheck>
  /** Returns the keys of each HSM, in the order of `state`. */
  keys(): ListedKey[][]
  /**
   * Injects a fault, from the arguments of `lockstep-sim fault`:
   * `fault('unreachable', '--hsm', id)`.
   */
  fault(...args: readonly string[]): Promise<FaultReport>
  /** Returns a function that restores all users, keys and secrets to what they are now. */
  snapshot(): () => void
  /** Stops the simulator, and removes its folder. */
  stop(): Promise<void>
}

/** Runs a simulator for the contents of a fleet file, or for its path (see `fleetFixture`). */
export async function simulate(fleet: object | string): Promise<RunningFleet> {
  const parsed = typeof fleet === 'string' ? readFleet(fleet) : parseFleet(JSON.stringify(fleet))
  const dir = await mkdtemp(join(tmpdir(), 'lockstep-sim-'))
  const running = await runSimulator(parsed, dir)
  async function stop(): Promise<void> {
    await running.stop()
    await rm(dir, { recursive: true, force: true })
  }
  return {
    dir,
    ready: running.ready,
    env: running.ready.env,
    hostEnv: async (name) => (await requestShell(dir, name)).variables,
    state: ({ counters = false } = {}) => requestState(dir, counters),
    check: (user, password) => requestPasswordCheck(dir, parseFaultUser(user), password),
    keys: () => running.simulator.servers.map(({ hsm }) => [...hsm.keys.values()]),
    fault: async (...words) => requestFault(dir, parseFault(words).request),
    snapshot: () => running.simulator.snapshot(),
    stop,
    [Symbol.asyncDispose]: stop,
  }
}

/** Returns the path of a file in `fixtures/fleets`, such as `drill.yaml`. */
export function fleetFixture(name: string): string {
  return projectPath('fixtures/fleets', name)
}

/** Returns the options of an SDK client for one Region of the simulator. */
export function accessTo({ ready, env }: RunningFleet, region: string) {
  return {
    region,
    endpoint: ready.endpoint,
    credentials: { accessKeyId: env['AWS_ACCESS_KEY_ID'] ?? '', secretAccessKey: 'simulated' },
  }
}

/**
 * Calls `listener` whenever an HSM in this process has a request, before it carries that out or
 * answers. Dispose of the result to stop.
 */
export function onHsmRequest(listener: (operation: Operation) => void): Disposable {
  const { trigger } = ConnectionFaults.prototype
  ConnectionFaults.prototype.trigger = function (operation, user) {
    listener(operation)
    return trigger.call(this, operation, user)
  }
  return {
    [Symbol.dispose]() {
      ConnectionFaults.prototype.trigger = trigger
    },
  }
}

/** Runs `work`, and counts the pages of clusters, backups and Regions that simulators are asked for. */
export async function countAwsListings(work: () => Promise<unknown>): Promise<number> {
  let count = 0
  function onRequest(message: unknown): void {
    const { headers, url } = (message as { request: IncomingMessage }).request
    if (/DescribeClusters|DescribeBackups|listRegions/.test(`${headers['x-amz-target']} ${url}`))
      count += 1
  }
  subscribe('http.server.request.start', onRequest)
  await work().finally(() => unsubscribe('http.server.request.start', onRequest))
  return count
}
