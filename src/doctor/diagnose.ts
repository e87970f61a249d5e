// The `doctor` command: checks that this host has what lockstep needs, and can reach AWS and HSMs.

import type { Aws, AwsScope } from '../aws/aws.js'
import { resolveDefaultScope } from '../aws/regions.js'
import { distinctBy } from '../core/collections.js'
import {
  catchExpected,
  hasCode,
  LockstepError,
  throwIfInterrupted,
  withoutErrors,
} from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import type { Io } from '../core/io/io.js'
import { activeHsms, type Cluster } from '../core/model/cluster.js'
import { requireActive } from '../core/model/cluster-health.js'
import { formatUser, summarizeUsers } from '../core/model/hsm-user.js'
import { Skip } from '../core/model/skip.js'
import { UTILITIES, type UtilityName } from '../core/model/utility.js'
import { LockstepCommand } from '../core/steps/command.js'
import type { Step } from '../core/steps/step.js'
import { pluralize } from '../core/text/format.js'
import { tryOrNull } from '../core/try-or-null.js'
import { type Families, UNKNOWN_FAMILY } from '../family/context/families.js'
import type { FamilyContext } from '../family/context/family.js'
import { INIT_EXAMPLE } from '../family/settings/settings-file.js'
import { capabilitiesOf } from '../hsm/api/capabilities.js'
import type { HsmClient, UserListing } from '../hsm/api/hsm-client.js'
import { activeTargets, clusterTarget } from '../hsm/api/target.js'
import { readPublicKey } from '../hsm/approvals/rsa.js'
import {
  chooseUtility,
  HSM_PORTS,
  isUtilityInstalled,
  UNIVERSAL_UTILITY,
} from '../hsm/client-config/installation.js'
import { describeRequiredHostConfig } from '../hsm/cloudhsm-cli/host-config-fallback.js'
import { findUnreachable } from '../hsm/common/routes.js'
import { openClient } from '../hsm/open-client.js'
import { requireUserListed } from '../hsm/users/listed-users.js'
import { type CheckMessage, type DoctorCheck, failedCheck, runCheck } from './doctor-check.js'
import { diagnoseHostConfig } from './host-config.js'
import { diagnoseSecrets } from './secrets.js'

/** The result of `doctor`. It concerns this host, and says nothing about the family's passwords. */
export interface Diagnosis {
  readonly checks: readonly DoctorCheck[]
  /** The one next step. */
  readonly next: Step
}

/**
 * Checks what this host needs for some families. It logs in to no HSM, and writes nothing. A
 * mistake in one family's settings is a failed check, and doesn't hide the others.
 *
 * It doesn't test the host's clock or the permission to write secrets, and it runs no hook.
 */
export async function diagnoseFamilies(families: Families): Promise<Diagnosis> {
  const [family] = families.opened as [FamilyContext]
  const outcomes = await families.runEach(diagnoseFamily)
  throwIfInterrupted(family.io.signal)
  const allChecks = outcomes.flatMap(({ result }) =>
    result instanceof LockstepError ? failedCheck('config', null, result) : result,
  )
  // Remove duplicates. Families share this host, clusters share their certificate files and their
  // admin's secret, and every session reports a faulty file again.
  const checks = distinctBy(allChecks, ({ region, message }) => `${region} ${message.headline}`)
  const names = families.names.filter((name) => name !== UNKNOWN_FAMILY)
  const next = stepForProblems(checks, new LockstepCommand('doctor', {}, names)) ?? {
    instruction: 'Try the password in each Region:',
    command: new LockstepCommand('check', {}, names),
  }
  return { checks, next }
}

