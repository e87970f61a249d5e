import { setTimeout as sleep } from 'node:timers/promises'
import {
  DescribeSecretCommand,
  type DescribeSecretResponse,
  GetSecretValueCommand,
  type SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import type { RegionName } from '../common/ids.js'
import type { AwsFailure } from '../common/problems/aws-failure.js'
import type { Notify } from '../common/problems/problem.js'
import { rememberAnswers } from '../common/shared-answers.js'
import { idIn } from './access.js'
import type { AwsContext } from './context.js'
import { failureOf, isOutage } from './failure.js'
import type { RegionalClient } from './secrets-manager.js'
import { connectTo } from './secrets-manager.js'
import { TimedOut } from './timeout.js'

/** After this long without an answer, the replicas are asked too. */
const PATIENCE_MS = 3_000
/** Once one replica has answered, the others have this long to show a newer version. */
const OTHERS_MS = 1_000

/** One request that reads a secret, in whichever Region it's given. */
export type SecretRead<T> = (
  client: SecretsManagerClient,
  secretId: string,
  options: { readonly abortSignal?: AbortSignal },
) => Promise<T>

interface Replica extends RegionalClient {
  /** When its current version was created, in milliseconds since 1970. */
  readonly createdAt: number
}

/**
 * Reads secrets from their own Region, or from a replica in one of the family's Regions if that is
 * silent or fails. A replica may be outdated, so nothing that writes a secret may read it this way.
 */
export class ReplicaFallback {
  /** Why the secrets' own Region was given up. It's null until then. */
  outage: AwsFailure | null = null
  /** By the secret's ID. Later reads stay there, so that they fit together. */
  readonly #chosen = new Map<string, Replica>()
  readonly #askOnce = rememberAnswers()

  constructor(
    private readonly aws: AwsContext,
    private readonly home: RegionalClient,
    private readonly notify: Notify,
    private readonly patienceMs = PATIENCE_MS,
  ) {}

  /** @throws the error of the secret's own Region, unless a replica takes its place */
  async read<T>(id: string, read: SecretRead<T>): Promise<T> {
    if (!this.#chosen.has(id)) {
      const done = new AbortController()
      const atHome = read(this.home.client, id, { abortSignal: done.signal })
      try {
        if (!(await this.#fallsBack(id, atHome, done.signal))) return await atHome
      } finally {
        done.abort()
      }
    }
    const { client, region } = this.#chosen.get(id) as Replica
    return read(client, idIn(region, id), {})
  }

  /** The first request goes on meanwhile, and wins if it's answered before a replica is found. */
  async #fallsBack(id: string, atHome: Promise<unknown>, signal: AbortSignal): Promise<boolean> {
    const failed = atHome.then(
      () => null,
      (error: unknown) => (isOutage(error) ? failureOf(error) : null),
    )
    const silence = this.outage ?? failureOf(new TimedOut(this.patienceMs))
    const wasSilent = this.outage !== null || this.aws.silent.has(this.home.region)
    const silent = pause(wasSilent ? 0 : this.patienceMs, signal).then(
      () => this.home.throttling?.() ?? silence,
    )
    const outage = await Promise.race([failed, silent])
    if (outage === null) return false

    const search = this.#findReplica(id, signal)
    const replica = await Promise.race([search, failed.then((failure) => failure && search)])
    if (replica === null) return false
    const { region } = this.home
    // The command has said already that the Region is lost.
    if (this.outage === null && !this.aws.lost.has(region as RegionName)) {
      this.notify({
        code: 'READ_FROM_REPLICA',
        id,
        region,
        replica: replica.region,
        isThrottled: outage.kind === 'throttled',
      })
    }
    this.outage = outage
    if (!this.#chosen.has(id)) this.#chosen.set(id, replica)
    return true
  }

  /** One replica may be stuck, so the newest version wins, and then the family's order. */
  async #findReplica(id: string, signal: AbortSignal): Promise<Replica | null> {
    const regions = this.aws.regions.filter((region) => region !== this.home.region)
    const asked = regions.map((region) => this.#ask(region, id, signal))
    if ((await Promise.any(asked).catch(() => null)) === null) return null
    const tooLate = pause(OTHERS_MS, signal).then(() => null)
    const answers = await Promise.all(
      asked.map((answer) => Promise.race([answer.catch(() => null), tooLate])),
    )
    const found = answers.filter((answer) => answer !== null)
    return found.sort((first, second) => second.createdAt - first.createdAt)[0] ?? null
  }

  /** @throws unless that Region has a copy of this very secret */
  async #ask(region: string, id: string, abortSignal: AbortSignal): Promise<Replica> {
    const connect = () => connectTo(this.aws, { ...this.home, region })
    const connection = await this.#askOnce([region], connect)
    const { client } = connection
    const SecretId = idIn(region, id)
    const current = new GetSecretValueCommand({ SecretId, VersionStage: 'AWSCURRENT' })
    const [{ CreatedDate }, isCopy] = await Promise.all([
      client.send(current, { abortSignal }),
      client.send(new DescribeSecretCommand({ SecretId }), { abortSignal }).then(
        (details) => isLinkedTo(this.home.region, details),
        // Then the policy that allows reading its value is all that vouches for it.
        (error: Error) => failureOf(error).kind === 'denied',
      ),
    ])
    if (!isCopy) throw new Error('another secret has that name')
    return { ...connection, createdAt: CreatedDate?.getTime() ?? 0 }
  }
}

/** The setting may name a replica. Then the copy to read is the primary that lists it. */
const isLinkedTo = (region: string, details: DescribeSecretResponse): boolean =>
  details.PrimaryRegion === region ||
  (details.ReplicationStatus ?? []).some(({ Region }) => Region === region)

const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => undefined)
