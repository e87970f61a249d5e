import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { claimAddress, startServer } from '../../harness/servers.js'

/** The token of a user in the group `lockstep`, who may do only what a role allows. */
export const USER_TOKEN = 'TEST-lockstep'
/** The token of a user who may do everything. */
export const ADMIN_TOKEN = 'TEST-admin'

/** A kube-apiserver with its etcd. No controller or kubelet runs. */
export class KubeApi {
  url = ''
  /** The server's own certificate and that of its CA, in base64. */
  certificate = ''
  /** The address and the servers on it, in the order in which they were started. */
  readonly #resources: AsyncDisposable[] = []

  /** Starts both servers, with their files in a folder. */
  async start(folder: string): Promise<void> {
    const address = await claimAddress()
    this.#resources.push(address)
    const { host } = address
    const etcdUrl = `http://${host}:2231`
    const etcdArgs = [
      `--data-dir=${join(folder, 'etcd')}`,
      `--listen-client-urls=${etcdUrl}`,
      `--advertise-client-urls=${etcdUrl}`,
      `--listen-peer-urls=http://${host}:2232`,
    ]
    this.#resources.push(await startServer('etcd', etcdArgs, /ready to serve client requests/))

    const [key, tokens] = [join(folder, 'accounts.key'), join(folder, 'tokens.csv')]
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    await writeFile(key, privateKey.export({ type: 'sec1', format: 'pem' }))
    await writeFile(tokens, `${ADMIN_TOKEN},admin,1,system:masters\n${USER_TOKEN},job,2,lockstep\n`)
    const args = [
      `--etcd-servers=${etcdUrl}`,
      `--cert-dir=${folder}`,
      `--bind-address=${host}`,
      `--advertise-address=${host}`,
      '--endpoint-reconciler-type=none',
      '--secure-port=2233',
      `--token-auth-file=${tokens}`,
      '--authorization-mode=RBAC',
      '--disable-admission-plugins=ServiceAccount',
      '--service-account-issuer=test',
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
    ]
    this.#resources.push(await startServer('kube-apiserver', args, /Serving securely/))
    this.url = `https://${host}:2233`
    this.certificate = await readFile(join(folder, 'apiserver.crt'), 'base64')
    // It prints nothing once it's ready, so it has to be asked.
    while ((await this.open('GET', '/readyz')).resume().statusCode !== 200) await sleep(100)
  }

  /** Stops both servers, and releases their address. */
  async stop(): Promise<void> {
    for (const resource of this.#resources.toReversed()) await resource[Symbol.asyncDispose]()
  }

  /**
   * Sends a request as the admin, and returns the answer's JSON, or null if there is no such
   * object.
   */
  async call(method: string, path: string, body?: object) {
    const response = await this.open(method, path, body)
    const json = await text(response)
    if (response.statusCode === 404) return null
    const answer = JSON.parse(json)
    if (Number(response.statusCode) >= 300) throw new Error(`${method} ${path}: ${answer.message}`)
    return answer
  }

  /** Sends a request as the admin, and leaves the answer unread, as for a watch. */
  async open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const headers = { authorization: `Bearer ${ADMIN_TOKEN}`, 'content-type': type }
    const sent = request(this.url + path, { method, headers, rejectUnauthorized: false })
    const [response] = await once(sent.end(body && JSON.stringify(body)), 'response')
    return response
  }
}
