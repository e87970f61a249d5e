import { accessOf, type Identity, parseResource, roleBeside } from '../../aws/access.js'
import { connectTo } from '../../aws/secrets-manager.js'
import type { UtilityName } from '../../clusters/choose-utility.js'
import { nullIfSurvivable } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import type { ClusterId, RegionName } from '../../common/ids.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import { RegionalSecret } from '../../store/secrets-manager/regional-secret.js'
import { copiesAmong } from '../../store/sightings.js'
import type { SecretCopies } from '../../store/store.js'
import { learnLostIfStored } from '../actions/lost.js'
import { plan } from '../actions/plan.js'
import { OF_ADMINS } from '../inputs/admin-store.js'
import { adminSecretsOf, clustersOf, coldIdsIn, scheduleOf, userKeysIn } from '../members.js'
import type { Context, Services } from '../services/services.js'
import { requireRecoverable } from './context.js'

/** A cluster, without its HSMs: those change while a printed page lies in a drawer. */
export interface RunbookCluster {
  readonly clusterId: ClusterId
  readonly region: RegionName
  readonly profile: string | null
  readonly roleArn: string | null
  /** Whether the settings list it as cold. It may be running now. */
  readonly isCold: boolean
  /** It's empty if AWS didn't list the cluster. */
  readonly zones: readonly string[]
}

/** A secret in Secrets Manager that a recovery needs. */
export interface RunbookSecret {
  readonly setting: 'store' | 'admin-store' | 'admin-password'
  readonly name: string
  /** That of any of its copies. It's null if none was seen. */
  readonly arn: string | null
  /** The Region that the settings give it. */
  readonly home: RegionName
  readonly identity: Identity
  /** The family's Regions that have answered without a copy. */
  readonly missingIn: readonly RegionName[]
  /** Those in which it couldn't be read, apart from the lost ones. */
  readonly unknownIn: readonly RegionName[]
}

/** What a runbook needs besides the settings. It has no password. */
export interface RunbookFacts {
  /** UTC, ISO 8601. */
  readonly writtenAt: string
  readonly isSimulator: boolean
  readonly utility: UtilityName
  /** Whether the HSMs of any cluster have two addresses. */
  readonly hasDualStack: boolean
  readonly lost: readonly RegionName[]
  /** The source comes first. */
  readonly clusters: readonly RunbookCluster[]
  readonly secrets: readonly RunbookSecret[]
  /** How many admins must approve a change. It's null if the HSMs didn't say. */
  readonly approvals: number | null
  readonly usersWithMfa: readonly UserKey[]
}

/** Collects the facts, without a login. What doesn't answer is a gap in them, and no error. */
export const runbook = async (context: Context<Services>): Promise<RunbookFacts> => {
  const { settings, services } = context
  requireRecoverable(settings)
  await learnLostIfStored(context)
  const [survey, planned, ...secrets] = await Promise.all([
    services.survey(),
    plan(context, {}).then(({ preview }) => preview?.plan ?? null, nullIfSurvivable),
    storedSecrets(context, 'store'),
    storedSecrets(context, 'admin-store'),
    adminPasswordSecrets(context),
  ])
  const { roleArn, roleName } = settings
  const familyRole = roleArn && roleName ? roleBeside(roleArn, roleName) : roleArn
  const clusters = clustersOf(settings).map(({ clusterId, region, profile }) => {
    const listed = survey.clusters.find((other) => other.clusterId === clusterId)
    return {
      clusterId,
      region: region as RegionName,
      profile: listed?.profile ?? profile ?? settings.profiles?.[0] ?? null,
      roleArn: listed?.roleArn ?? familyRole ?? null,
      isCold: coldIdsIn(settings).includes(clusterId),
      zones: listed?.zones ?? [],
    }
  })
  return {
    writtenAt: services.clock.now().toISOString(),
    isSimulator: await services.usesSimulator(),
    utility: survey.utility,
    hasDualStack: survey.clusters.some(({ networkType }) => networkType === 'DUALSTACK'),
    lost: [...services.lost],
    clusters,
    secrets: secrets.flat(),
    approvals: planned && Math.max(0, ...planned.quorums.map(({ needed }) => needed)),
    usersWithMfa: planned?.users.filter(({ mfa }) => mfa).map(({ user }) => user) ?? [],
  }
}

/** Unlike a recovery, it opens no store for a change, and asks for no file's passphrase. */
const storedSecrets = async (context: Context<Services>, setting: 'store' | 'admin-store') => {
  const { settings, services } = context
  const ofUsers = { store: settings.store, users: secretsOf(scheduleOf(settings)) }
  const kept = setting === 'store' ? ofUsers : adminSecretsOf(settings)
  if (kept?.store?.kind !== 'secretsmanager') return []
  const use =
    setting === 'store' ? { users: userKeysIn(settings) } : { ...OF_ADMINS, users: kept.users }
  const store = await services.openStore({ ...use, mayCreate: false, readsLater: true })
  const identity = accessOf(await services.aws.accessTo(parseResource(kept.store.id)))
  const all = kept.users.flatMap((user) => store.copiesOf?.(user) ?? [])
  return Promise.all(
    all.map(async (copies) => ({ setting, identity, ...(await lookAt(context, copies)) })),
  )
}

const adminPasswordSecrets = (context: Context<Services>) => {
  const { settings, services } = context
  const { aws } = services
  const ids = settings.adminPasswords?.flatMap(({ value }) =>
    value.kind === 'secretsmanager' ? [value.id] : [],
  )
  return Promise.all(
    [...new Set(ids)].map(parseResource).map(async (resource): Promise<RunbookSecret> => {
      const access = await aws.accessTo(resource)
      const regions = new Set(
        [access, ...clustersOf(settings)].map(({ region }) => region as RegionName),
      )
      const connect = async (region: string) => ({
        ...(await connectTo(aws, { ...access, region })),
        clock: services.clock,
      })
      const copies = new RegionalSecret(resource.id, [...regions], 'admin', aws, connect)
      return {
        setting: 'admin-password',
        identity: accessOf(access),
        ...(await lookAt(context, copies)),
      }
    }),
  )
}

const lookAt = async ({ services }: Context, copies: SecretCopies) => {
  const sightings = (await copies.look()).filter(({ region }) => !services.lost.has(region))
  const regionsWith = (...kinds: string[]) =>
    sightings.filter(({ kind }) => kinds.includes(kind)).map(({ region }) => region)
  return {
    name: copies.name,
    arn: copiesAmong(sightings)[0]?.arn ?? null,
    home: copies.home,
    missingIn: regionsWith('none', 'unrelated'),
    unknownIn: regionsWith('silent'),
  }
}
