import { describe, expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { renderPlan } from '../../src/cli/views/plan.js'
import { Secret } from '../../src/core/text/secret.js'
import { parseSettings } from '../../src/family/settings/settings-file.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { errorOf } from '../assertions/errors.js'
import { commandsIn, expectScreen, stepText, textOf } from '../assertions/screens.js'
import { change } from '../world/changes.js'
import { A, ADMIN_SECRET, AP, B, EU, FIRST_PASSWORD, STATE, US, USER } from '../world/layout.js'
import { rotatedWorld, World } from '../world/world.js'

const ALL = [US, EU, AP]
const PIN = `${USER}:${FIRST_PASSWORD.reveal()}`

describe('secrets as people have them', () => {
  test.each([
    ['only a PIN', PIN],
    ['a PIN inside a URI', secretWith({ key_uri: `pkcs11:object=signing?pin-value=${PIN}` })],
  ])('a secret with %s gets the password that the HSMs accept, and can be rolled back', async (_, text) => {
    const world = worldWithSecret(text)
    await world.change('rotate')
    expect(ALL.map((region) => acceptsPinOf(world, region, world.secretOf()))).toEqual([
      true,
      true,
      true,
    ])
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(false)
    await world.change('rollback')
    expect(world.cloud.read(EU, world.secretOf())).toBe(text)
  })

  test.each([
    ['only a password', FIRST_PASSWORD.reveal()],
    ['the password inside a URL', secretWith({ url: `https://hsm?p=${FIRST_PASSWORD.reveal()}` })],
  ])('a secret with %s stops the plan, and names a recipe', async (_, text) => {
    const world = worldWithSecret(text)
    const { code, remedy } = await errorOf(world.change('rotate', { confirm: async () => false }))
    expect(code).toBe('SECRET_UNUSABLE')
    expect(stepText(remedy)).toEqual(expect.stringContaining('applications.md'))
    const { findings, next } = await world.run((family) => checkFamily(family))
    expect(stepText(remedy) + stepText(next)).not.toContain('put-secret-value')
    expect(findings.map((finding) => finding.code)).toContain(code)
  })

  test.each([
    'CHANGE_ME',
    '{"username": "app_crypto", "password": "x"}',
  ])('the placeholder %s gets a sentence without a command, and is filled once empty', async (text) => {
    const world = worldWithSecret(text)
    const { message, remedy } = await errorOf(world.change('rotate'))
    expect(message).toContain('set it to {}')
    expect(commandsIn(remedy)).toEqual([])
    for (const region of ALL) world.cloud.write(region, world.secretOf(), '{}')
    await world.change('rotate')
    expect(world.acceptsPublished(EU)).toBe(true)
  })

  test("each Region's secret can have a name of its own", async () => {
    const world = new World({ clusters: [US, EU].map((region) => ({ region, hsms: 1 })) })
    const payments = {
      source: { cluster: `${US}/${A}`, secret: '{family}/us' },
      destinations: [{ cluster: `${EU}/${B}`, secret: '{family}/eu' }],
      users: [USER],
      'admin-password': `secretsmanager:${ADMIN_SECRET}`,
      state: `secretsmanager:${STATE}`,
    }
    const text = JSON.stringify({ families: { payments } })
    world.settings = parseSettings(text, '/lockstep.yaml').family()
    world.cloud.send(US, 'CreateSecret', { Name: 'payments/us', SecretString: PIN })
    world.cloud.send(EU, 'CreateSecret', { Name: 'payments/eu', SecretString: PIN })
    await world.change('rotate')
    expect(world.hsms.accept(USER, FIRST_PASSWORD)).toBe(false)
    expect(acceptsPinOf(world, US, 'payments/us')).toBe(true)
    expect(acceptsPinOf(world, EU, 'payments/eu')).toBe(true)
  })

  test("an admin's secret that is a PIN stays one", async () => {
    const world = new World({ secondAdmin: true })
    for (const region of ALL) world.cloud.write(region, ADMIN_SECRET, 'admin:password-of-admin')
    await world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
    const [name = '', password = ''] = world.cloud.read(EU, ADMIN_SECRET)?.split(':') ?? []
    expect(password === 'password-of-admin').toBe(false)
    expect(world.hsms.accept(name, new Secret(password))).toBe(true)
  })

  test('a plan alone sends no put, and a denied one still comes before any hook or HSM', async () => {
    const world = new World({ hooks: true })
    await world.change('rotate', { confirm: async () => false })
    expect(world.calls.matching({ name: 'PutSecretValue' })).toEqual([])

    world.calls.at({ name: 'PutSecretValue', region: AP, secret: world.secretOf() }, 'deny')
    expect((await errorOf(world.change('rotate'))).code).toBe('AWS_DENIED')
    expect(world.hooks).toEqual([])
    expect(world.calls.hsmWrites).toEqual([])
  })
})

describe('repair --restart', () => {
  test.each([
    'cmu',
    'cloudhsm-cli',
  ] as const)('with %s, it restarts one Region at a time with the same password', async (utility) => {
    const world = await rotatedWorld({ utility, hooks: true })
    const [before] = world.published(US)
    expect((await world.change('repair', { restart: true })).outcome).toBe('done')
    expect(world.hooks).toEqual(
      ALL.flatMap((region) => [`before-change ${region}`, `after-change ${region}`]),
    )
    expect(before && world.hsms.accept(USER, before.password)).toBe(true)
    expect(world.calls.matching({ name: 'PutSecretValue', secret: world.secretOf() })).toEqual([])
  })

  test('before the first rotation, it delivers the current password, and its plan says where applications stop', async () => {
    const world = new World({ secrets: 'none', hooks: true })
    const currentPasswords = [{ user: null, source: world.sourceOf(FIRST_PASSWORD) }]
    await world.change('repair', { restart: true, currentPasswords })
    expect(world.hooks).toEqual(
      ['before-change', 'after-change'].flatMap((hook) => ALL.map((region) => `${hook} ${region}`)),
    )
    expect(world.applications.running.get(EU)?.[0]?.password.equals(FIRST_PASSWORD)).toBe(true)
    const screens = world.plans.map((plan) => textOf(renderPlan(plan)))
    expectScreen('plan-restart.txt', screens.join())
  })

  test('if before-change fails, the applications are started again, and no other Region stops', async () => {
    const world = await rotatedWorld({ hooks: true })
    world.calls.at({ name: 'before-change' }, 'deny')
    const { outcome, stopped } = await world.change('repair', { restart: true })
    expect(outcome).toBe('paused')
    expect(stopped).toEqual([])
    expect(world.hooks).toEqual([`after-change ${US}`])
  })

  test("it warns of a client that before-change doesn't stop", async () => {
    const world = await rotatedWorld({ hooks: true })
    world.applications.startStray(EU, world.published(EU))
    await world.change('repair', { restart: true })
    expect(world.events.filter(({ type }) => type === 'warning')).toMatchObject([
      { message: expect.stringContaining(EU) },
    ])
  })

  test('it needs after-change', async () => {
    expect((await errorOf(new World().change('repair', { restart: true }))).code).toBe('USAGE')
  })
})

test("a hook that would have to ask for the state's passphrase stops the plan", async () => {
  const hooks = {
    'before-change': 'before-change',
    'after-change': 'lockstep password get --to file:pin',
  }
  const world = new World({ secrets: 'none', settings: { hooks } })
  const error = await errorOf(
    world.run((family) => {
      // The states stay those of the world.
      for (const region of ALL) family.states.backendOf(region)
      Object.assign(family.settings, { state: { kind: 'file', value: '/state' } })
      return change(family, 'rotate', { confirm: world.confirm })
    }),
  )
  expect(stepText(error.remedy)).toEqual(expect.stringContaining('state-key'))
  expect(world.hooks).toEqual([])
})

function secretWith(values: object): string {
  return JSON.stringify({ username: USER, password: FIRST_PASSWORD.reveal(), ...values })
}

function worldWithSecret(text: string): World {
  const world = new World()
  for (const region of ALL) world.cloud.write(region, world.secretOf(), text)
  return world
}

/** Tells whether a Region's HSMs accept the PIN that a secret has. */
function acceptsPinOf(world: World, region: string, secret: string): boolean {
  const [, password = ''] =
    new RegExp(`${USER}:([\\w-]+)`).exec(world.cloud.read(region, secret) ?? '') ?? []
  return world.hsms.accept(USER, new Secret(password), region)
}
