import { LockstepError } from '../../src/common/errors.js'
import { Skip } from '../../src/common/skip.js'
import { type Failback, type FailbackRequest, failBack } from '../../src/dr/failback.js'
import { failOver } from '../../src/dr/failover.js'
import type { Failover } from '../../src/dr/failover-result.js'
import type { FailoverRequest } from '../../src/dr/family-failover.js'
import { Families, type FamilyOutcome } from '../../src/family/families.js'
import type { OpenFamily } from '../../src/family/family.js'
import type { PlanSummary } from '../../src/rotation/change.js'
import type { JointRequest } from '../../src/rotation/joint-change.js'

/** A request with `--skip`. Without `confirmAll`, `confirm` is asked about each plan. */
type Flags<Request extends JointRequest> = Omit<Request, 'confirmAll'> &
  Partial<Pick<Request, 'confirmAll'>> & { readonly skip?: Skip }

/** The flags of a failover. */
export type FailoverFlags = Flags<FailoverRequest>

/** Fails one family over as the command does, and throws its error. */
export async function failOverOne(family: OpenFamily, flags: FailoverFlags): Promise<Failover> {
  const skip = (flags.skip ?? Skip.NOTHING).withRegions(flags.lost)
  return onlyResult(await failOver(await alone(family, skip), withConfirmAll(flags)))
}

/** Fails one family back as the command does, and throws its error. */
export async function failBackOne(
  family: OpenFamily,
  flags: Flags<FailbackRequest>,
): Promise<Failback> {
  return onlyResult(await failBack(await alone(family, flags.skip), withConfirmAll(flags)))
}

/** Adds a `confirmAll` that says yes if `confirm` does so for every plan. */
export function withConfirmAll<Request extends Pick<JointRequest, 'confirm'>>(request: Request) {
  async function confirmAll(plans: readonly PlanSummary[]): Promise<boolean> {
    return (await Promise.all(plans.map(request.confirm))).every(Boolean)
  }
  return { confirmAll, ...request }
}

/** Opens one family, as a command without `--all` does. */
export function alone(family: OpenFamily, skip?: Skip): Promise<Families> {
  return Families.open([family.settings.name], async () => family, skip)
}

function onlyResult<Result>([end]: readonly FamilyOutcome<Result>[]): Result {
  if (end === undefined || end.result instanceof LockstepError) throw end?.result
  return end.result
}
