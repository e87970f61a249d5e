import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { afterAll, beforeEach } from '@jest/globals'
import type { AwsScope, Identity } from '../../src/aws/aws.js'
import type { RegionName } from '../../src/core/ids.js'
import { tempFolders } from '../harness/temp-folder.js'

/** Gives each test keys in the environment, and none of this host's AWS settings. */
export function useAwsEnvironment() {
  const saved = process.env
  const newFolder = tempFolders()
  let home = ''
  beforeEach(async () => {
    home = await newFolder()
    process.env = {
      UPDATE_SCREENS: saved['UPDATE_SCREENS'],
      HOME: home,
      AWS_CONFIG_FILE: join(home, 'config'),
      AWS_ACCESS_KEY_ID: 'ENVIRONMENT',
      AWS_SECRET_ACCESS_KEY: 'TEST-SECRET-environment',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_MAX_ATTEMPTS: '1',
    }
  })
  afterAll(() => {
    process.env = saved
  })
  return {
    path: (name: string) => join(home, name),
    /** Writes the AWS config file. */
    configure: (...lines: string[]) => writeFile(join(home, 'config'), lines.join('\n')),
  }
}

/** Returns the `AwsScope` for a Region's name and an identity. */
export function at(region: string, identity: Identity = {}): AwsScope {
  return { ...identity, region: region as RegionName }
}

/** Starts a server on a free port of the loopback address. */
export async function listenOnLoopback(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  return {
    server,
    port,
    url: `http://127.0.0.1:${port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}

/**
 * Serves CloudHSM and SSO over TLS, under their real names, which only a forward proxy resolves.
 * @param caFile where to write the certificate that a client must trust
 * @param login the `USER:PASSWORD` that the proxy requires
 */
export async function startAwsBehindProxy(caFile: string, login: string) {
  const { generate } = await import('selfsigned')
  const hosts = ['cloudhsmv2.eu-west-1.amazonaws.com', 'portal.sso.us-east-2.amazonaws.com']
  const { cert, private: key } = await generate([{ name: 'commonName', value: 'AWS' }], {
    keyType: 'ec',
    algorithm: 'sha256',
    extensions: [
      {
        name: 'subjectAltName',
        altNames: [
          { type: 7, ip: '127.0.0.1' },
          ...hosts.map((value) => ({ type: 2 as const, value })),
        ],
      },
    ],
  })
  await writeFile(caFile, cert)
  const roleCredentials = {
    accessKeyId: 'SSO',
    secretAccessKey: 'x',
    sessionToken: 'x',
    expiration: 4e12,
  }
  const answer = JSON.stringify({ Clusters: [], roleCredentials })
  const aws = await listenOnLoopback(
    createTlsServer({ key, cert }, (_, response) => response.end(answer)),
  )

  const tunnels: unknown[] = []
  const proxy = await listenOnLoopback(createServer())
  proxy.server.on('connect', ({ url, headers }, socket) => {
    if (headers['proxy-authorization'] !== `Basic ${btoa(login)}`) {
      socket.end('HTTP/1.1 407 No\r\ncontent-length: 0\r\n\r\n')
      return
    }
    tunnels.push(url)
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(socket, connect(aws.port, '127.0.0.1'), socket, () => undefined)
  })
  return {
    awsPort: aws.port,
    proxyPort: proxy.port,
    tunnels,
    [Symbol.dispose]() {
      for (const server of [proxy, aws]) server[Symbol.dispose]()
    },
  }
}
