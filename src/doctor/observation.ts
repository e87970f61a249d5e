import { type ErrorCode, LockstepError, orError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'

/** An observation is one thing that `doctor` has looked at. */
export interface Observation {
  readonly topic:
    | 'utility'
    | 'config'
    | 'certificate'
    | 'identity'
    | 'route'
    | 'users'
    | 'state'
    | 'secret'
    | 'admin'
  /** The Region is null for what is on this host. */
  readonly region: RegionName | null
  /** The code is null if nothing is wrong. */
  readonly code: ErrorCode | null
  readonly message: string
  readonly hints: readonly string[]
}

/** These errors are faults of this host, in whichever Region they were met. */
const HOST_FAULTS: readonly ErrorCode[] = [
  'FILE_UNUSABLE',
  'CLIENT_CONFIG_UNUSABLE',
  'UTILITY_FAILED',
]

/** Turns what a look has seen, or its error, into an observation, so that one problem hides no other. */
export async function observe(
  topic: Observation['topic'],
  region: RegionName | null,
  look: Promise<string>,
): Promise<Observation> {
  const seen = await orError(look)
  if (!(seen instanceof LockstepError))
    return { topic, region, code: null, message: seen, hints: [] }
  return { topic, region: HOST_FAULTS.includes(seen.code) ? null : region, ...seen.toJSON() }
}
