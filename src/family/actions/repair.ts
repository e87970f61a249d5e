import type { NewPassword } from '../../rotation/passwords/passwords.js'
import { userKeysIn } from '../members.js'
import type { Context } from '../services/services.js'
import { requireSettings } from '../settings.js'
import { requireUsers } from './plan.js'
import { type RotateOptions, startWith, unprompted } from './rotate.js'
import { type RotationResult, resultOf } from './run.js'

/** What holds for one repair. */
export type RepairOptions = Omit<RotateOptions, 'noRollback' | 'reviewed' | 'pauseBefore'>

/** Makes every running cluster accept the store's current passwords. */
export const repair = async (context: Context, options: RepairOptions): Promise<RotationResult> => {
  const settings = { ...context.settings, createMissing: true }
  requireSettings(settings, 'source', 'users', 'admins', ...unprompted(context), 'store')
  requireUsers(settings)
  const newPasswords = new Map(userKeysIn(settings).map((user) => [user, 'current' as NewPassword]))
  const fetch = async () => ({ typedPasswords: new Map(), newPasswords, repair: true })
  return resultOf(await startWith({ ...context, settings }, options, fetch))
}
