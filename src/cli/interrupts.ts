import { heardByMany } from '../domain/heard-by-many.js'

/** Whether the operator asked the run to end after the HSM in hand. */
export interface Interrupts {
  readonly requested: boolean
  /** Stops listening: from then on a signal ends the program as it would any other. */
  release(): void
}

/** Ctrl-C, a request to end, and a terminal that was closed or an SSH session that was lost. */
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

type Heard = (signal: NodeJS.Signals) => void

/** Who hears of Ctrl-C. One at a time: a command that listens takes the place of the start of the program. */
let listener: Heard | null = null
/** Given up once a signal has come since somebody began to listen. Every conversation listens to it. */
let interrupted = heardByMany()
const onSignal = (signal: NodeJS.Signals) => {
  listener?.(signal)
  interrupted.abort()
}

/** Tells of the first signal that comes while a command works. */
export const whenInterrupted = (): AbortSignal => interrupted.signal

const listen = (hear: Heard): void => {
  if (listener === null) for (const signal of SIGNALS) process.on(signal, onSignal)
  listener = hear
  interrupted = heardByMany()
}

const stopListening = (): void => {
  for (const signal of SIGNALS) process.off(signal, onSignal)
  listener = null
}

/**
 * Waits for what may take a while when all is done; a signal ends the wait.
 * @returns whether it came to its end
 */
export const patiently = async (work: Promise<unknown>): Promise<boolean> => {
  const before = listener
  const asked = new Promise<false>((resolve) => {
    listen(() => resolve(false))
  })
  const isOver = await Promise.race([work.then(() => true), asked])
  if (before === null) stopListening()
  else listener = before
  return isOver
}

/**
 * Ctrl-C while nothing has been begun: the first one leaves.
 * @param leave shows how things stand and ends the program
 */
export const leaveOnInterrupt = (leave: () => void): Interrupts => {
  listen(leave)
  return { requested: false, release: stopListening }
}

/**
 * Ctrl-C in the middle of a run: the first asks it to finish the HSM in hand, the second leaves at once.
 * @param leave shows how things stand and ends the program
 */
export const listenForInterrupts = (write: (line: string) => void, leave: () => void): Interrupts => {
  const state = { requested: false }
  listen((signal) => {
    if (!state.requested) {
      state.requested = true
      return write('finishing the HSM in hand; press Ctrl-C again to leave at once')
    }
    // Of one terminal that is closed both the system and the shell tell: nobody has asked twice.
    if (signal !== 'SIGHUP') leave()
  })
  return {
    get requested() {
      return state.requested
    },
    release: () => {
      if (!state.requested) return stopListening()
      // Who pressed it twice may have met a run that had just ended: how that stands is still to be said. Others that listen
      // end the program where they find nobody else, so that they are let through first.
      listener = () => setImmediate(stopListening)
    },
  }
}
