// Opens the clusters that a `users` command works on, and lists their users.

import pLimit from 'p-limit'
import { getOrCreate } from '../core/collections.js'
import {
  catchExpected,
  LockstepError,
  throwIfInterrupted,
  withoutErrors,
} from '../core/errors/errors.js'
import type { ClusterId } from '../core/ids.js'
import type { Io } from '../core/io/io.js'
import { type Cluster, findUnnamedRegions, formatClusterRef } from '../core/model/cluster.js'
import { inactiveHsmError, inactiveHsms } from '../core/model/cluster-health.js'
import { Skip } from '../core/model/skip.js'
import type { FamilyCommandName, FlagsOf } from '../core/steps/command.js'
import { LockstepCommand } from '../core/steps/command.js'
import type { Step } from '../core/steps/step.js'
import { formatList } from '../core/text/format.js'
import type { Secret } from '../core/text/secret.js'
import { type ClusterSelector, chooseClusters } from '../discovery/choose-clusters.js'
import type { FamilyContext } from '../family/context/family.js'
import type { CommandScope } from '../family/logins/user-steps.js'
import {
  isSecretName,
  type PasswordSource,
  type PasswordSpec,
  readPassword,
} from '../family/settings/password-source.js'
import { type HsmClient, readUsers, type UserListing } from '../hsm/api/hsm-client.js'
import { activeTargets, type Target } from '../hsm/api/target.js'
import type { Transcript } from '../hsm/api/transcript.js'
import { type HostConfig, readHostConfig } from '../hsm/client-config/host-config.js'
import { chooseUtility } from '../hsm/client-config/installation.js'
import { openClient } from '../hsm/open-client.js'

const MAX_CONCURRENT_SESSIONS = 8

/** The clusters that a `users` command works on, with the utility that reaches them. */
export interface ClonesContext extends CommandScope {
  /**
   * All families of lockstep.yaml, plus the `adminContext` of each. Any of their states may hold a
   * user's password.
   */
  readonly families: readonly FamilyContext[]
  readonly aws: FamilyContext['aws']
  readonly io: Io
  readonly client: HsmClient
  /** The host's client config, which defines CMU's server IDs. */
  readonly host: HostConfig
  /** The clusters that have HSMs. The source comes first. */
  readonly clusters: readonly [Cluster, ...Cluster[]]
  /** The targets of those clusters, without the HSMs that are skipped or aren't ACTIVE. */
  readonly targets: readonly Target[]
  /** The clusters that are cold, or in a skipped Region. */
  readonly omitted: readonly ClusterId[]
  /**
   * Returns the step that reminds a person of what was skipped. If the clusters are named, its command
   * has a placeholder for each skipped Region in which none is.
   * @param action what to do then, such as `set the same password everywhere`
   */
  reminder<Name extends FamilyCommandName>(action: string, name: Name, flags: FlagsOf<Name>): Step
  /**
   * Returns a function that gives a user's password for a target. A secret's name is looked up in
   * that target's Region, and any other source is read only once.
   */
  passwordsFrom(source: PasswordSource, which: PasswordSpec): PasswordProvider
}

/** Returns the password to try or to set on a target. */
export type PasswordProvider = (target: Target) => Promise<Secret>

interface ClonesOptions {
  readonly skip?: Skip | undefined
  readonly transcript?: Transcript | undefined
  readonly otherFamilies?: readonly FamilyContext[]
}

/**
 * Finds a family's clusters, or those that `--cluster` names, and opens a client for their utility.
 * It doesn't connect to any HSM.
 * @throws {LockstepError} as `chooseClusters` does
 */
