// Compares the table in docs/aws-access.md with the calls that the commands make.
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { listKeysOfFamilies } from '../../src/check/list-keys.js'
import { diagnoseSecrets } from '../../src/doctor/secrets.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { requireOwnStates } from '../../src/init/check-new-family.js'
import { prepareSecrets } from '../../src/init/prepare-secrets.js'
import { syncKeys } from '../../src/key-sync/sync-keys.js'
import { getPassword } from '../../src/password-delivery/get-password.js'
import { readHistory } from '../../src/status/history-report.js'
import { readStatus } from '../../src/status/status-report.js'
import { openClones } from '../../src/users/clones.js'
import { listUsers } from '../../src/users/list-users.js'
import { setPassword } from '../../src/users/set-password.js'
import { syncUser } from '../../src/users/sync-user.js'
import { verifyUser } from '../../src/users/verify-user.js'
import { projectPath } from '../harness/project.js'
import { change } from '../world/changes.js'
import { ADMIN_SECRET, EU, FIRST_HSM, FIRST_PASSWORD, STATE, US, USER } from '../world/layout.js'
import { asFamilies, failBackOne, failOverOne } from '../world/recovery.js'
import { rotatedWorld, World } from '../world/world.js'

/** Each kind of access with the call that needs it. An earlier one includes the later ones. */
const ACCESS = [
  ['write', 'PutSecretValue'],
  ['read', 'GetSecretValue'],
  ['describe', 'DescribeSecret'],
] as const

const PAGE = readFileSync(projectPath('docs/aws-access.md'), 'utf8')

/**
 * Each command with the first word of its three cells. What follows that word is for special cases.
 */
const TABLE = (PAGE.match(/^\| `.*/gm) ?? []).flatMap((row) => {
  const [commands = '', ...cells] = row.split('|').slice(1, -1)
  const access = cells.map((cell) => /\w+/.exec(cell)?.[0])
  return commands.split(',').map((name) => [name.trim().slice(1, -1), access] as const)
})

const user = { type: 'CU', name: USER } as const
const confirm = async () => true

const COMMANDS: Record<string, (family: FamilyContext, world: World) => Promise<unknown>> = {
  init: (family) =>
    requireOwnStates(family).then(() => prepareSecrets(family, { confirm, offer: () => false })),
  'password get': (family) => getPassword(family, {}),
  status: (family) => readStatus(family),
  history: (family) => readHistory(family),
  doctor: (family) => diagnoseSecrets(family, US),
  check: (family) => checkFamily(family),
  'keys list': async (family) => listKeysOfFamilies(await asFamilies(family)),
  'keys sync': async (family) =>
    syncKeys(await asFamilies(family), { from: [], to: [], dryRun: false, confirm }),
  'users list': async (family) => listUsers(await openClones(family)),
  'users verify': async (family, world) =>
    verifyUser(await openClones(family), { user, password: world.sourceOf(FIRST_PASSWORD) }),
  'users sync': async (family) =>
    syncUser(await openClones(family), { user, from: FIRST_HSM, confirm }),
  'users set-password': async (family, world) =>
    setPassword(await openClones(family), {
      user,
      password: world.sourceOf(FIRST_PASSWORD),
      confirm,
    }),
  rotate: (family) => change(family, 'rotate', { confirm }),
  repair: (family) => change(family, 'repair', { confirm, takeOver: true }),
  'dr failover': (family) => failOverOne(family, { lost: [US], confirm }),
  'dr failback': (family) => failBackOne(family, { confirm, takeOver: true }),
}

test('the table has every command', () => {
  expect(TABLE.map(([name]) => name).sort()).toEqual(Object.keys(COMMANDS).sort())
})

test.each(TABLE)('%s needs exactly the access in its row', async (command, documented) => {
  const world = await worldFor(command)
  world.calls.all.length = 0
  await world.run(async (family) => COMMANDS[command]?.(family, world))
  const needed = [STATE, world.secretOf(), ADMIN_SECRET].map(
    (secret) => ACCESS.find(([, name]) => world.calls.matching({ name, secret }).length > 0)?.[0],
  )
  expect(needed).toEqual(documented)
  const actions = world.calls.all.map(({ name }) => name).filter((name) => /^[A-Z]/.test(name))
  expect(actions.filter((name) => !PAGE.includes(name))).toEqual([])
})

/** Returns a world in which a command has the most to do. */
async function worldFor(command: string): Promise<World> {
  if (command === 'users sync' || command === 'users set-password') {
    // They change a family's user only while neither its state nor its secret has the password.
    const world = new World({ utility: 'cmu', secrets: 'empty' })
    world.cloud.write(US, STATE, '{}')
    return world
  }
  const world = await rotatedWorld({ hooks: true })
  if (command === 'users list') world.hsms.lock(USER, EU)
  if (command === 'repair' || command.startsWith('dr ')) {
    world.calls.at({ name: 'before-change', region: EU }, 'kill-after')
    await world.startChange('rotate').stopped()
  }
  if (command === 'dr failback')
    await world.run((family) => failOverOne(family, { lost: [EU], confirm }))
  return world
}
