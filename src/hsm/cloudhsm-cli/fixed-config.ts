import type { CliConfigDocument } from '../../client-config/schemas.js'
import { clusterFlags, hasAddress, shortAddress } from '../../clusters/cluster.js'
import { type Advice, type OperatorError, refusal } from '../../common/errors.js'
import { shellWord } from '../../common/text.js'
import { configPath, installedConfig } from '../installed-config.js'
import type { Target } from '../target.js'

interface Problem {
  /** Continues "which". */
  readonly text: string
  readonly remedy: 'update' | 'enable'
}

/**
 * For a program without `--config`: checks that its client config lists these clusters with AWS's
 * addresses and no others. Other clusters don't matter, because every command names its cluster.
 * @throws {OperatorError} `CLI_CONFIG_DIFFERS`, and those of `installedConfig`
 */
export const requireFixedConfig = async (
  env: NodeJS.ProcessEnv,
  targets: readonly Target[],
): Promise<void> => {
  const clusters = (await installedConfig('cloudhsm-cli', env))?.document.clusters ?? []
  const problems = targets.flatMap((target) => problemsOf(clusters, target))
  if (problems.length > 0) throw differs(configPath('cloudhsm-cli', env), problems, targets)
}

const problemsOf = (
  clusters: CliConfigDocument['clusters'],
  { clusterId, hsms, ignored }: Target,
): readonly Problem[] => {
  const listed = clusters.find(({ cluster }) => cluster.cluster_id === clusterId)
  if (listed === undefined) return [{ text: `lacks ${clusterId}`, remedy: 'update' }]
  const enabled = listed.cluster.servers
    .filter(({ enable }) => enable !== false)
    .map(({ hostname }) => hostname)

  const problems: Problem[] = []
  for (const hsm of hsms) {
    if (enabled.some((hostname) => hasAddress(hsm, hostname))) continue
    const isListed = listed.cluster.servers.some(({ hostname }) => hasAddress(hsm, hostname))
    if (isListed) problems.push({ text: `disables ${hsm.eniIp}`, remedy: 'enable' })
    else problems.push({ text: `lacks ${hsm.eniIp} of ${clusterId}`, remedy: 'update' })
  }
  const others = enabled.filter((hostname) => !hsms.some((hsm) => hasAddress(hsm, hostname)))
  // The addresses of ignored HSMs aren't known here, so they are only counted.
  if (others.length > ignored.length) {
    const addresses = others.map(shortAddress).join(', ')
    problems.push({
      text: `has more addresses in ${clusterId} than AWS lists (${addresses})`,
      remedy: 'update',
    })
  }
  return problems
}

const differs = (
  path: string,
  problems: readonly Problem[],
  targets: readonly Target[],
): OperatorError => {
  const clusters = clusterFlags(
    targets.map(({ clusterId, region }) => ({ clusterId, region, profile: null })),
  )
  const remedies = new Set(problems.map(({ remedy }) => remedy))
  const command = `lockstep config generate ${clusters} --out ${shellWord(path)} --utility cloudhsm-cli`
  const advice: Record<Problem['remedy'], Advice> = {
    enable: `In that file, set "enable": true for each disabled HSM.`,
    update: { text: "Update it with AWS's list of HSMs", command },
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
