import { expect, test } from '@jest/globals'
import { Secret } from '../../src/core/text/secret.js'
import { storeAdminPasswords } from '../../src/init/store-admin-password.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { errorOf } from '../assertions/errors.js'
import { ADMIN, ADMIN_STATE, AP } from '../world/layout.js'
import { World } from '../world/world.js'

function rotate(world: World) {
  return world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
}

async function pauseRotation(world: World): Promise<void> {
  world.calls.at({ name: 'setPassword', user: ADMIN }, 'partial')
  expect((await rotate(world)).outcome).toBe('paused')
}

/** Lets `admin-password` name a new secret, fills that in one Region, and returns what it has then. */
async function fillNewSecret(world: World, mayAsk = false, SecretString?: string): Promise<Secret> {
  world.cloud.send(AP, 'CreateSecret', { Name: 'new', SecretString })
  for (const member of world.settings.members)
    Object.assign(member, { adminPassword: { kind: 'secretsmanager', value: 'new' } })
  await world.run((family) =>
    storeAdminPasswords(family, [family.secretNamed('new', family.scopeOf(AP))], () => mayAsk, []),
  )
  return new Secret(world.cloud.read(AP, 'new') ?? '')
}

test("init fills a new Region's secret from another Region's admin-state, without asking", async () => {
  const world = new World({ secondAdmin: true })
  await rotate(world)
  await rotate(world)
  world.cloud.write(AP, ADMIN_STATE, '{}')
  expect(world.hsms.accept(ADMIN, await fillNewSecret(world))).toBe(true)
})

test('init passes over an unfinished rotation of the admins', async () => {
  const world = new World({ secondAdmin: true })
  await rotate(world)
  await pauseRotation(world)
  expect(world.hsms.accept(ADMIN, await fillNewSecret(world), AP)).toBe(true)
})

test('init leaves a secret alone that has been filled meanwhile', async () => {
  const world = new World({ secondAdmin: true })
  await rotate(world)
  expect((await fillNewSecret(world, false, 'by-hand')).equals(new Secret('by-hand'))).toBe(true)
})

test("init warns if it can't read admin-state, and leaves the secret empty", async () => {
  const world = new World({ secondAdmin: true })
  await rotate(world)
  world.calls.at({ secret: ADMIN_STATE }, 'deny', 'always')
  expect((await errorOf(fillNewSecret(world))).code).toBe('SECRET_UNUSABLE')
  expect(world.events.at(-1)?.type).toBe('warning')
})

test('without a finished rotation, init tries only the typed password, and none of admin-state', async () => {
  const world = new World({ secondAdmin: true })
  await pauseRotation(world)
  world.typed.push(new Secret('TEST-typo-1'), new Secret('TEST-typo-2'))
  expect((await errorOf(fillNewSecret(world, true))).code).toBe('ADMIN_REFUSED')
  expect(world.calls.matching({ outcome: 'login-refused' })).toHaveLength(2)
})
