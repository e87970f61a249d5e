// `rotate admin`: runs the admins' kind of change, which is in kinds/admins.ts.

import { LockstepError } from '../core/errors/errors.js'
import { Skip } from '../core/model/skip.js'
import { formatList } from '../core/text/format.js'
import type { FamilyContext } from '../family/context/family.js'
import { requireAdmins } from '../family/logins/admin-state.js'
import { nextStep } from '../family/next-step/next-step.js'
import { readFamily } from '../family/regions/read-family.js'
import { unpublishedSources } from '../family/secrets/admin-secret.js'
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
  await requireNoOutage(family)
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
  return result
}

/**
 * Throws if the family is failed over. The admins change on every cluster or on none, so this can't
 * leave a lost Region out.
 */
async function requireNoOutage(family: FamilyContext): Promise<void> {
  const { allRegions, skip } = await readFamily(family, Skip.NOTHING)
  if (skip.lost.length === 0) return
  const message = `can't change the admins while ${family.settings.name} is failed over`
  throw new LockstepError('UNFINISHED_CHANGE', message, nextStep(family, allRegions, skip))
}
