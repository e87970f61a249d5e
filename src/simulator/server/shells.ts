import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { ShellEnvironment } from '../control/protocol.js'
import { accessKeyOfHost, addressOfHost, parseHost } from '../faults/hosts.js'
import type { Simulator } from './simulator.js'
import { type Wrappers, writeWrappers } from './wrappers.js'

/**
 * The shell environments of the hosts that use a simulator. Each host has utilities of its own,
 * because lockstep passes them no variable that could name the host. Null is the host without a
 * name.
 */
export class Shells {
  readonly #wrappers = new Map<string | null, Wrappers>()

  constructor(
    private readonly dir: string,
    private readonly simulator: Simulator,
  ) {}

  /** Writes a host's utilities unless it has them. */
  install(host: string | null): Wrappers {
    const address = host === null ? null : addressOfHost(host)
    const wrappers =
      this.#wrappers.get(host) ?? writeWrappers(this.#folderOf(host), this.simulator, address)
    this.#wrappers.set(host, wrappers)
    return wrappers
  }

  /** Returns the variables for AWS's clients. */
  awsVariables(host: string | null): ShellEnvironment['variables'] {
    const { endpointUrl, fleet } = this.simulator
    const { hostname } = new URL(endpointUrl)
    return {
      AWS_ENDPOINT_URL: endpointUrl,
      AWS_ACCESS_KEY_ID: accessKeyOfHost(fleet.accounts[0]?.accessKeyId ?? '', host),
      AWS_SECRET_ACCESS_KEY: 'simulated-secret-access-key',
      AWS_REGION: fleet.clusters[0]?.region ?? '',
      AWS_EC2_METADATA_DISABLED: 'true',
      // A proxy can't reach this host's loopback. If both variables are set, the lowercase one wins.
      NO_PROXY: hostname,
      no_proxy: hostname,
    }
  }

  /** Returns a host's shell environment, after writing its utilities if it's new. */
  open(host: string | null): ShellEnvironment {
    const folder = this.#folderOf(host)
    const variables = {
      ...this.awsVariables(host),
      ...this.install(host).env,
    }
    return { variables, folder }
  }

  /** Lets the utilities of all hosts know the fleet's current HSMs. */
  refresh(): void {
    for (const { writeSettings } of this.#wrappers.values()) writeSettings()
  }

  /** Removes the utilities of all hosts. */
  uninstall(): void {
    for (const { files } of this.#wrappers.values())
      for (const file of files) rmSync(file, { force: true })
    this.#wrappers.clear()
  }

  #folderOf(host: string | null): string {
    return host === null ? this.dir : join(this.dir, 'hosts', parseHost(host))
  }
}
