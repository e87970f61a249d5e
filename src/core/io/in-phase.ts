import type { Io, PhaseScope } from './io.js'

/** Runs `work`, and reports its start and its end or failure as the events of a phase. */
export async function inPhase<T>(
  io: Io & { readonly wasInterrupted?: boolean },
  scope: PhaseScope,
  work: () => Promise<T>,
): Promise<T> {
  io.report({ type: 'phase-started', ...scope })
  const { wasInterrupted } = io
  const result = await work().catch((error) => {
    // Ctrl-C ends a hook even while the run holds that signal back.
    const isCanceled = io.signal.aborted || io.wasInterrupted !== wasInterrupted
    io.report({ type: 'phase-failed', isCanceled, ...scope })
    throw error
  })
  io.report({ type: 'phase-ended', ...scope })
  return result
}
