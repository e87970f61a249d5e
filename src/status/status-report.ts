// The `status` command: reports what the states and secrets say, without connecting to an HSM.

import {
  catchExpected,
  hasCode,
  LockstepError,
  throwIfInterrupted,
  withoutErrors,
} from '../core/errors/errors.js'
import { Skip } from '../core/model/skip.js'
import type { Step } from '../core/steps/step.js'
import type { Families } from '../family/context/families.js'
import type { FamilyContext } from '../family/context/family.js'
import { nextStep } from '../family/next-step/next-step.js'
import { widenFailovers } from '../family/next-step/widen-failovers.js'
import { readFamily } from '../family/regions/read-family.js'
import type { Status } from '../family/regions/status.js'
import { computeStatus } from '../family/regions/status.js'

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
export async function readStatusReport(families: Families): Promise<StatusReport> {
  let simulated = false
  const outcomes = await families.readEach(async (family, skip) => {
    const status = await readStatus(family, skip)
    throwIfInterrupted(family.io.signal)
    if ((await catchExpected(family.aws.isSimulated(family.settings.members[0]))) === true)
      simulated = true
    return status
  })
  const statuses = withoutErrors(outcomes.map(({ result }) => result))
  const errors = outcomes.flatMap(({ result }) => (result instanceof LockstepError ? result : []))
  const interruption = errors.find((error) => hasCode(error, 'INTERRUPTED'))
  if (interruption || statuses.length === 0) throw interruption ?? errors[0]
  return {
    readAt: new Date().toISOString(),
    simulated,
    families: widenFailovers(families.opened, statuses),
    errors,
  }
}

/**
 * Reads a family's states and secrets, and AWS's list of its HSMs. It connects to no HSM.
 *
 * Like a plain `check`, it doesn't read `admin-state`. To see a refusal that is recorded there, or
 * an unfinished `rotate admin`, a person needs `check --admin-login`.
 * @throws {LockstepError} `USAGE` for a wrong `skip`
 */
export async function readStatus(
  family: FamilyContext,
  requestedSkip = Skip.NOTHING,
): Promise<StatusWithStep> {
  const { allRegions, skip } = await readFamily(family, requestedSkip)
  return { ...computeStatus(family, allRegions, skip), next: nextStep(family, allRegions, skip) }
}
