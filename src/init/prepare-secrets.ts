// The second half of `lockstep init`: creates a family's missing secrets. No other command does.

import { accountOf } from '../aws/arn.js'
import { fetchCallerOrUnknown } from '../aws/aws.js'
import { type AwsSecret, MissingSecretError } from '../aws/secret.js'
import { catchExpected, hasCode, LockstepError, throwIfInterrupted } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import type { Step } from '../core/steps/step.js'
import type { FamilyContext } from '../family/context/family.js'
import { requireOwnAccount } from '../family/regions/region.js'
import { adminSecretsOf } from '../family/secrets/admin-secret.js'
import { secretsOf } from '../family/secrets/published-secret.js'
import { STATE_KINDS } from '../family/settings/state-location.js'
import { type AdminPasswordOffer, storeAdminPasswords } from './store-admin-password.js'

/** One of a family's secrets in one Region. */
export interface ListedSecret {
  /** The key of lockstep.yaml that names it. */
  readonly key: 'state' | 'admin-state' | 'secret' | 'admin-password'
  readonly name: string
  readonly region: RegionName
  /** The AWS account's twelve digits, or null if they aren't known. */
  readonly account: string | null
}

/** What `init` has done about a family's secrets. */
export interface PreparedSecrets {
  readonly created: readonly ListedSecret[]
  /** The secrets in which the admin's password was stored. */
  readonly filled: readonly Pick<ListedSecret, 'name' | 'region'>[]
  /** Why a secret is still missing, or the admin's is still empty. */
  readonly errors: readonly LockstepError[]
  readonly next: Step
}

interface InitPrompts {
  /** Shows the missing secrets, and returns whether to create them. */
  confirm(missing: readonly ListedSecret[]): Promise<boolean>
  /** Says what the admin's password is for, and returns whether a person can be asked for it. */
  offer(offer: AdminPasswordOffer): boolean
}

interface FoundSecret {
  readonly listed: ListedSecret
  readonly secret: AwsSecret
  state: 'missing' | 'empty' | 'filled' | LockstepError
}

/**
 * Creates the family's missing secrets, and offers to store the admin's password in an empty one.
 * An error in one Region doesn't stop the others, and running it again does what is left. It throws
 * no `LockstepError`, so that the caller can always say what was done.
 */
export async function prepareSecrets(
  family: FamilyContext,
  { confirm, offer }: InitPrompts,
): Promise<PreparedSecrets> {
  const byRegion = await Promise.all(
    family.settings.regions.map((region) => findSecrets(family, region)),
  )
  const allSecrets = byRegion.flat()
  const created: ListedSecret[] = []
  const filled: AwsSecret[] = []

  async function createAndFill(): Promise<void> {
    const missing = allSecrets.filter(({ state }) => state === 'missing')
    throwIfInterrupted(family.io.signal)
    if (missing.length > 0 && !(await confirm(missing.map(({ listed }) => listed))))
      throw new LockstepError('INTERRUPTED', 'no secret was created')
    const createdByRegion = await Promise.all(
      byRegion.map((secrets) => createMissing(family, secrets)),
    )
    created.push(...createdByRegion.flat())
    throwIfInterrupted(family.io.signal)
    const emptyAdminSecrets = allSecrets
      .filter(({ listed, state }) => listed.key === 'admin-password' && state === 'empty')
      .map(({ secret }) => secret)
    await storeAdminPasswords(family, emptyAdminSecrets, offer, filled)
  }

  const error = await catchExpected(createAndFill())
  const errors = [...byRegion.flatMap(firstErrorOf), ...(error ? [error] : [])]
  return {
    created,
    filled: filled.map(({ name, scope }) => ({ name, region: scope.region })),
    errors,
    next: stepAfterInit(family, errors),
  }
}

/**
 * Returns each secret that lockstep.yaml names in a Region, and whether it's missing, empty or
 * filled.
 */
async function findSecrets(family: FamilyContext, region: RegionName): Promise<FoundSecret[]> {
  const { state, adminState } = family.settings
  const namedSecrets: [ListedSecret['key'], AwsSecret][] = []
  const scope = family.scopeOf(region)
  if (STATE_KINDS[state.kind].isAwsSecret)
    namedSecrets.push(['state', family.secretNamed(state.value, scope)])
  for (const { secret } of secretsOf(family, region)) namedSecrets.push(['secret', secret])
  for (const { secret } of adminSecretsOf(family, region))
    namedSecrets.push(['admin-password', secret])
  if (adminState && STATE_KINDS[adminState.kind].isAwsSecret)
    namedSecrets.push(['admin-state', family.secretNamed(adminState.value, scope)])

  const blocker = await catchExpected(requireOwnAccount(family, region))
  return Promise.all(
    namedSecrets.map(async ([key, secret]) => {
      const found = await inspectSecret(secret)
      const mayBeWritten = found === 'missing' || (found === 'empty' && key === 'admin-password')
      const state = blocker && mayBeWritten ? blocker : found
      const caller =
        state === 'missing' ? await fetchCallerOrUnknown(family.aws, secret.scope) : undefined
      const listed = { key, name: secret.name, region, account: accountOf(caller) }
      return { listed, secret, state }
    }),
  )
}

async function inspectSecret(secret: AwsSecret): Promise<FoundSecret['state']> {
  const description = await catchExpected(secret.describe())
  if (description instanceof MissingSecretError) return 'missing'
  if (!('isEmpty' in description)) return description
  // A replica can't be written, and gets its primary's value.
  return description.isEmpty && description.primaryRegion === null ? 'empty' : 'filled'
}

/**
 * Creates one Region's missing secrets. Returns them, except those that another run created first.
 */
async function createMissing(
  family: FamilyContext,
  secrets: readonly FoundSecret[],
): Promise<ListedSecret[]> {
  const created: ListedSecret[] = []
  for (const found of secrets.filter(({ state }) => state === 'missing')) {
    if (family.io.signal.aborted) break
    const result = await catchExpected(found.secret.create())
    found.state = result instanceof LockstepError ? result : 'empty'
    if (result === true) created.push(found.listed)
    // Each further request would wait for its timeout.
    if (hasCode(result, 'AWS_UNREACHABLE')) break
  }
  return created
}

/**
 * Returns at most one error for a Region's secrets, since they usually fail for the same reason.
 */
function firstErrorOf(secrets: readonly FoundSecret[]): LockstepError[] {
  const errors = secrets.flatMap(({ state }) => (state instanceof LockstepError ? state : []))
  return errors.filter(({ code }) => code !== 'INTERRUPTED').slice(0, 1)
}

function stepAfterInit(family: FamilyContext, [error]: readonly LockstepError[]): Step {
  if (error === undefined)
    return {
      instruction: 'Check this host, your AWS access and every HSM:',
      command: family.command('doctor'),
    }
  if (error.remedy?.command) return error.remedy
  const instruction =
    error.code === 'INTERRUPTED'
      ? 'If a name or an account is wrong, correct lockstep.yaml. Then finish the setup:'
      : 'Once that is fixed, and the names in lockstep.yaml are right, finish the setup:'
  return { instruction, command: family.command('init') }
}
