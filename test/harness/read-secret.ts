import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { accessTo, type RunningFleet } from './simulator.js'

/** Reads the JSON of a simulated secret, as an application in that Region would. */
export async function readSecretValue(
  fleet: RunningFleet,
  region: string,
  name: string,
): Promise<Record<string, unknown>> {
  const client = new SecretsManagerClient(accessTo(fleet, region))
  const { SecretString = '' } = await client.send(new GetSecretValueCommand({ SecretId: name }))
  return JSON.parse(SecretString)
}
