import { join } from 'node:path'
import { CreateTableCommand } from '@aws-sdk/client-dynamodb'
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { startLockTables } from '../helpers/dynamodb.js'
import { lockstepInWorker, projectPath } from '../helpers/lockstep.js'
import { simulate } from '../helpers/simulator.js'
import { deployFile, stackOf } from './files.js'
import { allows, type Call, startIam } from './iam.js'
import { REGIONS, readPolicies } from './policies.js'

// What deploy/lockstep.yaml describes: one account that runs lockstep, and one with the family.

const MEMBER = { account: '444455556666', accessKeyId: 'AKIAMEMBERMEMBER0000' }
const FLEET = {
  version: 1,
  // Other suites test the waits for AWS.
  behaviour: { promotedListedMs: 0, removalMs: 0, overwriteMs: 0 },
  accounts: [{ account: '111122223333' }, MEMBER],
  families: [
    {
      name: 'payments',
      users: [
        { type: 'CO', name: 'admin', password: 'TEST-admin-1' },
        { type: 'CU', name: 'app_a', password: 'TEST-old-1' },
        { type: 'CU', name: 'app_b', password: 'TEST-old-2' },
      ],
      keys: [{ label: 'signing', owner: 'app_a', sharedWith: ['app_b'] }],
      clusters: [
        { clusterId: 'cluster-aaaaaaaaaaa', region: 'us-east-1' },
        {
          clusterId: 'cluster-bbbbbbbbbbb',
          region: 'eu-west-1',
          clonedFrom: 'cluster-aaaaaaaaaaa',
        },
      ].map((cluster) => ({ ...cluster, account: MEMBER.account, hsms: 2 })),
    },
  ],
}
const STORE = 'hsm/payments/app_a'

export type Accounts = Awaited<ReturnType<typeof startAccounts>>

export const startAccounts = async () => {
  const [fleet, table] = await Promise.all([simulate(FLEET), startLockTable()])
  const credentials = { accessKeyId: MEMBER.accessKeyId, secretAccessKey: 'simulated' }
  const secrets = new SecretsManagerClient({
    region: 'us-east-1',
    endpoint: fleet.ready.endpoint,
    credentials,
  })
  const passwords = JSON.stringify({ admin: 'TEST-admin-1', app_a: 'TEST-old-1' })
  const AddReplicaRegions = [{ Region: 'eu-west-1' }]
  await secrets.send(
    new CreateSecretCommand({
      Name: 'hsm-admin/payments',
      SecretString: passwords,
      AddReplicaRegions,
    }),
  )
  for (const Name of [STORE, 'hsm-admin/payments/admin', 'hsm-admin/payments/admin2'])
    await secrets.send(new CreateSecretCommand({ Name, AddReplicaRegions }))
  const iam = await startPolicies(fleet.ready.endpoint, table.endpoint)
  return {
    fleet,
    /** The calls to AWS so far, and those of them that a policy has denied. */
    calls: iam.calls,
    denied: iam.denied,
    /** All that a job gets beyond its own file, except for AWS credentials. */
    endpoints: { AWS_ENDPOINT_URL: iam.endpoint },
    credentials: {
      AWS_ACCESS_KEY_ID: fleet.env['AWS_ACCESS_KEY_ID'] ?? '',
      AWS_SECRET_ACCESS_KEY: 'simulated',
    },
    createSecret: (Name: string) =>
      secrets.send(new CreateSecretCommand({ Name, AddReplicaRegions })),
    /** Runs a command line much faster than a job: outside the sandbox, and in two Regions. */
    run: (line: string, file = projectPath('deploy/lockstep.yaml')) =>
      lockstepInWorker(line.split(' '), {
        cwd: fleet.dir,
        env: {
          ...fleet.env,
          AWS_ENDPOINT_URL: iam.endpoint,
          LOCKSTEP_FILE: file,
          LOCKSTEP_REGIONS: REGIONS.join(),
          LOCKSTEP_STATE_DIR: join(fleet.dir, '../state'),
        },
      }),
    /** The user in the secret, and whether each HSM has the secret's password. */
    inUse: async () => {
      const { SecretString = '' } = await secrets.send(
        new GetSecretValueCommand({ SecretId: STORE }),
      )
      const { username, password } = JSON.parse(SecretString)
      const { hsms } = await fleet.check(`CU:${username}`, password)
      return { username, accepted: hsms.map(({ match }) => match) }
    },
    stop: async () => {
      secrets.destroy()
      await Promise.all([iam.stop(), fleet.stop(), table.stop()])
    },
  }
}

/** A call must pass the templates' policies, the one that doctor prints, and the table's. */
const startPolicies = async (aws: string, dynamodb: string) => {
  const { rotate, check, recover, ofTable } = await readPolicies()
  const isAllowed = (call: Call) => {
    const role = call.role ?? call.resource
    const job = [rotate, check, recover].find((policies) => policies.role === role)
    if (job === undefined) return false
    const policies = [call.role === null ? job.ofTask : job.ofMember]
    // The printed policy is that of `payments`.
    if (!call.resource.includes(':hsm/trial/')) policies.push(job.printed)
    if (call.action.startsWith('dynamodb:')) policies.push(ofTable)
    return policies.every((statements) => allows(statements, call))
  }
  return startIam({ aws, dynamodb, isAllowed })
}

/** The table of scheduler.yaml. */
const startLockTable = async () => {
  const dynalite = await startLockTables()
  const endpoint = dynalite.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? ''
  const { ResourcePolicy: _, ...table } = stackOf(deployFile('scheduler.yaml')).LockTable
  await dynalite.client.send(new CreateTableCommand(table))
  return { endpoint, stop: dynalite.stop }
}
