import { expect, test } from '@jest/globals'
import { AwsSecret } from '../../src/aws/secret.js'
import { Secret } from '../../src/core/text/secret.js'
import { storeAdminPasswords } from '../../src/init/store-admin-password.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { errorOf } from '../assertions/errors.js'
import { ADMIN_SECRET, US } from '../world/layout.js'
import { World } from '../world/world.js'

test('init tries the typed admin password, even if admin-state has one that works', async () => {
  const world = new World({ secondAdmin: true })
  await world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
  world.typed.push(new Secret('TEST-typo-1'), new Secret('TEST-typo-2'))

  const run = world.run((family) => {
    const secret = new AwsSecret(family.aws, family.scopeOf(US), ADMIN_SECRET)
    return storeAdminPasswords(family, [secret], () => true, [])
  })
  expect((await errorOf(run)).code).toBe('ADMIN_REFUSED')
  expect(world.calls.matching({ outcome: 'login-refused' })).toHaveLength(2)
})
