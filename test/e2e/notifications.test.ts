import { createHmac, timingSafeEqual } from 'node:crypto'
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { projectPath } from '../helpers/lockstep.js'
import { OFFICER_PASSWORD, testFamily } from '../helpers/payments.js'
import { type Received, startReceiver } from '../helpers/receiver.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { APPROVERS, keyFlags } from '../helpers/signers.js'
import { eventsOf, parseNotification, TELL, toldAt } from '../helpers/told-notifications.js'

const fleet = sharedFleet({
  turns: testFamily('turns', { source: 2, destination: 1 }),
  behind: testFamily('behind', { source: 2, destination: 2 }),
  signed: testFamily('signed', {
    source: 1,
    destination: 1,
    sourceFields: { quorum: 2 },
    destinationFields: { quorum: 2 },
    users: APPROVERS.map((name) => ({ type: 'CO', name, password: OFFICER_PASSWORD, quorumKey: 'generate' }) as never),
  }),
  places: testFamily('places', { source: 1, destination: 1 }),
  dead: testFamily('dead', { source: 2, destination: 1 }),
})

test('start, pause, refusal, going on, end and way back are told, to whom the journal names', async () => {
  const place = await fleet.at('turns')
  const told = toldAt(place)
  const paused = await place.start([TELL, '--pause-before=canary'])
  const { rotationId } = paused.json
  const [started, stands] = await told()
  expect([started?.event, started?.outcome, stands?.event, stands?.outcome]).toEqual([
    'started',
    null,
    'paused',
    'paused',
  ])
  expect(stands?.text).toContain(`lockstep rotate resume --rotation ${rotationId}`)
  expect((await place.start([TELL])).exitCode).toBe(5)
  const [refused] = await told()
  expect([refused?.event, refused?.error?.code, refused?.rotationId]).toEqual(['failed', 'ROTATION_OPEN', null])
  expect((await place.resume()).exitCode).toBe(0)
  expect(eventsOf(await told())).toEqual(['resumed', 'completed'])
  // What is over does not end once more.
  expect((await place.resume()).exitCode).toBe(0)
  expect(await told()).toEqual([])

  await place.start([TELL, '--new-password=env:OLD', '--current-password=env:NEW', '--pause-before=canary'])
  expect((await place.rollback()).exitCode).toBe(0)
  const back = await told()
  expect(eventsOf(back)).toEqual(['started', 'paused', 'rollback-started', 'rolled-back'])
})

test('notifications report a skipped HSM, and that it caught up', async () => {
  const place = await fleet.at('behind')
  const told = toldAt(place)
  const [, lost = ''] = (await place.hsmIds()).destination
  const without = [`--allow-unreachable=${lost}`, '--reason=its rack burns', TELL]
  await fleet.fault('unreachable', '--hsm', lost)
  const first = await place.start([...without])
  expect([first.exitCode, first.json.outcome]).toEqual([6, 'completed-with-debt'])
  const [, debt] = await told()
  expect([debt?.event, debt?.debts]).toEqual(['completed-with-debt', [{ hsmId: lost, reason: 'its rack burns' }]])
  await fleet.fault('unreachable', '--hsm', lost, '--off')
  expect((await place.resume()).exitCode).toBe(0)
  expect(eventsOf(await told())).toEqual(['resumed', 'debt-paid'])
})

test('who has to sign is told what, where and until when', async () => {
  const place = await fleet.at('signed')
  const folder = join(place.folder, 'stick')
  await mkdir(folder)
  const approvers = APPROVERS.map((name) => `--approver=${name}=packet:${folder}`)
  const { dir } = fleet.running
  const ended = await place.start([TELL, '--wait-for-approval=1s', ...approvers, ...keyFlags(dir, APPROVERS)])
  expect([ended.exitCode, ended.json.error.code]).toEqual([4, 'NOT_SIGNED'])
  const [, needed, paused] = await toldAt(place)()
  expect([needed?.event, paused?.event]).toEqual(['approval-needed', 'paused'])
  expect(needed?.approval).toMatchObject({ packet: 1, approvers: APPROVERS, needed: 2 })
  expect(needed?.approval?.places[0]).toContain(folder)
  // It is read out by who has begun the rotation: a message that had it could stand in for that.
  expect(needed?.text).not.toContain(ended.json.packets[0].code)
})