async function diagnoseFamily(family: FamilyContext): Promise<DoctorCheck[]> {
  const { name, users, regions } = family.settings
  // A state is compared with the clusters, so all of them are listed first.
  const answers = await Promise.all(
    regions.map(async (region) => ({
      region,
      listed: await catchExpected(family.listClusters(region)),
    })),
  )
  const regionChecks = await Promise.all(
    answers.map(({ region, listed }) => diagnoseRegion(family, region, listed)),
  )
  const clusters = withoutErrors(answers.map(({ listed }) => listed)).flat()
  // Without clusters, the utility can't be checked: their HSM type decides which one is needed.
  const hostChecks = clusters.length === 0 ? [] : await diagnoseClusters(family, clusters)
  for (const signer of Object.values(family.settings.signers).flat()) {
    const work = readPublicKey(signer).then(() => `the public key of ${signer.name} can be read`)
    hostChecks.push(await runCheck('admin', null, work))
  }
  if (Object.values(family.settings.hooks).some(Boolean))
    hostChecks.push(await runCheck('hooks', null, checkHooks(family)))
  const admin = users.find(({ type }) => type !== 'CU')
  if (admin) {
    const unchecked = `whoever can read the state of ${name} is an admin of the HSMs, since "users" has ${formatUser(admin)}`
    hostChecks.push(await runCheck('state', null, Promise.resolve({ unchecked })))
  }
  return [...regionChecks.flat(), ...hostChecks]
}

/**
 * Checks what can be checked without lockstep.yaml: the installed utilities and the AWS identity.
 */
export async function diagnoseHost(aws: Aws, io: Io, profile?: string): Promise<Diagnosis> {
  const utilities = UTILITIES.filter(isUtilityInstalled)
  if (utilities.length === 0) utilities.push(UNIVERSAL_UTILITY)
  const clients = utilities.map((utility) => openClient({ utility, io, listedClusters: () => [] }))
  const checks = await Promise.all([
    ...clients.map((client) => runCheck('utility', null, client.then(checkUtility))),
    runCheck(
      'identity',
      null,
      resolveDefaultScope({ profile }).then((scope) => checkIdentity(aws, scope)),
    ),
  ])
  throwIfInterrupted(io.signal)
  return {
    checks,
    next: stepForProblems(checks, new LockstepCommand('doctor')) ?? {
      instruction: 'To check certificates, routes and secrets too, describe a family first:',
      command: INIT_EXAMPLE,
    },
  }
}

/** Tells whether `init` fixes a problem. One run of it creates all missing secrets. */
export function needsInit({ remedy }: DoctorCheck): boolean {
  return remedy?.command instanceof LockstepCommand && remedy.command.name === 'init'
}

/** Returns the next step for the failed checks, or null if none has failed. */
function stepForProblems(
  checks: readonly DoctorCheck[],
  doctorCommand: LockstepCommand,
): Step | null {
  const problems = checks.filter(({ code }) => code !== null)
  if (problems.length === 0) return null
  const recheckStep = {
    instruction: 'When you have fixed that, check again:',
    command: doctorCommand,
  }
  return problems.find(needsInit)?.remedy ?? recheckStep
}

async function diagnoseRegion(
  family: FamilyContext,
  region: RegionName,
  listed: readonly Cluster[] | LockstepError,
): Promise<DoctorCheck[]> {
  const identity = await runCheck(
    'identity',
    region,
    checkIdentity(family.aws, family.scopeOf(region)),
  )
  const checks = [identity]
  if (listed instanceof LockstepError && listed.code !== identity.code)
    checks.push(failedCheck('route', region, listed))
  // After one of these errors, reading the secrets would only fail with the same error.
  if (hasCode(listed, 'AWS_UNREACHABLE', 'AWS_SIGN_IN_FAILED', 'AWS_FAILED')) return checks
  return [...checks, ...(await diagnoseSecrets(family, region))]
}

