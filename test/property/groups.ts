import type { Target } from '../../src/hsm/target.js'
import { isJob } from '../world/command.js'
import type { Hsm } from '../world/fleet.js'
import type { Process } from '../world/process.js'
import { hasSlept, isWrite, wasAccepted } from './calls.js'
import { isSkipped, type Rotation, usersOf } from './rotations.js'

/** In a `resume`, a target that responds within this time keeps its position. */
const GRACE_MS = 5000

/**
 * The order is source, canary, then one Region at a time or all at once.
 * @returns a cluster or HSM that should have been verified before this write, but isn't
 */
export const unverifiedBefore = (
  process: Process,
  rotation: Rotation,
  target: Target,
): string | undefined => {
  const { world, calls } = process
  const hsms = world.hsms.filter((hsm) => !isSkipped(rotation.record, hsm))
  const isVerified = (hsm: Hsm) =>
    usersOf(rotation).every((user) => wasAccepted(process, hsm, user, rotation.new.get(user)))

  const isStarter = rotation.starter === process.pid
  if (isStarter) {
    const clusters = [...new Set(hsms.map(({ cluster }) => cluster))]
    const position = clusters.findIndex(({ id }) => id === target.clusterId)
    const unverified = clusters
      .slice(0, Math.min(position, 2))
      .find((cluster) => !cluster.hsms.some(isVerified))
    if (unverified !== undefined) return unverified.id
  }

  // A job has little time, so it sets at once what earlier runs have begun.
  if (isJob(process.commandLine) && rotation.writtenEarlier.includes(target.clusterId))
    return undefined
  // `resume` handles the targets that didn't respond in time last. A sleep can make any target
  // late.
  if (!isStarter && hasSlept(process)) return undefined
  const graceEnds = (calls.find(({ name }) => name === 'inventory')?.at ?? 0) + GRACE_MS
  const reads = calls.filter((call) => call.target?.id === target.id && !isWrite(call))
  const answeredAtOnce = reads.some(({ name, at }) => name === 'listUsers' && at < graceEnds)
  if (!answeredAtOnce || reads.some(({ fault }) => fault !== undefined)) return undefined

  const verified = new Set(
    hsms.filter(isVerified).map((hsm) => (world.utility === 'cmu' ? hsm.id : hsm.cluster.id)),
  )
  const isParallel = ({ region }: Target) =>
    verified.size >= 2 && (rotation.record.rollout === 'all-at-once' || region === target.region)
  const written = calls.filter(isWrite).map((call) => call.target as Target)
  return written.find(
    (other) => other.id !== target.id && !verified.has(other.id) && !isParallel(other),
  )?.id
}
