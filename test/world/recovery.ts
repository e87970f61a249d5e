import { Skip } from '../../src/core/model/skip.js'
import {
  type FailbackRequest,
  type FailbackResult,
  failBack,
} from '../../src/dr/failback/failback.js'
import { failOver } from '../../src/dr/failover/failover.js'
import type { FailoverRequest } from '../../src/dr/failover/failover-request.js'
import type { FailoverResult } from '../../src/dr/failover/failover-result.js'
import { Families } from '../../src/family/context/families.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { FailedResult } from '../../src/family/results/command-result.js'

/** Fails one family over as the command does, and throws its error. */
export async function failOverOne(
  family: FamilyContext,
  flags: FailoverRequest,
): Promise<FailoverResult> {
  const skip = (flags.skip ?? Skip.NOTHING).withRegions(flags.lost)
  return onlyResult(await failOver(await asFamilies(family, skip), flags))
}

/** Fails one family back as the command does, and throws its error. */
export async function failBackOne(
  family: FamilyContext,
  flags: Omit<FailbackRequest, 'confirmKeys'> & Partial<FailbackRequest>,
): Promise<FailbackResult> {
  return onlyResult(
    await failBack(await asFamilies(family, flags.skip), {
      confirmKeys: async () => true,
      ...flags,
    }),
  )
}

/** Wraps one family in a `Families`, as a command without `--all` does. */
export function asFamilies(family: FamilyContext, skip?: Skip): Promise<Families> {
  return Families.open([family.settings.name], async () => family, skip)
}

function onlyResult<Result>([result]: readonly (Result | FailedResult)[]): Result {
  if (result instanceof FailedResult) throw result.error
  return result as Result
}
