// Creates, lists and deletes the keys of a test. Only CloudHSM CLI can do that.

import assert from 'node:assert/strict'
import * as z from 'zod'
import type { HsmUserRef } from '../core/model/hsm-user.js'
import { findUser } from '../core/model/hsm-user.js'
import type { Credential } from '../core/model/password.js'
import { isPublicKey } from '../family/keys/keys.js'
import {
  type HsmSession,
  type KeyCommands,
  parseOutput,
  type TokenKey,
} from '../hsm/api/hsm-client.js'
import type { Target } from '../hsm/api/target.js'
import { type HsmTestbed, logInToTestbed, requireDone, SEND } from './hsm-testbed.js'
import { runCli } from './utility-commands.js'

const KEY_REFERENCES = z.object({
  matched_keys: z.array(z.object({ 'key-reference': z.string().regex(/^0x[\da-f]+$/i) })),
})

/** The classes of the keys that `createTestKeys` makes, in the order of `listTestKeys`. */
export const TEST_KEY_CLASSES = ['private-key', 'public-key', 'secret-key']

/**
 * Creates a secret key and a key pair on one cluster. The testbed later deletes them and their
 * copies, since a user who owns keys can't be deleted.
 */
export async function createTestKeys(
  testbed: HsmTestbed,
  owner: Credential,
  target = testbed.target,
): Promise<void> {
  const label = labelOf(testbed)
  await testbed.withLogin(owner, [target], async (session) => {
    // Keys that can't be listed can't be deleted, so try that before there are any.
    await keyCommandsOf(session).list(target)
    for (const cluster of testbed.targets) testbed.defer(() => deleteKeys(testbed, cluster, owner))
    for (const command of [
      `key generate-symmetric aes --label ${label} --key-length-bytes 32`,
      `key generate-asymmetric-pair ec --curve secp256r1 --public-label ${label} --private-label ${label} --private-attributes id=0x01`,
    ])
      await runCli(session, target, command)
  })
}

/**
 * Logs in afresh, and lists the test's keys that this user sees, sorted by class. The cluster may
 * also have other users' public keys, which are left out.
 */
export function listTestKeys(
  testbed: HsmTestbed,
  credential: Credential,
  target = testbed.target,
): Promise<TokenKey[]> {
  return testbed.withLogin(credential, [target], async (session) =>
    (await keyCommandsOf(session).list(target))
      .filter(({ label }) => label === labelOf(testbed))
      .sort((a, b) => a.keyClass.localeCompare(b.keyClass)),
  )
}

/** Shares the secret key and the private key on the first cluster, and returns those two. */
export async function shareTestKeys(
  testbed: HsmTestbed,
  owner: Credential,
  user: HsmUserRef,
): Promise<TokenKey[]> {
  const keys = withoutPublicKeys(await listTestKeys(testbed, owner))
  await testbed.withLogin(owner, [testbed.target], async (session) => {
    for (const key of keys)
      requireDone(await keyCommandsOf(session).share(testbed.target, key, user, SEND))
  })
  return keys
}

/** Fails the test unless a user who doesn't own the test's keys can use them on a cluster. */
export async function assertHasSharedKeys(
  testbed: HsmTestbed,
  credential: Credential,
  target: Target,
): Promise<void> {
  const keys = withoutPublicKeys(await listTestKeys(testbed, credential, target))
  assert.deepEqual(classesOf(keys), ['private-key', 'secret-key'])
}

/** Returns the keys that a user can use only if it owns them, or if they're shared with it. */
export function withoutPublicKeys(keys: readonly TokenKey[]): TokenKey[] {
  return keys.filter((key) => !isPublicKey(key))
}

/** Returns the class of each key, such as `secret-key`. */
export function classesOf(keys: readonly TokenKey[]): string[] {
  return keys.map(({ keyClass }) => keyClass)
}

/** Returns the commands for keys of a session of CloudHSM CLI. */
export function keyCommandsOf({ keys }: HsmSession): KeyCommands {
  if (keys === undefined) throw new Error('this utility has no commands for keys')
  return keys
}

/**
 * Deletes the test's keys on one cluster. It doesn't use the driver's listing, since that may be
 * what has failed. The test must have left the owner's password as it was.
 */
async function deleteKeys(testbed: HsmTestbed, target: Target, owner: Credential): Promise<void> {
  const session = await testbed.open([target])
  if (!findUser(await session.listUsers(target), owner.user)) return
  await logInToTestbed(session, target, owner)
  const page = await runCli(session, target, `key list --filter attr.label=${labelOf(testbed)}`)
  for (const key of parseOutput(KEY_REFERENCES, page, '"key list" printed an unknown format')
    .matched_keys)
    await runCli(session, target, `key delete --filter key-reference=${key['key-reference']}`)
}

function labelOf({ prefix }: HsmTestbed): string {
  return `${prefix}key`
}
