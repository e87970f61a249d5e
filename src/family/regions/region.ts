import { accountOf } from '../../aws/arn.js'
import { findCaller } from '../../aws/aws.js'
import { describeBackups } from '../../aws/cloudhsm.js'
import { AwsSecret } from '../../aws/secret.js'
import { LockstepError, Message, withoutErrors } from '../../core/errors/errors.js'
import type { Step } from '../../core/errors/step.js'
import type { RegionName } from '../../core/ids.js'
import type { Cluster } from '../../core/model/cluster.js'
import { sameUser } from '../../core/model/hsm-user.js'
import type { Credential } from '../../core/model/password.js'
import type { Skip } from '../../core/model/skip.js'
import type { FamilyContext } from '../context/family.js'
import { credentialsOf, includesCredential } from '../secrets/credentials.js'
import type { PublishedSecret } from '../secrets/published-secret.js'
import type { FamilySettings } from '../settings/settings.js'
import { type PasswordName, rulesOfLastDecision } from '../state/decisions.js'
import type { Outage } from '../state/document.js'
import {
  awaitsDecidedChange,
  desiredGeneration,
  generationById,
  type History,
  isKnown,
  mergeHistories,
} from '../state/history.js'
import { currentOutage } from '../state/outages.js'
import { NewerFormat, StoredState } from '../state/stored-state.js'

/**
 * A family's clusters, state and secrets in one Region. A run keeps this object up to date as it
 * reads and writes.
 */
export interface Region {
  readonly name: RegionName
  clusters: readonly Cluster[]
  readonly state: StoredState
  readonly secrets: readonly PublishedSecret[]
}

/**
 * The Regions that a command has asked, in the family's order. A Region that couldn't be read maps to
 * its error.
 */
export type RegionsByName = ReadonlyMap<RegionName, Region | LockstepError>

/**
 * Reads a Region's state, and compares it with the clusters that the family has listed, so list them
 * first. Doesn't throw if the state is damaged: check that with `damageError`.
 * @throws {LockstepError} `STATE_UNUSABLE` if the state belongs to other clusters
 */
export async function readState(family: FamilyContext, region: RegionName): Promise<StoredState> {
  const state = await fetchState(family, region)
  await requireOwnState(family, state)
  return state
}

/** The first half of `readState`, which needn't wait for the clusters to be listed. */
export async function fetchState(family: FamilyContext, region: RegionName): Promise<StoredState> {
  const backend = family.stateOf(region)
  try {
    return new StoredState(region, backend, family.clock, await backend.read())
  } catch (error) {
    throw error instanceof NewerFormat ? error.withRemedy(remedyForForgery(family, region)) : error
  }
}

/**
 * The second half of `readState`, which compares the certificates. It can't notice that families in
 * different files share a state for the same clusters. It also passes if we have seen no
 * certificate, as when `password get` reads a Region that has only backups.
 */
export async function requireOwnState(family: FamilyContext, state: StoredState): Promise<void> {
  const own = certificateIn(family, state.region)
  const stored = state.document.certificate
  state.certificate = own
  if (own && stored && own !== stored) await refuseForeignState(family, state.region)
}

/** A Region that shows no certificate, as when it has only backups, goes by that of its clones. */
function certificateIn(family: FamilyContext, region: RegionName): string | null {
  const ids = family.settings.members.map(({ clusterId }) => clusterId)
  const clones = family
    .seenClusters()
    .filter((one) => ids.includes(one.clusterId) && one.certificateFingerprint)
  return (clones.find((one) => one.region === region) ?? clones[0])?.certificateFingerprint ?? null
}

/** No flag overrides this, since a repair would put the other clusters' password on these. */
async function refuseForeignState(family: FamilyContext, region: RegionName): Promise<void> {
  const { name, state, stateName } = family.settings
  const account = accountOf(await findCaller(family.aws, family.scopeOf(region))) ?? 'unknown'
  const message = new Message(
    `the ${stateName} in ${region} belongs to other clusters`,
    `${state.value} has passwords for another cluster certificate. The AWS account is ${account}.`,
  )
  const remedy = `Check the AWS profile, or give ${name} another "${stateName}", and secrets that no other family uses.`
  const error = new LockstepError('STATE_UNUSABLE', message, remedy)
  const isNews = !family.foreignStates.has(region)
  family.foreignStates.set(region, error)
  if (!family.usesForeignStates) throw error
  if (isNews) family.io.report({ type: 'warning', message })
}

/**
 * Checks that AWS lists the family's clusters in a Region, or else a backup of one. Another account may
 * have secrets of the same names, but it doesn't have those.
 * @throws {LockstepError} `CLUSTER_NOT_FOUND`, or one of the `AWS_` codes
 */
export async function requireOwnAccount(family: FamilyContext, region: RegionName): Promise<void> {
  if ((await family.listClusters(region)).length > 0) return
  const { name, members } = family.settings
  const backups = await describeBackups(family.aws, family.scopeOf(region))
  if (backups.some((one) => members.some(({ clusterId }) => clusterId === one.clusterId))) return
  throw new LockstepError(
    'CLUSTER_NOT_FOUND',
    `AWS lists no backup of ${name} in ${region}`,
    'Check the AWS account, or copy a backup to that Region.',
  )
}

