import { arnIn } from '../../aws/access.js'
import { connectToSecret } from '../../aws/secrets-manager.js'
import { type Advice, refusal } from '../../common/errors.js'
import { shellWord } from '../../common/text.js'
import type { StoreWarning } from '../store.js'
import { AwsSecret, OWN_LABELS } from './aws-secret.js'
import type { Snapshot } from './snapshot.js'

// What prevents a rotation, or makes one risky. Each secret has been described.

const MAX_LABELS = 20

/** The value of `--store`, in parts. */
export interface StoreName {
  /** An ARN, which may contain `{user}`. */
  readonly arn: string
  /** `?profile=NAME`, or empty. */
  readonly suffix: string
}

const storeIn = (text: string, region: string, { arn, suffix }: StoreName): Advice => ({
  text,
  flags: { store: `secretsmanager:${arnIn(region, arn)}${suffix}` },
})

/** @throws {OperatorError} `STORE_UNWRITABLE` */
export const refuseReplicas = (secrets: readonly AwsSecret[], name: StoreName): void => {
  const replicas = secrets.filter(({ primaryRegion }) => primaryRegion !== null)
  const [first] = replicas
  if (!first?.primaryRegion) return
  const promote = `Only if ${first.primaryRegion} is lost, promote the replica`
  throw refusal('STORE_UNWRITABLE', `the secret ${first.name} (${first.region}) is a read-only replica`, [
    storeIn('Use its primary', first.primaryRegion, name),
    ...replicas.map((replica) => replica.advice(promote, 'stop-replication-to-replica')),
  ])
}

/**
 * A primary that comes back has missed what was written to a promoted replica, and would undo it on the HSMs.
 * @throws {OperatorError} `STORE_OUTDATED`
 */
export const refuseOutdated = async ({ secret, replicas }: Snapshot, name: StoreName): Promise<void> => {
  const harmless = [secret.region, ...secret.replicas, ...secret.notPromoted]
  for (const region of replicas.filter((region) => !harmless.includes(region))) {
    const { id, ...connection } = await connectToSecret(`${arnIn(region, secret.details.ARN ?? '')}${name.suffix}`)
    const former = new AwsSecret(id, { ...connection, wait: async () => {} })
    const exists = (await former.holders().catch(() => null)) !== null
    if (!exists || former.primaryRegion !== null) {
      secret.notPromoted.add(region)
      continue
    }
    throw refusal('STORE_OUTDATED', `the replica of the secret ${secret.name} in ${region} was promoted`, [
      `So the secret in ${secret.region} may have an outdated password.`,
      storeIn('Use the promoted one, also in lockstep.yaml', region, name),
      former.advice('Only if the promoted one was never used, delete it', 'delete-secret'),
    ])
  }
}

/** @throws {OperatorError} `STORE_UNWRITABLE`, `FOREIGN_PENDING` */
export const refuseOtherTools = ({ secret, pending, holders }: Snapshot): void => {
  const remove = (text: string, label: string, versionId: string | null) =>
    secret.advice(
      text,
      `update-secret-version-stage --version-stage ${label} --remove-from-version-id ${shellWord(versionId ?? '')}`,
    )
  if (secret.details.RotationEnabled) {
    throw refusal('STORE_UNWRITABLE', `AWS's automatic rotation is on for the secret ${secret.name}`, [
      secret.advice('Turn it off', 'cancel-rotate-secret'),
    ])
  }
  if (pending !== null && !pending.isOurs && holders.pending !== holders.current) {
    throw refusal('FOREIGN_PENDING', `another tool has a pending version in the secret ${secret.name}`, [
      remove('If that tool no longer needs it, remove its label', 'AWSPENDING', holders.pending),
    ])
  }
  const removals = Object.entries(secret.details.VersionIdsToStages ?? {}).flatMap(([versionId, labels]) =>
    labels.flatMap((label) =>
      OWN_LABELS.includes(label) ? [] : remove("Remove labels that you don't need", shellWord(label), versionId),
    ),
  )
  const excess = removals.slice(MAX_LABELS - OWN_LABELS.length)
  if (excess.length > 0) throw refusal('STORE_UNWRITABLE', `the secret ${secret.name} has too many labels`, excess)
}

/** @param regions of the clusters, the source's first */
export const replicaWarning = (secret: AwsSecret, [source, ...others]: readonly string[]): StoreWarning | null => {
  if ([secret.primaryRegion ?? secret.region, ...secret.replicas].some((region) => region !== source)) return null
  const other = others.find((region) => region !== source)
  const add = `replicate-secret-to-regions --add-replica-regions Region=${other}`
  const isListed = secret.details.ReplicationStatus?.some(({ Region }) => Region === other)
  const next = isListed ? secret.advice('See why replication fails', 'describe-secret') : secret.advice('Add one', add)
  return {
    message: `the secret ${secret.name} has no replica outside ${source}\nWithout that Region, you can't resume.`,
    next: other === undefined ? [] : [next],
  }
}

export const overwrittenWarning = ({ secret, labels: { current } }: Snapshot): StoreWarning | null => {
  if (current?.overwrites === undefined) return null
  const move = `--version-stage AWSCURRENT --remove-from-version-id ${shellWord(current.versionId)} --move-to-version-id ${current.overwrites}`
  return {
    message: `another tool has replaced the password in the secret ${secret.name}`,
    next: [secret.advice("If the HSMs don't have that one, restore lockstep's", `update-secret-version-stage ${move}`)],
  }
}