/** A function as `docs/scripts.md` has it for people to take. */
const published = async (name: string) => {
  const page = await readFile(projectPath('docs/scripts.md'), 'utf8')
  const [, code = ''] = /```js\n([\s\S]*?)```/.exec(page) ?? []
  return new Function('createHmac', 'timingSafeEqual', `${code}; return ${name}`)(createHmac, timingSafeEqual)
}

test('a webhook can check who sent a message and when; SNS gets it with what can be filtered by', async () => {
  const place = await fleet.at('places')
  const posted = (received: readonly Received[]) => received.filter(({ method }) => method === 'POST')
  let refused = 0
  await using hook = await startReceiver(({ method }) => (method === 'POST' && refused++ < 2 ? 503 : 200))
  const arn = 'arn:aws:sns:eu-west-1:111122223333:hsm'
  const env = { HOOK_KEY: 'TEST-SECRET-hook', HOOK_URL: `${hook.url}/TEST-SECRET-path` }
  const targets = ['webhook:env:HOOK_URL', `sns:${arn}.fifo`, `sns:${arn}`].map((one) => `--notify=${one}`)
  const ended = await place.start(['--notify-secret=env:HOOK_KEY', ...targets], { env })
  expect([ended.exitCode, ended.stderr]).toEqual([0, expect.not.stringContaining('did not confirm')])

  const isGenuine = await published('isGenuine')
  const messages = posted(hook.received).map(({ headers, body }) => {
    expect(isGenuine(headers, body, env.HOOK_KEY)).toBe(true)
    expect(isGenuine(headers, `${body} `, env.HOOK_KEY)).toBe(false)
    expect(isGenuine({ ...headers, 'x-lockstep-timestamp': '1772334900' }, body, env.HOOK_KEY)).toBe(false)
    expect(isGenuine(headers, body, 'another')).toBe(false)
    const notification = parseNotification(body.toString())
    expect(headers['x-lockstep-id']).toBe(notification.id)
    return notification
  })
  expect(eventsOf(messages)).toEqual(['started', 'started', 'started', 'completed'])
  expect(new Set(messages.map(({ id }) => id)).size).toBe(2)

  const { messages: sent = [] } = await fleet.running.state()
  const attributes = { event: 'completed', outcome: 'completed' }
  for (const to of [arn, `${arn}.fifo`]) {
    expect(sent.filter((one) => one.to === to)).toMatchObject([{ attributes: { event: 'started' } }, { attributes }])
  }
  for (const { message } of sent) parseNotification(message)
  const journal = await place.run(['rotate', 'status', '--json'])
  expect(`${journal.stdout}${ended.stderr}`).not.toContain('TEST-SECRET')
})

test('nobody waits for a target: the rotation is through while its first message is under way', async () => {
  const place = await fleet.at('dead')
  let isThrough = () => {}
  const through = new Promise<number>((resolve) => {
    isThrough = () => resolve(200)
  })
  await using slow = await startReceiver(({ method, path }) => {
    if (path === '/through') isThrough()
    return method === 'POST' ? through : 200
  })
  const tells = `${process.execPath} -e 'fetch("${slow.url}/through")'`
  const targets = [`--notify=webhook:${slow.url}`, '--notify=webhook:http://127.0.0.1:9']
  const ended = await place.start([...targets, `--after-change=${tells}`])
  expect([ended.exitCode, ended.json.outcome]).toEqual([0, 'completed'])
  const heard = slow.received.flatMap(({ method, path, body }) => {
    if (path === '/through') return [path]
    return method === 'POST' ? [parseNotification(body.toString()).event] : []
  })
  expect(heard).toEqual(['started', '/through', 'completed'])
  expect(ended.stderr).toContain('webhook:http://127.0.0.1:9')
})
