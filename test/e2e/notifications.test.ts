import { createHmac, timingSafeEqual } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { expect, test } from '@jest/globals'
import { testFamily } from '../helpers/families.js'
import { projectPath } from '../helpers/lockstep.js'
import { startReceiver } from '../helpers/receiver.js'
import { sharedFleet } from '../helpers/shared-fleet.js'

const fleet = sharedFleet({
  signed: testFamily('signed', { source: 1, destination: 1 }),
  slow: testFamily('slow', { source: 1, destination: 1 }),
})

/** The function that `docs/notifications.md` gives to those who write a webhook. */
const documentedCheck = async () => {
  const page = await readFile(projectPath('docs/notifications.md'), 'utf8')
  const [, code = ''] = /```js\n([\s\S]*?)```/.exec(page) ?? []
  return new Function('createHmac', 'timingSafeEqual', `${code}; return isGenuine`)(
    createHmac,
    timingSafeEqual,
  )
}

test('a webhook gets signed messages and retries, and SNS gets attributes to filter by', async () => {
  const place = await fleet.at('signed')
  await using hook = await startReceiver((_, count) => (count === 1 ? 503 : 200))
  const topic = 'arn:aws:sns:eu-west-1:111122223333:hsm.fifo'
  const env = { HOOK_KEY: 'TEST-SECRET-hook', HOOK_URL: `${hook.url}/TEST-SECRET-path` }
  const flags = [
    '--notify=webhook:env:HOOK_URL',
    '--notify-secret=env:HOOK_KEY',
    `--notify=sns:${topic}`,
  ]
  const { exitCode, stdout, stderr } = await place.start(flags, { env })
  expect([exitCode, `${stdout}${stderr}`]).toEqual([0, expect.not.stringContaining('TEST-SECRET')])

  const isGenuine = await documentedCheck()
  for (const { headers, body } of hook.received) {
    expect([
      isGenuine(headers, body, env.HOOK_KEY),
      isGenuine(headers, `${body} `, env.HOOK_KEY),
    ]).toEqual([true, false])
  }
  const [first, ...others] = hook.received.map(({ body }) => JSON.parse(body.toString()))
  expect(others).toMatchObject([{ event: 'started', id: first.id }, { event: 'completed' }])
  expect((await fleet.running.state()).messages).toMatchObject([
    { to: topic, attributes: { event: 'started' } },
    { to: topic, attributes: { event: 'completed', outcome: 'completed' } },
  ])
})

test('a rotation ends while its first message is still being sent', async () => {
  const place = await fleet.at('slow')
  let answer = (_status: number) => {}
  const answered = new Promise<number>((resolve) => {
    answer = resolve
  })
  await using slow = await startReceiver(({ path }) => {
    if (path === '/ended') answer(200)
    return answered
  })
  const afterChange = `${process.execPath} -e 'fetch("${slow.url}/ended")'`
  const { exitCode } = await place.start([
    `--notify=webhook:${slow.url}`,
    `--after-change=${afterChange}`,
  ])
  const received = slow.received.map(({ path, body }) =>
    path === '/' ? JSON.parse(body.toString()).event : path,
  )
  expect([exitCode, received]).toEqual([0, ['started', '/ended', 'completed']])
})
