import { SecretsManager } from '@aws-sdk/client-secrets-manager'
import { simulate } from '../helpers/simulator.js'

export const CLUSTER = { region: 'us-east-1', clusterId: 'cluster-aaaaaaaaaaa' }
export const CLONE = { region: 'eu-west-1', clusterId: 'cluster-bbbbbbbbbbb' }
export const REGIONS = ['us-east-1', 'eu-west-1', 'ap-southeast-2']
export const ADMIN_PASSWORD = 'TEST-officer-1'

/** Starts a simulated test cluster. Nothing that it returns comes from this host's settings. */
export const startFleet = async (behaviour: object) => {
  const users = [{ type: 'CO', name: 'admin', password: ADMIN_PASSWORD }]
  const clusters = [
    { ...CLUSTER, hsms: 2 },
    { ...CLONE, hsms: 1, clonedFrom: CLUSTER.clusterId },
  ]
  const sim = await simulate({
    version: 1,
    behaviour,
    families: [{ name: 'test', users, clusters }],
  })
  const aws = {
    endpoint: sim.ready.endpoint,
    credentials: { accessKeyId: sim.env['AWS_ACCESS_KEY_ID'] ?? '', secretAccessKey: 'unused' },
    useFipsEndpoint: false,
    useDualstackEndpoint: false,
    defaultsMode: 'legacy',
  } as const
  const listSecrets = async (region: string) => {
    const client = new SecretsManager({ ...aws, region })
    return (await client.listSecrets().finally(() => client.destroy())).SecretList ?? []
  }
  return {
    ...sim,
    aws,
    env: {
      ...sim.env,
      PATH: process.env['PATH'],
      LOCKSTEP_CLOUDHSM_CLI_CONFIG: `${sim.dir}/cloudhsm-cli.cfg`,
    },
    listSecrets: async () => (await Promise.all(REGIONS.map(listSecrets))).flat(),
    /** Returns the throwaway users and keys that any HSM has. */
    listThrowaways: async () => [
      ...new Set(JSON.stringify(await sim.state()).match(/contract_\w+/g)),
    ],
    [Symbol.asyncDispose]: sim.stop,
  }
}

/** What `startFleet` returns. */
export type Fleet = Awaited<ReturnType<typeof startFleet>>
