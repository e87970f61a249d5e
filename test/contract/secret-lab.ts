import { randomBytes, randomUUID } from 'node:crypto'
import { SecretsManager } from '@aws-sdk/client-secrets-manager'
import { Skipped } from './belief.js'
import { comesTrue, type Surroundings } from './surroundings.js'

/** Published tests against AWS allow replication this long. */
export const PATIENCE_SECONDS = 180

/** Returns whether AWS refuses a call as such. A missing permission, for example, is thrown. */
export const isRefused = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => false,
    (error: Error) =>
      /^Invalid(Parameter|Request)Exception$/.test(error.name) || Promise.reject(error),
  )

const orNull = <T>(call: Promise<T>): Promise<T | null> =>
  call.catch((error: Error) =>
    error.name === 'ResourceNotFoundException' ? null : Promise.reject(error),
  )

/** A throwaway secret's name in one Region, whether or not it exists there. */
export class Copy {
  constructor(
    private readonly client: SecretsManager,
    readonly region: string,
    readonly name: string,
  ) {}

  create() {
    return this.client.createSecret({ Name: this.name, SecretString: randomUUID() })
  }

  /** Returns null if it doesn't exist, or was deleted. */
  async describe() {
    const secret = await orNull(this.client.describeSecret({ SecretId: this.name }))
    return secret?.DeletedDate ? null : secret
  }

  async isReplica(): Promise<boolean> {
    return ((await this.describe())?.PrimaryRegion ?? this.region) !== this.region
  }

  /** Returns the status with which this secret lists another's Region, if it does. */
  async statusOf({ region }: Copy) {
    const rows = (await this.describe())?.ReplicationStatus
    return rows?.find(({ Region }) => Region === region)?.Status
  }

  /** Returns the ID of the version that a reader gets, if any. */
  async read(version: { VersionId?: string; VersionStage?: string } = {}) {
    const value = await orNull(this.client.getSecretValue({ SecretId: this.name, ...version }))
    return value?.VersionId
  }

  /** Returns the ID of the new version. */
  async put(label = 'AWSCURRENT'): Promise<string> {
    const id = randomUUID()
    const version = { ClientRequestToken: id, SecretString: id, VersionStages: [label] }
    await this.client.putSecretValue({ SecretId: this.name, ...version })
    return id
  }

  move(VersionStage: string, RemoveFromVersionId: string | undefined, MoveToVersionId?: string) {
    const move = { VersionStage, RemoveFromVersionId, MoveToVersionId }
    return this.client.updateSecretVersionStage({ SecretId: this.name, ...move })
  }

  add({ region }: Copy, { force = false } = {}) {
    return this.client.replicateSecretToRegions({
      SecretId: this.name,
      AddReplicaRegions: [{ Region: region }],
      ForceOverwriteReplicaSecret: force,
    })
  }

  remove({ region }: Pick<Copy, 'region'>) {
    return this.client.removeRegionsFromReplication({
      SecretId: this.name,
      RemoveReplicaRegions: [region],
    })
  }

  promote() {
    return this.client.stopReplicationToReplica({ SecretId: this.name })
  }

  delete() {
    return this.client.deleteSecret({ SecretId: this.name, ForceDeleteWithoutRecovery: true })
  }
}

/** Two or three Regions of a test account, and the throwaway secrets in them. */
export class SecretLab {
  readonly #prefix = `lockstep-contract/${randomBytes(4).toString('hex')}`
  readonly #clients: ReadonlyMap<string, SecretsManager>
  /** Each is noted before it's created. */
  readonly #secrets = new Set<readonly Copy[]>()

  constructor(
    readonly around: Surroundings,
    regions: readonly string[],
  ) {
    const options = around.aws('secrets_manager')
    this.#clients = new Map(
      regions.map((region) => [region, new SecretsManager({ ...options, region })]),
    )
  }

  /** Creates a secret in the first Region, with replicas that are in sync in the next ones. */
  async createSecret(replicas: 0 | 1 | 2): Promise<[Copy, Copy, Copy]> {
    if (replicas >= this.#clients.size) throw new Skipped('it needs three Regions')
    const name = `${this.#prefix}/${this.#secrets.size}`
    const copies = [...this.#clients].map(([region, client]) => new Copy(client, region, name))
    this.#secrets.add(copies)
    const [primary, ...others] = copies as [Copy, Copy, Copy]
    await primary.create()
    // Secrets Manager is eventually consistent.
    await this.waitFor('the new secret', async () => (await primary.read()) !== undefined)
    for (const copy of others.slice(0, replicas)) await this.replicate(primary, copy)
    return [primary, ...others]
  }

  async replicate(primary: Copy, copy: Copy): Promise<void> {
    await primary.add(copy)
    if (!(await this.turnsInSync(primary, copy))) throw new Error('a new replica has failed')
    await this.waitFor('the replica', async () => (await copy.read()) !== undefined)
  }

  /** Waits until the status is `InSync` or `Failed`. */
  async turnsInSync(primary: Copy, copy: Copy): Promise<boolean> {
    let status: string | undefined
    await this.waitFor('the replication', async () => {
      status = await primary.statusOf(copy)
      return status === 'InSync' || status === 'Failed'
    })
    return status === 'InSync'
  }

  comesTrue(condition: () => Promise<boolean>, seconds = PATIENCE_SECONDS): Promise<boolean> {
    return comesTrue(this.around, seconds, condition)
  }

  async waitFor(what: string, condition: () => Promise<boolean>): Promise<void> {
    if (!(await this.comesTrue(condition)))
      throw new Error(`waited ${PATIENCE_SECONDS} s for ${what}`)
  }

  /** Deletes the throwaway secrets. It never throws: `leftovers` has what may remain. */
  async cleanUp(): Promise<void> {
    const open = new Set(this.#secrets)
    for (const mayPromote of [false, true]) {
      await comesTrue({ clock: this.around.clock }, PATIENCE_SECONDS, async () => {
        for (const copies of open) {
          const state = await dismantle(copies, mayPromote).catch(() => 'failed')
          if (state === 'gone') this.#secrets.delete(copies)
          if (state !== 'going') open.delete(copies)
        }
        return open.size === 0
      })
    }
    for (const client of this.#clients.values()) client.destroy()
  }

  /** What this run has made, and hasn't seen to be gone. */
  get leftovers(): string[] {
    const regions = [...this.#clients.keys()].join(', ')
    return [...this.#secrets].map(([copy]) => `secret ${copy?.name} (${regions})`)
  }
}

/** Takes the next step. Replicas go first, because one came back after its primary was deleted. */
const dismantle = async (copies: readonly Copy[], mayPromote: boolean) => {
  const standalone: Copy[] = []
  const steps: (() => Promise<unknown>)[] = []
  for (const copy of copies) {
    const secret = await copy.describe()
    if (secret === null) continue
    if ((secret.PrimaryRegion ?? copy.region) !== copy.region) {
      steps.push(async () => mayPromote && copy.promote())
      continue
    }
    standalone.push(copy)
    for (const { Region = '' } of secret.ReplicationStatus ?? [])
      steps.push(() => copy.remove({ region: Region }))
  }
  if (steps.length === 0) steps.push(...standalone.map((copy) => () => copy.delete()))
  // What AWS refuses now is tried again at the next look.
  for (const step of steps) await isRefused(orNull(step()))
  return steps.length === 0 ? 'gone' : 'going'
}
