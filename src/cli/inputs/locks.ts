import { join } from 'node:path'
import type { UtilityName } from '../../clusters/choose-utility.js'
import { readClusterRef } from '../../clusters/cluster.js'
import { systemClock } from '../../common/clock.js'
import { locksFolder, stateDirectory } from '../../host/folders.js'
import { responseTimeoutMs } from '../../hsm/open-client.js'
import { type ClusterLocks, type LockFinder, locksTogether } from '../../locks/cluster-lock.js'
import { sharedFailures } from '../../locks/dynamodb/shared-failures.js'
import { leaseTimes, sharedLocks } from '../../locks/dynamodb/shared-locks.js'
import { FailureFiles } from '../../locks/failed-logins/failure-files.js'
import { simulatorFailures } from '../../locks/failed-logins/failures.js'
import { type LockForm, parseLockForm } from '../../locks/lock-form.js'
import { machineLocks } from '../../locks/machine-locks.js'
import type { RotationPorts } from '../../rotation/engine/ports.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import { noting } from '../catalog/catalog.js'
import type { SomeFlagValues } from '../options/flags.js'
import { parseResponseTimeout } from '../options/values.js'
import { currentAws } from './aws.js'
import { isRehearsal } from './rehearsal.js'

type Flags = SomeFlagValues<'lock' | 'source' | 'response-timeout' | 'AWS'>

type State = Pick<RotationPorts, 'failedLogins' | 'journals' | 'clock'> & {
  readonly locks: ClusterLocks & LockFinder
}

/**
 * An empty `--lock` overrides the family's.
 * @throws {OperatorError} `LOCK_MALFORMED` (exit 2)
 */
export const readLock = ({ lock, source }: Flags): LockForm | null =>
  lock ? parseLockForm(lock, '--lock', readClusterRef(source ?? '')?.region) : null

/** What a rotation keeps outside the store. It reads and creates nothing yet. */
export const rotationState = async (
  flags: Flags,
  utility: UtilityName,
  notice: (text: string) => void,
): Promise<State> => {
  const locks = machineLocks(locksFolder())
  const files = new FailureFiles(join(stateDirectory(), 'failed-logins'))
  const table = await lockTableOf(flags)
  const counts = table === null ? files : sharedFailures(table, files)
  const failedLogins = (await isRehearsal(flags)) ? simulatorFailures(counts) : counts
  const local = { clock: systemClock, journals: journalDirectory(), locks, failedLogins }
  if (table === null) return local

  const times = leaseTimes(
    parseResponseTimeout(flags['response-timeout']) ?? responseTimeoutMs(utility),
  )
  return {
    ...local,
    locks: locksTogether(locks, sharedLocks({ table, times, notify: noting(notice) })),
  }
}

/** Finds this host's locks, and those in the table of `--lock`. */
export const rotationLocks = async (flags: Flags = {}): Promise<LockFinder> => {
  const local = machineLocks(locksFolder())
  const table = await lockTableOf(flags)
  return table === null ? local : locksTogether(local, sharedLocks({ table, times: leaseTimes(0) }))
}

const lockTableOf = async (flags: Flags) => {
  const form = readLock(flags)
  return (
    form && new (await import('../../locks/dynamodb/lock-table.js')).LockTable(currentAws(), form)
  )
}
