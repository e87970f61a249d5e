import { randomUUID } from 'node:crypto'
import type { Switches } from '../core/switches.js'
import { type AwsCall, optionalField, validationError } from './call.js'
import {
  CURRENT,
  invalidParameterError,
  invalidRequestError,
  MAX_LABELS,
  type SimulatedSecretValue,
} from './secret-versions.js'

// The fields of a call to Secrets Manager. Source of the limits: its API reference.

const MAX_VALUE_LENGTH = 65_536

/** Returns the text or binary value of a call, or null if it has neither. */
export function optionalSecretValue(call: AwsCall): SimulatedSecretValue | null {
  const [SecretString, SecretBinary] = [
    optionalField(call, 'SecretString'),
    optionalField(call, 'SecretBinary'),
  ]
  if (SecretBinary !== null && SecretString !== null)
    throw invalidParameterError('A version is text or binary, not both.')
  if (SecretBinary !== null) return { SecretBinary }
  if (SecretString === null) return null
  if (SecretString.length <= MAX_VALUE_LENGTH) return { SecretString }
  throw validationError('secretString', `at most ${MAX_VALUE_LENGTH} characters`)
}

/**
 * Returns the value of `PutSecretValue`. Source of the error: moto, and what Terraform's users
 * report of AWS.
 */
export function valueToPut(call: AwsCall, { putWithoutValue }: Switches): SimulatedSecretValue {
  const value = optionalSecretValue(call)
  if (value !== null) return value
  if (putWithoutValue === 'accept') return { SecretString: '' }
  throw invalidRequestError('You must provide either SecretString or SecretBinary.')
}

/** Returns the labels for a new version, by default AWSCURRENT. */
export function versionStages({ input }: AwsCall): readonly string[] {
  const labels = input['VersionStages'] ?? [CURRENT]
  const isList = Array.isArray(labels) && labels.every((label) => typeof label === 'string')
  if (isList && labels.length > 0 && labels.length <= MAX_LABELS) return labels
  throw validationError('versionStages', `1 to ${MAX_LABELS} labels`)
}

/** Returns a call's `ClientRequestToken`, or a random one. It becomes the version ID. */
export function requestToken(call: AwsCall): string {
  const token = optionalField(call, 'ClientRequestToken') ?? randomUUID()
  if (!/^.{32,64}$/.test(token)) throw validationError('clientRequestToken', '32 to 64 characters')
  return token
}

/** Returns the Regions that are to lose their replica. */
export function regionsToRemove({ input }: AwsCall): readonly string[] {
  return [input['RemoveReplicaRegions'] ?? []].flat().map(String)
}

/** Returns the Regions that are to get a replica. */
export function regionsToAdd({ input }: AwsCall): readonly string[] {
  if (input['ForceOverwriteReplicaSecret'])
    throw invalidParameterError("This simulator doesn't overwrite a secret with a replica.")
  return [input['AddReplicaRegions'] ?? []].flat().map((replica) => String(Object(replica).Region))
}
