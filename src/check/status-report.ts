import { nextStep } from '../advice/next-step.js'
import type { Step } from '../advice/step.js'
import {
  hasCode,
  LockstepError,
  orError,
  throwIfInterrupted,
  withoutErrors,
} from '../common/errors.js'
import { Skip } from '../common/skip.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { readFamily } from '../regions/read-family.js'
import type { Status } from '../regions/status.js'
import { describeFamily } from '../regions/status.js'

/** A family's status, with its one next step. */
export interface StatusWithStep extends Status {
  readonly next: Step | null
}

/** The result of the `status` command. `readAt` is UTC, ISO 8601. */
export interface StatusReport {
  readonly readAt: string
  readonly simulated: boolean
  readonly families: readonly StatusWithStep[]
  /** One error for each family that couldn't be opened or read. */
  readonly errors: readonly LockstepError[]
}

/**
 * Reads the status of several families. A mistake in one of them doesn't hide the others.
 * @throws {LockstepError} `INTERRUPTED`, or the first error if no family can be read
 */
export async function readStatusReport(chosen: Families): Promise<StatusReport> {
  let simulated = false
  const ends = await chosen.readEach(async (family, skip) => {
    const status = await readStatus(family, skip)
    throwIfInterrupted(family.operator.signal)
    if ((await orError(family.aws.isSimulated(family.settings.members[0]))) === true)
      simulated = true
    return status
  })
  const families = withoutErrors(ends.map(({ result }) => result))
  const errors = ends.flatMap(({ result }) => (result instanceof LockstepError ? result : []))
  const interruption = errors.find((error) => hasCode(error, 'INTERRUPTED'))
  if (interruption || families.length === 0) throw interruption ?? errors[0]
  return { readAt: new Date().toISOString(), simulated, families, errors }
}

/**
 * Reads a family's states and secrets, and AWS's list of its HSMs. It connects to no HSM.
 *
 * Like a plain `check`, it doesn't read `admin-state`. To see a refusal that is recorded there, or
 * an unfinished `rotate admin`, a person needs `check --admin-login`.
 * @throws {LockstepError} `USAGE` for a wrong `skip`
 */
export async function readStatus(
  family: OpenFamily,
  given = Skip.NOTHING,
): Promise<StatusWithStep> {
  const { allRegions, skip } = await readFamily(family, given)
  return { ...describeFamily(family, allRegions, skip), next: nextStep(family, allRegions, skip) }
}
