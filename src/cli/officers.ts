import { canAsk } from '../adapters/secret-source/prompt.js'
import { type ClusterRef, showClusterRef } from '../domain/cluster.js'
import { type OperatorError, refusal, usageError } from '../domain/errors.js'
import { groupBy } from '../domain/group-by.js'
import type { HsmUserRef } from '../domain/hsm-user.js'
import type { ClusterId } from '../domain/ids.js'
import { requireTypable } from '../domain/password.js'
import { parseClusterSecret, type SecretForm } from '../domain/secret-form.js'
import type { SecretSource } from '../domain/secret-source.js'
import type { OfficerLogin, OfficerOf } from '../use-cases/rotation/ports.js'
import type { SomeFlagValues } from './options/flags.js'
import { requireFlag } from './options/required.js'
import { parseClusterOfficer } from './options/values.js'

const OFFICER = '--officer'
const PASSWORD = '--officer-password'

/** Who works on one cluster of the rotation, and where the password comes from. */
export interface ClusterOfficer {
  readonly cluster: ClusterRef
  readonly user: HsmUserRef
  readonly form: SecretForm
  /** Whether the password was given for this cluster by name. */
  readonly ownPassword: boolean
}

/**
 * Reads `--officer [CLUSTER=]NAME` and `--officer-password [CLUSTER=]SECRET`, for each of these clusters. What names no
 * cluster holds for all that are not named. A password of which nothing is said is asked for on a terminal.
 * @param clusters all that take part
 * @param perhaps clusters that may take part later, and of which an officer may be named
 * @param skipped clusters whose officer may be named, but isn't needed
 * @throws {OperatorError} exit 2: `FLAG_MISSING`, `OFFICER_MALFORMED`, `BAD_CLUSTER_REFERENCE`, `LITERAL_SECRET`,
 * `OFFICER_FOR_NOBODY`, `OFFICER_TWICE`, `OFFICER_MISSING`, `OFFICER_PASSWORD_MISSING`
 */
export const readOfficers = (
  flags: SomeFlagValues<'OFFICER'>,
  clusters: readonly ClusterRef[],
  perhaps: readonly ClusterRef[] = [],
  skipped: readonly ClusterRef[] = [],
): readonly ClusterOfficer[] => {
  const all = [...clusters, ...perhaps, ...skipped]
  const officers = perCluster(
    OFFICER,
    requireFlag(flags.officer, OFFICER, `${OFFICER} admin`).map(parseClusterOfficer),
    all,
  )
  const passwords = perCluster(
    PASSWORD,
    requireFlag(flags['officer-password'] ?? (canAsk() ? ['prompt'] : undefined), PASSWORD, `${PASSWORD} prompt`).map(
      (text) => parseClusterSecret(text, PASSWORD),
    ),
    all,
  )
  return [...clusters, ...perhaps].flatMap((cluster): readonly ClusterOfficer[] => {
    const own = passwords.of.get(cluster.clusterId)
    const user = officers.of.get(cluster.clusterId) ?? officers.common
    const form = own ?? passwords.common
    if (user !== undefined && form !== undefined) return [{ cluster, user, form, ownPassword: own !== undefined }]
    if (perhaps.includes(cluster)) return []
    throw user === undefined ? noOfficer(cluster, own !== undefined, form !== undefined) : noPassword(cluster, user)
  })
}

/**
 * Fetches the passwords. A SECRET that serves several clusters is asked for once; a prompt names officer and clusters.
 * @throws {OperatorError} `PASSWORD_RULES` (exit 2), and the source's own
 */
export const resolveOfficers = async (
  officers: readonly ClusterOfficer[],
  source: SecretSource,
): Promise<OfficerOf> => {
  const logins = new Map<ClusterId, OfficerLogin>()
  for (const sharing of groupBy(officers, secretKey).values()) {
    const password = await source.resolve(sharing[0].form, {
      flag: PASSWORD,
      what: whose(sharing, officers.length),
      ofUser: true,
    })
    for (const same of groupBy(sharing, ({ user }) => `${user.type} ${user.name.toLowerCase()}`).values()) {
      const [{ user }] = same
      requireTypable(password, `CO:${user.name}`)
      const login = { user, password }
      for (const { cluster } of same) logins.set(cluster.clusterId, login)
    }
  }
  return (clusterId) => {
    const login = logins.get(clusterId)
    if (login !== undefined) return login
    throw refusal('OFFICER_MISSING', `no officer is named for ${clusterId}, which takes part since it is back`, [
      `${OFFICER} ${clusterId}=NAME ${PASSWORD} ${clusterId}=prompt`,
    ])
  }
}

