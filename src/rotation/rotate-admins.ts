// `rotate admin`: runs the admins' kind of change, which is in kinds/admins.ts.

import { LockstepError } from '../core/errors/errors.js'
import { Skip } from '../core/model/skip.js'
import { formatList } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import { requireAdmins } from '../family/logins/admin-state.js'
import { findMissedRotations } from '../family/regions/missed-rotation.js'
import { type FamilySnapshot, readFamily } from '../family/regions/read-family.js'
import { readableRegions } from '../family/regions/region.js'
import { requiredChangesOf } from '../family/results/findings.js'
import { unpublishedSources } from '../family/secrets/admin-secret.js'
import { nextStep } from '../next-step/next-step.js'
import { ADMINS_KIND } from './kinds/admins.js'
import type { ChangeRequest, ChangeResult } from './model/change.js'
import { runChange } from './run-change.js'

/**
 * Changes the admins' passwords on every cluster. The result has the admins' status.
 * @throws {LockstepError} `SETTINGS_INVALID` without `second-admin` and `admin-state`, and
 * otherwise as `runChange` does
 */
export async function rotateAdmins(
  family: FamilyContext,
  request: Omit<ChangeRequest, 'skip'>,
): Promise<ChangeResult> {
  const admins = requireAdmins(family)
  const snapshot = await readFamily(family, Skip.NOTHING)
  requireNoOutage(family, snapshot)
  const result = await runChange(admins, ADMINS_KIND, {
    ...request,
    skip: Skip.NOTHING,
  })
  const outdated = unpublishedSources(family.settings)
  if (result.outcome === 'done' && outdated.length > 0) {
    family.io.report({
      type: 'warning',
      message: `admin-password (${formatList(outdated)}) is outdated now, and logins with it would lock the admin.`,
      remedy: {
        instruction: 'Get the new one:',
        command: family.command('password get', { admin: true, to: 'file:admin-password' }),
      },
    })
  }
  return result.outcome === 'done' ? withMissedRotations(family, snapshot, result) : result
}

/**
 * Makes a result `partial` if a cluster has missed a rotation of the inactive user. The change itself
 * can't see that, since it reads only `admin-state`.
 */
function withMissedRotations(
  family: FamilyContext,
  { allRegions, skip }: FamilySnapshot,
  result: ChangeResult,
): ChangeResult {
  const findings = findMissedRotations(family.settings, readableRegions(allRegions))
  if (findings.length === 0) return result
  const next = nextStep(family, allRegions, skip, { requiredChanges: requiredChangesOf(findings) })
  return { ...result, outcome: 'partial', findings, next }
}

/**
 * Throws if the family is failed over. The admins change on every cluster or on none, so this can't
 * leave a lost Region out.
 */
function requireNoOutage(family: FamilyContext, { allRegions, skip }: FamilySnapshot): void {
  if (skip.lost.length === 0) return
  const message = `can't change the admins while ${family.settings.name} is failed over`
  throw new LockstepError('UNFINISHED_CHANGE', message, nextStep(family, allRegions, skip))
}
