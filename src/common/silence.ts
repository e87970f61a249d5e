import { addAbortListener } from 'node:events'
import type { ClusterId, HsmId, RegionName } from './ids.js'

/** After this long without an answer, an HSM is named as silent, and an interrupt gives it up. */
export const SILENT_AFTER_MS = 10_000

/** One HSM, or with no `hsmIds` a cluster of which the utility doesn't name the HSM. */
export interface Suspect {
  readonly region: RegionName
  readonly clusterId: ClusterId
  readonly hsmIds: readonly HsmId[]
}

/** Who hasn't answered. */
export type Silent =
  /** A command can need several, as `syncUser` does. Then it isn't known which one is silent. */
  | { readonly kind: 'hsm'; readonly suspects: readonly Suspect[] }
  /** The CloudHSM API of a Region, the store's own secret there, or a replica of it. */
  | { readonly kind: 'aws' | 'store' | 'replica'; readonly region: RegionName }

/** A wait for an answer. It ends at `giveUpAt` at the latest: UTC, ISO 8601. */
export type Silence = Silent & { readonly giveUpAt: string }

/**
 * Is told of a silence, and of how much longer its wait may last.
 * @returns the function to call when that wait has ended, in whatever way
 */
export type OnSilence = (silent: Silent, leftMs: number) => () => void

/** Who hears of a silence, and can end the wait. */
export interface SilenceWatch {
  readonly onSilence: OnSilence
  readonly signal?: AbortSignal | undefined
}

/**
 * Names a silence, and from now on calls `giveUp` at the signal.
 * @returns the function to call when the wait has ended
 */
export const beginSilence = (
  { onSilence, signal }: SilenceWatch,
  silent: Silent,
  leftMs: number,
  giveUp: () => void,
): (() => void) => {
  const end = onSilence(silent, leftMs)
  const listener = signal && addAbortListener(signal, giveUp)
  return () => {
    listener?.[Symbol.dispose]()
    end()
  }
}

/**
 * Collects the waits of one action. Several sessions may wait for the same HSM, which is one
 * silence.
 * @param onChange gets all present silences, the oldest first
 */
export const collectSilences = (onChange: (silences: readonly Silence[]) => void): OnSilence => {
  const open = new Map<string, { readonly silence: Silence; waits: number }>()
  const report = () => onChange([...open.values()].map(({ silence }) => silence))
  return (silent, leftMs) => {
    const key = JSON.stringify(silent)
    const giveUpAt = new Date(Date.now() + leftMs).toISOString()
    const entry = open.get(key) ?? { silence: { ...silent, giveUpAt }, waits: 0 }
    open.set(key, entry)
    entry.waits += 1
    if (entry.waits === 1) report()
    return () => {
      entry.waits -= 1
      if (entry.waits > 0) return
      open.delete(key)
      report()
    }
  }
}
