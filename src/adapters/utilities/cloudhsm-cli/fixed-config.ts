import { readFile } from 'node:fs/promises'
import { z } from 'zod'
import { shortAddress } from '../../../domain/address.js'
import { clusterFlags } from '../../../domain/cluster.js'
import type { OperatorError } from '../../../domain/errors.js'
import { refusal } from '../../../domain/errors.js'
import type { RosterEntry } from '../../../domain/roster.js'
import type { ClusterPart } from './roster-proof.js'

/** A cluster and all of its HSMs. */
type WholeCluster = Pick<ClusterPart, 'clusterId' | 'whole'>

/** What counts of a configuration that somebody else wrote. Keys that are not named here pass. */
const FIXED = z.looseObject({
  clusters: z.array(
    z.looseObject({
      cluster: z.looseObject({
        cluster_id: z.string().optional(),
        servers: z.array(z.looseObject({ hostname: z.string(), enable: z.boolean().default(true) })),
      }),
    }),
  ),
})

/** What is wrong with such a file, and what mends it. */
interface Problem {
  /** Continues `and that`. */
  readonly words: string
  readonly remedy: 'update' | 'replace' | 'enable'
}

/**
 * Refuses the file a program reads that cannot be told another, unless it lists these clusters with the addresses AWS
 * reported and no others. Of an HSM that has an address of IPv4 and one of IPv6 either will do. Other clusters in it do not
 * matter: every command names its cluster.
 * @throws {OperatorError} exit 3: `CLI_CONFIG_DIFFERS`
 */
export const requireFixedConfig = async (path: string, clusters: readonly WholeCluster[]): Promise<void> => {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw differs(path, [replace(`cannot be read (${error.code ?? error.message})`)], clusters)
  })
  const config = FIXED.safeParse(documentOf(text))
  if (!config.success) throw differs(path, [replace('is no configuration of cloudhsm-cli')], clusters)
  const problems = clusters.flatMap((cluster) => problemsOf(config.data, cluster))
  if (problems.length > 0) throw differs(path, problems, clusters)
}

const replace = (words: string): Problem => ({ words, remedy: 'replace' })
const update = (words: string): Problem => ({ words, remedy: 'update' })

const documentOf = (text: string): unknown => {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const problemsOf = (config: z.infer<typeof FIXED>, { clusterId, whole }: WholeCluster): readonly Problem[] => {
  const listed = config.clusters.filter(({ cluster }) => cluster.cluster_id === clusterId)
  if (listed.length === 0) return [update(`lacks ${clusterId}`)]
  if (listed.length > 1) return [replace(`lists ${clusterId} more than once`)]
  const servers = listed.flatMap(({ cluster }) => cluster.servers)
  const addresses = (isEnabled: boolean) =>
    servers.filter(({ enable }) => enable === isEnabled).map(({ hostname }) => shortAddress(hostname))
  const [on, off] = [addresses(true), addresses(false)]
  const isIn = (list: readonly string[], { eniIp, eniIpV6 }: RosterEntry) =>
    list.some((address) => address === eniIp || address === eniIpV6)
  const left = whole.filter((entry) => !isIn(on, entry))
  const [disabled, missing] = [left.filter((entry) => isIn(off, entry)), left.filter((entry) => !isIn(off, entry))]
  const foreign = on.filter((address) => !whole.some((entry) => isIn([address], entry)))
  const shown = (entries: readonly RosterEntry[]) => entries.map(({ eniIp }) => eniIp).join(', ')
  return [
    ...(missing.length > 0 ? [update(`lacks ${shown(missing)} of ${clusterId}`)] : []),
    ...(disabled.length > 0
      ? [{ words: `has ${shown(disabled)} of ${clusterId} switched off`, remedy: 'enable' } as const]
      : []),
    ...(foreign.length > 0
      ? [update(`lists ${foreign.join(', ')} in ${clusterId}, which AWS did not report there`)]
      : []),
  ]
}

const differs = (path: string, problems: readonly Problem[], clusters: readonly WholeCluster[]): OperatorError => {
  const places = clusterFlags(
    clusters.map(({ clusterId, whole }) => ({ clusterId, region: whole[0]?.region ?? null, profile: null })),
  )
  const needs = (remedy: Problem['remedy']) => problems.some((problem) => problem.remedy === remedy)
  const words = problems.map((problem) => problem.words).join('; ')
  return refusal('CLI_CONFIG_DIFFERS', `this cloudhsm-cli reads "${path}" and takes no other, and that ${words}`, [
    ...(needs('enable') ? [`write "enable": true for them in ${path}`] : []),
    ...(needs('replace')
      ? [`lockstep config generate --utility cloudhsm-cli ${places} --out FILE   then copy FILE to ${path}`]
      : needs('update')
        ? [`lockstep config generate ${places} --out ${path}   lists the HSMs that AWS reports`]
        : []),
    'or set LOCKSTEP_CLOUDHSM_CLI_CONFIG, where the program reads another file',
  ])
}
