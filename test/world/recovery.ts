import { LockstepError } from '../../src/common/errors.js'
import { Skip } from '../../src/common/skip.js'
import { type Failback, type FailbackRequest, failBack } from '../../src/dr/failback.js'
import { type Failover, type FailoverRequest, failOver } from '../../src/dr/failover.js'
import { Families, type FamilyOutcome } from '../../src/family/families.js'
import type { OpenFamily } from '../../src/family/family.js'

/** The flags of a failover. */
export type FailoverFlags = FailoverRequest & { readonly skip?: Skip }

/** Fails one family over as the command does, and throws its error. */
export async function failOverOne(family: OpenFamily, flags: FailoverFlags): Promise<Failover> {
  const skip = (flags.skip ?? Skip.NOTHING).withRegions(flags.lost)
  return onlyResult(await failOver(await alone(family, skip), flags))
}

/** Fails one family back as the command does, and throws its error. */
export async function failBackOne(
  family: OpenFamily,
  flags: FailbackRequest & { readonly skip?: Skip },
): Promise<Failback> {
  return onlyResult(await failBack(await alone(family, flags.skip), flags))
}

function alone(family: OpenFamily, skip: Skip | undefined): Promise<Families> {
  return Families.open([family.settings.name], async () => family, skip)
}

function onlyResult<Result>([end]: readonly FamilyOutcome<Result>[]): Result {
  if (end === undefined || end.result instanceof LockstepError) throw end?.result
  return end.result
}
