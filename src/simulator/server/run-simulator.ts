import { randomBytes } from 'node:crypto'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { type ControlFile, controlPath, isRunning } from '../control-client.js'
import type { Fleet } from '../fleet/fleet.js'
import { Problem } from '../problem.js'
import { type AddressBlock, claimBlock } from './address-block.js'
import { controlChannel } from './control-channel.js'
import { FleetKeys } from './fleet-keys.js'
import { stopListening } from './listen.js'
import { type Programs, writePrograms } from './programs.js'
import { Simulator } from './simulator.js'

/** What `start` prints when everything listens. */
export interface Ready {
  readonly ready: true
  /** URL of the AWS endpoint. */
  readonly endpoint: string
  /** The program to start instead of `cloudhsm_mgmt_util`. */
  readonly managementUtility: string
  /** The program to start instead of `cloudhsm-cli`. */
  readonly cloudhsmCli: string
  /** Environment for the product and for AWS's own clients. */
  readonly env: Readonly<Record<string, string>>
  /** File that tells the other commands where to ask. */
  readonly control: string
}

export interface RunningSimulator {
  readonly ready: Ready
  readonly simulator: Simulator
  /** @returns what puts the users of every HSM, and the secrets, back to how they are now */
  remember(): () => void
  /** Closes every port and removes what was written into the folder. */
  stop(): Promise<void>
}

/**
 * Runs a fleet in this process.
 * @param dir folder for its files; made when missing
 * @throws {Problem} another simulator runs in the folder, the folder cannot be used, or an address is taken
 */
export const runSimulator = async (fleet: Fleet, dir: string): Promise<RunningSimulator> => {
  await refuseOccupied(dir)
  const token = randomBytes(16).toString('hex')
  let simulator: Simulator | null = null
  const count = fleet.clusters.reduce((sum, { hsms }) => sum + hsms.length, 0)
  const block = await claimBlock(dir, count, () => controlChannel(token, () => simulator))
  const running = await made(fleet, block, dir)
  try {
    await running.listen()
  } catch (error) {
    await giveUp(running, block)
    throw cannotListen(error as NodeJS.ErrnoException)
  }
  simulator = running
  const programs = writePrograms(dir, fleet.behaviour)
  const address = block.claims[0]?.address()
  if (!address || typeof address === 'string') throw new Error('the control channel is not listening')
  const env = environment(fleet, running.endpoint, programs)
  const control: ControlFile = { pid: process.pid, host: block.host, port: address.port, token, env }
  writeFileSync(controlPath(dir), JSON.stringify(control), { mode: 0o600 })
  return {
    simulator: running,
    ready: {
      ready: true,
      endpoint: running.endpoint,
      managementUtility: programs.managementUtility,
      cloudhsmCli: programs.cloudhsmCli,
      env,
      control: controlPath(dir),
    },
    remember: () => remember(running),
    stop: async () => {
      rmSync(controlPath(dir), { force: true })
      programs.remove()
      await giveUp(running, block)
    },
  }
}

const remember = ({ appliances, secrets }: Simulator): (() => void) => {
  const hsms = appliances.map(({ hsm }) => ({ hsm, users: hsm.users.map((user) => ({ ...user })) }))
  const restoreSecrets = secrets.all.map((secret) => secret.remember())
  return () => {
    for (const { hsm, users } of hsms) hsm.replaceUsers(users)
    for (const restore of restoreSecrets) restore()
  }
}

const made = async (fleet: Fleet, block: AddressBlock, dir: string): Promise<Simulator> => {
  try {
    return new Simulator(fleet, block, new FleetKeys(dir, fleet.folder))
  } catch (error) {
    await Promise.all(block.claims.map(stopListening))
    throw error
  }
}

/** An address of IPv6 needs a system that has IPv6 at all. */
const cannotListen = ({ code, message, address }: NodeJS.ErrnoException & { readonly address?: string }): Problem =>
  code !== 'EADDRINUSE' && address?.includes(':') === true
    ? new Problem('NO_IPV6', `this machine has no IPv6 for the clusters that want it: ${message}`, [
        'take networkType out of the fleet file, or start the system without ipv6.disable=1',
      ])
    : new Problem('ADDRESS_IN_USE', `cannot listen: ${message}`, ['give the HSM another eniIp, or none'])

const refuseOccupied = async (dir: string): Promise<void> => {
  try {
    mkdirSync(dir, { recursive: true, mode: 0o700 })
  } catch (error) {
    throw new Problem('DIR_UNUSABLE', `cannot use ${dir}: ${(error as NodeJS.ErrnoException).code}`, [], 2)
  }
  if (!(await isRunning(dir))) return
  throw new Problem('ALREADY_RUNNING', `another simulator runs in ${dir}`, ['give another folder with --dir'])
}

const giveUp = async (simulator: Simulator, block: AddressBlock): Promise<void> => {
  await simulator.stop()
  await Promise.all(block.claims.map(stopListening))
}

const environment = (fleet: Fleet, endpoint: string, programs: Programs): Record<string, string> => ({
  AWS_ENDPOINT_URL: endpoint,
  AWS_ACCESS_KEY_ID: fleet.accounts[0]?.accessKeyId ?? '',
  AWS_SECRET_ACCESS_KEY: 'simulated-secret-access-key',
  AWS_REGION: fleet.clusters[0]?.region ?? '',
  AWS_EC2_METADATA_DISABLED: 'true',
  // no proxy leads to the loopback of this machine; the one in lower case wins where both are set
  NO_PROXY: new URL(endpoint).hostname,
  no_proxy: new URL(endpoint).hostname,
  ...programs.env,
})
