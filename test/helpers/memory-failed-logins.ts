import { failureKey } from '../../src/locks/failed-logins/failure-files.js'
import {
  type FailedLogins,
  type Failures,
  NO_FAILURES,
} from '../../src/locks/failed-logins/failures.js'

/** The failed logins of one state folder. */
export const memoryFailedLogins = (): FailedLogins => {
  const failures = new Map<string, Failures>()
  return {
    read: async (user, target) => failures.get(failureKey(user, target)) ?? NO_FAILURES,
    async update(user, target, change) {
      const key = failureKey(user, target)
      failures.set(key, change(failures.get(key) ?? NO_FAILURES))
    },
  }
}
