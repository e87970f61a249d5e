import { readFile } from 'node:fs/promises'
import * as z from 'zod'
import { clusterFlags, hasAddress, shortAddress } from '../../clusters/cluster.js'
import { type Advice, type OperatorError, parseJson, refusal } from '../../common/errors.js'
import { shellWord } from '../../common/text.js'
import type { Target } from '../target.js'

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

interface Problem {
  /** Continues "which". */
  readonly text: string
  readonly remedy: 'update' | 'replace' | 'enable'
}

/**
 * For a program without `--config`: checks that its client config lists these clusters with AWS's addresses and no
 * others. Other clusters don't matter, because every command names its cluster.
 * @throws {OperatorError} `CLI_CONFIG_DIFFERS`
 */
export const requireFixedConfig = async (path: string, targets: readonly Target[]): Promise<void> => {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw differs(path, [{ text: `can't be read (${error.code ?? error.message})`, remedy: 'replace' }], targets)
  })
  const config = FIXED.safeParse(parseJson(text))
  const problems: readonly Problem[] = config.success
    ? targets.flatMap((target) => problemsOf(config.data, target))
    : [{ text: "isn't a client config of cloudhsm-cli", remedy: 'replace' }]
  if (problems.length > 0) throw differs(path, problems, targets)
}

const problemsOf = (config: z.infer<typeof FIXED>, { clusterId, hsms, ignored }: Target): readonly Problem[] => {
  const [listed, ...repeated] = config.clusters.filter(({ cluster }) => cluster.cluster_id === clusterId)
  if (listed === undefined) return [{ text: `lacks ${clusterId}`, remedy: 'update' }]
  if (repeated.length > 0) return [{ text: `lists ${clusterId} more than once`, remedy: 'replace' }]
  const servers = listed.cluster.servers.map(({ hostname, enable }) => ({ address: shortAddress(hostname), enable }))

  const problems: Problem[] = []
  for (const hsm of hsms) {
    const own = servers.filter(({ address }) => hasAddress(hsm, address))
    if (own.length === 0) problems.push({ text: `lacks ${hsm.eniIp} of ${clusterId}`, remedy: 'update' })
    else if (!own.some(({ enable }) => enable)) problems.push({ text: `disables ${hsm.eniIp}`, remedy: 'enable' })
  }
  const others = servers.filter(({ address, enable }) => enable && !hsms.some((hsm) => hasAddress(hsm, address)))
  // The addresses of ignored HSMs aren't known here, so they are only counted.
  if (others.length > ignored.length) {
    const addresses = others.map(({ address }) => address).join(', ')
    problems.push({ text: `has more addresses in ${clusterId} than AWS lists (${addresses})`, remedy: 'update' })
  }
  return problems
}

const differs = (path: string, problems: readonly Problem[], targets: readonly Target[]): OperatorError => {
  const clusters = clusterFlags(targets.map(({ clusterId, region }) => ({ clusterId, region, profile: null })))
  const remedies = new Set(problems.map(({ remedy }) => remedy))
  if (remedies.has('replace')) remedies.delete('update')
  const generate = `lockstep config generate ${clusters}`
  const advice: Record<Problem['remedy'], Advice> = {
    enable: `In that file, set "enable": true for each disabled HSM.`,
    replace: {
      text: `Generate a new client config, then copy it to ${path}`,
      command: `${generate} --utility cloudhsm-cli --out cloudhsm-cli.cfg`,
    },
    update: { text: "Update it with AWS's list of HSMs", command: `${generate} --out ${shellWord(path)}` },
  }
  const message = [
    "the client config of CloudHSM CLI doesn't match these clusters",
    `The program's help lists no --config, so it only reads ${path}, which ${problems.map(({ text }) => text).join('; ')}.`,
  ]
  return refusal('CLI_CONFIG_DIFFERS', message.join('\n'), [
    ...[...remedies].map((remedy) => advice[remedy]),
    'If the program reads another file, set LOCKSTEP_CLOUDHSM_CLI_CONFIG to its path.',
  ])
}
