import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb'
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { startLockTables } from '../helpers/dynamodb.js'
import { simulate } from '../helpers/simulator.js'
import { type Document, deployFile, stackOf } from './files.js'

// What deploy/lockstep.yaml describes: one account that runs lockstep, and one with the family.

const MEMBER = { account: '444455556666', accessKeyId: 'AKIAMEMBERMEMBER0000' }
const FLEET = {
  version: 1,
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
  await secrets.send(
    new CreateSecretCommand({ Name: 'hsm-admin/payments', SecretString: passwords }),
  )
  await secrets.send(new CreateSecretCommand({ Name: STORE }))
  return {
    fleet,
    /** The calls that the lock table's policy has denied. */
    denied: table.denied,
    /** All that a job gets beyond its own file, except for AWS credentials. */
    endpoints: {
      AWS_ENDPOINT_URL: fleet.ready.endpoint,
      AWS_ENDPOINT_URL_DYNAMODB: table.endpoint,
    },
    credentials: {
      AWS_ACCESS_KEY_ID: fleet.env['AWS_ACCESS_KEY_ID'] ?? '',
      AWS_SECRET_ACCESS_KEY: 'simulated',
    },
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
      await Promise.all([fleet.stop(), table.stop()])
    },
  }
}

/** Whether a policy's statement allows a call to DynamoDB, by its action and its key. */
export const allowsCall = (
  { Action, Condition }: Document,
  action: string,
  clusterId: string | undefined,
): boolean => {
  const keys: string[] | undefined =
    Condition?.['ForAllValues:StringEquals']?.['dynamodb:LeadingKeys']
  // As in IAM, ForAllValues holds for a call that has no key.
  return (
    Action.includes(`dynamodb:${action}`) &&
    (clusterId === undefined || (keys?.includes(clusterId) ?? true))
  )
}

/**
 * The table of scheduler.yaml. A proxy applies its policy, and shortens the ARN to the name that
 * dynalite knows.
 */
const startLockTable = async () => {
  const dynalite = await startLockTables()
  const endpoint = dynalite.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? ''
  const credentials = { accessKeyId: 'TESTKEY', secretAccessKey: 'TESTKEY' }
  const client = new DynamoDBClient({ region: 'us-east-1', endpoint, credentials })
  const { ResourcePolicy, ...table } = stackOf(deployFile('scheduler.yaml')).LockTable
  await client.send(new CreateTableCommand(table)).finally(() => client.destroy())

  const denied: string[] = []
  const proxy = createServer(async (request, response) => {
    const body = (await text(request)).replace('arn:aws:dynamodb:us-east-1:111122223333:table/', '')
    const [, action = ''] = String(request.headers['x-amz-target']).split('.')
    if (
      !allowsCall(
        ResourcePolicy.PolicyDocument.Statement[0],
        action,
        JSON.parse(body).Key?.clusterId.S,
      )
    ) {
      denied.push(action)
      return void response
        .writeHead(400)
        .end(JSON.stringify({ __type: 'AccessDeniedException', message: 'denied' }))
    }
    const names = ['authorization', 'content-type', 'x-amz-date', 'x-amz-target']
    const headers = Object.fromEntries(names.map((name) => [name, String(request.headers[name])]))
    const answer = await fetch(endpoint, { method: 'POST', headers, body })
    response.writeHead(answer.status).end(await answer.text())
  })
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
  return {
    endpoint: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    denied,
    stop: async () => {
      proxy.closeAllConnections()
      await new Promise((resolve) => proxy.close(resolve))
      await dynalite.stop()
    },
  }
}
