import type { ListedUser } from '../../hsm/protocol.js'
import { STATUS } from '../../hsm/status.js'
import type { UserType } from '../../hsm/user.js'
import type { ClusterConnection } from '../runtime/cluster-connection.js'
import { type SimulatedCliSettings, supports } from '../runtime/config.js'
import { CommandFailedError, fatalError } from '../runtime/errors.js'
import type { CliCommand } from '../runtime/program.js'
import {
  checkNotBusy,
  commonRefusal,
  failureFor,
  refusalsIn,
  successesIn,
} from '../runtime/replies.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from '../runtime/texts.js'
import { CLUSTER_ID, ROLE, requiredOption, USERNAME, userOf } from './options.js'

const LISTED_ROLES: Readonly<Record<UserType, string>> = {
  CO: 'admin',
  PCO: 'admin',
  PRECO: 'unactivated-admin',
  CU: 'crypto-user',
  AU: 'internal(APPLIANCE_USER)',
}

/** Lists each user once for the whole cluster, without a login. */
export const userListCommand: CliCommand = {
  name: 'user list',
  about: 'List the users in your cluster',
  options: [CLUSTER_ID],
  run: async (program, values) => {
    const cluster = await program.connectToRead(values['cluster-id'])
    return { users: mergeUsers(await fetchUsersByHsm(cluster), program.settings) }
  },
}

/** Copies one user, with its password, to every HSM of a clone. */
export const userReplicateCommand: CliCommand = {
  name: 'user replicate',
  about: 'Replicate a user from a source to a destination cluster',
  feature: 'userReplicate',
  options: [
    USERNAME,
    ROLE,
    requiredOption('source-cluster-id', 'Source cluster ID'),
    requiredOption('destination-cluster-id', 'Destination cluster ID'),
  ],
  run: async (program, values) => {
    const { 'source-cluster-id': sourceId, 'destination-cluster-id': destinationId } = values
    if (sourceId === destinationId) throw new CommandFailedError(ASSUMED_CLI_TEXTS.sameCluster)
    const source = await program.connectLoggedIn(sourceId)
    const destination = await program.connectLoggedIn(destinationId, 'destination')
    if ([source, destination].some(({ user }) => user?.role !== 'admin'))
      throw new CommandFailedError(ASSUMED_CLI_TEXTS.adminNeeded)
    const name = userOf(values).name.toLowerCase()
    const lists = await fetchUsersByHsm(source)
    const user = findUser(name, program.settings, lists)
    if (!user) throw new CommandFailedError(CLI_TEXTS.noSuchUser)
    if (isInconsistent(user)) throw new CommandFailedError(CLI_TEXTS.userInconsistent)
    if (user.role !== values['role']) throw new CommandFailedError(CLI_TEXTS.noSuchUser)
    const userId = lists[0]?.find((listed) => listed.name.toLowerCase() === name)?.id ?? 0
    const extracted = await source.sendToFirst<{ object: string }>({ op: 'extract', userId })
    if (!extracted.ok) throw failureFor(extracted.status)

    const replies = await destination.send({
      op: 'replicate',
      object: extracted.object,
      locked: user.locked === 'true',
    })
    // The program gives only these two reasons. For all others, it counts the failed connections.
    const status = commonRefusal(replies)
    if (status?.code === STATUS.quorumRequired.code || status?.code === STATUS.busy.code)
      throw failureFor(status)
    const failures = refusalsIn(replies).length
    if (failures > 0)
      throw new CommandFailedError(CLI_TEXTS.replicateFailed(failures, replies.length))
    return {
      user: findUser(name, program.settings, await fetchUsersByHsm(destination)),
      message: CLI_TEXTS.userReplicated,
    }
  },
}

type UserLists = readonly (readonly ListedUser[])[]

/** Fetches one list of users from each HSM, omitting those whose connection is lost. */
async function fetchUsersByHsm(cluster: ClusterConnection): Promise<UserLists> {
  const replies = await cluster.send<{ users: readonly ListedUser[] }>({ op: 'list' })
  checkNotBusy(replies)
  const lists = successesIn(replies).map(({ users }) => users)
  if (lists.length === 0) throw fatalError(CLI_TEXTS.disconnected)
  return lists
}

/** Merges the HSMs' lists into one entry per user, as the program shows them. */
function mergeUsers(lists: UserLists, settings: SimulatedCliSettings) {
  const byName = new Map<string, ListedUser[]>()
  for (const user of lists.flat()) {
    const name = user.name.toLowerCase()
    byName.set(name, [...(byName.get(name) ?? []), user])
  }
  const listsQuorum = supports(settings, 'quorum')
  return [...byName].map(([username, copies]) => ({
    username,
    role: commonValue(copies.map(({ type }) => LISTED_ROLES[type])),
    locked: commonValue(copies.map(({ locked }) => String(locked))),
    mfa: toStrategies(copies.map(({ mfa }) => mfa)),
    quorum: listsQuorum ? toStrategies(copies.map(({ mofnPubKey }) => mofnPubKey)) : undefined,
    'cluster-coverage': copies.length === lists.length ? 'full' : 'inconsistent',
  }))
}

function findUser(name: string, settings: SimulatedCliSettings, lists: UserLists) {
  return mergeUsers(lists, settings).find(({ username }) => username === name)
}

function isInconsistent({
  locked,
  mfa,
  quorum = [],
  role,
  ...user
}: ReturnType<typeof mergeUsers>[number]): boolean {
  return [
    role,
    locked,
    user['cluster-coverage'],
    ...[...mfa, ...quorum].map(({ status }) => status),
  ].includes('inconsistent')
}

function commonValue(values: readonly string[]) {
  return new Set(values).size === 1 ? values[0] : 'inconsistent'
}

function toStrategies(enabled: readonly boolean[]) {
  return enabled.includes(true)
    ? [{ strategy: 'token-sign', status: enabled.includes(false) ? 'inconsistent' : 'enabled' }]
    : []
}
