import { hasCode, LockstepError, throwIfInterrupted, withoutErrors } from '../common/errors.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { readStatus, type Status } from './status.js'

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

async function isSimulated(family: OpenFamily, { regions }: Status): Promise<boolean> {
  const read = regions.find(({ state }) => state !== 'skipped' && state !== 'unknown')
  return read !== undefined && family.aws.isSimulated(family.scopeOf(read.region))
}
