import { hasCode, LockstepError, throwIfInterrupted, withoutErrors } from '../common/errors.js'
import { Skip } from '../common/skip.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { nextStep } from './next-step/choose.js'
import { type RunFacts, stepInputs } from './next-step/inputs.js'
import { type RegionsByName, readRegions } from './region.js'
import type { Status } from './status.js'

/** The result of the `status` command. `readAt` is UTC, ISO 8601. */
export interface StatusReport {
  readonly readAt: string
  readonly simulated: boolean
  readonly families: readonly Status[]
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
    if (await isSimulated(family, status)) simulated = true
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
 * @throws {LockstepError} `USAGE` for a wrong `skip`
 */
export async function readStatus(family: OpenFamily, skip = Skip.NOTHING): Promise<Status> {
  return statusOf(family, await readRegions(family, skip), skip)
}

/**
 * Computes a family's status and its next step from Regions that were already read.
 * @param facts what else the command has found out
 */
export function statusOf(
  family: OpenFamily,
  allRegions: RegionsByName,
  skip: Skip,
  facts: RunFacts = {},
): Status {
  const inputs = stepInputs(family, allRegions, skip, facts)
  return { ...inputs.status, next: nextStep(inputs) }
}

async function isSimulated(family: OpenFamily, { regions }: Status): Promise<boolean> {
  const read = regions.find(({ state }) => state !== 'skipped' && state !== 'unknown')
  return read !== undefined && family.aws.isSimulated(family.scopeOf(read.region))
}