interface Said<T> {
  readonly cluster: ClusterRef | null
  readonly value: T
}

/** What one flag says of all clusters and of single ones. */
const perCluster = <T>(
  flag: string,
  said: readonly Said<T>[],
  clusters: readonly ClusterRef[],
): { readonly common: T | undefined; readonly of: ReadonlyMap<ClusterId, T> } => {
  const of = new Map<ClusterId, T>()
  let common: T | undefined
  for (const { cluster, value } of said) {
    if (cluster === null) {
      if (common !== undefined) throw twice(flag, 'every cluster that is not named')
      common = value
      continue
    }
    if (!clusters.some((candidate) => isMeant(candidate, cluster))) throw forNobody(flag, cluster, clusters)
    if (of.has(cluster.clusterId)) throw twice(flag, showClusterRef(cluster))
    of.set(cluster.clusterId, value)
  }
  return { common, of }
}

/** Whether a cluster is the one that is named. Where both say a Region or a profile, they have to agree. */
export const isMeant = (cluster: ClusterRef, named: ClusterRef): boolean =>
  cluster.clusterId === named.clusterId &&
  (named.region ?? cluster.region) === (cluster.region ?? named.region) &&
  (named.profile ?? cluster.profile) === (cluster.profile ?? named.profile)

/** A prompt that was given for one cluster asks for that cluster; one given for all asks once for each officer. */
const secretKey = ({ form, cluster, user, ownPassword }: ClusterOfficer): string =>
  form.kind === 'prompt'
    ? `prompt ${ownPassword ? cluster.clusterId : ''} ${user.name.toLowerCase()}`
    : JSON.stringify(form)

const whose = (sharing: readonly ClusterOfficer[], all: number): string => {
  const names = [...new Set(sharing.map(({ user }) => user.name))].join(', ')
  const where = sharing.map(({ cluster }) => showClusterRef(cluster)).join(', ')
  return `password of the officer ${names}${sharing.length === all ? '' : ` on ${where}`}`
}

const twice = (flag: string, whom: string): OperatorError =>
  usageError('OFFICER_TWICE', `${flag} is given twice for ${whom}`)

const forNobody = (flag: string, named: ClusterRef, clusters: readonly ClusterRef[]): OperatorError =>
  usageError(
    'OFFICER_FOR_NOBODY',
    `${flag} names ${showClusterRef(named)}, which takes no part in this rotation`,
    clusters.map((cluster) => `${flag} ${showClusterRef(cluster)}=${flag === OFFICER ? 'NAME' : 'SECRET'}`),
  )

/**
 * @param hasOwn whether a password is given for this cluster by name
 * @param hasPassword whether one is given that would hold for it
 */
const noOfficer = (cluster: ClusterRef, hasOwn: boolean, hasPassword: boolean): OperatorError => {
  const ref = showClusterRef(cluster)
  const together = (whom: string) => (hasPassword ? '' : ` ${PASSWORD} ${whom}prompt`)
  return usageError(
    'OFFICER_MISSING',
    hasOwn ? `${PASSWORD} is given for ${ref}, but no officer is` : `${OFFICER} says nothing about ${ref}`,
    [
      `${OFFICER} ${ref}=NAME${together(`${ref}=`)}`,
      `${OFFICER} NAME${together('')} for every cluster that is not named`,
    ],
  )
}

const noPassword = (cluster: ClusterRef, { name }: HsmUserRef): OperatorError => {
  const ref = showClusterRef(cluster)
  return usageError('OFFICER_PASSWORD_MISSING', `${PASSWORD} says nothing about ${ref}, whose officer is "${name}"`, [
    `${PASSWORD} ${ref}=prompt`,
    `${PASSWORD} prompt for every cluster that is not named`,
  ])
}
