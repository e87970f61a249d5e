import { formsByUser } from '../inputs/passwords.js'
import type { Context } from '../services/services.js'
import { requireSettings } from '../settings.js'
import { requireUsers } from './plan.js'
import { type RotateOptions, startWith, unprompted } from './rotate.js'
import { type RotationResult, resultOf } from './run.js'

/** What holds for one repair. `currentPasswords` are for users that the store has none for. */
export type RepairOptions = Omit<RotateOptions, 'noRollback' | 'reviewed' | 'pauseBefore'>

/** Makes every running cluster accept the store's current passwords. */
export const repair = async (context: Context, options: RepairOptions): Promise<RotationResult> => {
  const settings = { ...context.settings, createMissing: true }
  requireSettings(settings, 'source', 'users', 'admins', ...unprompted(context), 'store')
  const users = requireUsers(settings)
  const forms = {
    next: new Map(),
    current: formsByUser('current-password', options.currentPasswords, users),
    fallback: formsByUser('current-password', settings.currentPasswords, users),
  }
  return resultOf(await startWith({ ...context, settings }, options, { forms, repair: true }))
}
