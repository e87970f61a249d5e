import { realpath } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { EXIT, OperatorError } from '../../domain/errors.js'
import { sha256Of } from '../../domain/sha256.js'
import { listenOn } from '../lock/abstract-socket.js'

const WAIT_MS = 10_000
const LOOK_MS = 50

/**
 * Does `work` while no other process of this machine updates the store: two that read, change and write at the same time
 * would lose one of the changes.
 * @throws {OperatorError} `STORE_BUSY` (exit 5)
 */
export const withStoreLock = async (path: string, work: () => Promise<void>): Promise<void> => {
  const real = await realpath(path).catch(async () => join(await realpath(dirname(path)), basename(path)))
  const name = `lockstep-store/${sha256Of(real)}`
  for (const since = performance.now(); ; await sleep(LOOK_MS)) {
    const lock = await listenOn(name)
    if (lock !== null) return work().finally(() => lock.close())
    if (performance.now() - since > WAIT_MS) {
      throw new OperatorError('STORE_BUSY', `the credential store ${path} is being updated by another process`, {
        suggestions: ['repeat the command when the other one has ended'],
        exitCode: EXIT.locked,
      })
    }
  }
}
