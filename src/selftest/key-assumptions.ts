import assert from 'node:assert/strict'
import * as z from 'zod'
import { findUser, type HsmUserRef } from '../core/model/hsm-user.js'
import type { Credential } from '../core/model/password.js'
import { type KeyCommands, parseOutput, type TokenKey } from '../hsm/api/hsm-client.js'
import type { Target } from '../hsm/api/target.js'
import type { Assumption } from './assumption.js'
import {
  assertDone,
  type HsmTestbed,
  logInToTestbed,
  requireDone,
  runCli,
  SEND,
} from './hsm-testbed.js'

/** What lockstep assumes about CloudHSM CLI's commands for keys. */
export const KEY_ASSUMPTIONS: readonly Assumption<HsmTestbed>[] = [
  {
    id: 'list-keys',
    claim: 'A user sees its own keys, and only the public keys of others',
    basis: 'documented: key list',
    otherwise: 'lockstep can overlook a missing key.',
    neededBy: ['keys', 'alternate'],
    test: (testbed) =>
      withKeys(testbed, [testbed.target], async ({ owner, otherUser }) => {
        const keys = await owner.list(testbed.target)
        assert.deepEqual(classesOf(keys), ['private-key', 'public-key', 'secret-key'])
        for (const key of keys) {
          assert.equal(key.owner, owner.user.name)
          assert.deepEqual([key.checkValue !== null, key.isOnEveryHsm], [true, true])
        }
        assert.deepEqual(classesOf(await otherUser.list(testbed.target)), ['public-key'])
      }),
  },
  {
    id: 'share-key',
    claim: 'Another user sees a shared key under the same reference',
    basis: 'documented: key share, key list',
    otherwise: "lockstep can't tell whether the other user has every key.",
    neededBy: ['alternate'],
    test: (testbed) =>
      withKeys(testbed, [testbed.target], async ({ owner, otherUser, share }) => {
        await share()
        const [ownedKeys, sharedKeys] = [
          await owner.list(testbed.target),
          await otherUser.list(testbed.target),
        ]
        assert.deepEqual(
          sharedKeys.map(({ reference }) => reference),
          ownedKeys.map(({ reference }) => reference),
        )
        for (const { isOnEveryHsm, users } of sharedKeys)
          assert.ok(isOnEveryHsm && users.every(({ isEverywhere }) => isEverywhere))
      }),
  },
  {
    id: 'share-twice',
    claim: 'Sharing a key a second time changes nothing',
    basis: "assumed: key share doesn't mention it",
    otherwise: 'Repeating a share that only some HSMs have can damage it.',
    neededBy: ['alternate'],
    test: (testbed) =>
      withKeys(testbed, [testbed.target], async ({ owner, otherUser, share }) => {
        const shared = await share()
        const before = [await owner.list(testbed.target), await otherUser.list(testbed.target)]
        for (const key of shared) await owner.keys.share(testbed.target, key, otherUser.user, SEND)
        assert.deepEqual(
          [await owner.list(testbed.target), await otherUser.list(testbed.target)],
          before,
        )
      }),
  },
  {
    id: 'copy-key',
    claim: 'A copied key has the attributes and the owner of its original',
    basis:
      'assumed: key replicate documents the command and both logins, but shows only an AES key, and not its original',
    otherwise: "lockstep doesn't recognize a copy, and copies the key again in every run.",
    neededBy: ['keys'],
    test: (testbed) =>
      withKeys(testbed, [testbed.target, testbed.clone], async ({ owner }) => {
        const originals = await owner.list(testbed.target)
        assert.equal(originals.length, 3)
        for (const key of originals)
          assertDone(await owner.keys.replicate(testbed.target, testbed.clone, key, SEND))
        assert.deepEqual(
          (await owner.list(testbed.clone)).map(comparedFieldsOf),
          originals.map(comparedFieldsOf),
        )
      }),
  },
  {
    id: 'copy-shares',
    claim: 'A copied key keeps its shares',
    basis: 'assumed: key replicate says only that those users must exist on the clone',
    otherwise: "Users with whom a key is shared can't use its copy.",
    neededBy: ['keys'],
    test: (testbed) =>
      withKeys(
        testbed,
        [testbed.target, testbed.clone],
        async ({ otherUser, share, replicate }) => {
          await share()
          await replicate()
          assert.deepEqual(classesOf(await otherUser.list(testbed.clone)), [
            'private-key',
            'public-key',
            'secret-key',
          ])
        },
      ),
  },
  {
    id: 'copy-twice',
    claim: "A copied key keeps its reference, and isn't copied twice",
    basis: 'assumed: AWS documents only the failure if another key has that reference',
    otherwise: 'Repeating an incomplete copy leaves two keys with the same label.',
    neededBy: ['keys'],
    test: (testbed) =>
      withKeys(testbed, [testbed.target, testbed.clone], async ({ owner, replicate }) => {
        const originals = await replicate()
        for (const key of originals)
          await owner.keys.replicate(testbed.target, testbed.clone, key, SEND)
        assert.deepEqual(await owner.list(testbed.clone), originals)
      }),
  },
]

