import type { RegionName } from '../../core/ids.js'
import type { ChangeRequest, PlanSummary } from '../../rotation/model/change.js'
import type { RemainingRegion } from './remaining-region.js'
import type { StartPlan } from './start-plan.js'

/** What `dr failover` was asked to do. `retry` matters only for a repair, and `takeOver` never. */
export interface FailoverRequest extends ChangeRequest {
  /**
   * The Regions that the operator declares lost. lockstep never calls them. If none of them belongs
   * to a family, that family's lost Regions stay as they were.
   */
  readonly lost: readonly RegionName[]
  /** The cold Regions to start. */
  readonly start?: readonly RegionName[]
  /** Whether `--all` was given, which limits `start`: see `chooseRegionsToStart`. */
  readonly all?: boolean
  /**
   * Shows the plans, and returns whether to apply them. The answer also covers setting the password
   * on each cluster of `starts`.
   */
  confirm(plans: readonly PlanSummary[], starts?: readonly StartPlan[]): Promise<boolean>
  /**
   * Reports a Region as soon as it has been checked, before anything is repaired. If the run starts
   * a cold Region, which takes long, it's called again for each Region that works after that.
   */
  onRegion?(region: RemainingRegion, family: string): void
  /** Reports the plan for the started clusters, if it's applied without a call of `confirm`. */
  onPlanAfterStart?(plan: PlanSummary): void
}
