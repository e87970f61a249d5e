import type { AwsContext } from '../../aws/context.js'
import { hasCode, LockstepError } from '../../common/errors.js'
import type { ReplicaRef } from '../../common/problems/store.js'
import type { Copy } from '../store.js'
import type { AwsSecret } from './aws-secret.js'

// The copies of a secret in other Regions.

const REPLICATION = { InSync: 'in-sync', InProgress: 'in-progress', Failed: 'failed' } as const

/** A key's ID, ARN or alias. It gets into a command that is printed. */
const KMS_KEY = /^[\w:/-]{1,2048}$/
const AWS_KEY = /alias\/aws\/secretsmanager$/

/** What the primary said about its replica in a Region, when it was last described. */
const listedIn = (primary: AwsSecret, region: string) =>
  primary.details.ReplicationStatus?.find(({ Region }) => Region === region)

/** A replica as a fact of a problem. */
export const replicaRef = (primary: AwsSecret, region: string): ReplicaRef => {
  const key = listedIn(primary, region)?.KmsKeyId ?? ''
  const isOwnKey = KMS_KEY.test(key) && !AWS_KEY.test(key)
  return { secret: primary.ref, region, kmsKeyId: isOwnKey ? key : null }
}

/** Implements `Store.readCopy`. The primary was described by an earlier read, if it answers. */
export const readCopy = async (
  aws: AwsContext,
  primary: AwsSecret,
  region: string,
): Promise<Copy> => {
  const ref = replicaRef(primary, region)
  const status = listedIn(primary, region)?.Status
  const replication = (status && REPLICATION[status]) ?? null
  try {
    const copy = region === primary.region ? primary : await primary.copyIn(region, aws)
    const [current] = await Promise.all([copy.served('current'), copy.holders()])
    const password = current?.version?.password ?? null
    const user = password && (current?.user ?? null)
    return { kind: kindOf(copy, primary), user, password, replication, ref }
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    if (!hasCode(error, 'STORE_MISSING')) return { kind: 'unreadable', problem: error.problem }
    return { kind: 'none', replication: replication === 'failed' ? replication : null, ref }
  }
}

const kindOf = (copy: AwsSecret, primary: AwsSecret): 'primary' | 'replica' | 'separate' => {
  // The store's setting may name a replica.
  const home = primary.primaryRegion ?? primary.region
  if (copy.region === home) return 'primary'
  return copy.primaryRegion === home ? 'replica' : 'separate'
}
