// Builds the `config generate` that brings the host's own client config up to date. It must work as
// pasted, above all in an outage, so it asks AWS only for what this run has just been able to list.

import { statSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { HsmId } from '../../core/ids.js'
import { activeHsms, type Cluster, formatExactRefs, isCold } from '../../core/model/cluster.js'
import { inactiveHsms } from '../../core/model/cluster-health.js'
import { Skip } from '../../core/model/skip.js'
import { mayReplace } from '../../core/os/files.js'
import { type FlagsOf, LockstepCommand } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'
import { shellQuote } from '../../core/text/format.js'
import { tryOrNull } from '../../core/try-or-null.js'
import type { ClientOptions } from '../api/hsm-client.js'
import type { Target } from '../api/target.js'
import type { HostConfig } from '../client-config/host-config.js'

/**
 * The file in the home folder where the new config waits for root to install it. In a shared
 * folder, another account could swap it while sudo asks for its password.
 */
const DRAFT = 'cloudhsm-cli.cfg.new'

type GenerateFlags = FlagsOf<'config generate'>

/**
 * Returns the step that writes the target's cluster into the host's client config, together with
 * the other clusters that this run works on.
 */
export function rewriteStep(
  { path, entries, content }: HostConfig,
  target: Target,
  options: ClientOptions,
): Step {
  const { utility, family, familyInFile } = options
  const clusters = options
    .listedClusters()
    .filter(({ clusterId }) => family?.includes(clusterId) ?? true)
    .filter((cluster) => isUsable(cluster) || cluster.clusterId === target.clusterId)
  const args = familyInFile ? [familyInFile.name] : []
  const selection = familyInFile
    ? skipOtherMembers(familyInFile.members, clusters, target)
    : nameExactly(clusters, target)
  const hasSingleHsm =
    target.hsms.length === 1 || clusters.some((cluster) => activeHsms(cluster).length === 1)
  // `config generate` asks nothing, so the step names its costs.
  const caveats = [
    entries.length === 1 && 'If it gets a second cluster, your own scripts need --cluster-id',
    hasSingleHsm && "This turns off AWS's check that each key is on two HSMs",
    !familyInFile && clusters.length === 1 && 'Naming the cluster twice leaves its clones out',
  ]
  const cost = caveats.map((sentence) => (sentence ? `. ${sentence}` : '')).join('')
  if (mayReplace(path)) {
    return {
      instruction: `Update the host's client config, and then try again${cost}:`,
      command: new LockstepCommand('config generate', { ...selection, utility, out: path }, args),
    }
  }

  // lockstep itself doesn't run under sudo, which would drop this account's PATH and AWS credentials.
  const draft = shellQuote(join(homedir(), DRAFT))
  const install = `> ${draft} && sudo install --backup=numbered ${permissionFlags(path)} ${draft} ${shellQuote(path)}`
  const flags = { ...selection, utility, base: content !== null && path }
  return {
    instruction: `Update the host's client config, which needs root, and then try again${cost}:`,
    command: new LockstepCommand('config generate', flags, args, install),
  }
}

/** Returns the flags with which `install` keeps a file's mode, owner and group. */
function permissionFlags(path: string): string {
  const { mode = 0o644, uid = 0, gid = 0 } = tryOrNull(() => statSync(path)) ?? {}
  const owner = uid === 0 && gid === 0 ? '' : ` -o ${uid} -g ${gid}`
  return `-m ${(mode & 0o777).toString(8)}${owner}`
}

/** Tells whether `config generate` accepts a cluster, once its inactive HSMs are skipped. */
function isUsable(cluster: Cluster): boolean {
  if (activeHsms(cluster).length === 0) return isCold(cluster)
  const hasFailedHsm = inactiveHsms(cluster, Skip.NOTHING).length > 0
  return cluster.state === 'ACTIVE' || (cluster.state === 'DEGRADED' && hasFailedHsm)
}

/** Returns the `--skip` that narrows a family to these clusters. */
function skipOtherMembers(
  members: readonly Pick<Cluster, 'clusterId' | 'region'>[],
  clusters: readonly Cluster[],
  target: Target,
): GenerateFlags {
  const regions = members
    .filter((member) => !clusters.some(({ clusterId }) => clusterId === member.clusterId))
    .filter((member) => member.region !== target.region)
    .map(({ region }) => region)
  const remaining = clusters.filter(({ region }) => !regions.includes(region))
  return { skip: [...new Set([...regions, ...hsmsToSkip(remaining, target)])] }
}

/** Returns the flags that choose these clusters without lockstep.yaml, and none of their clones. */
function nameExactly(clusters: readonly Cluster[], target: Target): GenerateFlags {
  const refs = clusters.map(({ clusterId, region, profile }) => ({
    clusterId,
    region,
    ...(profile !== null && { profile }),
  }))
  return {
    cluster: formatExactRefs(refs),
    skip: hsmsToSkip(clusters, target),
    file: false,
  }
}

/** Returns the HSMs of these clusters that aren't ACTIVE, or that the target leaves out. */
function hsmsToSkip(clusters: readonly Cluster[], target: Target): HsmId[] {
  return clusters
    .flatMap(({ hsms }) => hsms)
    .filter(({ hsmId, state }) => state !== 'ACTIVE' || target.ignored.includes(hsmId))
    .map(({ hsmId }) => hsmId)
}
