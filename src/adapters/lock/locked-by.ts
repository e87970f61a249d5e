import type { LockHolder } from '../../domain/cluster-lock.js'
import { EXIT, OperatorError } from '../../domain/errors.js'
import type { ClusterId } from '../../domain/ids.js'

export const lockedBy = (clusterId: ClusterId, holder: LockHolder, advice: readonly string[] = []): OperatorError => {
  const { rotationId, user, host, pid, since } = holder
  return new OperatorError('LOCKED', `${clusterId} is in use by ${rotationId ?? 'lockstep users sync'}`, {
    exitCode: EXIT.locked,
    suggestions: [
      `Wait for process ${pid} of ${user} on ${host} to end. It has held the lock since ${since}.`,
      ...advice,
    ],
  })
}

export const lockLost = (message: string): OperatorError =>
  new OperatorError('LOCK_LOST', message, {
    exitCode: EXIT.locked,
    suggestions: ['Before you continue, check whether another host is working on these clusters.'],
  })
