import { randomBytes } from 'node:crypto'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { controlPath, isRunning } from '../control/client.js'
import type { ControlFile } from '../control/protocol.js'
import { SimulatorError } from '../core/errors.js'
import type { Fleet } from '../fleet/fleet.js'
import { type AddressBlock, CONTROL_PORT, claimBlock } from './address-block.js'
import { type ControlContext, createControlServer } from './control-server.js'
import { HsmFactory } from './hsm-factory.js'
import { PROVISIONING } from './provisioning.js'
import { Shells } from './shells.js'
import { Simulator } from './simulator.js'
import { unusableFolderError } from './wrappers.js'

/** The line of JSON that `lockstep-sim start` prints once the fleet is running. */
export interface ReadyLine {
  readonly ready: true
  /** URL of the AWS endpoint. */
  readonly endpoint: string
  /** Paths of the simulated `cloudhsm_mgmt_util` and `cloudhsm-cli`. */
  readonly managementUtility: string
  readonly cloudhsmCli: string
  /** The environment variables for lockstep and for AWS's own clients. */
  readonly env: Readonly<Record<string, string>>
  /** The path of the `ControlFile`. */
  readonly control: string
}

interface RunningSimulator {
  readonly ready: ReadyLine
  readonly simulator: Simulator
  /** Closes every port, and removes the wrappers and the control file. */
  stop(): Promise<void>
}

/**
 * Runs a fleet in this process. Creates `dir` if it's missing.
 * @throws {SimulatorError} if the folder is unusable or has a running simulator, or an address is
 *   in use
 */
export async function runSimulator(fleet: Fleet, dir: string): Promise<RunningSimulator> {
  await prepareFolder(dir)
  const token = randomBytes(16).toString('hex')
  let started: ControlContext | null = null
  const hsmCount = fleet.clusters.reduce((sum, { hsms }) => sum + hsms.length, 0)
  const block = await claimBlock(dir, hsmCount, () => createControlServer(token, () => started))
  const simulator = await startSimulator(fleet, block, dir)
  const shells = new Shells(dir, simulator)
  simulator.onHsmsChanged = () => shells.refresh()
  started = { simulator, shells }

  const wrappers = shells.install(null)
  const { managementUtility, cloudhsmCli } = wrappers
  const endpoint = simulator.endpointUrl
  const env = { ...shells.awsVariables(null), ...wrappers.env }
  const control = controlPath(dir)
  const controlFile: ControlFile = {
    pid: process.pid,
    host: block.host,
    port: CONTROL_PORT,
    token,
  }
  writeFileSync(control, JSON.stringify(controlFile), { mode: 0o600 })
  return {
    simulator,
    ready: { ready: true, endpoint, managementUtility, cloudhsmCli, env, control },
    stop: async () => {
      rmSync(control, { force: true })
      shells.uninstall()
      await simulator.stop()
      await block.release()
    },
  }
}

async function prepareFolder(dir: string): Promise<void> {
  try {
    mkdirSync(dir, { recursive: true, mode: 0o700 })
  } catch (error) {
    throw unusableFolderError(dir, error)
  }
  if (!(await isRunning(dir))) return
  const suggestion = 'Stop it, or choose another folder with --dir.'
  throw new SimulatorError('ALREADY_RUNNING', `a simulator is already running in ${dir}`, [
    suggestion,
  ])
}

async function startSimulator(fleet: Fleet, block: AddressBlock, dir: string): Promise<Simulator> {
  let simulator: Simulator | undefined
  try {
    simulator = new Simulator(fleet, block, new HsmFactory(fleet, join(dir, 'keys')), PROVISIONING)
    await simulator.start()
    return simulator
  } catch (error) {
    await simulator?.stop()
    await block.release()
    throw simulator ? listenError(error as NodeJS.ErrnoException) : error
  }
}

function listenError({
  code,
  message,
  address,
}: NodeJS.ErrnoException & { address?: string }): SimulatorError {
  return code !== 'EADDRINUSE' && address?.includes(':')
    ? new SimulatorError('NO_IPV6', `can't listen on IPv6: ${message}`, [
        'Remove networkType from the fleet file, or boot without ipv6.disable=1.',
      ])
    : new SimulatorError('ADDRESS_IN_USE', `can't listen: ${message}`, [
        "Change or remove the HSM's eniIp in the fleet file.",
      ])
}
