// A family whose lockstep.yaml was copied for staging, and still names production's secret.
import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { FamilyContext } from '../../../src/family/context/family.js'
import { rotateAdmins } from '../../../src/rotation/rotate-admins.js'
import { rotateIfDue } from '../../../src/rotation/schedule.js'
import { errorOf } from '../../assertions/errors.js'
import { commandsIn, stepText } from '../../assertions/screens.js'
import { change } from '../../world/changes.js'
import {
  ADMIN,
  ADMIN_PASSWORD,
  ADMIN_SECRET,
  AP,
  EU,
  FIRST_PASSWORD,
  type Layout,
  US,
  USER,
} from '../../world/layout.js'
import { failBackOne, failOverOne } from '../../world/recovery.js'
import { rotatedWorld, World } from '../../world/world.js'

type Command = (world: World, family: FamilyContext) => Promise<unknown>

const PRODUCTION = new Secret('TEST-production')
const WARNING = "another family's secret"

const rotate: Command = ({ confirm }, family) => change(family, 'rotate', { confirm })

describe.each(['cloudhsm-cli', 'cmu'] as const)('without a terminal (%s)', (utility) => {
  test.each<[string, Command]>([
    ['a rotation', rotate],
    ['a job', ({ confirm }, family) => rotateIfDue(family, { confirm })],
    [
      'a rotation with --current-password',
      (world, family) => change(family, 'rotate', withCurrent(world)),
    ],
    [
      'a repair with --current-password',
      (world, family) => change(family, 'repair', withCurrent(world)),
    ],
  ])('%s keeps a refused secret, also the second time', async (_, command) => {
    const world = stagingWorld({ utility, hooks: true, settings: { everyMs: 86_400_000 } })
    await expectRefusal(world, command)
    world.calls.all.length = 0
    await expectRefusal(world, command)
    expect(world.calls.matching({ outcome: 'login-refused' }).length).toBe(0)
  })
})

test.each<[string, Layout]>([
  ['alternating users', { alternate: true }],
  ["a second user, whose secret is the family's own", { users: [USER, 'batch'] }],
  [
    'a cold Region',
    {
      clusters: [
        { region: US, hsms: 1 },
        { region: EU, hsms: 0 },
      ],
    },
  ],
])('a refused secret is kept with %s', async (_, layout) => {
  await expectRefusal(stagingWorld(layout), rotate)
})

test("a refused secret is kept although the other Regions' secrets are empty", async () => {
  const world = new World({ secrets: 'empty' })
  world.overwriteSecret(EU, PRODUCTION)
  await expectRefusal(world, rotate)
})

test('the steps of a check, a repair and a failover warn of the secret, and no later change overwrites it', async () => {
  const world = stagingWorld()
  expect((await world.run(checkFamily)).next?.instruction).toContain(WARNING)
  expect((await errorOf(world.change('repair'))).remedy?.instruction).toContain(WARNING)
  await expectRefusal(world, rotate)
  const { next } = await world.run((family) =>
    failOverOne(family, { lost: [US], confirm: world.confirm }),
  )
  expect(next?.instruction).toContain(WARNING)
  await expectRefusal(world, (_, family) => failBackOne(family, withCurrent(world)))
})

test.each([
  true,
  false,
])("a person's answer decides, and not their yes to the plan (%s)", async (answer) => {
  const world = stagingWorld()
  const questions: string[] = []
  await world
    .start((family) => {
      family.io.askYesNo = async (question) => {
        questions.push(question)
        return answer
      }
      return change(family, 'rotate', { confirm: world.confirm, isInteractive: true })
    })
    .stopped()
  expect(questions).toEqual([expect.stringContaining(`Overwrite ${world.secretOf()}?`)])
  expect(world.acceptsPublished(EU)).toBe(answer)
})

describe('nobody is asked', () => {
  test('if one Region accepts its secret', async () => {
    const world = stagingWorld()
    world.overwriteSecret(AP, FIRST_PASSWORD)
    expect((await world.change('rotate')).outcome).toBe('done')
  })

  test('if the family has a history', async () => {
    const world = await rotatedWorld()
    for (const region of world.settings.regions) world.overwriteSecret(region, PRODUCTION)
    expect((await world.change('rotate')).outcome).toBe('done')
  })

  test("if a repair only unlocks the user with the secret's password", async () => {
    const world = new World()
    world.hsms.lock(USER)
    expect((await world.change('repair', withCurrent(world))).outcome).toBe('done')
  })
})

test("a first rotate admin keeps an admin's secret that has another password, without trying that", async () => {
  const world = new World({ secondAdmin: true })
  for (const region of world.settings.regions)
    world.cloud.write(region, ADMIN_SECRET, PRODUCTION.reveal())
  const adminPasswords = [{ clusterId: null, source: world.sourceOf(ADMIN_PASSWORD) }]
  const run = world.run((family) => rotateAdmins(family, { confirm: world.confirm }), {
    adminPasswords,
  })
  expect((await errorOf(run)).message).toContain('"admin-password" in lockstep.yaml may name')
  expect(world.cloud.read(EU, ADMIN_SECRET) === PRODUCTION.reveal()).toBe(true)
  expect(world.calls.matching({ user: ADMIN, outcome: 'login-refused' }).length).toBe(0)
})

function stagingWorld(layout?: Layout): World {
  const world = new World(layout)
  for (const region of world.settings.regions) world.overwriteSecret(region, PRODUCTION)
  return world
}

/** Returns a request whose `--current-password` is the one that staging's HSMs have. */
function withCurrent(world: World) {
  const currentPasswords = [{ user: USER, source: world.sourceOf(FIRST_PASSWORD) }]
  return { confirm: world.confirm, currentPasswords }
}

/** Expects that a command stops for the question, suggests no command, and has changed nothing. */
async function expectRefusal(world: World, command: Command): Promise<void> {
  const error = await errorOf(world.run((family) => command(world, family)))
  expect(error).toMatchObject({
    code: 'APPROVAL_NEEDED',
    message: expect.stringContaining(WARNING),
  })
  expect(commandsIn(error.remedy)).toEqual([])
  expect(world.published(EU)[0]?.password.equals(PRODUCTION)).toBe(true)
  expect(world.calls.hsmWrites.length).toBe(0)
  expect(world.hooks).toEqual([])
}

test("the remedy for a secret of another user doesn't advise writing to it", async () => {
  const world = new World()
  world.cloud.write(
    US,
    world.secretOf(USER),
    JSON.stringify({ username: 'production', password: 'TEST-other' }),
  )
  const { remedy } = await errorOf(world.change('rotate'))
  expect(stepText(remedy)).toContain(WARNING)
  expect(stepText(remedy)).not.toMatch(/write|put-secret-value/)
})
