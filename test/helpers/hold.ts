import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Workplace } from './workplace.js'

const TIMEOUT_MS = 300_000

/** Polls until the result is truthy. */
export const until = async <T>(condition: () => Promise<T>): Promise<T> => {
  for (const deadline = Date.now() + TIMEOUT_MS; Date.now() < deadline; await sleep(20)) {
    const result = await condition()
    if (result) return result
  }
  throw new Error(`timed out waiting for: ${condition}`)
}

export interface Hold {
  readonly flag: string
  /** Waits until the run is held. @returns its process ID */
  reached(): Promise<number>
  release(): Promise<void>
}

/**
 * A hook that holds the first run before its first write, so that a test doesn't race against it.
 */
export const holdBeforeChange = ({ folder }: Pick<Workplace, 'folder'>): Hold => {
  const path = join(folder, 'held')
  // The hook outlives a signal to its group, and doesn't keep the program's output open.
  const prepare = `trap "" INT HUP; exec >/dev/null 2>&1; mkdir "${path}.once" || exit 0`
  return {
    flag: `--before-change=${prepare}; echo $PPID > "${path}"; while [ -e "${path}" ]; do sleep 0.05; done`,
    reached: () => until(() => readFile(path, 'utf8').then(Number, () => 0)),
    release: () => rm(path),
  }
}
