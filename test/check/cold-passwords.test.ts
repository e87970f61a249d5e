import { describe, expect, test } from '@jest/globals'
import { renderCheck } from '../../src/cli/views/check.js'
import { formatUser } from '../../src/core/model/hsm-user.js'
import { Secret } from '../../src/core/text/secret.js'
import type { FamilySettings } from '../../src/family/settings/settings.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { openClones } from '../../src/users/clones.js'
import { setPassword } from '../../src/users/set-password.js'
import { syncUser } from '../../src/users/sync-user.js'
import { expectScreen, stepText } from '../assertions/screens.js'
import { COLD, checkedWorld, runFailover } from '../family/keys/key-steps.js'
import { JOURNAL } from '../world/calls.js'
import { readHistoryIn, startJournaled } from '../world/journal.js'
import { A, AP, B, C, EU, FIRST_PASSWORD, type Layout, STATE, US, USER } from '../world/layout.js'
import type { World } from '../world/world.js'
import { coldNotes, drill, fullCheck, goCold, HOUR_MS } from './cold-steps.js'

const ALICE = { type: 'CU', name: 'alice' } as const
const NEW_PASSWORD = new Secret('TEST-other-1')
const WITH_RUNNING = [...COLD, { region: AP, hsms: 1 }]

describe('a cold cluster', () => {
  test("has missed both kinds of run, even after a drill's new backup", async () => {
    const world = await newWorld()
    await runRotateAdmin(world)
    await runSetPassword(world)
    const result = await fullCheck(world)
    expect(result).toMatchObject({ state: 'ready', needsAttention: false, next: null })
    expectScreen('check-cold-passwords.txt', renderCheck({ checkedAt: '', families: [result] }))
    await drill(world)
    expect(world.hsms.accept(ALICE.name, FIRST_PASSWORD, EU)).toBe(true)
    expect(await missed(world)).toEqual(['HR-55', 'INC-7'])
    await goCold(world)
    expect(await missed(world)).toEqual(['HR-55', 'INC-7'])
  })

  test("has missed nothing in rotations of the family's users, or in runs while it was started", async () => {
    const world = await newWorld()
    await world.change('rotate')
    expect(await missed(world)).toEqual([])
    await drill(world)
    await runRotateAdmin(world)
    await runSetPassword(world)
    await goCold(world)
    expect((await fullCheck(world)).findings).toEqual([])
  })

  test('has missed nothing in an unlock, or in a run that has changed nothing', async () => {
    const world = await newWorld()
    await runSetPassword(world, { name: 'users unlock' })
    world.hsms.setReachable(US, false)
    expect((await runSetPassword(world)).outcome).toBe('failed')
    world.hsms.setReachable(US, true)
    expect(await missed(world)).toEqual([])
  })

  test('has missed a run that has reached only the running cluster in its Region', async () => {
    const world = await newWorld({ clusters: [...COLD, { region: EU, hsms: 1 }] })
    await runSetPassword(world)
    expect(await missed(world)).toEqual(['HR-55'])
  })

  test("is told to repeat the run, but never to delete its HSM, while it has an outage's traffic", async () => {
    const world = await newWorld()
    await runSetPassword(world)
    await runFailover(world, { start: [EU] })
    const note = (await fullCheck(world)).findings.find(({ code }) => code === 'COLD_BEHIND')
    expect(stepText(note?.remedy)).toContain('"Go cold again"')
  })
})

