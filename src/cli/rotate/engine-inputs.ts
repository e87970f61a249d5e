import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { NO_LOCATIONS } from '../../aws/location.js'
import { type Aws, openAws, placesFor } from '../../clusters/aws.js'
import { isSkipped } from '../../clusters/choose-clusters.js'
import type { ClusterRef } from '../../clusters/cluster.js'
import type { KnownCluster } from '../../clusters/inventory.js'
import type { UtilityName } from '../../clusters/utility.js'
import { usageError } from '../../common/errors.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import { operatorName } from '../../host/system-user.js'
import { canAsk } from '../../host/terminal/prompt.js'
import { confirm } from '../../host/terminal/question.js'
import { openClient } from '../../hsm/open-client.js'
import type { Invocation } from '../../rotation/events.js'
import type { Owner } from '../../rotation/owner.js'
import type { RunOptions } from '../../rotation/ports.js'
import { secretSource } from '../../secrets/secret-source.js'
import { readAdmins, resolveAdmins } from '../inputs/admins.js'
import { discoveryScope } from '../inputs/discovery-scope.js'
import { lockChoice } from '../inputs/lock-choice.js'
import { rotationState, systemClock } from '../inputs/locks.js'
import { readApprovals } from '../inputs/signing.js'
import type { FlagValues, SomeFlagValues } from '../options/flags.js'
import { flagsIn, wordsOf } from '../options/typed-flags.js'
import { parseResponseTimeout, parseTime } from '../options/values.js'
import { formatTime } from '../progress/notices.js'
import type { Run } from '../progress/with-progress.js'
import { hookCommands } from './hooks.js'

/** The flags of `rotate plan`, `start`, `resume` or `rollback`. */
export type RunFlags = SomeFlagValues<'rotate start'> & FlagValues<'lockout-limit'>

/** @throws {OperatorError} exit 2: `BAD_TIME`, `PLACEHOLDER` */
export const readRunOptions = (flags: RunFlags): Omit<RunOptions, 'invocation'> => {
  for (const name of ['reason', 'ticket'] as const) {
    if (!/^(?:TEXT|REASON|TICKET|<.*>|\W*)$/.test(flags[name] ?? 'none')) continue
    throw usageError('PLACEHOLDER', `--${name} "${flags[name]}" is a placeholder`, ['Replace it, or omit the flag.'])
  }
  return {
    skip: flags.skip ?? [],
    createMissing: flags['create-missing'] ?? false,
    pauseBefore: flags['pause-before'] ?? null,
    bakeMs: parseTime(flags['bake-time'] ?? '0s', '--bake-time'),
    drainMs: parseTime(flags['wait-for-drain'] ?? '0s', '--wait-for-drain'),
    lockoutLimit: flags['lockout-limit'],
    retryAdmin: flags['retry-admin'] ?? false,
    dryRun: flags['dry-run'] ?? false,
  }
}

/** Reads who makes the change and who approves it, and fetches the admins' passwords. */
export const readPeople = async (
  flags: RunFlags & FlagValues<'APPROVALS'>,
  about: { clusters: readonly ClusterRef[]; skip: readonly string[]; users: readonly HsmUserRef[] },
) => {
  const { clusters, skip, users } = about
  const wanted = clusters.filter((cluster) => !isSkipped(cluster, skip))
  const admins = readAdmins(flags, wanted, clusters)
  const openApprovals = await readApprovals(flags, { clusters, admins, users })
  const names = [...new Set(admins.map(({ user }) => user.name))]
  return { names, ports: { openApprovals, adminOf: await resolveAdmins(admins, secretSource()) } }
}

/** The ports that a plan needs, except the inventory. */
export const readingPorts = async (flags: RunFlags, utility: UtilityName, { listeners }: Run) => ({
  client: await openClient({
    utility,
    responseTimeoutMs: parseResponseTimeout(flags['response-timeout']),
    onWaiting: (where, giveUpAt) => listeners.onWaiting(where, giveUpAt),
  }),
  clock: systemClock,
  process: {
    user: operatorName(),
    host: hostname(),
    pid: process.pid,
  },
  uuid: randomUUID,
})

/** The ports of this machine that a run needs beside those. */
export const writingPorts = async (flags: RunFlags, utility: UtilityName, { listeners }: Run) => ({
  ...(await rotationState(lockChoice(flags, utility, (text) => listeners.say(text)))),
  hooks: hookCommands(flags),
})

/** As `RotationPorts.confirm` answers. */
export const ask = async (flags: RunFlags, question: string): Promise<boolean | null> => {
  if (flags.yes) return true
  return canAsk() ? confirm(question) : null
}

/** The ARNs of the identities that list these clusters. */
export const identitiesFor = async (aws: Aws, clusters: readonly Omit<KnownCluster, 'clusterId' | 'hsmIds'>[]) => {
  const places = clusters.flatMap((cluster) => placesFor(aws.scope, cluster).slice(0, 1))
  const callers = await Promise.all(places.map(aws.callerAt))
  return [...new Set(callers.flatMap((arn) => arn ?? []))]
}

export const invocationOf = (
  flags: RunFlags,
  { line }: Run,
  facts: Pick<Invocation, 'version' | 'store' | 'admins' | 'identities'>,
): Invocation => ({
  ...facts,
  locations: NO_LOCATIONS,
  family: line.family,
  flags: wordsOf(flagsIn(line.flags), process.cwd()),
  reason: flags.reason ?? null,
  ticket: flags.ticket ?? null,
})

export const askToTakeOver = async (flags: RunFlags, { pid, host }: Owner, { listeners }: Run) => {
  await listeners.beforeQuestion()
  return ask(flags, `Process ${pid} on ${host} may still be running. Take over? It can then change nothing more.`)
}

/** AWS as the flags describe it. It says so if the Region of one of these clusters is slow. */
export const awsFor = async (flags: RunFlags, clusters: readonly ClusterRef[], { listeners }: Run): Promise<Aws> =>
  openAws(await discoveryScope(flags), (region, giveUpAt) => {
    if (!clusters.some((cluster) => cluster.region === region)) return
    listeners.say(`No answer yet from AWS in ${region}. Giving up at ${formatTime(giveUpAt.toISOString())}`)
  })
