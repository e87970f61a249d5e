import { discoverFamily, isSkipped } from '../../clusters/choose-clusters.js'
import { chooseUtility } from '../../clusters/choose-utility.js'
import type { ClusterRef } from '../../clusters/cluster.js'
import { type Aws, awsInventory } from '../../clusters/open-aws.js'
import { LockstepError, usageError } from '../../common/errors.js'
import {
  formatUsers,
  type HsmUserRef,
  parseUserRef,
  sameUser,
  userKey,
} from '../../common/hsm-user.js'
import type { Invocation } from '../../rotation/journal/events.js'
import { planRotation, type TargetCheck } from '../../rotation/start.js'
import type { CommandLine } from '../advice/command-line.js'
import { formatNotice } from '../catalog/catalog.js'
import { namedClusters } from '../inputs/clusters.js'
import { readLock } from '../inputs/locks.js'
import { type FlagValues, requireFlags } from '../options/flags.js'
import type { Run } from '../progress/with-progress.js'
import {
  awsFor,
  identitiesFor,
  invocationOf,
  type RunFlags,
  readingPorts,
  readRunOptions,
} from './engine-inputs.js'
import { storeWarnings } from './store-warnings.js'

type NewRotationFlags = RunFlags & FlagValues<'utility' | 'rollout'>

/** What the flags of `rotate plan` and `rotate start` ask for. */
export interface NewRotation {
  readonly named: readonly ClusterRef[]
  readonly users: readonly HsmUserRef[]
  readonly options: ReturnType<typeof readRunOptions>
  readonly aws: Aws
}

/**
 * Checks the flags. It calls neither AWS nor an HSM.
 * @throws {OperatorError} exit 2
 */
export const readNewRotation = async (flags: NewRotationFlags, run: Run): Promise<NewRotation> => {
  requireFlags(flags, 'source', 'user')
  const users = flags.user.map(parseUserRef)
  const twice = users.find(
    (user, index) => users.findIndex((other) => sameUser(other, user)) < index,
  )
  if (twice !== undefined) throw usageError('FLAG_TWICE', `--user names ${userKey(twice)} twice`)
  if (flags.alternate) requireTwoUsers(users, run.line)
  readLock(flags)
  const named = namedClusters(flags)
  return { named, users, options: readRunOptions(flags), aws: await awsFor(flags, named, run) }
}

/** @throws {OperatorError} `CANNOT_ALTERNATE` (exit 2) */
const requireTwoUsers = (users: readonly HsmUserRef[], { family, flags }: CommandLine): void => {
  if (users.length === 2 && users.every(({ type }) => type === 'CU')) return
  const first = users.find(({ type }) => type === 'CU')?.name ?? 'app'
  const overridesFamily =
    family !== null && flags.includes('--user') && !flags.includes('--alternate')
  throw usageError(
    'CANNOT_ALTERNATE',
    `--alternate needs two crypto users, not ${formatUsers(users.map(userKey))}`,
    [
      overridesFamily
        ? { text: "Rotate the family's two users", flags: { user: false } }
        : {
            text: 'Name the user in use first. lockstep creates the second one',
            flags: { user: [`CU:${first}`, `CU:${first.slice(0, 29)}_b`] },
          },
    ],
  )
}

/** Finds the clusters in AWS, and returns what a plan and a start both need. */
export const discoverRotation = async (
  flags: NewRotationFlags,
  rotation: NewRotation,
  run: Run,
) => {
  const { named, users, options, aws } = rotation
  const wanted = named.filter((ref) => !isSkipped(ref, options.skip))
  if (wanted.length === 0) throw new LockstepError({ code: 'EVERYTHING_SKIPPED' })
  const located = wanted.flatMap(({ region, profile = null }) =>
    region ? [{ region, profile, account: null }] : [],
  )
  // Started early, so that it runs in parallel with the discovery.
  identitiesFor(aws, located)
  const { clusters, listed, discovery, ...found } = await discoverFamily(aws, named, options.skip)
  const clones = found.forgotten.map(({ clusterId, region, hsmIds }) => ({
    clusterId,
    region,
    hsmIds,
  }))
  if (clones.length > 0) throw new LockstepError({ code: 'CLONE_NOT_LISTED', clones })
  // Without a listed cluster the HSM type isn't known, and the preflight refuses anyway.
  const { utility } = chooseUtility(listed.length === 0 ? 'cloudhsm-cli' : flags.utility, listed)
  const { alternate = false, rollout } = flags
  if (alternate && utility === 'cmu') {
    throw usageError(
      'CANNOT_ALTERNATE',
      "--alternate needs CloudHSM CLI: lockstep can't compare keys with CMU",
      [{ text: 'Use CloudHSM CLI', flags: { utility: 'cloudhsm-cli' } }],
    )
  }
  const used = clusters.filter(({ clusterId }) =>
    listed.some((cluster) => cluster.clusterId === clusterId),
  )
  const [ports, identities] = await Promise.all([
    readingPorts(flags, utility, run),
    identitiesFor(aws, used),
  ])
  // A silent Region without a known cluster has nothing to skip.
  const isEmptyRegion = (value: string) =>
    discovery.problems.some(({ region }) => region === value) &&
    !clusters.some(({ region }) => region === value)
  const skip = options.skip.filter((value) => !isEmptyRegion(value))
  return {
    request: {
      ...options,
      skip,
      family: run.line.family,
      clusters,
      users: users.map(userKey),
      alternate,
      rollout,
    },
    ports: { ...ports, inventory: awsInventory(aws, discovery) },
    utility,
    invocationWith: (facts: Pick<Invocation, 'store' | 'admins'>) =>
      invocationOf(flags, run, { aws, clusters }, { ...facts, identities }),
    warnings: found.warnings.map((warning) => formatNotice(warning)),
  }
}

/** Plans without a login or a lock. */
export const planOnly = async (flags: NewRotationFlags, run: Run, checkMore?: TargetCheck) => {
  const rotation = await readNewRotation(flags, run)
  const { request, ports, invocationWith, warnings } = await discoverRotation(flags, rotation, run)
  const invocation = await invocationWith({ store: flags.store ?? '', admins: [] })
  const state = await planRotation(
    { ...request, invocation },
    { ...ports, ...run.begin() },
    checkMore,
  )
  if (state.plan === null) return { state, invocation, warnings: [] }
  const use = {
    family: run.line.family,
    users: request.users,
    mayCreate: false,
    note: run.listeners.note,
  }
  const open = async () => (await import('../inputs/open-store.js')).openStore(flags, use)
  // Other stores have no warnings, and may need a key.
  const ofStore = invocation.locations.store === null ? [] : await storeWarnings(open, request)
  return { state, invocation, warnings: [...warnings, ...ofStore] }
}
