import { placeKey } from '../aws/aws.js'
import { cached } from '../common/cached.js'
import type { Secret } from '../common/secret.js'
import { cutShort } from '../common/text.js'
import type { Member, PasswordSource } from './family.js'
import { type AdminPassword, type ReadOptions, readPassword } from './password-source.js'

/** A cluster with its admin. It needn't belong to a family. */
export type AdminCluster = Omit<Member, 'role'>

/** Reads the admins' passwords of one run. Clusters that share an admin and a source share one read or prompt. */
export class AdminPasswords {
  readonly #reads = new Map<string, Promise<Secret>>()

  /** @param name is what a prompt calls all of the clusters together */
  constructor(
    private readonly name: string,
    private readonly clusters: readonly AdminCluster[],
    private readonly flags: readonly AdminPassword[],
    private readonly readers: Pick<ReadOptions, 'operator' | 'aws' | 'runShell'>,
  ) {}

  /** Reads the password of a cluster's admin. It throws as `readPassword` does. */
  read(cluster: AdminCluster): Promise<Secret> {
    const source = this.#sourceOf(cluster)
    // Sources are compared as objects, so that a cluster with a `prompt` of its own gets one.
    const sharing = this.clusters
      .filter((other) => this.#sourceOf(other) === source)
      .filter((other) => other.admin.name === cluster.admin.name)
      .filter((other) => source.kind !== 'secretsmanager' || placeKey(other) === placeKey(cluster))
      .map(({ clusterId }) => clusterId)
    const scope = sharing.length === this.clusters.length ? this.name : cutShort(sharing)
    const label = `the password of ${cluster.admin.name} (${scope})`
    return cached(this.#reads, label, () =>
      readPassword(source, { label, user: cluster.admin, ...this.readers, place: cluster }),
    )
  }

  #sourceOf(cluster: AdminCluster): PasswordSource {
    const flag =
      this.flags.findLast(({ clusterId }) => clusterId === cluster.clusterId) ??
      this.flags.findLast(({ clusterId }) => clusterId === null)
    return flag?.source ?? cluster.adminPassword
  }
}
