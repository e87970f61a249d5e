import { Message } from '../../common/errors.js'
import { formatList } from '../../common/text.js'
import type { OpenFamily } from '../../family/family.js'
import { requireAdmins } from '../../regions/logins/admin-state.js'
import { unpublishedSources } from '../../regions/secrets/admin-secret.js'
import type { ChangeRequest, ChangeResult } from '../change.js'
import { runChange } from '../run-change.js'

/** What `rotate admin` was asked to do. It can't skip anything, and generates both passwords. */
export type AdminRequest = Pick<
  ChangeRequest,
  'retry' | 'takeOver' | 'asksPerson' | 'reason' | 'confirm'
>

/**
 * Sets new passwords for `admin` and `second-admin` on every cluster, or finishes an interrupted
 * run. This is an ordinary change of `family.admins`, so the result has the admins' status. See
 * `procedureFor` for what differs from a change of the users.
 * @throws {LockstepError} `SETTINGS_INVALID` without `second-admin` and `admin-state`, and
 * otherwise as `runChange` does
 */
export async function rotateAdmins(
  family: OpenFamily,
  request: AdminRequest,
): Promise<ChangeResult> {
  const result = await runChange(requireAdmins(family), {
    ...request,
    action: 'rotate',
  })
  const outdated = unpublishedSources(family.settings)
  if (result.outcome === 'done' && outdated.length > 0) {
    const command = family.commandLine('password get', '--admin', '--to', 'file:admin-password')
    family.operator.report({
      type: 'warning',
      message: new Message(
        `admin-password (${formatList(outdated)}) is outdated now, and logins with it would lock the admin. To get the new one:`,
        command,
      ),
    })
  }
  return result
}