export async function openClones(
  from: FamilyContext | ClusterSelector,
  { skip = Skip.NOTHING, transcript, otherFamilies = [] }: ClonesOptions = {},
): Promise<ClonesContext> {
  const { aws, io } = from
  const family = 'settings' in from ? from : null
  const { clusters, listed, omitted } = await chooseClusters(from, skip)
  const client = family
    ? await family.openClient(clusters)
    : await openClient({
        utility: chooseUtility({}, clusters),
        io,
        listedClusters: () => listed,
        family: clusters.map(({ clusterId }) => clusterId),
        transcript,
      })
  const host = await readHostConfig(client.utility, family?.settings)
  const targets = clusters.flatMap((cluster) => activeTargets(client.utility, cluster, skip))
  const families = [family, ...otherFamilies]
    .flatMap((context) => [context, context?.adminContext ?? null])
    .filter((context) => context !== null)

  function command<Name extends FamilyCommandName>(
    name: Name,
    flags?: FlagsOf<Name>,
    moreClusters: readonly string[] = [],
  ): LockstepCommand<Name> {
    if ('settings' in from) return from.command(name, flags)
    const cluster = [...from.refs.map(formatClusterRef), ...moreClusters]
    return new LockstepCommand(name, { ...flags, cluster, profile: from.profiles } as FlagsOf<Name>)
  }

  function reminder<Name extends FamilyCommandName>(
    action: string,
    name: Name,
    flags: FlagsOf<Name>,
  ): Step {
    const unnamed = 'refs' in from ? findUnnamedRegions(from.refs, skip.regions) : []
    const placeholders = unnamed.map((region) => `${region}/CLUSTER-ID`)
    const toFillIn =
      unnamed.length > 0 ? ". Replace CLUSTER-ID with its clone's ID, if it has a clone" : ''
    return {
      instruction: `When you can use ${formatList(skip.flagValues)} again, ${action}${toFillIn}:`,
      command: command(name, flags, placeholders),
    }
  }

  function read(source: PasswordSource, which: PasswordSpec, cluster: Cluster): Promise<Secret> {
    const { region, profile, roleArn } = cluster
    if (family) return family.readPassword(source, which, region)
    const scope = { region, profile: profile ?? undefined, roleArn }
    return readPassword(source, { ...which, io, aws, scope })
  }

  function passwordsFrom(source: PasswordSource, which: PasswordSpec): PasswordProvider {
    const passwords = new Map<Cluster, Promise<Secret>>()
    return ({ clusterId }) => {
      const targetCluster = clusters.find((candidate) => candidate.clusterId === clusterId)
      const cluster = targetCluster && isSecretName(source) ? targetCluster : clusters[0]
      return getOrCreate(passwords, cluster, () => read(source, which, cluster))
    }
  }

  return {
    family,
    families,
    aws,
    io,
    client,
    utility: client.utility,
    host,
    clusters,
    targets,
    skip,
    omitted,
    command,
    reminder,
    passwordsFrom,
  }
}

/**
 * Lists the users of every target, without a login. Each target gets its own session, so that a
 * target that doesn't answer can't keep the others from being listed.
 * @returns the listings, and the reasons why HSMs are missing from them
 * @throws {LockstepError} the first error, if no target answers
 */
export async function listEachTarget(
  clones: ClonesContext,
): Promise<{ listings: UserListing[]; errors: LockstepError[] }> {
  const { client, io, targets, clusters, skip } = clones
  const inactiveErrors = clusters.flatMap((cluster) =>
    inactiveHsms(cluster, skip).map((hsm) => inactiveHsmError(cluster, hsm)),
  )
  const results = await forEachTarget(clones, targets, async (target) => ({
    target,
    users: await readUsers(client, target, io.signal),
  }))
  const listings = withoutErrors(results)
  const errors = [...results.filter((result) => result instanceof LockstepError), ...inactiveErrors]
  if (listings.length === 0 && errors[0]) throw errors[0]
  return { listings, errors }
}

/**
 * Works on several targets in parallel, and returns the result or the error of each.
 * @throws {LockstepError} `INTERRUPTED`
 */
export async function forEachTarget<T>(
  { io }: ClonesContext,
  targets: readonly Target[],
  work: (target: Target) => Promise<T>,
): Promise<(T | LockstepError)[]> {
  const results = await pLimit(MAX_CONCURRENT_SESSIONS).map(targets, (target) =>
    catchExpected(work(target)),
  )
  throwIfInterrupted(io.signal)
  return results
}
