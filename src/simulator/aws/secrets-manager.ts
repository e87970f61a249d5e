import { randomUUID } from 'node:crypto'
import { type AwsCall, AwsError } from './call.js'
import { CURRENT, invalidParameter, type Secrets } from './secrets.js'

// Source of the limits: AWS Secrets Manager API. Undefined fields aren't sent.

const MAX_VALUE_LENGTH = 65_536
const MAX_LABELS = 20

type Operation = (state: { readonly secrets: Secrets }, call: AwsCall) => object

export const SECRETS_MANAGER: Readonly<Record<string, Operation>> = {
  CreateSecret: ({ secrets }, call) => {
    const name = optional(call, 'Name') ?? ''
    if (!/^[\w/+=.@-]{1,512}$/.test(name)) throw validationError('name', 'letters, digits and /_+=.@-')
    const value = secretString(call)
    const secret = secrets.create(call, name)
    if (value === null) return { ARN: secret.arn, Name: name }
    const versionId = requestToken(call)
    secret.put(versionId, value, [CURRENT])
    return { ARN: secret.arn, Name: name, VersionId: versionId }
  },

  DescribeSecret: ({ secrets }, call) => {
    const { arn, labelsByVersion, name } = secrets.get(call, required(call, 'SecretId'))
    const VersionIdsToStages = Object.keys(labelsByVersion).length > 0 ? labelsByVersion : undefined
    return { ARN: arn, Name: name, RotationEnabled: false, VersionIdsToStages }
  },

  GetSecretValue: ({ secrets }, call) => {
    const secret = secrets.get(call, required(call, 'SecretId'))
    const { value, versionId, createdAt } = secret.get(optional(call, 'VersionId'), optional(call, 'VersionStage'))
    return {
      ARN: secret.arn,
      Name: secret.name,
      VersionId: versionId,
      SecretString: value,
      VersionStages: secret.labelsByVersion[versionId] ?? [],
      CreatedDate: createdAt,
    }
  },

  PutSecretValue: ({ secrets }, call) => {
    const secret = secrets.get(call, required(call, 'SecretId'))
    const value = secretString(call)
    if (value === null) throw invalidParameter('You must provide either SecretString or SecretBinary.')
    const labels = versionStages(call)
    const versionId = requestToken(call)
    secret.put(versionId, value, labels)
    const VersionStages = secret.labelsByVersion[versionId] ?? []
    return { ARN: secret.arn, Name: secret.name, VersionId: versionId, VersionStages }
  },

  UpdateSecretVersionStage: ({ secrets }, call) => {
    const secret = secrets.get(call, required(call, 'SecretId'))
    secret.move(
      required(call, 'VersionStage'),
      optional(call, 'RemoveFromVersionId'),
      optional(call, 'MoveToVersionId'),
    )
    return { ARN: secret.arn, Name: secret.name }
  },
}

const optional = ({ input }: AwsCall, key: string): string | null => {
  const value = input[key] ?? null
  if (value === null || typeof value === 'string') return value
  throw new AwsError('SerializationException', `${key} is not a string`)
}

const required = (call: AwsCall, key: string): string => {
  const value = optional(call, key)
  if (!value) throw validationError(key, 'something: it must not be null')
  return value
}

const secretString = (call: AwsCall): string | null => {
  const value = optional(call, 'SecretString')
  if (value === null || value.length <= MAX_VALUE_LENGTH) return value
  throw validationError('secretString', `at most ${MAX_VALUE_LENGTH} characters`)
}

const versionStages = ({ input }: AwsCall): readonly string[] => {
  const labels = input['VersionStages'] ?? [CURRENT]
  const isList = Array.isArray(labels) && labels.every((label) => typeof label === 'string')
  if (isList && labels.length > 0 && labels.length <= MAX_LABELS) return labels
  throw validationError('versionStages', `1 to ${MAX_LABELS} labels`)
}

/** The token becomes the version ID. */
const requestToken = (call: AwsCall): string => {
  const token = optional(call, 'ClientRequestToken') ?? randomUUID()
  if (!/^.{32,64}$/.test(token)) throw validationError('clientRequestToken', '32 to 64 characters')
  return token
}

const validationError = (member: string, constraint: string): AwsError =>
  new AwsError('ValidationException', `1 validation error detected: Value at '${member}' must be ${constraint}`)
