import type { HsmUser } from '../../src/common/hsm-user.js'
import type { Target } from '../../src/hsm/target.js'
import { type UserList, userList } from '../../src/users/list.js'

/** `CU:app` with the ID 3, as CMU lists it. */
export const app = (changes: Partial<HsmUser> = {}): HsmUser => ({
  type: 'CU',
  name: 'app',
  userId: 3,
  mofnPubKey: false,
  mfa: false,
  loginFailureCount: 0,
  locked: null,
  inconsistent: [],
  ...changes,
})

export const ADMIN = app({ type: 'CO', name: 'boss', userId: 1 })

/** The lists of `hsm-1`, `hsm-2`, … of one cluster. */
export const listsOf = (...lists: readonly (readonly HsmUser[])[]): readonly UserList[] =>
  lists.map((users, index) => {
    const id = `hsm-${index + 1}`
    const target = {
      id,
      clusterId: 'cluster-a',
      region: 'eu-west-1',
      hsms: [{ hsmId: id }],
      ignored: [],
    }
    return userList(target as unknown as Target, users)
  })
