import type { HsmEndpoint } from '../../src/clusters/cluster.js'

/** What the suite never does itself, because it costs money or changes the host. */
export type Request =
  | { readonly to: 'add-hsm'; readonly zone: string }
  | { readonly to: 'await-hsm' }
  | { readonly to: 'block' | 'unblock'; readonly hsm: HsmEndpoint; readonly how: Blocking }

/** How a firewall treats packets, in the words of iptables. */
export type Blocking = 'REJECT' | 'DROP'

/** Time, which is virtual with the simulator. */
export interface Clock {
  now(): number
  sleep(ms: number): Promise<void>
}

/** All that differs between a run against the simulator and one against AWS. */
export interface Surroundings {
  /** More options for the SDK's clients. */
  readonly aws: (service: 'cloudhsm_v2' | 'secrets_manager') => object
  readonly clock: Clock
  /** Once it aborts, nothing but the cleanup goes on. */
  readonly signal: AbortSignal
  /** Passes a request to the operator. The suite then waits until it sees the effect. */
  readonly ask?: ((request: Request) => Promise<unknown>) | undefined
  /** Takes the arguments of `lockstep-sim fault`, for what can't be tried on AWS. */
  readonly fault?: (...words: string[]) => Promise<unknown>
}

/** Returns whether the condition came true in time. */
export const comesTrue = async (
  { clock, signal }: { readonly clock: Clock; readonly signal?: AbortSignal },
  seconds: number,
  condition: () => Promise<boolean>,
): Promise<boolean> => {
  const end = clock.now() + seconds * 1000
  for (let pauseMs = 250; ; pauseMs = Math.min(2 * pauseMs, 5_000)) {
    signal?.throwIfAborted()
    if (await condition()) return true
    if (clock.now() >= end) return false
    await clock.sleep(Math.min(pauseMs, end - clock.now()))
  }
}
