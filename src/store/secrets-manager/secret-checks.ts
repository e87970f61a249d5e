import { arnIn } from '../../aws/access.js'
import type { AwsContext } from '../../aws/context.js'
import { connectToSecret } from '../../aws/secrets-manager.js'
import { type Advice, refusal } from '../../common/errors.js'
import { isPlainId } from '../../common/schemas.js'
import type { StoreWarning } from '../store.js'
import { AwsSecret, OWN_LABELS } from './aws-secret.js'
import type { Snapshot } from './snapshot.js'

// What prevents a rotation, or makes one risky. Each secret has been described.

/** Source: AWS Secrets Manager User Guide, quotas. */
const MAX_LABELS = 20
const MAX_BYTES = 65_536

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
  throw refusal(
    'STORE_UNWRITABLE',
    `the secret ${first.name} (${first.region}) is a read-only replica`,
    [
      storeIn('Use its primary', first.primaryRegion, name),
      ...replicas.map((replica) => replica.advice(promote, 'stop-replication-to-replica')),
    ],
  )
}

/**
 * A primary that comes back has missed what was written to a promoted replica, and would undo it on
 * the HSMs.
 * @throws {OperatorError} `STORE_OUTDATED`
 */
export const refuseOutdated = async (
  aws: AwsContext,
  { secret, replicas }: Snapshot,
  name: StoreName,
): Promise<void> => {
  const harmless = [secret.region, ...secret.replicas, ...secret.notPromoted]
  for (const region of replicas.filter((region) => !harmless.includes(region))) {
    const { id, ...connection } = await connectToSecret(
      aws,
      `${arnIn(region, secret.details.ARN ?? '')}${name.suffix}`,
    )
    const former = new AwsSecret(id, { ...connection, wait: async () => {} })
    const exists = (await former.holders().catch(() => null)) !== null
    if (!exists || former.primaryRegion !== null) {
      secret.notPromoted.add(region)
      continue
    }
    throw refusal(
      'STORE_OUTDATED',
      `the replica of the secret ${secret.name} in ${region} was promoted`,
      [
        `So the secret in ${secret.region} may have an outdated password.`,
        storeIn('Use the promoted one, also in lockstep.yaml', region, name),
        former.advice('Only if the promoted one was never used, delete it', 'delete-secret'),
      ],
    )
  }
}

/** @throws {OperatorError} `FOREIGN_PENDING` */
export const refuseForeignPending = ({ secret, pending, holders }: Snapshot): void => {
  if (pending === null || pending.isOurs || holders.pending === holders.current) return
  throw refusal(
    'FOREIGN_PENDING',
    `another tool has a pending version in the secret ${secret.name}`,
    [
      secret.adviceToUnlabel(
        'If that tool no longer needs it, remove its label',
        'AWSPENDING',
        pending.versionId,
      ),
    ],
  )
}

/** @throws {OperatorError} `STORE_UNWRITABLE`, `FOREIGN_PENDING` */
export const refuseOtherTools = (snapshot: Snapshot): void => {
  const { secret } = snapshot
  if (secret.details.RotationEnabled) {
    throw refusal(
      'STORE_UNWRITABLE',
      `AWS's automatic rotation is on for the secret ${secret.name}`,
      [secret.advice('Turn it off', 'cancel-rotate-secret')],
    )
  }
  refuseForeignPending(snapshot)
  const removals = Object.entries(secret.details.VersionIdsToStages ?? {}).flatMap(
    ([versionId, labels]) =>
      labels.flatMap((label) =>
        OWN_LABELS.includes(label)
          ? []
          : secret.adviceToUnlabel("Remove labels that you don't need", label, versionId),
      ),
  )
  const excess = removals.slice(MAX_LABELS - OWN_LABELS.length)
  if (excess.length === 0) return
  const distinct = new Map(excess.map((advice) => [JSON.stringify(advice), advice]))
  throw refusal('STORE_UNWRITABLE', `the secret ${secret.name} has too many labels`, [
    ...distinct.values(),
  ])
}

/**
 * @param spareBytes how much the text must still be able to grow
 * @throws {OperatorError} `STORE_UNWRITABLE`
 */
export const refuseLargeValue = ({ secret }: Snapshot, text: string, spareBytes = 0): void => {
  if (Buffer.byteLength(text) + spareBytes <= MAX_BYTES) return
  throw refusal(
    'STORE_UNWRITABLE',
    `the keys of other tools leave no room in the secret ${secret.name}`,
    ['A version has 64 KB. Move the large keys to another secret, and repeat this command.'],
  )
}

/**
 * @param spareBytes how much the text must still be able to grow
 * @throws {OperatorError} `STORE_UNWRITABLE`
 */
export const refuseLargeState = (
  { secret, holders }: Snapshot,
  text: string,
  spareBytes = 0,
): void => {
  if (holders.state === null || Buffer.byteLength(text) + spareBytes <= MAX_BYTES) return
  throw refusal(
    'STORE_UNWRITABLE',
    `the list of kept passwords is too large for the secret ${secret.name}`,
    [
      'Save the password of each cluster that is behind, with "store get --cluster".',
      secret.adviceToUnlabel(
        'Then drop the list, and repeat this command',
        'LOCKSTEP_STATE',
        holders.state,
      ),
    ],
  )
}

/** @param regions of the clusters, the source's first */
export const replicaWarning = (
  secret: AwsSecret,
  [source, ...others]: readonly string[],
): StoreWarning | null => {
  if (
    [secret.primaryRegion ?? secret.region, ...secret.replicas].some((region) => region !== source)
  )
    return null
  const other = others.find((region) => region !== source)
  const add = `replicate-secret-to-regions --add-replica-regions Region=${other}`
  const isListed = secret.details.ReplicationStatus?.some(({ Region }) => Region === other)
  const next = isListed
    ? secret.advice('See why replication fails', 'describe-secret')
    : secret.advice('Add one', add)
  return {
    message: `the secret ${secret.name} has no replica outside ${source}\nWithout that Region, you can't resume.`,
    next: other === undefined ? [] : [next],
  }
}

export const overwrittenWarning = ({
  secret,
  labels: { current },
}: Snapshot): StoreWarning | null => {
  if (current?.overwrites === undefined) return null
  const move = `--version-stage AWSCURRENT --remove-from-version-id ${current.versionId} --move-to-version-id ${current.overwrites}`
  const action = isPlainId(current.versionId)
    ? `update-secret-version-stage ${move}`
    : 'describe-secret'
  return {
    message: `another tool has replaced the password in the secret ${secret.name}`,
    next: [secret.advice("If the HSMs don't have that one, restore lockstep's", action)],
  }
}
