import { EXIT, OperatorError } from '../common/errors.js'
import type { ClusterId } from '../common/ids.js'
import type { LockHolder } from './cluster-lock.js'

export const lockedBy = (clusterId: ClusterId, holder: LockHolder, advice: readonly string[] = []): OperatorError => {
  const { rotationId, user, host, pid, since } = holder
  return new OperatorError('LOCKED', `${clusterId} is in use by ${rotationId ?? 'lockstep users sync'}`, {
    exitCode: EXIT.locked,
    next: [`Wait for process ${pid} of ${user} on ${host} to end. It has held the lock since ${since}.`, ...advice],
  })
}

export const lockLost = (message: string): OperatorError =>
  new OperatorError('LOCK_LOST', message, {
    exitCode: EXIT.locked,
    next: ['Before you continue, check whether another host is working on these clusters.'],
  })
