import { once } from 'node:events'
import { createServer, type IncomingMessage, request as send } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, test } from '@jest/globals'
import { endOf, openSite, type Site } from '../helpers/site.js'

const ELSEWHERE = 'ca-central-1'

/** Starts a proxy for AWS that lists an unrelated cluster at the address of the clone's HSM. */
const listStranger = async (site: Site) => {
  const [, clone] = await site.hsmStates()
  const hsm = { HsmId: 'hsm-strangerxxx', State: 'ACTIVE', EniIp: clone?.eniIp }
  const Clusters = [{ ClusterId: 'cluster-strangerxxx', State: 'ACTIVE', Hsms: [hsm] }]
  const proxy = createServer(async (request, response) => {
    const { method, headers, url } = request
    const body = await text(request)
    if (headers.authorization?.includes(ELSEWHERE))
      return response.end(JSON.stringify({ Clusters }))
    const pass = (answer: IncomingMessage) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
    return send(`${site.env['AWS_ENDPOINT_URL']}${url}`, { method, headers }, pass).end(body)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const env = { AWS_ENDPOINT_URL: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` }
  return { env, [Symbol.dispose]: () => proxy.close().closeAllConnections() }
}

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('with %s, a resume changes nothing at an address that a third Region has too', async (utility) => {
  await using site = await openSite({ utility })
  await site.start(['--pause-before=canary'])
  using aws = await listStranger(site)
  const resumed = await site.resume([`--region=${ELSEWHERE}`], { env: aws.env })
  expect(endOf(resumed)).toBe('4 paused HSM_UNREACHABLE')
  expect(await site.passwords()).toBe('new old')
  // Something does answer there.
  for (const { json } of [resumed, await site.status(site.storeFlags)])
    expect(json.hsmUsers).not.toContainEqual(expect.objectContaining({ answers: false }))
})
