import { LockstepError } from '../common/errors.js'
import type { Store } from './store.js'

// A store doesn't know which setting names it, and the advice for its problems has to.

/** Throws an error again. A problem of a store then says that it's the admins' store. */
export const rethrowOfAdmins = (error: unknown): never => {
  if (!(error instanceof LockstepError) || !error.code.startsWith('STORE_')) throw error
  const problem = { ...error.problem, ofAdmins: true as const }
  throw new LockstepError(problem, { others: error.others, cause: error.cause })
}

/** Marks the problems of opening the admins' store, and those of every later call. */
export const asAdminStore = async (opening: Promise<Store>): Promise<Store> =>
  new Proxy(await opening.catch(rethrowOfAdmins), {
    get(store, name) {
      const member = Reflect.get(store, name)
      if (typeof member !== 'function') return member
      return (...values: unknown[]) => {
        const result = member.apply(store, values)
        return result instanceof Promise ? result.catch(rethrowOfAdmins) : result
      }
    },
  })
