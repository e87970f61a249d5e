import assert from 'node:assert/strict'
import { KEYS_MOVED, listKeys } from '../hsm/cloudhsm-cli/list-keys.js'
import type { CliSession } from '../hsm/cloudhsm-cli/session.js'
import type { Assumption } from './assumption.js'
import { type HsmTestbed, requireDone, SEND } from './hsm-testbed.js'
import {
  assertHasSharedKeys,
  classesOf,
  createTestKeys,
  keyCommandsOf,
  listTestKeys,
  shareTestKeys,
  TEST_KEY_CLASSES,
  withoutPublicKeys,
} from './test-keys.js'

/** The smallest page that gets a listing any further, since each repeats one key of the last. */
const SMALLEST_PAGE = 2

/** What lockstep assumes about CloudHSM CLI's commands for keys, and no rehearsal shows. */
export const KEY_ASSUMPTIONS: readonly Assumption<HsmTestbed>[] = [
  {
    id: 'list-keys',
    claim: 'A user sees the keys that it can use, also over several pages',
    basis: 'documented: key list; but not that --starting-token is an offset',
    otherwise: "lockstep can't list many keys, or can overlook a missing one.",
    neededBy: ['keys', 'alternate'],
    async test(testbed) {
      const { target } = testbed
      const admin = await testbed.openAsAdmin()
      const [owner, other] = [await testbed.createUser(admin), await testbed.createUser(admin)]
      await createTestKeys(testbed, owner)
      assert.deepEqual(classesOf(await listTestKeys(testbed, owner)), TEST_KEY_CLASSES)
      assert.deepEqual(withoutPublicKeys(await listTestKeys(testbed, other)), [])
      await testbed.withLogin(owner, [target], async (session) => {
        const { dialog } = session as CliSession
        // Unlike `dialog.read`, this doesn't start again if the pages don't fit together. Nobody
        // else changes the keys here, so that would be no passing trouble.
        const inPages = await dialog
          .runExclusive([target], () => listKeys(dialog, target, undefined, SMALLEST_PAGE))
          .catch((error) => {
            assert.ok(!error.message.includes(KEYS_MOVED), "The pages don't fit together.")
            throw error
          })
        assert.deepEqual(new Set(inPages), new Set(await keyCommandsOf(session).list(target)))
      })
    },
  },
  {
    id: 'share-twice',
    claim: 'A key stays shared if it is shared a second time',
    basis: "assumed: key share doesn't mention it",
    otherwise: 'Repeating a share that only some HSMs have can damage it.',
    neededBy: ['alternate'],
    async test(testbed) {
      const admin = await testbed.openAsAdmin()
      const [owner, other] = [await testbed.createUser(admin), await testbed.createUser(admin)]
      await createTestKeys(testbed, owner)
      const shared = await shareTestKeys(testbed, owner, other.user)
      await testbed.withLogin(owner, [testbed.target], async (session) => {
        // The HSMs may refuse this. Only what they have afterward matters.
        for (const key of shared)
          await keyCommandsOf(session).share(testbed.target, key, other.user, SEND)
      })
      await assertHasSharedKeys(testbed, other, testbed.target)
    },
  },
  {
    id: 'copy-twice',
    claim: "A copied key keeps its reference, and isn't copied twice",
    basis: 'assumed: AWS documents only the failure if another key has that reference',
    otherwise: "lockstep can't finish a copy that only some HSMs have got.",
    neededBy: ['keys'],
    async test(testbed) {
      const { target, clone } = testbed
      const owner = await testbed.createReplicatedUser()
      await createTestKeys(testbed, owner)
      const originals = await listTestKeys(testbed, owner)
      await testbed.withLogin(owner, [target, clone], async (session) => {
        for (const key of originals) {
          requireDone(await keyCommandsOf(session).replicate(target, clone, key, SEND))
          // The HSMs may refuse this. Only what they have afterward matters.
          await keyCommandsOf(session).replicate(target, clone, key, SEND)
        }
      })
      const copies = await listTestKeys(testbed, owner, clone)
      assert.deepEqual(classesOf(copies), TEST_KEY_CLASSES)
      assert.deepEqual(
        copies.map(({ reference }) => reference),
        originals.map(({ reference }) => reference),
      )
    },
  },
]
