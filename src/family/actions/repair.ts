import { AdminStore } from '../inputs/admin-store.js'
import { formsByUser } from '../inputs/passwords.js'
import type { Context } from '../services/services.js'
import { requireSettings } from '../settings.js'
import { requireUsers } from './plan.js'
import { type RepairOptions, type RepairUsers, RepairWithAdmins } from './repair-admins.js'
import { openForChange, startWith, unprompted } from './rotate.js'
import { type RotationResult, resultOf } from './run.js'

export type { RepairOptions }

/** Makes every running cluster accept the store's current passwords, the admins' first. */
export const repair = async (context: Context, options: RepairOptions): Promise<RotationResult> => {
  const settings = { ...context.settings, createMissing: true }
  requireSettings(settings, 'source', 'users', 'admins', ...unprompted(context), 'store')
  const users = requireUsers(settings)
  const forms = {
    next: new Map(),
    current: formsByUser('current-password', options.currentPasswords, users),
    fallback: formsByUser('current-password', settings.currentPasswords, users),
  }
  const own = { ...context, settings }
  const admins = await AdminStore.find(own)
  if (admins === null) return resultOf(await startWith(own, options, { forms, repair: true }))
  const store = await openForChange(own)
  const repairUsers: RepairUsers = async (chosen, work) =>
    resultOf(await startWith(own, chosen, { ...work, forms, store, repair: true }))
  return new RepairWithAdmins(own, options, admins).run(repairUsers)
}
