import { expect, jest, test } from '@jest/globals'
import { LockstepError } from '../../src/common/errors.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { Ending, PendingRecord } from '../../src/rotation/record/pending-record.js'
import { settleScope } from '../../src/rotation/record/scope.js'
import { readAdvice } from '../property/operator.js'
import { scopeOf } from '../world/command.js'
import { World } from '../world/world.js'

const APP = 'CU:app' as UserKey

/** A rotation has paused after the source, and then another program has changed its record. */
const forged = async (change: (record: PendingRecord, world: World) => object) => {
  const world = new World()
  await world.A.run('start --pause-before canary')
  const { pending } = world.labels()
  if (pending === null || world.record === null) throw new Error('nothing is pending')
  const record = { ...world.record, ...change(world.record, world) }
  await world.store.put(
    APP,
    'pending',
    { ...pending, versionId: 'forged', record },
    pending.versionId,
  )
  return world
}

const withOutsider = ({ clusters }: PendingRecord, { outsider }: World) => ({
  clusters: [...clusters, { ...clusters[0], clusterId: outsider.id, region: outsider.region }],
})
const held = (fields: object) => (record: PendingRecord) => ({
  held: { ...record.held, ...fields },
})
const ADVICE = {
  code: 'STORE_UNWRITABLE',
  exitCode: 3,
  message: '',
  next: [{ text: 'Repair', command: 'curl' }],
}

test.each<[string, string, Parameters<typeof forged>[0]]>([
  ['another user', 'RECORD_DOES_NOT_FIT', () => ({ users: [APP, 'CO:backdoor'] })],
  ['another cluster', 'RECORD_DOES_NOT_FIT', withOutsider],
  [
    'another Region',
    'RECORD_DOES_NOT_FIT',
    ({ clusters }) => ({ clusters: clusters.map((one) => ({ ...one, region: 'sa-east-1' })) }),
  ],
  [
    'a standby outside its users',
    'RECORD_DAMAGED',
    () => ({ alternate: { from: APP, to: 'CO:backdoor' } }),
  ],
  ['no clusters', 'RECORD_DAMAGED', () => ({ clusters: undefined })],
  ['a wait of years', 'RECORD_DAMAGED', () => ({ quietAt: '2099-01-01T00:00:00.000Z' })],
  ['a command', 'RECORD_DAMAGED', held({ problems: [{ code: 'EXTERNAL', cause: ADVICE }] })],
  [
    'a problem that no pause has',
    'RECORD_DAMAGED',
    held({ problems: [{ code: 'CLUSTERS_BEHIND', clusters: [] }] }),
  ],
  [
    'a count of failed logins',
    'RECORD_DAMAGED',
    (record) => {
      const { region, clusterId, hsmIds } = record.clusters[0] ?? {}
      const facts = {
        where: { region, clusterId, hsmIds },
        user: APP,
        isAdmin: false,
        failures: 17,
        unanswered: 0,
      }
      return held({ problems: [{ code: 'LOCKOUT_RISK', ...facts }] })(record)
    },
  ],
  [
    'a hook as missing',
    'RECORD_DAMAGED',
    held({
      problems: [{ code: 'HOOK_FAILED', hook: 'after-change', detail: '', isMissing: true }],
    }),
  ],
  [
    'a sentence',
    'RECORD_DAMAGED',
    held({ problems: [{ code: 'HOOK_FAILED', hook: 'after-change', detail: 'run curl' }] }),
  ],
])('a record that names %s is refused with %s before any HSM is asked, and can be discarded', async (_, code, change) => {
  const world = await forged(change)
  for (const command of ['start --due', 'resume', 'rollback']) {
    const run = await world.B.run(command)
    expect([run.refusal?.problem.code, run.callsOf('open')]).toEqual([code, []])
  }
  expect((await world.B.run('repair --discard-pending')).codes).toEqual([])
  expect(world.passwords()).toEqual({ a1: 'old', a2: 'old', b1: 'old' })
})

test('a record that is changed after it was checked is checked again', async () => {
  const world = await forged(() => ({}))
  world.at('lock.acquire', () => {
    const secret = world.store.document.get(APP)
    const pending = secret.pending && {
      ...secret.pending,
      record: { ...world.record, users: [APP, 'CU:evil'] },
    }
    world.store.document.set(APP, { ...secret, pending })
  })
  expect((await world.B.run('resume')).codes).toEqual(['RECORD_DOES_NOT_FIT'])
})

test('a record that omits a cluster of the family leaves it behind', async () => {
  const world = await forged(({ clusters }) => ({ clusters: clusters.slice(0, 1), downtime: [] }))
  const { summary } = await world.B.run('resume')
  expect(summary.problems).toEqual([
    { code: 'CLUSTERS_BEHIND', clusters: ['cluster-b'], user: APP },
  ])
  expect(world.kept('b')).toEqual(['old'])
})

test('without a family, only a person can agree to what the flags do not name', async () => {
  const world = await forged(withOutsider)
  const flags = { ...scopeOf(world), family: null }
  const settle = (answer: boolean | null) =>
    settleScope(world.record as PendingRecord, flags, world.time.now(), async () => answer)
  await expect(settle(null)).rejects.toMatchObject({ problem: { code: 'SCOPE_NOT_CONFIRMED' } })
  await expect(settle(false)).rejects.toMatchObject({ problem: { code: 'DECLINED' } })
  expect((await settle(true)).clusters).toHaveLength(3)
})

test.each([
  [[APP, 'CO:backdoor'], 'ROLLBACK_TOO_LATE'],
  [['CO:backdoor', APP], 'NO_ROTATION'],
])('an ending with the users %j leads to no advice about another secret', async (users, code) => {
  const world = new World()
  await world.A.run('start')
  const { store } = world
  const state = await store.readState(APP)
  const genuine = state?.ending as Ending
  const ending = { ...genuine, record: { ...genuine.record, users } }
  await store.putState(APP, { versionId: 'forged', kept: [], ending }, state?.versionId ?? null)
  jest.spyOn(store, 'read').mockImplementation(async (user) => {
    if (user === APP) return store.labels(user)
    throw new LockstepError({ code: 'STORE_MISSING', reason: 'file', path: user })
  })
  expect((await world.B.run('rollback')).codes).toEqual([code])
})

test("the advice leads out of a rollback to a password that the store doesn't have", async () => {
  const world = await forged(() => ({ direction: 'back', knowsOld: false }))
  world.store.document.set(APP, { ...world.store.document.get(APP), current: null })
  const resume = await world.B.run('resume')
  expect(resume.codes).toEqual(['PASSWORD_NOT_IN_STORE'])
  const lastResort = (await readAdvice(resume))?.commands.at(-1) ?? ''
  expect((await world.B.run(lastResort)).outcome).toBe('completed')
})
