import { failoverKind } from '../../src/dr/failover/kind.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { rehearsalKind, repairKind, resumeKind } from '../../src/rotation/kinds/repair.js'
import { rollbackKind } from '../../src/rotation/kinds/rollback.js'
import { type RotationOptions, rotationKind } from '../../src/rotation/kinds/rotate.js'
import type { ChangeRequest, ChangeResult } from '../../src/rotation/model/change.js'
import { runChange } from '../../src/rotation/run-change.js'

/** A request, with the flags that only some commands have. */
export interface ChangeOptions extends ChangeRequest, RotationOptions {
  readonly restart?: boolean | undefined
  /** Whether a person says yes to the questions that `--yes` doesn't answer. */
  readonly answersYes?: boolean
}

const KINDS = {
  rotate: rotationKind,
  repair: (options: ChangeOptions) =>
    options.restart ? rehearsalKind(options) : repairKind(options),
  resume: resumeKind,
  rollback: rollbackKind,
  failover: () => failoverKind(),
}

/** The kinds of change that `World.change` can run. */
export type ChangeName = keyof typeof KINDS

/** Calls `runChange` as the command of that name does. */
export function change(
  family: FamilyContext,
  name: ChangeName,
  options: ChangeOptions,
): Promise<ChangeResult> {
  if (options.answersYes) family.io.askYesNo = async () => true
  return runChange(family, KINDS[name](options), options)
}
