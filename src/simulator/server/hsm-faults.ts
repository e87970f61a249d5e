import { randomBytes } from 'node:crypto'
import type { FaultOf } from '../faults/catalog.js'
import {
  type FaultOptions,
  numberOption,
  operationOption,
  parseFaultUser,
  usersOption,
} from '../faults/options.js'
import { deriveId } from '../fleet/ids.js'
import { createKey } from '../hsm/key.js'
import { KEY_USAGE, SERVICE } from '../hsm/protocol.js'
import { hashPassword, type User, userMapKey } from '../hsm/user.js'
import type { ConnectionFault } from './connection-faults.js'
import type { HsmServer } from './hsm-server.js'

/** Turns a fault on or off for one HSM. */
type Toggle = (server: HsmServer, options: FaultOptions, on: boolean) => unknown

const LEFT_TOKEN_SECONDS = 600

/**
 * Users as they were before a fault changed them, for `--off`. The key is the fault's name and the
 * user.
 */
const savedUsers = new WeakMap<HsmServer, Map<string, User>>()

/** What each fault of an HSM does. */
export const HSM_FAULTS: Record<FaultOf<'hsm'>, Toggle> = {
  unreachable: (server, _options, on) => (on ? server.stop() : server.start()),
  silent: connectionFault('silent'),
  slow: connectionFault('slow'),
  limited: connectionFault('limited'),
  'refuse-login': connectionFault('refuse-login'),
  refuse: connectionFault('refuse'),
  drop: connectionFault('drop'),
  'die-after': connectionFault('die-after'),
  late: connectionFault('late'),
  busy: ({ hsm }, options, on) => {
    hsm.conditions.busyRequests = on
      ? (numberOption(options, 'times') ?? Number.POSITIVE_INFINITY)
      : 0
  },
  mtls: ({ hsm }, _options, on) => {
    hsm.conditions.enforcesMtls = on
  },
  full: ({ hsm }, _options, on) => {
    hsm.conditions.full = on
  },
  'sync-refuse': ({ hsm }, _options, on) => {
    hsm.conditions.refusesOverwrite = on
  },
  'wrong-masking-key': ({ hsm }, _options, on) => {
    hsm.conditions.wrongMaskingKey = on ? randomBytes(32) : null
  },
  quorum: ({ hsm }, options, on) => {
    hsm.conditions.quorum = on ? (numberOption(options, 'count', 2) ?? 2) : 0
  },
  'tokens-expire': ({ hsm }, options, on) => {
    const ms = numberOption(options, 'ms', 0)
    hsm.conditions.tokenSeconds = on && ms !== null ? ms / 1000 : null
    if (on) hsm.tokens.remove(() => true)
  },
  'left-token': userFault(({ hsm }, user, _options, on) => {
    const closedSession = { user: null, sdk5: true, challenge: null }
    const service = user.type === 'CU' ? KEY_USAGE : SERVICE.userManagement
    if (on) hsm.tokens.create(closedSession, user, service, LEFT_TOKEN_SECONDS)
    else hsm.tokens.remove(({ owner }) => owner === user)
  }),
  failures: userFault(({ hsm }, user, options, on) => {
    hsm.setFailures(user, on ? (numberOption(options, 'count', 0) ?? 0) : 0)
  }),
  'other-key': userFault((server, user, _options, on) => {
    const key = `other-key ${userMapKey(user)}`
    if (on) savedUsersOf(server).set(key, { ...user })
    const { quorumKey, mfaKey }: Partial<User> = on ? {} : (savedUsersOf(server).get(key) ?? user)
    Object.assign(user, { quorumKey, mfaKey })
  }),
  'extra-key': userFault(({ hsm, cluster }, { name }, _options, on) => {
    const label = `made-in-${cluster.region}`
    const [seed, owner] = [`${cluster.clusterId} ${name}`, name.toLowerCase()]
    const key = createKey('secret-key', { seed, label, owner, sharedWith: [] })
    if (on) hsm.keys.set(key.reference, key)
    else hsm.keys.delete(key.reference)
  }),
  'set-password': userFault((server, user, { password = '' }, on) => {
    const key = `set-password ${userMapKey(user)}`
    if (on) savedUsersOf(server).set(key, { ...user })
    user.password = on
      ? hashPassword(password)
      : (savedUsersOf(server).get(key)?.password ?? user.password)
  }),
  'missing-user': (server, options, on) => {
    const name = parseFaultUser(options.user)
    const key = `missing-user ${userMapKey(name)}`
    const [present, removed] = [server.hsm.find(name), savedUsersOf(server).get(key)]
    if (on && present) {
      savedUsersOf(server).set(key, present)
      server.hsm.remove(present)
    } else if (!on && !present && removed) server.hsm.put(removed)
  },
  'logged-in': ({ hsm }, options, on) => {
    const user = parseFaultUser(options.user)
    const sessions = hsm.conditions.applicationSessions
    if (!on) sessions.delete(userMapKey(user))
    else if (hsm.find(user))
      sessions.set(userMapKey(user), (sessions.get(userMapKey(user)) ?? 0) + 1)
  },
  'stale-clients': ({ hsm }, options, on) => {
    const user = parseFaultUser(options.user)
    const password = hsm.find(user)?.password
    if (on && password) hsm.conditions.staleClients.set(userMapKey(user), password)
    else hsm.conditions.staleClients.delete(userMapKey(user))
  },
  degraded: (server, { state = 'DEGRADED' }, on) => {
    server.state = on ? state : 'ACTIVE'
  },
  replaced: (server, options, on) => {
    server.hsmId = on ? deriveId('hsm', server.hsmId, 'replaced') : server.originalId
    if (!on || options['aws-too']) server.reportedId = server.hsmId
    if (on && usersOption(options) === 'original') server.hsm.replaceUsers(server.hsm.originalUsers)
    server.closeConnections()
  },
}

function connectionFault(kind: ConnectionFault['kind']): Toggle {
  return ({ faults }, options, on) => {
    const operation = operationOption(options)
    const user = options.user === undefined ? null : userMapKey(parseFaultUser(options.user))
    if (!on) return faults.remove(kind, operation, user)
    faults.add({
      kind,
      operation,
      user,
      nth: numberOption(options, 'nth'),
      from: numberOption(options, 'from'),
      ms: numberOption(options, 'ms', 0) ?? 0,
      executes: options.executes ?? false,
      counted: options.counted ?? false,
    })
  }
}

/** Returns a toggle that acts on the user of `--user`, and skips HSMs that don't have it. */
function userFault(
  toggle: (server: HsmServer, user: User, options: FaultOptions, on: boolean) => void,
): Toggle {
  return (server, options, on) => {
    const user = server.hsm.find(parseFaultUser(options.user))
    if (user) toggle(server, user, options, on)
  }
}

function savedUsersOf(server: HsmServer): Map<string, User> {
  const saved = savedUsers.get(server) ?? new Map<string, User>()
  savedUsers.set(server, saved)
  return saved
}
