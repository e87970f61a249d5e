import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Clock } from '../../common/clock.js'
import { stateDirectory } from '../../host/folders.js'
import type { ClusterLocks, LockFinder } from '../../locks/cluster-lock.js'
import { locksTogether } from '../../locks/cluster-lock.js'
import { leaseTimes, sharedLocks } from '../../locks/dynamodb/shared-locks.js'
import { FailureFiles } from '../../locks/failed-logins/failure-files.js'
import { sharedFailures } from '../../locks/failed-logins/shared-failures.js'
import type { LockForm } from '../../locks/lock-form.js'
import { machineLocks } from '../../locks/machine-locks.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import type { RotationPorts } from '../../rotation/ports.js'

/** Which locks keep other runs off the clusters. */
export interface LockChoice {
  /** Set if the clusters aren't at AWS's own endpoints. A simulator's clusters have locks of their own. */
  readonly endpointUrl?: string | undefined
  /** `--lock`: other hosts see the locks and the failed logins too. */
  readonly shared?: SharedLockChoice | undefined
}

export interface SharedLockChoice {
  readonly form: LockForm
  /** The response timeout. */
  readonly commandMs: number
  readonly notice: (text: string) => void
}

export const systemClock: Clock = {
  now: () => new Date(),
  wait: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => undefined),
}

type State = Pick<RotationPorts, 'failedLogins' | 'journals' | 'clock'> & { readonly locks: ClusterLocks & LockFinder }

/** What a rotation keeps outside the store. Reads and creates nothing yet. */
export const rotationState = async ({ endpointUrl, shared }: LockChoice = {}): Promise<State> => {
  const files = new FailureFiles(join(stateDirectory(), 'failed-logins'))
  const locks = machineLocks(endpointUrl, join(stateDirectory(), 'locks'))
  const local = { clock: systemClock, journals: journalDirectory(), locks, failedLogins: files }
  if (shared === undefined) return local

  const { LockTable } = await import('../../locks/dynamodb/lock-table.js')
  const table = new LockTable(shared.form.table, process.env)
  return {
    ...local,
    locks: locksTogether(locks, sharedLocks({ table, times: leaseTimes(shared.commandMs), notice: shared.notice })),
    failedLogins: sharedFailures(table, files),
  }
}

export const rotationLocks = async (
  choice: LockChoice = { endpointUrl: process.env['AWS_ENDPOINT_URL'] || undefined },
): Promise<ClusterLocks & LockFinder> => (await rotationState(choice)).locks
