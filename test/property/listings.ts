import type { Cluster, Hsm } from '../world/fleet.js'
import type { Call, Process } from '../world/process.js'

interface Listing {
  readonly call: Call
  readonly cluster: Cluster
  readonly hsms: readonly Hsm[]
  readonly text: string
}

const textOf = ({ hsms }: Cluster): string =>
  hsms.map(({ id, state, address }) => id + state + address).join()

/** The HSMs that AWS listed for each process. */
export class Listings {
  readonly #byProcess = new Map<Process, Listing[]>()

  /** @param call its result names the clusters whose Regions answered */
  add(call: Call): void {
    const { process, result = '' } = call
    const answered = process.world.clusters.filter(({ id }) => result.includes(id))
    const listings = answered.map((cluster) => ({
      call,
      cluster,
      hsms: cluster.hsms,
      text: textOf(cluster),
    }))
    this.#byProcess.set(process, [...this.#of(process), ...listings])
  }

  last(process: Process, cluster: Cluster, before?: Call): Listing | undefined {
    return this.#of(process).findLast(
      (listing) => listing.cluster === cluster && (!before || listing.call.index < before.index),
    )
  }

  /** Whether the settings list a cluster as cold, and the process last saw it without HSMs. */
  sawCold(process: Process, cluster: Cluster, before?: Call): boolean {
    return cluster.mayBeCold && this.last(process, cluster, before)?.hsms.length === 0
  }

  /** Whether AWS's list has changed since the process first read it. */
  hasChanged(process: Process): boolean {
    return this.#of(process).some(({ cluster, text }) => text !== textOf(cluster))
  }

  #of(process: Process): readonly Listing[] {
    return this.#byProcess.get(process) ?? []
  }
}
