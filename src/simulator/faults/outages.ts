/** How a Region's HSMs and APIs fail: they either never answer, or reset each connection. */
type OutageKind = 'silent' | 'reset'

/** The Regions that are lost, or cut off from a host. A caller is the address of a host. */
export class Outages {
  readonly #active = new Map<string, OutageKind>()
  readonly #waiting: (() => void)[] = []

  /** Starts an outage, or ends it if `kind` is null. A caller of null means every caller. */
  set(region: string, caller: string | null, kind: OutageKind | null): void {
    if (kind === null) this.#active.delete(outageKey(region, caller))
    else this.#active.set(outageKey(region, caller), kind)
    for (const wake of this.#waiting.splice(0)) wake()
  }

  /** Returns the outage between a caller and a Region, or null if the caller reaches it. */
  find(region: string, caller: string | null): OutageKind | null {
    return (
      this.#active.get(outageKey(region, null)) ??
      this.#active.get(outageKey(region, caller)) ??
      null
    )
  }

  /**
   * Waits until a Region is no longer silent for a caller. Connections that have run into the
   * outage should then be reset.
   */
  async waitWhileSilent(region: string, caller: string | null): Promise<void> {
    while (this.find(region, caller) === 'silent')
      await new Promise<void>((wake) => this.#waiting.push(wake))
  }
}

function outageKey(region: string, caller: string | null): string {
  return `${region} ${caller ?? 'all'}`
}
