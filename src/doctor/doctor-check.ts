import { catchExpected, type ErrorCode, LockstepError, Message } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import type { Step } from '../core/steps/step.js'

/** The result of one of `doctor`'s checks. */
export interface DoctorCheck {
  readonly topic:
    | 'utility'
    | 'config'
    | 'certificate'
    | 'identity'
    | 'cluster'
    | 'route'
    | 'users'
    | 'state'
    | 'secret'
    | 'admin'
    | 'hooks'
  /** The Region that was checked, or null if the check concerns this host. */
  readonly region: RegionName | null
  /** The code of the problem, or null if none was found. */
  readonly code: ErrorCode | null
  /**
   * Whether `doctor` was able to check this. If not, a null `code` doesn't mean that all is well.
   */
  readonly checked: boolean
  readonly message: Message
  readonly remedy: Step | null
}

/** What a successful check found or, as `unchecked`, why the check couldn't be made. */
export type CheckMessage = string | { readonly unchecked: string | Message }

/** The error codes that point to a problem on this host, whichever Region was being checked. */
const HOST_ERROR_CODES: readonly ErrorCode[] = [
  'FILE_UNUSABLE',
  'CLIENT_CONFIG_UNUSABLE',
  'UTILITY_FAILED',
]

/**
 * Waits for a check, and returns its result. A `LockstepError` becomes a failed check instead of
 * being thrown, so that one problem doesn't hide the others.
 */
export async function runCheck(
  topic: DoctorCheck['topic'],
  region: RegionName | null,
  work: Promise<CheckMessage>,
): Promise<DoctorCheck> {
  const outcome = await catchExpected(work)
  if (outcome instanceof LockstepError) return failedCheck(topic, region, outcome)
  const checked = typeof outcome === 'string'
  return {
    topic,
    region,
    code: null,
    checked,
    message: Message.from(checked ? outcome : outcome.unchecked),
    remedy: null,
  }
}

/** Turns an error into a failed check. The Region is dropped if the problem is on this host. */
export function failedCheck(
  topic: DoctorCheck['topic'],
  region: RegionName | null,
  { code, text, remedy }: LockstepError,
): DoctorCheck {
  const where = HOST_ERROR_CODES.includes(code) ? null : region
  return { topic, region: where, checked: true, code, message: text, remedy }
}
