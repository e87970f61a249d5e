import { type AwsCall, AwsError, optionalField, requiredField, validationError } from './call.js'
import type { AwsFaults } from './faults.js'
import {
  CURRENT,
  invalidParameterError,
  invalidRequestError,
  type SimulatedSecretValue,
} from './secret-versions.js'
import type { Secrets, StoredSecret } from './secrets.js'
import {
  optionalSecretValue,
  regionsToAdd,
  regionsToRemove,
  requestToken,
  valueToPut,
  versionStages,
} from './secrets-input.js'

// Source: AWS Secrets Manager API. Undefined fields aren't sent.

interface State {
  readonly secrets: Secrets
  readonly awsFaults: AwsFaults
}

type Handler = (state: State, call: AwsCall) => object

const DAY_SECONDS = 24 * 60 * 60

/** The calls of Secrets Manager, by their names in the API. The error texts are our own. */
export const SECRETS_MANAGER: Readonly<Record<string, Handler>> = {
  CreateSecret: (state, call) => {
    const name = optionalField(call, 'Name') ?? ''
    if (!/^[\w/+=.@-]{1,512}$/.test(name))
      throw validationError('name', 'letters, digits and /_+=.@-')
    const value = optionalSecretValue(call)
    const regions = regionsToAdd(call)
    const secret = state.secrets.create(call, name)
    const created = updateSecret(state, call, secret, value)
    state.secrets.replicate(secret, regions)
    return { ...created, ReplicationStatus: replicationOf(secret) }
  },

  UpdateSecret: (state, call) =>
    updateSecret(state, call, getWritableSecret(state, call), optionalSecretValue(call)),

  DescribeSecret: (state, call) => {
    const secret = getSecret(state, call)
    const { labelsByVersion } = state.secrets.visibleVersions(secret)
    const VersionIdsToStages = Object.keys(labelsByVersion).length > 0 ? labelsByVersion : undefined
    return { ...detailsOf(secret), VersionIdsToStages, ReplicationStatus: replicationOf(secret) }
  },

  ListSecrets: ({ secrets }, call) => ({
    SecretList: secrets.list(call).flatMap((secret) => (secret.deletedAt ? [] : detailsOf(secret))),
  }),

  ListSecretVersionIds: (state, call) => {
    const secret = getSecret(state, call)
    const { all, labelsByVersion } = state.secrets.visibleVersions(secret)
    const Versions = all
      .filter(({ versionId }) => call.input['IncludeDeprecated'] || labelsByVersion[versionId])
      .map(({ versionId: id, createdAt }) => ({
        VersionId: id,
        VersionStages: labelsByVersion[id],
        CreatedDate: createdAt,
      }))
    return { ...namesOf(secret), Versions }
  },

  GetSecretValue: (state, call) => {
    const secret = getReadableSecret(state, call)
    const versions = state.secrets.visibleVersions(secret)
    const { value, versionId, createdAt } = versions.get(
      optionalField(call, 'VersionId'),
      optionalField(call, 'VersionStage'),
    )
    return { ...versionOf(secret, versionId, versions), ...value, CreatedDate: createdAt }
  },

  PutSecretValue: (state, call) => {
    const secret = getWritableSecret(state, call)
    if (secret.deniesPuts)
      throw new AwsError('AccessDeniedException', 'A resource-based policy denies this call.')
    const value = valueToPut(call, state.secrets.switches)
    return versionOf(secret, putVersion(state, call, secret, value, versionStages(call)))
  },

  /**
   * Records whether a policy denies `PutSecretValue`, which then applies to every caller. The rest
   * of the policy is ignored.
   */
  PutResourcePolicy: (state, call) => {
    const secret = getWritableSecret(state, call)
    secret.deniesPuts = /"Deny".*:PutSecretValue"/s.test(requiredField(call, 'ResourcePolicy'))
    return namesOf(secret)
  },

  UpdateSecretVersionStage: (state, call) => {
    const secret = getWritableSecret(state, call)
    const [from, to] = [
      optionalField(call, 'RemoveFromVersionId'),
      optionalField(call, 'MoveToVersionId'),
    ]
    const label = requiredField(call, 'VersionStage')
    state.secrets.write(secret, (versions) => versions.move(label, from, to))
    return namesOf(secret)
  },

  DeleteSecret: (state, call) => {
    const secret = requirePrimary(getSecret(state, call))
    if (secret.replicas.size > 0)
      throw invalidParameterError("You can't delete a secret that still has replicas.")
    const { ForceDeleteWithoutRecovery: atOnce, RecoveryWindowInDays: days = 30 } = call.input
    if (Number(days) < 7 || Number(days) > 30)
      throw invalidParameterError('RecoveryWindowInDays must be from 7 to 30.')
    secret.deletedAt = nowInSeconds(state)
    if (atOnce) state.secrets.remove(secret)
    return {
      ...namesOf(secret),
      DeletionDate: secret.deletedAt + (atOnce ? 0 : Number(days) * DAY_SECONDS),
    }
  },

  RestoreSecret: (state, call) => {
    const secret = getSecret(state, call)
    secret.deletedAt = undefined
    return namesOf(secret)
  },

  /** Marks rotation as enabled. No rotation function runs. */
  RotateSecret: (state, call) => {
    const secret = getWritableSecret(state, call)
    secret.rotationEnabled = true
    return namesOf(secret)
  },

  CancelRotateSecret: (state, call) => {
    const secret = getWritableSecret(state, call)
    secret.rotationEnabled = false
    return namesOf(secret)
  },

  ReplicateSecretToRegions: (state, call) => {
    const secret = getWritableSecret(state, call)
    state.secrets.replicate(secret, regionsToAdd(call))
    return { ARN: secret.arn, ReplicationStatus: replicationOf(secret) }
  },

  RemoveRegionsFromReplication: (state, call) => {
    const secret = getWritableSecret(state, call)
    state.secrets.removeRegions(secret, regionsToRemove(call))
    return { ARN: secret.arn, ReplicationStatus: replicationOf(secret) }
  },

  StopReplicationToReplica: (state, call) => {
    const secret = getSecret(state, call)
    state.secrets.promote(secret)
    return { ARN: secret.arn }
  },
}

