import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from '@jest/globals'
import type { Notification } from '../../src/notifications/receiver.js'
import { webhook } from '../../src/notifications/webhook.js'
import { startAwsBehindProxy } from '../helpers/aws-behind-proxy.js'
import { startReceiver } from '../helpers/receiver.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
const message = { id: 'one', event: 'paused' } as Notification
const { signal } = new AbortController()

test('a webhook uses HTTPS_PROXY and AWS_CA_BUNDLE', async () => {
  const bodies: string[] = []
  const take = (body: string) => {
    bodies.push(body)
    return { body: '' }
  }
  // The proxy has a certificate for this host.
  await using aws = await startAwsBehindProxy(await newFolder(), { services: { dynamodb: take } })
  const env = { HTTPS_PROXY: `http://127.0.0.1:${aws.port}`, AWS_CA_BUNDLE: aws.caFile }
  const hook = webhook(
    { name: 'hook', url: new URL('https://dynamodb.eu-west-1.amazonaws.com/hook'), key: null },
    env,
  )
  await hook.send(message, signal)
  hook.close()
  expect([aws.asked, bodies]).toEqual([
    ['CONNECT dynamodb.eu-west-1.amazonaws.com:443'],
    [JSON.stringify(message)],
  ])
})

test.each([
  [400, true],
  [302, true],
  [429, false],
  [503, false],
])('a webhook that answers HTTP %i fails, and isFinal is %j', async (status, isFinal) => {
  await using receiver = await startReceiver(() => status)
  const hook = webhook({ name: 'hook', url: new URL(receiver.url), key: null }, {})
  await expect(hook.send(message, signal)).rejects.toMatchObject({
    problem: { reason: 'status', status },
    isFinal,
  })
  hook.close()
})

test("a webhook has its message once it answers HTTP 200, even if the body doesn't end", async () => {
  const server = createServer((_, response) => response.write('ok'))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const hook = webhook({ name: 'hook', url, key: null }, {})
  try {
    await expect(hook.send(message, signal)).resolves.toBeUndefined()
  } finally {
    hook.close()
    server.closeAllConnections()
    server.close()
  }
})
