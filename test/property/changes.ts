import type { EniIp } from '../../src/common/ids.js'
import { type Hsm, LOCKS_AT } from '../world/fleet.js'
import type { World } from '../world/world.js'

/**
 * Changes the world at one HSM, or at its cluster. If it returns a function, that ends the
 * condition.
 */
type Change = (hsm: Hsm, world: World, user: string) => unknown

/** The password that another tool writes into the store. */
export const CLAIMED = 'claimed'

const network =
  (state: Hsm['network']): Change =>
  (hsm) => {
    hsm.network = state
    return () => {
      hsm.network = 'up'
    }
  }

const add =
  (from: 'sibling' | 'backup'): Change =>
  ({ cluster }) => {
    if (cluster.all.length < 6) cluster.add(from)
  }

const join = (hsm: Hsm) => {
  hsm.state = 'CREATE_IN_PROGRESS'
  return () => {
    if (hsm.state === 'CREATE_IN_PROGRESS') hsm.state = 'ACTIVE'
  }
}

const remove: Change = (hsm) => {
  if (hsm.cluster.hsms.filter(({ answers }) => answers).length > 1) hsm.state = 'DELETED'
}

const failures =
  (count: number): Change =>
  (hsm, _, user) => {
    const account = hsm.accounts.get(user)
    if (account !== undefined) account.failures = Math.max(account.failures, count)
  }

/** A person changes the password of a user in use on these HSMs, and in the store. */
const rotateByHand = (world: World, hsms: readonly Hsm[], chosen: string): void => {
  const user = world.inUse.find((name) => name === chosen) ?? (world.inUse[0] as string)
  for (const hsm of hsms) if (hsm.accounts.has(user)) hsm.setByHand(CLAIMED, user)
  world.overwrite(CLAIMED, user)
}

/** Conditions that can be permanent. The operator then has to skip the HSM. */
export const OUTAGES = {
  silent: network('silent'),
  unreachable: network('unreachable'),
  degraded: (hsm) => {
    if (hsm.state !== 'ACTIVE') return
    hsm.state = 'DEGRADED'
    return () => {
      if (hsm.state === 'DEGRADED') hsm.state = 'ACTIVE'
    }
  },
  'region-lost': ({ cluster }) => {
    cluster.loseRegion()
    return () => cluster.recover()
  },
  'api-down': ({ cluster }) => {
    cluster.listed = false
    return () => {
      cluster.listed = true
    }
  },
  emptied: ({ cluster }) => {
    cluster.empty()
    return () => {
      cluster.add('backup')
    }
  },
  'ignores-changes': (hsm) => {
    hsm.ignoresChanges = true
    return () => {
      hsm.ignoresChanges = false
    }
  },
} satisfies Record<string, Change>

export const CHANGES = {
  ...OUTAGES,
  added: add('sibling'),
  'added-from-backup': add('backup'),
  'being-created': ({ cluster }) =>
    cluster.all.length < 6 ? join(cluster.add('backup')) : undefined,
  deleted: remove,
  replaced: (hsm, world, user) => {
    add('backup')(hsm, world, user)
    remove(hsm, world, user)
  },
  moved: (hsm) => {
    hsm.address = `${hsm.address}0` as EniIp
  },
  // The application logs out only when the advice says to stop it.
  'logged-in': (hsm, _, user) => void hsm.logins.set('application', user),
  locked: failures(LOCKS_AT),
  'nearly-locked': failures(LOCKS_AT - 2),
  'set-by-hand': (hsm, _, user) => hsm.accounts.has(user) && hsm.setByHand('by-hand', user),
  'user-deleted': (hsm, _, user) => hsm.accounts.delete(user),
  'other-user-id': (hsm, _, user) => {
    const account = hsm.accounts.get(user)
    // Two users swap their IDs, so that a careless syncUser would change the wrong one.
    const other = [...hsm.accounts].findLast(
      ([name]) => name !== user && name !== 'admin',
    )?.[1] ?? { id: 9 }
    if (account !== undefined) [account.id, other.id] = [other.id, account.id]
  },
  'replica-lags': ({ cluster }, world) =>
    world.replicas?.stop(cluster.region, world.secrets, false),
  'replica-fails': ({ cluster }, world) =>
    world.replicas?.stop(cluster.region, world.secrets, true),
  overwritten: (_, world, user) => world.overwrite(CLAIMED, user),
  'rotated-by-hand': (_, world, user) => rotateByHand(world, world.hsms, user),
  'half-rotated-by-hand': ({ cluster }, world, user) => rotateByHand(world, cluster.hsms, user),
  'key-created': ({ cluster }, _, user) =>
    void cluster.keys.set(`key-${cluster.keys.size}`, [user]),
  'journals-lost': (_, world) => {
    for (const machine of [world.A, world.B])
      if (machine.lockHolder === null) machine.loseJournals()
  },
  'wrong-admin-password': (_, world) => {
    world.adminPassword = 'wrong'
    return () => {
      world.adminPassword = 'admin'
    }
  },
} satisfies Record<string, Change>

/** What people do to a cluster that the settings list as cold. None of it is a fault. */
export const COLD_CHANGES = {
  'cold-emptied': ({ cluster }) => cluster.empty(),
  'cold-started': ({ cluster }) => {
    if (cluster.hsms.length === 0) cluster.start()
  },
  'cold-starting': ({ cluster }) => (cluster.hsms.length === 0 ? join(cluster.start()) : undefined),
} satisfies Record<string, Change>

export type ChangeName = keyof typeof CHANGES | keyof typeof COLD_CHANGES

/** These happen only between runs. During a run, no engine could detect them in time. */
export const ONLY_BETWEEN_RUNS: readonly ChangeName[] = [
  'nearly-locked',
  'other-user-id',
  'rotated-by-hand',
  'half-rotated-by-hand',
  'key-created',
  'journals-lost',
]

export const ALL_CHANGES: Record<ChangeName, Change> = { ...CHANGES, ...COLD_CHANGES }
