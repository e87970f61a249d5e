import { once } from 'node:events'
import { createServer, type IncomingMessage, request as send } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { US } from '../../helpers/site.js'
import type { Stage } from './scene.js'

const ELSEWHERE = 'ca-central-1'

/** Puts a proxy before AWS that lists an unrelated cluster at the address of the clone's HSM. */
const listStranger = async (site: Stage) => {
  const [, clone] = await site.hsmStates()
  const hsm = { HsmId: 'hsm-strangerxxx', State: 'ACTIVE', EniIp: clone?.eniIp }
  const Clusters = [{ ClusterId: 'cluster-strangerxxx', State: 'ACTIVE', Hsms: [hsm] }]
  const proxy = createServer(async (request, response) => {
    const { method, headers, url } = request
    const body = await text(request).catch(() => '')
    if (headers.authorization?.includes(ELSEWHERE))
      return response.end(JSON.stringify({ Clusters }))
    const pass = (answer: IncomingMessage) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
    return send(`${site.fleet.env['AWS_ENDPOINT_URL']}${url}`, { method, headers }, pass)
      .on('error', () => response.destroy())
      .end(body)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  site.afterward(() => proxy.close().closeAllConnections())
  const { port } = proxy.address() as AddressInfo
  Object.assign(site.env, { AWS_ENDPOINT_URL: `http://127.0.0.1:${port}` })
}

/** A resume on a host whose route may lead to a cluster of a third Region. */
export const resumeBesideStranger = async (site: Stage) => {
  await site.start(['--pause-before=canary'])
  await listStranger(site)
  site.beforePasting(async () => {
    // This host's config knows only the source.
    const path = join(site.folder, 'client.cfg')
    await site.run([
      'config',
      'generate',
      `--source=us-east-1/${US}`,
      '--region=us-east-1',
      `--out=${path}`,
    ])
    Object.assign(site.env, { LOCKSTEP_CLOUDHSM_CLI_CONFIG: path })
  })
  await site.resume([`--region=${ELSEWHERE}`])
  const endFault = await site.fault('unreachable --region eu-west-1')
  await site.resume()
  await endFault()
  // This one doesn't ask that Region, and knows of the address only from the record.
  return site.resume()
}