describe('a missed run ends', () => {
  test('when it is repeated on the started cluster, and not by a repeat of the other kind', async () => {
    const world = await newWorld()
    await runRotateAdmin(world)
    await runSetPassword(world)
    world.hsms.add(B)
    await runRotateAdmin(world)
    expect(await missed(world)).toEqual(['HR-55'])
    await runSetPassword(world, { to: [EU] })
    await goCold(world)
    expect(await missed(world)).toEqual([])
  })

  test('with a repeat that is partial because another Region lacks the user', async () => {
    const world = await newWorld({ clusters: WITH_RUNNING })
    world.hsms.deleteUser(ALICE.name, AP)
    await runSetPassword(world)
    world.hsms.add(B)
    expect((await runSetPassword(world)).outcome).toBe('partial')
    await goCold(world)
    expect(await missed(world)).toEqual([])
  })

  test('but not with a repeat whose write has failed there', async () => {
    const world = await newWorld()
    await runSetPassword(world)
    world.hsms.add(B)
    world.calls.at({ name: 'setPassword', region: EU }, 'deny')
    expect((await runSetPassword(world, { reason: 'HR-56' })).outcome).toBe('partial')
    await goCold(world)
    expect(await missed(world)).toEqual(['HR-56', 'HR-55'])
  })

  test('when the user, which the backup lacks, is copied to the started cluster', async () => {
    const world = await newWorld()
    await runSetPassword(world)
    world.hsms.add(B)
    world.hsms.deleteUser(ALICE.name, EU)
    await startJournaled(world, { name: 'users sync' }, async (family, { tracker }) => {
      tracker.user = formatUser(ALICE)
      return syncUser(await openClones(family), {
        user: ALICE,
        from: A,
        to: [B],
        confirm: async () => true,
      })
    }).result()
    await goCold(world)
    expect(await missed(world)).toEqual([])
  })

  test('after a drill, if no running cluster has the user', async () => {
    const world = await newWorld()
    await runSetPassword(world)
    world.hsms.deleteUser(ALICE.name)
    expect(await missed(world)).toEqual(['HR-55'])
    await drill(world)
    expect(await missed(world)).toEqual(['HR-55'])
    await goCold(world)
    expect(await missed(world)).toEqual([])
  })

  test('after a drill, if the family no longer rotates its admins', async () => {
    const world = await newWorld()
    await runRotateAdmin(world)
    await drill(world)
    await goCold(world)
    world.settings = { ...world.settings, secondAdmin: undefined, adminState: undefined }
    expect(await missed(world)).toEqual([])
  })

  test('when another family begins to rotate the user', async () => {
    const world = await newWorld()
    await runSetPassword(world)
    addNeighbor(world, [ALICE])
    expect(await missed(world)).toEqual([])
  })

  test.each([
    ['a newer backup', 0, []],
    ['but not an older one', -2 * HOUR_MS, ['HR-55']],
  ])('when a cluster from %s replaces the cold one', async (_, backupAgeMs, reasons) => {
    const world = await newWorld({ clusters: [...COLD, { region: EU, hsms: 0, unlisted: true }] })
    await runSetPassword(world)
    await world.time.pass(HOUR_MS)
    const [source, cold] = world.settings.members
    world.settings = { ...world.settings, members: [source, { ...(cold ?? source), clusterId: C }] }
    Object.assign(world.hsms.fleet.clusters[2] ?? {}, { createdAt: world.time.now() / 1000 })
    dateBackups(world, world.time.now() + backupAgeMs)
    expect(await missed(world)).toEqual(reasons)
  })

  test('when a newer backup is copied to a Region that has only backups', async () => {
    const world = await newWorld({ clusters: COLD.slice(0, 1), backupRegions: [EU] })
    await runSetPassword(world)
    expect(await missed(world)).toEqual(['HR-55'])
    dateBackups(world, world.time.now())
    expect(await missed(world)).toEqual([])
  })
})

describe('with another family on the same clusters', () => {
  /** Returns a world in which only the other family's journal has a repeat, and which has missed a later run. */
  async function repeatedByNeighbor(): Promise<World> {
    const world = await newWorld()
    const neighbor = addNeighbor(world, [{ type: 'CU', name: 'app_sign' }])
    await runSetPassword(world)
    world.hsms.add(B)
    const own = world.settings
    world.settings = neighbor
    await world.change('repair', {
      currentPasswords: [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }],
    })
    await runSetPassword(world)
    world.settings = own
    await goCold(world)
    await runRotateAdmin(world)
    return world
  }

  test('a repeat under that name counts', async () => {
    expect(await missed(await repeatedByNeighbor())).toEqual(['INC-7'])
  })

  test("only the runs after the backup count if its journal can't be read", async () => {
    const world = await repeatedByNeighbor()
    world.calls.at({ secret: 'lockstep/sign' }, 'deny', 'always')
    expect(await missed(world)).toEqual(['INC-7'])
  })

  test("an older run counts if that family hasn't repeated it, whose journal is read only then", async () => {
    const world = await newWorld()
    addNeighbor(world, [{ type: 'CU', name: 'app_sign' }])
    await runSetPassword(world)
    await fullCheck(world)
    expect(world.calls.matching({ secret: 'lockstep/sign' })).toEqual([])
    await drill(world)
    await goCold(world)
    expect(await missed(world)).toEqual(['HR-55'])
  })
})

