import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { afterAll, afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { fetchCallerOrUnknown } from '../../../src/aws/aws.js'
import { notify } from '../../../src/cli/notify/notify.js'
import { Outbox } from '../../../src/cli/outbox.js'
import { TerminalIo } from '../../../src/cli/terminal/terminal-io.js'
import { failureNotice, type NoticeView } from '../../../src/cli/views/command-result.js'
import { Message } from '../../../src/core/errors/errors.js'
import { type Clock, systemClock } from '../../../src/core/io/clock.js'
import { LockstepCommand } from '../../../src/core/steps/command.js'
import { Secret } from '../../../src/core/text/secret.js'
import { openFamily } from '../../../src/family/context/family.js'
import type { FamilySettings } from '../../../src/family/settings/settings.js'
import { parseSettings } from '../../../src/family/settings/settings-file.js'
import { LeaseLostError } from '../../../src/family/state/stored-state.js'
import { errorOf } from '../../assertions/errors.js'
import { listenOnLoopback, startAwsBehindProxy, useAwsEnvironment } from '../../aws/stand-ins.js'
import { RecordingIo } from '../../harness/io.js'
import { simulate } from '../../harness/simulator.js'
import { skipping } from '../../harness/skip.js'

const ACCOUNT = '111122223333'
const OTHER_ACCOUNT = '444455556666'
const TEXT = 'SIMULATOR lockstep repair payments: paused\n<!channel>\\x07'

const posted: unknown[] = []
/** A webhook that answers with the HTTP status that the request's path begins with. */
const webhook = await listenOnLoopback(
  createServer(async (request, response) => {
    posted.push(await json(request))
    response.writeHead(Number(request.url?.split('/')[1]), { location: '/200' }).end()
  }),
)
const users = [{ type: 'CO', name: 'admin', password: 'TEST-officer-1' }]
const fleet = await simulate({
  version: 1,
  families: [
    { name: 'a', users, clusters: [{ region: 'us-east-1', hsms: 1 }] },
    { name: 'b', users, clusters: [{ region: 'eu-west-1', hsms: 1, account: OTHER_ACCOUNT }] },
  ],
  secrets: [{ region: 'eu-west-1', name: 'slack', value: `${webhook.url}/200` }],
})
const home = useAwsEnvironment()
let earlierMessageCount = 0

beforeEach(async () => {
  Object.assign(process.env, fleet.env, { AWS_MAX_ATTEMPTS: '1' })
  posted.length = 0
  earlierMessageCount = (await fleet.state()).messages?.length ?? 0
})
afterEach(() => fleet.fault('region-lost', '--off'))
afterAll(async () => {
  webhook[Symbol.dispose]()
  await fleet.stop()
})

test("a topic's name gets one message, in the account of the family's role", async () => {
  const keys = { 'role-arn': `arn:aws:iam::${OTHER_ACCOUNT}:role/rotate` }
  expect(await send(['sns:{family}'], { keys })).toEqual([])
  expect(await readSnsMessages()).toMatchObject([
    {
      to: `arn:aws:sns:us-east-1:${OTHER_ACCOUNT}:payments`,
      subject: 'SIMULATOR lockstep repair payments: paused',
      attributes: { outcome: 'paused' },
    },
  ])
})

test.each([
  ['earlier in the run', 0],
  ['at the end of the run', 1],
])("a topic's name gets its message although STS fails %s", async (_, failingCall) => {
  const family = openFamily(settingsWith({ notify: ['sns:ops'] }), new RecordingIo())
  let calls = 0
  family.aws.fetchCallerArn = async () => {
    if (calls++ === failingCall) throw new Error('no answer')
    return `arn:aws:iam::${ACCOUNT}:user/alice`
  }
  await fetchCallerOrUnknown(family.aws, family.scopeOf(family.settings.members[0].region))
  await notify(
    family,
    { command: 'repair', excluded: [], isWatched: false },
    { outcome: 'paused', code: 'HOOK_FAILED', lines: [] },
  )
  expect(await readSnsMessages()).toMatchObject([{ to: `arn:aws:sns:us-east-1:${ACCOUNT}:ops` }])
})

test('a known password is masked, also in the reason', async () => {
  const [plain, ordinary] = ['TEST-in-a-line', 'test3fa9c1d2'].map((text) =>
    new Secret(text).reveal(),
  )
  await send(['sns:ops'], { reason: `${ordinary} has leaked`, lines: [`It is ${plain}`] })
  const sent = JSON.stringify(await readSnsMessages())
  expect(sent).toContain('([secret] has leaked)')
  expect(sent).not.toMatch(/TEST-|test3/)
})

test('a message on SNS begins with its lines, and its subject has as much of the reason as fits', async () => {
  const reason = `Übung ${'x'.repeat(150)}`
  await send(['sns:ops'], { reason })
  const [{ subject, message } = { subject: '', message: '' }] = (await readSnsMessages()) ?? []
  expect(subject).toMatch(/^SIMULATOR lockstep repair payments: paused \(\?bung x+$/)
  const lines = [`SIMULATOR lockstep repair payments: paused (${reason})`, '<!channel>\\x07']
  expect(Object.entries(JSON.parse(message))[0]).toEqual(['lines', lines])
  expect(JSON.parse(message)).toMatchObject({ text: lines.join('\n'), severity: 'critical' })
})

test("the next Region's topic and secret stand in for those that don't answer", async () => {
  await fleet.fault('region-lost', '--region=us-east-1', '--fast')
  expect(await send(['sns:ops', 'webhook:secretsmanager:slack'])).toEqual([])
  expect(await readSnsMessages()).toMatchObject([{ region: 'eu-west-1' }])
  expect(posted).toMatchObject([{ text: TEXT.replace('<', '&lt;') }])
})

test("a topic's ARN in a skipped Region gets a warning instead of a call", async () => {
  const topics = ['us-east-1', 'eu-west-1'].map(
    (region) => `sns:arn:aws:sns:${region}:${ACCOUNT}:ops`,
  )
  expect(await send(topics, { skip: ['us-east-1'] })).toHaveLength(1)
  expect(await readSnsMessages()).toMatchObject([{ region: 'eu-west-1' }])
})

test("a command gets the message, but not the admin's password", async () => {
  process.env['ADMIN'] = 'TEST-officer-1'
  await send(['command:cat > json; printf %s "$LOCKSTEP_TEXT$ADMIN" > text'], {
    keys: { 'admin-password': 'env:ADMIN' },
  })
  expect(await readFile(home.path('text'), 'utf8')).toBe(TEXT)
  expect(JSON.parse(await readFile(home.path('json'), 'utf8'))).toEqual({
    text: TEXT,
    family: 'payments',
    command: 'repair',
    outcome: 'paused',
    code: 'WRITE_FAILED',
    severity: 'critical',
    simulated: true,
    at: expect.any(String),
  })
})

test('a command may print more than the limit of an answer', async () => {
  expect(await send(['command:head -c 5000000 /dev/zero'])).toEqual([])
})

test('a receiver that fails causes a warning without its URL, command or output', async () => {
  process.env['NO_URL'] = 'TOKEN'
  const receivers = [
    `webhook:${webhook.url}/500/TOKEN`,
    `webhook:${webhook.url}/307/TOKEN`,
    'webhook:http://127.0.0.1:1/TOKEN',
    'webhook:env:NO_URL',
    'command:echo TOKEN; exit 1',
  ]
  const warnings = await send(receivers)
  expect(warnings).toHaveLength(receivers.length)
  expect(warnings.join()).not.toContain('TOKEN')
})

test('a receiver that hangs times out with a warning', async () => {
  using unreachable = await listenOnLoopback(createServer())
  const clock = {
    now: Date.now,
    wait: async () => void (await once(unreachable.server, 'request')),
  }
  expect(await send([`webhook:${unreachable.url}`], { clock })).toEqual([
    expect.stringContaining('no answer'),
  ])
})

test('a webhook is reached through the proxy, with the CA bundle', async () => {
  using proxy = await startAwsBehindProxy(home.path('ca.pem'), 'me:pass')
  process.env['HTTPS_PROXY'] = `http://me:pass@127.0.0.1:${proxy.proxyPort}`
  process.env['AWS_CA_BUNDLE'] = home.path('ca.pem')
  expect(await send(['webhook:https://portal.sso.us-east-2.amazonaws.com/hook'])).toEqual([])
  expect(proxy.tunnels).toHaveLength(1)
})

test('only the family whose approvers must sign is notified of that', async () => {
  const io = new TerminalIo(new AbortController().signal)
  const outbox = new Outbox(io, 'rotate start')
  const settings = settingsWith({ notify: [`webhook:${webhook.url}/200`] })
  for (const name of ['payments', 'billing'])
    outbox.addFamily(openFamily({ ...settings, name }, io), [])
  const commands = [new LockstepCommand('approve', {}, ['requests'])]
  io.emit('event', {
    family: 'billing',
    type: 'signatures-needed',
    message: new Message('Sign.'),
    commands,
  })
  await outbox.flush()
  expect(posted).toMatchObject([
    { family: 'billing', outcome: 'signatures-needed', text: expect.stringContaining('approve') },
  ])
})

test.each([
  ['has paged', ['200'], ['payments critical', 'billing info', 'signing info']],
  ['has no receiver', [], ['billing critical', 'signing info']],
  ['has a receiver that fails', ['500'], ['payments critical', 'billing critical', 'signing info']],
])('if the family in trouble %s, a job pages once', async (_, statuses, expected) => {
  const io = new TerminalIo(new AbortController().signal)
  io.configure({ isJob: true })
  // The warning about the receiver that fails would end up in the tests' output.
  jest.spyOn(io, 'write').mockImplementation(() => {})
  const outbox = new Outbox(io, 'rotate start')
  const settings = settingsWith({ notify: [`webhook:${webhook.url}/200`] })
  const own = statuses.flatMap(
    (status) => settingsWith({ notify: [`webhook:${webhook.url}/${status}`] }).notify ?? [],
  )
  outbox.addFamily(openFamily({ ...settings, notify: own }, io), [])
  outbox.send({ outcome: 'paused', code: 'HOOK_FAILED', lines: [] }, 'payments')
  for (const name of ['billing', 'signing']) {
    outbox.addFamily(openFamily({ ...settings, name }, io), [])
    outbox.send({ outcome: 'blocked', code: null, isWaiting: true, lines: [] }, name)
  }
  await outbox.flush()
  const messages = posted as { family: string; severity: string }[]
  expect(new Set(messages.map(({ family, severity }) => `${family} ${severity}`))).toEqual(
    new Set(expected),
  )
})

test.each([
  'https://example.com/TOKEN',
  'webhook:https://me:TOKEN@example.com',
  'sns:TOKEN.fifo',
])('the receiver %s is refused, and not repeated', async (receiver) => {
  const error = await errorOf(send([receiver]))
  expect(error.code).toBe('SETTINGS_INVALID')
  expect(JSON.stringify(error)).not.toContain('TOKEN')
})

test.each([
  ['paused', 'HOOK_FAILED', true, 'critical'],
  ['paused', 'INTERRUPTED', false, 'critical'],
  ['paused', 'PAUSE_REQUESTED', false, 'info'],
  ['failed', 'ADMIN_REFUSED', false, 'critical'],
  ['failed', 'ADMIN_REFUSED', true, 'info'],
  ['failed', 'IN_USE', false, 'info'],
  ['blocked', null, false, 'critical'],
  ['done', null, false, 'info'],
] as const)('a run that is %s with %s (at a terminal: %s) is %s', async (outcome, code, isWatched, severity) => {
  const settings = settingsWith({ notify: [`webhook:${webhook.url}/200`] })
  const family = openFamily(settings, new RecordingIo())
  await notify(family, { command: 'repair', excluded: [], isWatched }, { outcome, code, lines: [] })
  expect(posted).toMatchObject([{ severity }])
})

test('a job that was taken over is critical, unlike one that has lost a race', async () => {
  const settings = settingsWith({ notify: [`webhook:${webhook.url}/200`] })
  const family = openFamily(settings, new RecordingIo())
  const notice = failureNotice(new LeaseLostError('IN_USE', 'taken over').appendRemedy('Look.'))
  await notify(
    family,
    { command: 'rotate start', excluded: [], isWatched: false },
    { ...(notice as NoticeView), lines: [] },
  )
  expect(posted).toMatchObject([{ code: 'IN_USE', severity: 'critical' }])
})

/** Notifies of a pause, and returns the warnings. */
async function send(
  receivers: string[],
  {
    keys,
    skip = [],
    clock = systemClock,
    reason,
    lines = ['<!channel>\u0007'],
  }: { keys?: object; skip?: string[]; clock?: Clock; reason?: string; lines?: string[] } = {},
): Promise<string[]> {
  const io = new RecordingIo()
  await notify(
    openFamily(settingsWith({ notify: receivers, ...keys }), io, { services: { clock } }),
    { command: 'repair', reason, excluded: skipping(...skip).regions, isWatched: false },
    { outcome: 'paused', code: 'WRITE_FAILED', lines },
  )
  return io.warnings
}

/** Returns the messages that the simulated SNS has received during this test. */
async function readSnsMessages() {
  return (await fleet.state()).messages?.slice(earlierMessageCount)
}

function settingsWith(keys: object): FamilySettings {
  const payments = {
    source: 'us-east-1/cluster-aaaaaaaaaaa',
    cold: ['eu-west-1'],
    users: ['app_crypto'],
    state: 'file:state',
    ...keys,
  }
  const file = parseSettings(JSON.stringify({ families: { payments } }), home.path('lockstep.yaml'))
  return file.family()
}
