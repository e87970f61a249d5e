import { formsByUser } from '../inputs/passwords.js'
import type { Context } from '../services/services.js'
import { requireSettings, type Settings } from '../settings.js'
import { requireUsers } from './plan.js'
import { type RotateOptions, startWith, unprompted, type Work } from './rotate.js'
import { type RotationResult, resultOf } from './run.js'

/** What holds for one repair. `currentPasswords` are for users that the store has none for. */
export interface RepairOptions
  extends Omit<RotateOptions, 'noRollback' | 'reviewed' | 'pauseBefore'> {
  /**
   * Those that name a cluster are tried there if `adminStore` has no certain password for it, as
   * after a restore. With `retry`, they are also tried instead of one.
   */
  readonly adminPasswords?: Settings['adminPasswords']
}

/** Makes every running cluster accept the current passwords of the family's users. */
export type RepairUsers = (
  options: RepairOptions,
  work?: Pick<Work, 'store' | 'logins' | 'consent' | 'endsAtConsent'>,
) => Promise<RotationResult>

/** Checks what a repair of the users needs, before anything is opened, and returns that repair. */
export const prepareRepair = (context: Context, options: RepairOptions): RepairUsers => {
  const settings = { ...context.settings, createMissing: true }
  requireSettings(settings, 'source', 'users', 'admins', ...unprompted(context), 'store')
  const users = requireUsers(settings)
  const forms = {
    next: new Map(),
    current: formsByUser('current-password', options.currentPasswords, users),
    fallback: formsByUser('current-password', settings.currentPasswords, users),
  }
  return async (chosen, work) =>
    resultOf(await startWith({ ...context, settings }, chosen, { ...work, forms, repair: true }))
}