function nowInSeconds({ awsFaults }: State): number {
  return awsFaults.now() / 1000
}

function getSecret({ secrets }: State, call: AwsCall): StoredSecret {
  return secrets.get(call, requiredField(call, 'SecretId'))
}

function getReadableSecret(state: State, call: AwsCall): StoredSecret {
  const secret = getSecret(state, call)
  if (secret.deletedAt === undefined) return secret
  throw invalidRequestError(
    "You can't perform this operation on the secret because it was marked for deletion.",
  )
}

function requirePrimary(secret: StoredSecret): StoredSecret {
  if (secret.primary === null) return secret
  throw invalidParameterError('Operation not permitted on a replica secret.')
}

function getWritableSecret(state: State, call: AwsCall): StoredSecret {
  return requirePrimary(getReadableSecret(state, call))
}

/** Stores a value as a version with these labels, and returns its ID. */
function putVersion(
  state: State,
  call: AwsCall,
  secret: StoredSecret,
  value: SimulatedSecretValue,
  labels: readonly string[],
): string {
  const versionId = requestToken(call)
  const version = { versionId, value, createdAt: nowInSeconds(state) }
  const overwrites = state.secrets.switches.repeatedToken === 'overwrite'
  state.secrets.write(secret, (versions) => versions.put(version, labels, overwrites))
  return versionId
}

function updateSecret(
  state: State,
  call: AwsCall,
  secret: StoredSecret,
  value: SimulatedSecretValue | null,
) {
  return {
    ...namesOf(secret),
    VersionId: value === null ? undefined : putVersion(state, call, secret, value, [CURRENT]),
  }
}

function namesOf({ arn, name }: StoredSecret) {
  return { ARN: arn, Name: name }
}

function versionOf(secret: StoredSecret, VersionId: string, versions = secret.versions) {
  return {
    ...namesOf(secret),
    VersionId,
    VersionStages: versions.labelsByVersion[VersionId] ?? [],
  }
}

function detailsOf(secret: StoredSecret) {
  return {
    ...namesOf(secret),
    RotationEnabled: secret.rotationEnabled,
    CreatedDate: secret.createdAt,
    DeletedDate: secret.deletedAt,
    PrimaryRegion: secret.replicas.size > 0 ? secret.region : secret.primary?.region,
  }
}

function replicationOf({ replicas }: StoredSecret) {
  const all = [...replicas].map(([Region, { status, failure }]) => ({
    Region,
    Status: status,
    StatusMessage: failure,
  }))
  return all.length > 0 ? all : undefined
}
