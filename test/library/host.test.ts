import { expect, test } from '@jest/globals'
import { locksFolder, prepareStateFolder } from '../../src/host/folders.js'
import {
  type Host,
  LockstepError,
  openFamily,
  type Problem,
  parseSettings,
  type RotateOptions,
  withOverrides,
} from '../../src/index.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import { awsEnvironment } from '../helpers/aws-environment.js'
import { ADMIN_PASSWORD, OLD_PASSWORD, testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { STORE_RECIPIENT } from '../helpers/stores.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const USER = 'CU:app_crypto'
const families = {
  paused: testFamily('paused'),
  declined: testFamily('declined'),
  alone: testFamily('alone'),
  prompt: testFamily('prompt'),
  twice: testFamily('twice'),
  unanswered: testFamily('unanswered'),
  unprompted: testFamily('unprompted'),
  mfa: testFamily('mfa'),
  watched: testFamily('watched'),
  text: testFamily('text', { hsmType: 'hsm1.medium' }),
  racing: testFamily('racing'),
}
const configureAws = awsEnvironment()
const fleet = sharedFleet(families)

/** Points this process at the simulator, with the passwords in its environment. */
const prepare = async (name: keyof typeof families, adminPassword = 'env:ADMIN') => {
  const place = await fleet.at(name)
  const { HOME, TMPDIR, ...env } = place.env
  Object.assign(process.env, env)
  const text = {
    source: families[name].source,
    destination: families[name].destination,
    user: USER,
    admin: 'admin',
    'admin-password': adminPassword,
    'current-password': 'env:OLD',
    'new-password': 'env:NEW',
    store: `file:${place.storePath}`,
    'store-recipient': STORE_RECIPIENT,
    'store-identity': 'env:STORE_KEY',
  }
  return { place, settings: parseSettings(text, { name }) }
}

test("the host's signal pauses a rotation, and a family with another host resumes it", async () => {
  const { place, settings } = await prepare('paused')
  const stop = new AbortController()
  const host: Host = {
    signal: stop.signal,
    emit: (event) => {
      if (event.type === 'progress' && event.entry.event.type === 'answer') stop.abort()
    },
  }

  const { summary: paused } = await openFamily(settings, host).rotate({ confirmed: true })
  expect(paused.outcome).toBe('paused')
  expect(paused.problems).toMatchObject([{ code: 'INTERRUPTED' }])
  expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, false])

  const { summary } = await openFamily(settings).resume({ rotationId: paused.rotationId })
  expect(summary.outcome).toBe('completed')
  expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, true])
})

test('a declined question is a result with the plan, and changes nothing', async () => {
  const { place, settings } = await prepare('declined')

  const { summary, preview } = await openFamily(settings, { confirm: async () => false }).rotate()

  expect(summary.outcome).toBe('refused')
  expect(summary.problems).toMatchObject([{ code: 'DECLINED' }])
  expect(preview?.plan.rollback.possible).toBe(true)
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true])
  expect(await place.kept()).toMatchObject({ store: false, locks: [] })
})

test("the host's signal ends a question that has no answer, and frees the clusters", async () => {
  const { place, settings } = await prepare('unanswered')
  const stop = new AbortController()
  const confirm = () => new Promise<boolean>(() => stop.abort())

  const { summary } = await openFamily(settings, { confirm, signal: stop.signal }).rotate()

  expect(summary).toMatchObject({ outcome: 'refused', problems: [{ code: 'INTERRUPTED' }] })
  expect(await place.kept()).toMatchObject({ store: false, locks: [] })
})

test("the host's signal ends a prompt for a secret", async () => {
  const { place, settings } = await prepare('unprompted', 'prompt')
  const stop = new AbortController()
  const askSecret = () => new Promise<string>(() => stop.abort())

  const rotation = openFamily(settings, { askSecret, signal: stop.signal }).rotate({
    confirmed: true,
  })

  await expect(rotation).rejects.toMatchObject({ problem: { code: 'INTERRUPTED' } })
  expect(await place.kept()).toMatchObject({ store: false, locks: [] })
})

