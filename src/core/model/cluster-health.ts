import { LockstepError, Message, Quotation } from '../errors/errors.js'
import { activeHsms, type Cluster, formatCluster, type Hsm } from './cluster.js'
import type { Skip } from './skip.js'

/** The remedies for the states that a new cluster doesn't leave by itself. */
const SETUP_REMEDIES: Partial<Record<string, string>> = {
  UNINITIALIZED: 'Initialize and activate the cluster, as the AWS CloudHSM User Guide describes.',
  INITIALIZED: 'Activate the cluster, as the AWS CloudHSM User Guide describes.',
}

/**
 * Checks that a change to users would reach all HSMs of a cluster, except the skipped ones. An HSM
 * that is still joining the cluster would miss the change, and never catch up.
 * @param remedy what to say instead of suggesting `--skip`, for a command without that flag
 * @throws {LockstepError} `CLUSTER_UNUSABLE`
 */
export function requireActive(cluster: Cluster, skip: Skip, remedy?: string): void {
  const { state, hsms } = cluster
  const [hsm] = inactiveHsms(cluster, skip)
  if (hsm !== undefined) {
    const waitAdvice = hsm.state === 'DEGRADED' ? null : (remedy ?? "Wait until it's ACTIVE.")
    // A cluster's last HSM can't be skipped.
    const canSkip = remedy === undefined && activeHsms(cluster, skip).length > 0
    throw inactiveHsmError(cluster, hsm)
      .appendRemedy(waitAdvice)
      .appendRemedy(canSkip ? `Until then, you can leave it out with --skip ${hsm.hsmId}.` : null)
  }
  const skipsHsm = hsms.some(({ hsmId }) => skip.hsms.includes(hsmId))
  if (state === 'ACTIVE' || (state === 'DEGRADED' && skipsHsm)) return
  throw new LockstepError(
    'CLUSTER_UNUSABLE',
    describeState(formatCluster(cluster), cluster),
    SETUP_REMEDIES[state] ?? remedy ?? "Wait until it's ACTIVE.",
  )
}

/** Returns the HSMs of a cluster that are neither active nor skipped. */
export function inactiveHsms(cluster: Cluster, skip: Skip): Hsm[] {
  const active = activeHsms(cluster).map(({ hsmId }) => hsmId)
  return cluster.hsms.filter(({ hsmId }) => !active.includes(hsmId) && !skip.hsms.includes(hsmId))
}

/**
 * Returns the error for one of `inactiveHsms`. Waiting doesn't help a DEGRADED HSM: AWS's status
 * message for such an HSM says to delete it.
 */
export function inactiveHsmError({ region }: Cluster, hsm: Hsm): LockstepError {
  const remedy =
    hsm.state === 'DEGRADED'
      ? 'Replace it: add another HSM to the cluster, and then delete this one.'
      : null
  return new LockstepError(
    'CLUSTER_UNUSABLE',
    describeState(`${hsm.hsmId} (${region})`, hsm),
    remedy,
  )
}

function describeState(name: string, { state, stateMessage }: Cluster | Hsm): Message {
  return new Message(
    `${name} is ${state}`,
    stateMessage !== undefined && new Quotation(stateMessage),
  )
}

/**
 * Returns a warning if a cluster has exactly one active HSM, since applications can't use its keys
 * by default. Returns null otherwise.
 * Source: AWS CloudHSM User Guide, `troubleshoot-key-availability-check`.
 */
export function describeSingleHsm(cluster: Cluster): Message | null {
  if (activeHsms(cluster).length !== 1) return null
  const count = cluster.hsms.length > 1 ? 'only one active HSM' : 'one HSM'
  return new Message(
    `${formatCluster(cluster)} has ${count}, so by default applications can't use its keys`,
    `Add a second HSM, or set disable_key_availability_check in the applications' client config.`,
  )
}

/**
 * The number of HSMs that a running cluster should have. By default, AWS's clients use no key on a
 * cluster that has fewer.
 */
export const DESIRED_HSMS = 2
