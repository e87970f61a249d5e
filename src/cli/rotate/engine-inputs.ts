import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { parseResource } from '../../aws/access.js'
import type { UtilityName } from '../../clusters/choose-utility.js'
import type { ClusterRef, KnownCluster } from '../../clusters/cluster.js'
import { type Aws, findLocations, openAws, placesFor } from '../../clusters/open-aws.js'
import { systemClock } from '../../common/clock.js'
import { usageError } from '../../common/errors.js'
import { HOOKS } from '../../common/problems/rotation.js'
import { hideCommand } from '../../common/text.js'
import { operatorName } from '../../host/system-user.js'
import { openClient } from '../../hsm/open-client.js'
import type { RunOptions } from '../../rotation/engine/ports.js'
import type { Invocation } from '../../rotation/journal/events.js'
import { parseStoreForm } from '../../store/store-form.js'
import { currentAws } from '../inputs/aws.js'
import { discoveryScope } from '../inputs/clusters.js'
import { readLock } from '../inputs/locks.js'
import type { FlagValues, SomeFlagValues } from '../options/flags.js'
import { parseResponseTimeout, parseTime } from '../options/values.js'
import { formatTime } from '../progress/notices.js'
import type { Run } from '../progress/with-progress.js'

/** The flags of `rotate plan`, `start`, `resume` or `rollback`. */
export type RunFlags = SomeFlagValues<'rotate start'> & FlagValues<'lockout-limit'>

/** @throws {OperatorError} exit 2: `BAD_TIME`, `PLACEHOLDER` */
export const readRunOptions = (flags: RunFlags): Omit<RunOptions, 'invocation'> => {
  for (const name of ['reason', 'ticket'] as const) {
    if (!/^(?:TEXT|REASON|TICKET|<.*>|\W*)$/.test(flags[name] ?? 'none')) continue
    throw usageError('PLACEHOLDER', `--${name} "${flags[name]}" is a placeholder`, [
      'Replace it, or omit the flag.',
    ])
  }
  return {
    skip: flags.skip ?? [],
    createMissing: flags['create-missing'] ?? false,
    pauseBefore: flags['pause-before'] ?? null,
    bakeMs: parseTime(flags['bake-time'] ?? '0s', '--bake-time'),
    drainMs: parseTime(flags['wait-for-drain'] ?? '0s', '--wait-for-drain'),
    lockoutLimit: flags['lockout-limit'],
    retry: flags['retry'] ?? false,
    dryRun: flags['dry-run'] ?? false,
  }
}

/** The ports that a plan needs, except the inventory. */
export const readingPorts = async (flags: RunFlags, utility: UtilityName, { listeners }: Run) => ({
  client: await openClient({
    utility,
    responseTimeoutMs: parseResponseTimeout(flags['response-timeout']),
    onWaiting: listeners.onWaiting,
  }),
  clock: systemClock,
  process: { user: operatorName(), host: hostname(), pid: process.pid },
  uuid: randomUUID,
})

/** The ARNs of the identities that list these clusters. */
export const identitiesFor = async (
  aws: Aws,
  clusters: readonly Omit<KnownCluster, 'clusterId' | 'hsmIds'>[],
) => {
  const places = clusters.flatMap((cluster) => placesFor(aws.scope, cluster).slice(0, 1))
  const callers = await Promise.all(places.map(aws.callerAt))
  return [...new Set(callers.flatMap((arn) => arn ?? []))]
}

/** How this run was called, and where its clusters, store and lock table are. */
export const invocationOf = async (
  flags: RunFlags,
  { output }: Run,
  { aws, clusters }: { readonly aws: Aws; readonly clusters: readonly KnownCluster[] },
  facts: Pick<Invocation, 'store' | 'admins' | 'identities'>,
): Promise<Invocation> => {
  const store = flags.store === undefined ? null : parseStoreForm(flags.store)
  const secret = store?.kind === 'secretsmanager' ? parseResource(store.id) : null
  return {
    version: output.version,
    ...facts,
    // A dry run opens no store, and passes the value of the flag.
    store: hideCommand(facts.store),
    locations: await findLocations(aws, clusters, { secret, lock: readLock(flags) }),
    hooks: HOOKS.filter((hook) => flags[hook]),
    reason: flags.reason ?? null,
    ticket: flags.ticket ?? null,
  }
}

/** AWS as the flags describe it. Prints a notice if the Region of one of these clusters is slow. */
export const awsFor = async (
  flags: RunFlags,
  clusters: readonly ClusterRef[],
  { listeners }: Run,
): Promise<Aws> =>
  openAws(currentAws(), await discoveryScope(flags), clusters, (region, giveUpAt) => {
    if (!clusters.some((cluster) => cluster.region === region)) return
    listeners.note(
      `No answer yet from AWS in ${region}. Giving up at ${formatTime(giveUpAt.toISOString())}`,
    )
  })