test('an MFA code is still asked for after the signal, because a pause needs AWS', async () => {
  const { place, settings } = await prepare('mfa')
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: key } = place.env
  const account = 'arn:aws:iam::111122223333'
  await configureAws(
    `[profile keys]\naws_access_key_id = ${id}\naws_secret_access_key = ${key}\n` +
      `[profile hsm]\nsource_profile = keys\nrole_arn = ${account}:role/hsm\nmfa_serial = ${account}:mfa/me\n`,
  )
  const asked: string[] = []
  const askSecret: Host['askSecret'] = async ({ kind }) => {
    asked.push(kind)
    return '123456'
  }
  const signingIn = withOverrides(settings, parseSettings({ profile: 'hsm' }))

  await openFamily(signingIn, { askSecret, signal: AbortSignal.abort() }).listUsers()

  expect(asked).toEqual(['mfa-code'])
})

test("a watcher of a resume isn't sent the step at which the run before it stopped", async () => {
  const { settings } = await prepare('watched')
  const { summary } = await openFamily(settings).rotate({ confirmed: true, pauseBefore: 'canary' })
  const { rotationId } = summary
  const seen: string[] = []
  // The watcher only looks once, while the resume has its locks and no entry yet.
  const watcher: Host = {
    signal: AbortSignal.abort(),
    emit: (event) => seen.push(event.type),
  }
  const clusterIds = summary.clusters.map(({ clusterId }) => clusterId)
  const lock = await machineLocks(locksFolder()).acquire(clusterIds, rotationId)

  await openFamily(settings, watcher).watch({ rotationId })
  await lock.release()

  expect(seen).toEqual(['notice'])
})

test('a second rotation of the same clusters in one process finds them in use', async () => {
  const { settings } = await prepare('twice')
  const problems: Problem[] = []
  const confirm = async () => {
    const { summary } = await openFamily(settings).rotate({ confirmed: true })
    problems.push(...summary.problems)
    return true
  }

  const { summary } = await openFamily(settings, { confirm }).rotate()

  expect(problems).toMatchObject([{ code: 'LOCKED' }])
  expect(summary.outcome).toBe('completed')
})

test("a scheduled run isn't due if another one of this process has ended its rotation", async () => {
  const { settings } = await prepare('racing', 'prompt')
  await prepareStateFolder()
  const open = (host: Host) =>
    openFamily(
      { ...settings, everyMs: 86_400_000 },
      { askSecret: async () => ADMIN_PASSWORD, ...host },
    )
  await open({}).rotate({ confirmed: true, pauseBefore: 'source' })
  // By its prompt, the run has found the rotation open, and has no lock yet.
  const askSecret = async () => {
    await open({}).resume()
    return ADMIN_PASSWORD
  }

  const result = await open({ askSecret }).rotateIfDue({ confirmed: true })

  expect(result).toMatchObject({ problem: null, behind: [] })
})

test('no option takes the text "false" for consent', async () => {
  const { settings } = await prepare('text')
  const text = 'false' as unknown as boolean
  const family = openFamily({ ...settings, currentPasswords: [] })
  const currentPasswords = settings.currentPasswords
  const codeOf = async (options: RotateOptions) =>
    (await family.rotate({ confirmed: true, ...options })).summary.problems[0]?.code

  await expect(family.syncUser({ from: '0', confirmed: text })).rejects.toMatchObject({
    code: 'CONFIRMATION_REQUIRED',
  })
  expect(await codeOf({ noRollback: text })).toBe('OLD_PASSWORD_UNKNOWN')
  expect(await codeOf({ currentPasswords, pauseBefore: 'source' })).toBe('PAUSE_REQUESTED')
  expect(await codeOf({ currentPasswords, discardPending: text })).toBe('ROTATION_IN_PROGRESS')
  await expect(openFamily({ ...settings, allowSelfApproval: text }).plan()).rejects.toMatchObject({
    code: 'BAD_SETTING',
  })
})

test('without a host, a rotation starts only if it is confirmed in advance', async () => {
  const { place, settings } = await prepare('alone')
  const family = openFamily(settings)

  expect((await family.rotate()).summary.problems).toMatchObject([
    { code: 'CONFIRMATION_REQUIRED' },
  ])
  expect(await place.holds(USER, OLD_PASSWORD)).toEqual([true, true])

  expect((await family.rotate({ confirmed: true })).summary.outcome).toBe('completed')
  expect(await place.holds(USER, NEW_PASSWORD)).toEqual([true, true])
})

test('without a host, a secret that needs a prompt is an error with a code', async () => {
  const { settings } = await prepare('prompt', 'prompt')

  const rotation = openFamily(settings).rotate({ confirmed: true })

  await expect(rotation).rejects.toBeInstanceOf(LockstepError)
  await expect(rotation).rejects.toMatchObject({ problem: { code: 'NO_TERMINAL' } })
})
