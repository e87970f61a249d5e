// The second half of `lockstep init`: creates a family's missing secrets. No other command does.

import { accountOf } from '../aws/arn.js'
import { findCaller } from '../aws/aws.js'
import { type AwsSecret, MissingSecretError } from '../aws/secret.js'
import { catchExpected, hasCode, LockstepError, throwIfInterrupted } from '../core/errors/errors.js'
import type { Step } from '../core/errors/step.js'
import type { RegionName } from '../core/ids.js'
import type { FamilyContext } from '../family/context/family.js'
import { requireOwnAccount } from '../family/regions/region.js'
import { adminSecretsOf } from '../family/secrets/admin-secret.js'
import { secretsOf } from '../family/secrets/published-secret.js'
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

interface Questions {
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
  { confirm, offer }: Questions,
): Promise<PreparedSecrets> {
  const byRegion = await Promise.all(
    family.settings.regions.map((region) => findSecrets(family, region)),
  )
  const all = byRegion.flat()
  const created: ListedSecret[] = []
  const filled: AwsSecret[] = []

  async function work(): Promise<void> {
    const missing = all.filter(({ state }) => state === 'missing')
    throwIfInterrupted(family.io.signal)
    if (missing.length > 0 && !(await confirm(missing.map(({ listed }) => listed))))
      throw new LockstepError('INTERRUPTED', 'no secret was created')
    const made = await Promise.all(byRegion.map((secrets) => createMissing(family, secrets)))
    created.push(...made.flat())
    throwIfInterrupted(family.io.signal)
    const empty = all
      .filter(({ listed, state }) => listed.key === 'admin-password' && state === 'empty')
      .map(({ secret }) => secret)
    await storeAdminPasswords(family, empty, offer, filled)
  }

  const end = await catchExpected(work())
  const errors = [...byRegion.flatMap(firstErrorOf), ...(end ? [end] : [])]
  return {
    created,
    filled: filled.map(({ name, scope }) => ({ name, region: scope.region })),
    errors,
    next: stepAfterInit(family, errors),
  }
}

async function findSecrets(family: FamilyContext, region: RegionName): Promise<FoundSecret[]> {
  const { state, adminState } = family.settings
  const named: [ListedSecret['key'], AwsSecret][] = []
  const scope = family.scopeOf(region)
  if (state.kind === 'secretsmanager') named.push(['state', family.secretNamed(state.value, scope)])
  for (const { secret } of secretsOf(family, region)) named.push(['secret', secret])
  for (const { secret } of adminSecretsOf(family, region)) named.push(['admin-password', secret])
  if (adminState?.kind === 'secretsmanager')
    named.push(['admin-state', family.secretNamed(adminState.value, scope)])

  const blocker = await catchExpected(requireOwnAccount(family, region))
  return Promise.all(
    named.map(async ([key, secret]) => {
      const found = await stateOf(secret)
      const mayBeWritten = found === 'missing' || (found === 'empty' && key === 'admin-password')
      const state = blocker && mayBeWritten ? blocker : found
      const caller = state === 'missing' ? await findCaller(family.aws, secret.scope) : undefined
      const listed = { key, name: secret.name, region, account: accountOf(caller) }
      return { listed, secret, state }
    }),
  )
}

async function stateOf(secret: AwsSecret): Promise<FoundSecret['state']> {
  const found = await catchExpected(secret.describe())
  if (found instanceof MissingSecretError) return 'missing'
  if (!('isEmpty' in found)) return found
  // A replica can't be written, and gets its primary's value.
  return found.isEmpty && found.primaryRegion === null ? 'empty' : 'filled'
}

/** Creates one Region's missing secrets, and returns those that no other run has just created. */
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

/** A Region's secrets usually fail for the same reason, so one error is enough for each. */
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
  return {
    instruction: 'Once that is fixed, and the names in lockstep.yaml are right, finish the setup:',
    command: family.command('init'),
  }
}
