/**
 * What is left to do at exit. A process exits once, whichever family started the work, so this list
 * belongs to the process. One listener serves all, because Node warns of more than ten.
 */
const cleanups = new Set<() => void>()

const runCleanups = (): void => {
  for (const cleanup of cleanups) cleanup()
}

/**
 * Runs `cleanup` if the process exits before the returned function is called. While nothing is
 * waiting, the process has no listener of ours.
 */
export const atExit = (cleanup: () => void): (() => void) => {
  if (cleanups.size === 0) process.on('exit', runCleanups)
  cleanups.add(cleanup)
  return () => {
    cleanups.delete(cleanup)
    if (cleanups.size === 0) process.off('exit', runCleanups)
  }
}