describe('the journal', () => {
  test("doesn't say that rotate admin has reached a Region without HSMs", async () => {
    const world = await newWorld()
    await runRotateAdmin(world)
    const { runs } = await readHistoryIn(world)
    expect(runs.find(({ kind }) => kind === 'rotate-admin')?.reached).toEqual([US])
  })

  test.each<[string, (world: World) => unknown]>([
    ['denied', (world) => world.calls.at({ label: JOURNAL }, 'deny', 'always')],
    [
      'damaged',
      (world) =>
        world.cloud.send(US, 'PutSecretValue', {
          SecretId: STATE,
          SecretString: '{',
          VersionStages: [JOURNAL],
        }),
    ],
  ])('gets a note if it is %s, and the family stays ready', async (_, breakJournal) => {
    const world = await newWorld()
    await runSetPassword(world)
    breakJournal(world)
    const { state, findings } = await fullCheck(world)
    expect([state, ...findings.map(({ code }) => code)]).toEqual(['ready', 'NOT_CHECKED'])
  })

  test("of another running Region serves if the source's can't be read", async () => {
    const world = await newWorld({ clusters: WITH_RUNNING })
    await runSetPassword(world)
    world.calls.at({ label: JOURNAL, region: US }, 'deny', 'always')
    expect(await missed(world)).toEqual(['HR-55'])
  })

  test('of the cold Region counts if only that has the repeat', async () => {
    const world = await newWorld()
    await runSetPassword(world)
    world.hsms.add(B)
    world.calls.at({ name: 'PutSecretValue', label: JOURNAL, region: US }, 'deny', 'always')
    await runSetPassword(world, { to: [EU] })
    await goCold(world)
    expect(await missed(world)).toEqual([])
  })

  test("isn't read without a cold Region", async () => {
    const world = await checkedWorld()
    expect(world.calls.matching({ label: JOURNAL })).toEqual([])
  })
})

function newWorld(layout?: Layout): Promise<World> {
  const settings = { users: [{ type: 'CU', name: USER }] } as const
  const users = [USER, ALICE.name, 'app_sign'] as const
  return checkedWorld({ clusters: COLD, users, secondAdmin: true, settings, ...layout })
}

/** Adds the family "sign" on the same clusters to the world's settings, and returns its own. */
function addNeighbor(world: World, users: FamilySettings['users']): FamilySettings {
  const state = { kind: 'secretsmanager', value: 'lockstep/sign' } as const
  for (const region of world.settings.regions)
    world.cloud.send(region, 'CreateSecret', { Name: state.value })
  const neighbor = { ...world.settings, name: 'sign', users, state, secret: undefined }
  world.settings = { ...world.settings, neighbors: [neighbor] }
  return neighbor
}

function dateBackups({ hsms }: World, at: number): void {
  hsms.allBackups = hsms.allBackups.map((backup) => ({ ...backup, createdAt: at / 1000 }))
}

async function runRotateAdmin(world: World): Promise<void> {
  const { outcome } = await startJournaled(
    world,
    { name: 'rotate admin', reason: 'INC-7' },
    (family) => rotateAdmins(family, { confirm: world.confirm }),
  ).result()
  expect(outcome).toBe('done')
}

function runSetPassword(
  world: World,
  {
    name = 'users set-password',
    reason = 'HR-55',
    to,
  }: { name?: string; reason?: string; to?: string[] } = {},
): Promise<{ outcome: string }> {
  return startJournaled(world, { name, reason }, async (family, { tracker }) => {
    tracker.user = formatUser(ALICE)
    const password = world.sourceOf(NEW_PASSWORD)
    return setPassword(await openClones(family), {
      user: ALICE,
      password,
      to,
      confirm: async () => true,
    })
  }).result()
}

/** Runs `check`, and returns the reasons of the runs that it calls missed, newest first. */
async function missed(world: World): Promise<string[]> {
  return (await coldNotes(world)).flatMap((note) => note.match(/(?<=\()[A-Z]+-\d+/g) ?? [])
}
