// Lets a command for several families ask one question about all their plans.

import { isDeepStrictEqual } from 'node:util'
import { LockstepError, orError } from '../common/errors.js'
import type { Skip } from '../common/skip.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import type { ChangeRequest, ChangeResult, PlanSummary } from './change.js'
import type { ChangeKind } from './change-kind.js'
import { runChange } from './run-change.js'

/** The options of a change of several families. */
export interface JointRequest extends Omit<ChangeRequest, 'skip'> {
  /** Works like `confirm`, but for several plans. One with a blocker is shown, and left out. */
  confirmAll(plans: readonly PlanSummary[]): Promise<boolean>
}

/** The change that one family needs. */
export interface FamilyChange {
  readonly kind: ChangeKind
  readonly skip: Skip
  readonly blockerElsewhere?: () => string | null
}

/** How far planning one family's change has got. `plan` is null if an error came before it. */
interface Preview {
  readonly plan: PlanSummary | null
  readonly result: ChangeResult | LockstepError
}

/**
 * The changes of one command. Call `preview` and `confirm` to ask one question about all of them, and
 * then `run` for each family. Without `preview`, each `run` asks its own question.
 */
export class JointChange {
  readonly #previews = new Map<OpenFamily, Preview>()
  #isConfirmed = false

  constructor(
    private readonly families: Families,
    private readonly request: JointRequest,
  ) {}

  /**
   * Plans every family's change. No session stays open, since the families may have to take turns.
   * @param changeOf returns null for a family that needs no change
   */
  async preview(
    changeOf: (
      family: OpenFamily,
      skip: Skip,
    ) => Promise<FamilyChange | null> | FamilyChange | null,
  ): Promise<void> {
    await this.families.readEach(async (family, own) => {
      const change = await changeOf(family, own)
      if (change === null) return
      let plan: PlanSummary | null = null
      async function confirm(shown: PlanSummary): Promise<boolean> {
        plan = shown
        return false
      }
      const request = { ...this.request, skip: change.skip, confirm }
      const result = await orError(runChange(family, change.kind, request))
      this.#previews.set(family, { plan, result })
    })
  }

  /**
   * Shows the plans in the order of the families, and returns whether to carry them out.
   * @param ask replaces the request's `confirmAll`, and is called even if there is no plan
   */
  async confirm(ask?: JointRequest['confirmAll']): Promise<boolean> {
    const plans = this.families.opened.flatMap((family) => this.#previews.get(family)?.plan ?? [])
    if (ask === undefined && plans.length === 0) return false
    this.#isConfirmed = (await (ask ?? this.request.confirmAll)(plans)) && !this.request.dryRun
    return this.#isConfirmed
  }

  /**
   * Works like `runChange`, which plans again. If that plan isn't the one that was confirmed, because
   * the family has changed meanwhile, it asks about this family once more.
   */
  async run(family: OpenFamily, { kind, ...own }: FamilyChange): Promise<ChangeResult> {
    const preview = this.#previews.get(family)
    if (preview?.result instanceof LockstepError) throw preview.result
    if (preview && !this.#isConfirmed) return preview.result
    const confirm = async (plan: PlanSummary) =>
      (preview?.plan && isSamePlan(plan, preview.plan)) || this.request.confirm(plan)
    return runChange(family, kind, { ...this.request, ...own, confirm })
  }
}

/** A wait doesn't count, because it gets shorter. */
function isSamePlan(a: PlanSummary, b: PlanSummary): boolean {
  return isDeepStrictEqual({ ...a, wait: null }, { ...b, wait: null })
}