/** Returns the remedy for a format that no release has, which any writer of the secret can put there. */
function remedyForForgery(family: FamilyContext, region: RegionName): string | Step | null {
  const { state, stateName } = family.settings
  if (state.kind !== 'secretsmanager') return null
  if (stateName === 'admin-state')
    return `This is the admin-state, ${state.value}. Don't empty it, since it may have the only copy of the admins' passwords. If no release has that format, docs/when-it-stops.md says how to restore it.`
  const secret = new AwsSecret(family.aws, family.scopeOf(region), state.value)
  return {
    instruction:
      "If no release has that format, the number is forged. Then restore the version from before, as docs/when-it-stops.md shows. Only if no good version is left, empty the state. That erases this Region's history, and loses any password that no other Region or secret has:",
    command: secret.awsCommand('put-secret-value', { value: '{}' }),
  }
}

/** Reads a Region's state, and throws `STATE_UNUSABLE` if it's damaged. */
export async function readValidState(
  family: FamilyContext,
  region: RegionName,
): Promise<StoredState> {
  const state = await readState(family, region)
  const damage = damageError(family, state)
  if (damage) throw damage
  return state
}

/** Returns the error for a damaged state, and null for a valid one. */
export function damageError(
  family: FamilyContext,
  { region, damage }: StoredState,
): LockstepError | null {
  if (damage === null) return null

  return new LockstepError(
    'STATE_UNUSABLE',
    new Message(`the ${family.settings.stateName} in ${region} is damaged`, damage),
    {
      instruction:
        "If you have failed over, restore its previous version, since it may be the only one that knows of that. Otherwise rebuild it from the other Regions' states:",
      command: family.command(family.settings.repairedBy, { 'take-over': true }),
    },
  )
}

/** Returns the Regions that could be read. */
export function readableRegions(allRegions: RegionsByName): Region[] {
  return withoutErrors(allRegions.values())
}

/** Returns the family's open outage, or null if these Regions know of none. */
export function outageOf(regions: readonly Pick<Region, 'state'>[]): Outage | null {
  return currentOutage(regions.map(({ state }) => state.document))
}

/** Returns the Regions that the family has failed over from, as far as lockstep.yaml still has them. */
export function lostRegions(
  settings: FamilySettings,
  regions: readonly Pick<Region, 'state'>[],
): RegionName[] {
  const lost = outageOf(regions)?.lost ?? []
  return settings.regions.filter((name) => lost.includes(name))
}

/** Removes the lost Regions that have answered. */
export function withoutLost(allRegions: RegionsByName, { lost }: Skip): RegionsByName {
  return new Map([...allRegions].filter(([name]) => !lost.includes(name)))
}

/** Merges the generations and decisions of these Regions' states. */
export function historyOf(regions: readonly Pick<Region, 'state'>[]): History {
  return mergeHistories(regions.map(({ state }) => state.document))
}

/**
 * Returns the credentials that a Region *has published*, meaning those that its applications get. They come
 * from the Region's secrets or, if the family has no `secret`, from the state's `lastPublished`
 * generation.
 */
export function publishedCredentials(
  settings: FamilySettings,
  region: Pick<Region, 'state' | 'secrets'>,
): Credential[] {
  if (settings.secret !== undefined)
    return region.secrets.flatMap(({ credential }) => credential ?? [])
  const { document } = region.state
  return credentialsOf(settings, generationById(document, document.lastPublished))
}

/** Returns the `publishedCredentials` of all these Regions, in the order of the Regions. */
export function publishedAnywhere(
  settings: FamilySettings,
  regions: readonly Region[],
): Credential[] {
  return regions.flatMap((region) => publishedCredentials(settings, region))
}

/**
 * Returns what screens call the password of the last decision. It's `current` once every Region has
 * it. Until then, it's `new` in a rotation, and `previous` in a rollback.
 */
export function nameOfDesired(regions: readonly Region[]): PasswordName {
  const history = historyOf(regions)
  const desired = desiredGeneration(history)?.id
  const isEverywhere = regions.every(
    ({ state: { document } }) =>
      document.lastPublished === desired && !awaitsDecidedChange(document),
  )
  return isEverywhere ? 'current' : rulesOfLastDecision(history).passwordName
}

/**
 * Tells whether setting these passwords replaces one that a Region's applications have, so that
 * they must stop first.
 * @param published the passwords that the applications have
 */
export function losesPassword(
  region: Pick<Region, 'secrets'>,
  published: readonly Credential[],
  next: readonly Credential[],
): boolean {
  const isReplaced = published.some(
    (credential) =>
      next.some(({ user }) => sameUser(user, credential.user)) &&
      !includesCredential(next, credential),
  )
  // If lockstep can't see a user's password, assume that the applications have a different one.
  const isUnpublished =
    published.length < next.length || region.secrets.some(({ credential }) => credential === null)
  return isReplaced || isUnpublished
}

/**
 * Returns the credentials in a Region's secrets that no generation has, so a person or another tool must
 * have put them there. Returns none until lockstep has verified a cluster or given applications a
 * password in that Region: before then, an unknown password simply predates the state.
 */
export function driftedCredentials(
  settings: FamilySettings,
  region: Region,
  history: History,
): Credential[] {
  const { clusters, lastPublished, changing } = region.state.document
  const isVerified = region.clusters.some(({ clusterId }) => clusters[clusterId]?.verifiedAt)
  const isPublishing = changing?.stopped && changing.generation === lastPublished
  if (!isVerified && (lastPublished === null || isPublishing)) return []
  return publishedCredentials(settings, region).filter(
    (credential) => !isKnown(history, credential),
  )
}
