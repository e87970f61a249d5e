import type { Silence } from '../common/silence.js'

/** The HSMs of a Region fall silent within moments of each other, and should share one command. */
const GATHER_MS = 500

/**
 * Returns a listener for the library's `silence` events. It calls `announce` with all present
 * silences whenever one of them is new.
 */
export const onNewSilences = (announce: (silences: readonly Silence[]) => void) => {
  let present: readonly Silence[] = []
  let announced: readonly Silence[] = []
  let isGathering = false
  const announceNew = () => {
    isGathering = false
    if (present.some((silence) => !announced.includes(silence))) announce(present)
    announced = present
  }
  return (silences: readonly Silence[]): void => {
    present = silences
    if (!isGathering) setTimeout(announceNew, GATHER_MS).unref()
    isGathering = true
  }
}