/** Checks the utility and its config, each cluster's state and route, and the family's users. */
async function diagnoseClusters(
  family: FamilyContext,
  clusters: readonly Cluster[],
): Promise<DoctorCheck[]> {
  // If the configured utility doesn't fit the clusters, `openClient` reports that below. The other
  // checks then assume `UNIVERSAL_UTILITY`.
  const utility = tryOrNull(() => chooseUtility(family.settings, clusters)) ?? UNIVERSAL_UTILITY
  const clientPromise = family.openClient(clusters)
  const utilityCheck = await runCheck('utility', null, clientPromise.then(checkUtility))
  const client = utilityCheck.code === null ? await clientPromise : null
  const listings: UserListing[] = []
  const routeChecks = await Promise.all(
    clusters.map((cluster) =>
      runCheck('route', cluster.region, checkRoute(family, utility, client, cluster, listings)),
    ),
  )
  const clusterChecks = await Promise.all(
    clusters.map((cluster) => runCheck('cluster', cluster.region, checkClusterActive(cluster))),
  )
  const connectedIds = listings.map(({ target }) => target.clusterId)
  const checks = [
    ...(await diagnoseHostConfig(family, utility, clusters, connectedIds)),
    ...clusterChecks,
    ...routeChecks,
  ]
  const requiredConfig = client?.requiredHostConfig?.()
  if (requiredConfig) {
    const unchecked = describeRequiredHostConfig(requiredConfig)
    checks.push(await runCheck('utility', null, Promise.resolve({ unchecked })))
  }
  const [firstListing] = listings
  if (client === null || firstListing === undefined) return [utilityCheck, ...checks]

  // CMU has to reach an HSM before it shows whether it's new enough to prompt for a password.
  const promptCheck = client.requirePasswordPrompt?.(firstListing.target, family.io.signal)
  const fault = promptCheck && (await catchExpected(promptCheck))
  return [
    fault ? failedCheck('utility', null, fault) : utilityCheck,
    ...checks,
    await runCheck('users', null, checkUsers(family, listings)),
  ]
}

/**
 * Checks that the HSMs list the family's users, which catches a typo in lockstep.yaml. With
 * `alternate`, only the first user is required, because the inactive user needn't exist yet.
 */
async function checkUsers(
  { settings }: FamilyContext,
  listings: readonly UserListing[],
): Promise<string> {
  const users = settings.alternate ? [settings.users[0]] : settings.users
  for (const user of users) requireUserListed(listings, user)
  return `the utility lists ${summarizeUsers(users.map(formatUser))}`
}

async function checkHooks({ hooks, settings }: FamilyContext): Promise<string> {
  await hooks.requireValidSyntax()
  await hooks.requireFirstCommands()
  return `the hooks of ${settings.name} have valid Bash syntax, but weren't run`
}

async function checkClusterActive(cluster: Cluster): Promise<string> {
  requireActive(cluster, Skip.NOTHING, "Wait until it's ACTIVE.")
  return `${cluster.clusterId} is ACTIVE`
}

async function checkUtility(client: HsmClient): Promise<string> {
  const version = await client.readVersion()
  return `${capabilitiesOf(client.utility).title} ${version ?? 'is installed'}`
}

async function checkIdentity(aws: Aws, scope: AwsScope): Promise<string> {
  const arn = await aws.fetchCallerArn(scope)
  return (await aws.isSimulated(scope)) ? `${arn} (simulator)` : arn
}

/**
 * Checks that the utility can reach a cluster's HSMs, with every command that needs no login, and
 * adds their users to `listings`. Without a working utility (`client` is null), it only tests
 * whether the HSMs' port is open.
 */
async function checkRoute(
  { io }: FamilyContext,
  utility: UtilityName,
  client: HsmClient | null,
  cluster: Cluster,
  listings: UserListing[],
): Promise<CheckMessage> {
  const targets = activeTargets(utility, cluster)
  if (targets.length === 0) return { unchecked: `${cluster.clusterId} has no active HSM to try` }
  // Pass the whole cluster as one target, so that the error lists every address that fails.
  const unreachable = await findUnreachable([clusterTarget(cluster)], HSM_PORTS[utility], [cluster])
  if (unreachable) throw unreachable
  const hsms = pluralize(activeHsms(cluster).length, 'HSM')
  if (client === null)
    return {
      unchecked: `port ${HSM_PORTS[utility]} is open on ${hsms}, but the utility couldn't try it`,
    }
  for (const target of targets) {
    const session = await client.open([target], io.signal)
    try {
      listings.push({ target, users: await session.listUsers(target) })
      await session.readQuorum(target)
    } finally {
      await session.close()
    }
  }
  return `${cluster.clusterId}: the utility reached ${hsms}`
}
