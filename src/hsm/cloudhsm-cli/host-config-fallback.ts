// If CloudHSM CLI doesn't take `--config`, it reads only the host's client config, which lockstep
// doesn't change by itself. This file decides whether that config will do.

import { type Detail, LockstepError, Message } from '../../core/errors/errors.js'
import { formatCluster, hasAddress, otherClustersAt } from '../../core/model/cluster.js'
import { mayReplace } from '../../core/os/files.js'
import { type ClientOptions, HsmFailure } from '../api/hsm-client.js'
import type { Target } from '../api/target.js'
import { tryConnection } from '../client-config/addresses.js'
import { checksKeyAvailability } from '../client-config/cloudhsm-cli.js'
import type { ConfigEntry } from '../client-config/entries.js'
import type { HostConfig } from '../client-config/host-config.js'
import { HSM_PORTS } from '../client-config/installation.js'
import { mayBeCausedByConfig } from '../common/routes.js'
import { rewriteStep } from './rewrite-step.js'

/**
 * Returns the warning that this host's client config will have to be rewritten, and whether that
 * needs root.
 * @param path what `HsmClient.requiredHostConfig` has returned
 */
export function describeRequiredHostConfig(path: string): Message {
  return new Message(
    `CloudHSM CLI doesn't take --config, so it reads only ${path}`,
    'You must rewrite that file after a cold start, and may have to when AWS replaces HSMs. lockstep then stops, and prints the command.',
    mayReplace(path) ? 'This account may write the file.' : 'Writing the file needs root.',
  )
}

/**
 * Judges the host's client config for one client's sessions. Its errors are all
 * `CLIENT_CONFIG_UNUSABLE`, with the command that rewrites the file.
 */
export class HostConfigFallback {
  /**
   * The addresses that haven't answered. They aren't tried again, since that can take seconds. So
   * `countExpectedHsms` overlooks a skipped HSM that recovers during the run.
   */
  readonly #deadAddresses = new Set<string>()

  constructor(private readonly options: ClientOptions) {}

  /**
   * Checks that each target has an entry with its cluster's ID, a current address, and no address of
   * another cluster. One address is enough, because the program finds the other HSMs through it, and
   * `ConnectedHsms` counts them. Other entries don't matter, because every command names its cluster.
   * @throws {LockstepError}
   */
  async requireEntries(host: HostConfig, targets: readonly Target[]): Promise<void> {
    for (const target of targets) {
      const hostnames = hostnamesOf(host, target)
      const others = hostnames.filter((hostname) => !isAddressOf(target, hostname))
      if (others.length === hostnames.length)
        throw this.#error(host, target, "It needs this cluster's ID and a current address.")
      const foreign = await this.#findForeignAddress(target, others)
      if (foreign !== undefined)
        throw this.#error(host, target, `Its address ${foreign} may lead to another cluster.`)
    }
  }

  /**
   * Returns how many HSMs a session must reach. That is more than the target's own if its entry lacks
   * one of those, but lists a skipped or leaving HSM that still answers. A program that doesn't
   * find the missing HSM would otherwise have the right count with the wrong HSMs.
   */
  async countExpectedHsms(host: HostConfig, target: Target): Promise<number> {
    const hostnames = hostnamesOf(host, target)
    if (listsAll(hostnames, target)) return target.hsms.length
    const others = hostnames.filter((hostname) => !isAddressOf(target, hostname))
    const answers = await Promise.all(others.map((hostname) => this.#answers(hostname)))
    return target.hsms.length + answers.filter(Boolean).length
  }

  /** Returns the error for a failed start, which blames the file if a target's entry is outdated. */
  explainStart(error: unknown, host: HostConfig, targets: readonly Target[]): unknown {
    if (!mayBeCausedByConfig(error)) return error
    const outdated = targets.find((target) => !listsExactly(hostnamesOf(host, target), target))
    return outdated ? this.#error(host, outdated, ...error.text.details) : error
  }

  /**
   * Returns the error for a failed `key list`, which blames the file if that doesn't allow a single
   * HSM. This isn't required in advance, since logins and password changes work without it.
   */
  explainKeyList(error: unknown, host: HostConfig, target: Target): unknown {
    if (!(error instanceof HsmFailure) || error.kind !== 'not-understood') return error
    if (target.hsms.length > 1 || !entriesOf(host, target).some(checksKeyAvailability)) return error
    const reason = 'To list the keys of a single HSM, it needs disable_key_availability_check.'
    return this.#error(host, target, reason)
  }

  /**
   * Returns an address that may belong to another cluster, whose HSM could be counted in place of
   * one of the target's. This run may not have listed that cluster, so an unknown address passes
   * only if nothing answers there, as with an HSM that AWS has replaced.
   */
  async #findForeignAddress(
    { clusterId }: Target,
    hostnames: readonly string[],
  ): Promise<string | undefined> {
    const listed = this.options.listedClusters()
    const cluster = listed.find((candidate) => candidate.clusterId === clusterId)
    const answering: string[] = []
    for (const hostname of hostnames) {
      if (otherClustersAt(hostname, clusterId, listed).length > 0) return hostname
      if (cluster?.hsms.some((hsm) => hasAddress(hsm, hostname))) continue
      if (await this.#answers(hostname)) answering.push(hostname)
    }
    // An HSM that AWS is deleting may still answer. Its address isn't known, so it's only counted.
    return answering.length > (cluster?.leavingHsmIds?.length ?? 0) ? answering[0] : undefined
  }

  async #answers(hostname: string): Promise<boolean> {
    if (this.#deadAddresses.has(hostname)) return false
    const fault = await tryConnection(hostname, HSM_PORTS['cloudhsm-cli'])
    if (fault !== null) this.#deadAddresses.add(hostname)
    return fault === null
  }

  #error(host: HostConfig, target: Target, ...details: readonly Detail[]): LockstepError {
    const message = new Message(
      `the host's client config doesn't match ${formatCluster(target)}`,
      "CloudHSM CLI doesn't take --config, so it reads only that file.",
      ...details,
    )
    const remedy = rewriteStep(host, target, this.options)
    return new LockstepError('CLIENT_CONFIG_UNUSABLE', message, remedy)
  }
}

function entriesOf({ entries }: HostConfig, target: Target): ConfigEntry[] {
  return entries.filter(({ clusterId }) => clusterId === target.clusterId)
}

function hostnamesOf(host: HostConfig, target: Target): string[] {
  return entriesOf(host, target).flatMap(({ hostnames }) => hostnames)
}

function isAddressOf({ hsms }: Target, hostname: string): boolean {
  return hsms.some((hsm) => hasAddress(hsm, hostname))
}

function listsAll(hostnames: readonly string[], { hsms }: Target): boolean {
  return hsms.every((hsm) => hostnames.some((hostname) => hasAddress(hsm, hostname)))
}

/** Tells whether `hostnames` has every HSM of a target, and nothing else. */
function listsExactly(hostnames: readonly string[], target: Target): boolean {
  return listsAll(hostnames, target) && hostnames.every((hostname) => isAddressOf(target, hostname))
}
