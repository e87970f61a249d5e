import pLimit from 'p-limit'
import { LockstepError, orError, throwIfInterrupted } from '../common/errors.js'
import type { OpenFamily } from '../family/family.js'
import { readStatus, type Status } from './status.js'

/** In turn, each family would wait anew for a silent Region. */
const FAMILIES_AT_ONCE = 8

/** What `status` has read. `readAt` is UTC, ISO 8601. */
export interface StatusReport {
  readonly readAt: string
  readonly simulated: boolean
  readonly families: readonly Status[]
  /** There is one for each family that couldn't be opened. */
  readonly errors: readonly LockstepError[]
}

/**
 * Reads the status of several families. A mistake in one of them doesn't hide the others.
 * @throws {LockstepError} `INTERRUPTED`, or the first error if no family can be read
 */
export async function readStatusReport(
  names: readonly string[],
  open: (name: string) => Promise<OpenFamily>,
  { skip = [], signal }: { skip?: readonly string[] | undefined; signal: AbortSignal },
): Promise<StatusReport> {
  let simulated = false
  async function readOne(name: string): Promise<Status> {
    throwIfInterrupted(signal)
    const family = await open(name)
    // A skipped Region may belong to another family only.
    const own = family.settings.regions.filter((region) => skip.includes(region))
    const status = await readStatus(family, names.length > 1 ? own : skip)
    if (await isSimulated(family, status)) simulated = true
    return status
  }

  const results = await pLimit(FAMILIES_AT_ONCE).map(names, (name) => orError(readOne(name)))
  throwIfInterrupted(signal)
  const families = results.flatMap((result) => (result instanceof LockstepError ? [] : [result]))
  const errors = results.filter((result) => result instanceof LockstepError)
  if (errors.length > 0 && families.length === 0) throw errors[0]
  return { readAt: new Date().toISOString(), simulated, families, errors }
}

async function isSimulated(family: OpenFamily, { regions }: Status): Promise<boolean> {
  const read = regions.find(({ state }) => state !== 'skipped' && state !== 'unknown')
  return read !== undefined && family.aws.isSimulated(family.placeOf(read.region))
}
