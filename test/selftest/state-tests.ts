import {
  DeleteSecretCommand,
  ListSecretVersionIdsCommand,
  UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager'
import { beforeEach, describe, expect, test } from '@jest/globals'
import type { AwsSecret } from '../../src/aws/secret.js'
import type { Clock } from '../../src/core/io/clock.js'
import { UntrustedText } from '../../src/core/text/printable.js'
import { Secret } from '../../src/core/text/secret.js'
import { openFamily } from '../../src/family/context/family.js'
import { SecretsManagerBackend } from '../../src/family/state/secrets-manager-backend.js'
import { StoredState } from '../../src/family/state/stored-state.js'
import { errorOf } from '../assertions/errors.js'
import { RecordingIo } from '../harness/io.js'
import { ADMIN_PASSWORD, OLD } from '../hsm/fleet.js'
import { change } from '../world/changes.js'
import { ADMIN_SECRET, EU, STATE, settingsOf, US } from '../world/layout.js'
import type { StandIns } from './stand-ins.js'

const NOW = '2026-12-01T00:00:00.000Z'
const CLOCK: Clock = { now: () => Date.parse(NOW), wait: async () => undefined }
/** A version ID as Terraform makes it, which isn't a UUID. */
const FOREIGN_ID = 'terraform-20261201000000000000000001'

/**
 * Defines the tests of a state in Secrets Manager. `test/selftest` runs them on the simulator and
 * on moto.
 */
export function describeStateTests(start: () => Promise<StandIns>): void {
  describe('a state', () => {
    let standIns: StandIns
    let secret: AwsSecret
    beforeEach(async () => {
      standIns = await start()
      secret = await standIns.secrets.create()
    })

    test('gets no version from a read or a test for write access, whether it is empty or not', async () => {
      const client = await standIns.aws.secretsManager(secret.scope)
      const input = { SecretId: secret.name, IncludeDeprecated: true }
      for (const revision of [0, 1]) {
        const state = await openState(secret)
        await state.requireWritable()
        const { Versions } = await client.send(new ListSecretVersionIdsCommand(input))
        expect(Versions).toHaveLength(revision)
        expect(state).toMatchObject({ damage: null, document: { revision } })
        await takeLease(state, 'a')
      }
    })

    test('is written by one of the runs that race, whether it is empty or not', async () => {
      for (const revision of [1, 2]) {
        const runs = await Promise.all([1, 2, 3].map(() => openState(secret)))
        const ends = await Promise.all(
          runs.map((state, index) =>
            takeLease(state, `run-${revision}-${index}`).catch(({ code }) => code),
          ),
        )
        const { document } = await openState(secret)
        expect(ends.sort()).toEqual(['IN_USE', 'IN_USE', document.lease?.holder.raw])
        expect(document.revision).toBe(revision)
      }
    })

    test('shares its secret with a key memory, which only one of the runs that race writes', async () => {
      await takeLease(await openState(secret), 'a')
      for (const race of [1, 2]) {
        const memories = (await Promise.all([1, 2].map(() => openState(secret)))).map((state) =>
          state.labeled('keys'),
        )
        const read = await Promise.all(
          memories.map(async (memory) => ({ memory, after: await memory.read() })),
        )
        const written = await Promise.all(
          read.map(({ memory, after }, index) =>
            memory.write(after, new Secret(`${race} ${index}`)),
          ),
        )
        const stored = await secret.read('LOCKSTEP_KEYS')
        expect(written.map(({ id }) => id)).toEqual([stored?.id, stored?.id])
        expect(stored?.text.reveal()).toMatch(new RegExp(`^${race} `))
        await takeLease(await openState(secret), 'a')
      }
      expect((await openState(secret)).document.revision).toBe(3)
    })

    test('stays as it is if a run goes on long after it was taken over', async () => {
      const late = await openState(secret)
      await takeLease(late, 'late')
      for (const holder of 'abc') await takeLease(await openState(secret), holder)
      await late.requireWritable()
      expect((await errorOf(late.confirmLease())).code).toBe('IN_USE')
      expect((await errorOf(takeLease(late, 'late'))).code).toBe('IN_USE')
      expect((await openState(secret)).document).toMatchObject({
        revision: 4,
        lease: { holder: { raw: 'c' } },
      })
    })

    test("keeps a write whose answer was lost, and takes its holder's next one", async () => {
      const state = await openState(secret)
      await takeLease(state, 'a')
      const inFlight = { until: NOW, generation: null }
      await (await openState(secret)).update((draft) => Object.assign(draft, { inFlight }))
      await state.update((draft) => Object.assign(draft, { lease: null }))
      expect((await openState(secret)).document).toMatchObject({
        revision: 3,
        inFlight,
        lease: null,
      })
    })

    test('that another tool has overwritten is damaged, and can be written once it is emptied', async () => {
      await takeLease(await openState(secret), 'a')
      await fill(secret, 'placeholder')
      expect((await openState(secret)).damage).not.toBeNull()
      await secret.put({ id: 'emptied-by-a-person'.padEnd(32, '-'), text: new Secret('{}') })
      await takeLease(await openState(secret), 'b')
      expect((await openState(secret)).document.lease?.holder.raw).toBe('b')
    })

    test("whose AWSCURRENT was moved back isn't written", async () => {
      const ids = []
      for (const holder of 'ab') {
        await takeLease(await openState(secret), holder)
        ids.push((await secret.read())?.id)
      }
      const client = await standIns.aws.secretsManager(secret.scope)
      await client.send(
        new UpdateSecretVersionStageCommand({
          SecretId: secret.name,
          VersionStage: 'AWSCURRENT',
          MoveToVersionId: ids[0],
          RemoveFromVersionId: ids[1],
        }),
      )
      expect((await errorOf(takeLease(await openState(secret), 'c'))).code).toBe('STATE_UNUSABLE')
    })

    test('is refused as a primary and as a replica', async () => {
      for (const copy of Object.values(await standIns.secrets.createReplicated()))
        expect((await errorOf(openState(copy))).code).toBe('STATE_UNUSABLE')
    })

    test.each([
      { RecoveryWindowInDays: 7 },
      { ForceDeleteWithoutRecovery: true },
    ])("that was deleted with %j doesn't count as empty", async (how) => {
      const client = await standIns.aws.secretsManager(secret.scope)
      await client.send(new DeleteSecretCommand({ SecretId: secret.name, ...how }))
      expect((await errorOf(openState(secret))).code).toBe('SECRET_UNUSABLE')
    })
  })

  test("a rotation and its rollback publish the HSMs' password, also to an empty secret", async () => {
    const { sim, aws, secrets } = await start()
    const clusters = [
      { region: US, hsms: 3 },
      { region: EU, hsms: 2 },
    ]
    for (const { region } of clusters) {
      await secrets.create(region, STATE)
      await fill(await secrets.create(region, ADMIN_SECRET), ADMIN_PASSWORD.reveal())
    }
    const filled = await secrets.create(US, 'hsm/payments/app')
    const empty = await secrets.create(EU, filled.name)
    await fill(filled, JSON.stringify({ username: 'app', password: OLD.reveal() }))

    const settings = settingsOf({ clusters, users: ['app'] })
    for (const action of ['rotate', 'rollback'] as const) {
      const family = openFamily(settings, new RecordingIo(), { services: { aws } })
      await change(family, action, { confirm: async () => true })
      for (const published of [filled, empty]) {
        const { password } = JSON.parse((await secrets.readSettledText(published)) ?? '')
        const { hsms } = await sim.check('CU:app', password)
        expect(hsms.filter(({ match }) => match)).toHaveLength(5)
        expect(password === OLD.reveal()).toBe(action === 'rollback')
      }
    }
  })
}

/** Reads the state as a new process would. */
async function openState(secret: AwsSecret): Promise<StoredState> {
  const backend = new SecretsManagerBackend(secret, CLOCK)
  return new StoredState(secret.scope.region, backend, CLOCK, await backend.read())
}

async function takeLease(state: StoredState, holder: string): Promise<string> {
  await state.update((draft) => {
    draft.lease = { holder: new UntrustedText(holder), until: NOW }
  })
  state.markLeaseTaken(holder)
  return holder
}

/** Writes a secret as another tool would. */
function fill(secret: AwsSecret, text: string): Promise<boolean> {
  return secret.put({ id: FOREIGN_ID, text: new Secret(text) })
}
