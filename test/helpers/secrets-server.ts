import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import * as z from 'zod'
import { createAwsEndpoint } from '../../src/simulator/aws/endpoint.js'
import { AwsFaults } from '../../src/simulator/aws/faults.js'
import { Secrets } from '../../src/simulator/aws/secrets.js'
import { Accounts } from '../../src/simulator/aws/sts-and-sns.js'
import { Outages } from '../../src/simulator/faults/outages.js'
import { SWITCHES, type Switches } from '../../src/simulator/switches.js'

/** A response body. With `__type`, it's an error. */
export type Answer = Record<string, unknown>

/** Responds instead of the simulator. `pass` forwards the call to it. */
export type Interceptor = (
  call: string,
  input: Answer,
  pass: () => Promise<Answer>,
) => Promise<Answer>

/** The simulator's AWS endpoint without HSMs. */
export interface SecretsServer {
  /** The endpoint, and the credentials of its only account. */
  readonly env: Readonly<Record<string, string>>
  intercept: Interceptor | null
  /** For the faults of replicas and reads. */
  readonly secrets: Secrets
  readonly faults: AwsFaults
  /** The same as the fault `region-lost --fast`, and its end. */
  setLost(region: string, isLost: boolean): void
  client(region?: string): SecretsManagerClient
  stop(): Promise<void>
}

export const REGION = 'eu-west-1'
const KEY = 'AKIATESTTESTTESTTEST'

/** @param now the clock by which replicas lag and reads are stale */
export const startSecretsServer = async (
  now = Date.now,
  switches: Partial<Switches> = {},
): Promise<SecretsServer> => {
  const secrets = new Secrets(z.object(SWITCHES).parse(switches), now)
  const outages = new Outages()
  const faults = new AwsFaults()
  const simulator = createAwsEndpoint({
    clusters: () => [],
    backups: () => [],
    accounts: new Accounts([{ account: '111122223333', accessKeyId: KEY }]),
    awsFaults: faults,
    outages,
    secrets,
    messages: [],
    posesAsAws: false,
  })
  const forward = async ({ headers }: IncomingMessage, input: Answer) => {
    const passed = ['authorization', 'content-type', 'x-amz-target'].map((name) => [
      name,
      String(headers[name]),
    ])
    const request = {
      method: 'POST',
      headers: Object.fromEntries(passed),
      body: JSON.stringify(input),
    }
    return (await (await fetch(simulatorUrl, request)).json()) as Answer
  }
  const proxy = createServer(async (request, response) => {
    if (server.intercept === null) return void simulator.emit('request', request, response)
    const { intercept } = server
    const input = (await json(request)) as Answer
    const call = String(request.headers['x-amz-target']).split('.')[1] ?? ''
    const answer = await intercept(call, input, () => forward(request, input))
    response.writeHead('__type' in answer ? 400 : 200, {
      'content-type': 'application/x-amz-json-1.1',
    })
    response.end(JSON.stringify(answer))
  })
  const listen = async (listener: typeof proxy) => {
    // A test's client doesn't retry, and could send a request just as an idle connection is closed.
    listener.keepAliveTimeout = 0
    await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve))
    return `http://127.0.0.1:${(listener.address() as AddressInfo).port}`
  }
  const [url, simulatorUrl] = await Promise.all([listen(proxy), listen(simulator)])
  const credentials = { accessKeyId: KEY, secretAccessKey: 'simulated' }
  const server: SecretsServer = {
    env: {
      AWS_ENDPOINT_URL: url,
      AWS_REGION: REGION,
      AWS_ACCESS_KEY_ID: KEY,
      AWS_SECRET_ACCESS_KEY: 'simulated',
    },
    intercept: null,
    secrets,
    faults,
    setLost: (region, isLost) => {
      outages.set(region, null, isLost ? 'reset' : null)
      secrets.setLost(region, isLost)
    },
    client: (region = REGION) =>
      new SecretsManagerClient({ region, endpoint: url, credentials, maxAttempts: 1 }),
    stop: async () => {
      for (const listener of [proxy, simulator]) {
        listener.closeAllConnections()
        await new Promise((resolve) => listener.close(resolve))
      }
    },
  }
  return server
}