/** A crypto user who is logged in on all of a test's clusters, in one session. */
interface KeyUser {
  readonly user: HsmUserRef
  readonly keys: KeyCommands
  /**
   * Lists only the test's own keys, sorted by class. A cluster may have other users' public keys.
   */
  list(target: Target): Promise<TokenKey[]>
}

/** Two new users, and the steps that prepare a test. The steps return their keys, or throw. */
interface KeyFixture {
  readonly owner: KeyUser
  readonly otherUser: KeyUser
  /** Shares the secret key and the private key with the other user. */
  share(): Promise<TokenKey[]>
  /** Copies all three keys to the clone. */
  replicate(): Promise<TokenKey[]>
}

/**
 * Creates two users on `targets`, and a secret key and a pair on the first cluster. Then it runs
 * `check`. The testbed deletes the keys before the users, since a user who owns keys can't be
 * deleted.
 */
async function withKeys(
  testbed: HsmTestbed,
  targets: Target[],
  check: (fixture: KeyFixture) => Promise<void>,
): Promise<void> {
  const { target } = testbed
  const [ownerCredential, otherCredential] = await createUsers(testbed, targets)
  const label = `${ownerCredential.user.name}_key`
  const owner = await openAs(testbed, targets, ownerCredential, label)
  const otherUser = await openAs(testbed, targets, otherCredential, label)

  async function share(): Promise<TokenKey[]> {
    const keys = (await owner.list(target)).filter(({ keyClass }) => keyClass !== 'public-key')
    for (const key of keys) requireDone(await owner.keys.share(target, key, otherUser.user, SEND))
    return keys
  }
  async function replicate(): Promise<TokenKey[]> {
    const keys = await owner.list(target)
    for (const key of keys)
      requireDone(await owner.keys.replicate(target, testbed.clone, key, SEND))
    return keys
  }

  for (const keyTarget of targets)
    testbed.defer(() => deleteKeys(testbed, keyTarget, ownerCredential, label))
  for (const command of [
    `key generate-symmetric aes --label ${label} --key-length-bytes 32`,
    `key generate-asymmetric-pair ec --curve secp256r1 --public-label ${label} --private-label ${label} --private-attributes id=0x01`,
  ])
    await runCli(owner.session, target, command)
  await check({ owner, otherUser, share, replicate })
}

/** Creates two crypto users on the first target, and copies them to the others. */
async function createUsers(
  testbed: HsmTestbed,
  targets: Target[],
): Promise<[Credential, Credential]> {
  const admin = await testbed.openAsAdmin(targets)
  const credentials: [Credential, Credential] = [
    await testbed.createUser(admin),
    await testbed.createUser(admin),
  ]
  const rows = await admin.listUsers(testbed.target)
  for (const { user } of credentials) {
    const row = findUser(rows, user)
    if (row === undefined) throw new Error(`${user.name} isn't listed.`)
    for (const clone of targets.slice(1))
      requireDone(await admin.replicate(testbed.target, clone, row, SEND))
  }
  return credentials
}

/** Opens a session in which a user is logged in on all targets, and lists the keys with `label`. */
async function openAs(
  testbed: HsmTestbed,
  targets: Target[],
  credential: Credential,
  label: string,
) {
  const session = await testbed.open(targets)
  for (const target of targets) await logInToTestbed(session, target, credential)
  const keys = session.keys as KeyCommands
  async function list(target: Target): Promise<TokenKey[]> {
    const testKeys = (await keys.list(target)).filter((key) => key.label === label)
    return testKeys.sort((a, b) => a.keyClass.localeCompare(b.keyClass))
  }
  return { user: credential.user, session, keys, list }
}

const KEY_REFERENCES = z.object({
  matched_keys: z.array(z.object({ 'key-reference': z.string().regex(/^0x[\da-f]+$/i) })),
})

/**
 * Deletes the keys with this label. It uses neither the test's session nor the driver's listing,
 * since either may be what has failed.
 */
async function deleteKeys(
  testbed: HsmTestbed,
  target: Target,
  owner: Credential,
  label: string,
): Promise<void> {
  const session = await testbed.open([target])
  await logInToTestbed(session, target, owner)
  const page = await runCli(session, target, `key list --filter attr.label=${label}`)
  for (const key of parseOutput(KEY_REFERENCES, page, '"key list" printed an unknown format')
    .matched_keys)
    await runCli(session, target, `key delete --filter key-reference=${key['key-reference']}`)
}

function classesOf(keys: readonly TokenKey[]): string[] {
  return keys.map(({ keyClass }) => keyClass)
}

/** Returns what `keys sync` needs to be the same in a copy. */
function comparedFieldsOf({ identity, uses, owner, isOnEveryHsm }: TokenKey) {
  return { identity, uses, owner, isOnEveryHsm }
}
