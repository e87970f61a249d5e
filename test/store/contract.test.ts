import { join } from 'node:path'
import { CreateSecretCommand } from '@aws-sdk/client-secrets-manager'
import { afterAll, describe, expect, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import { Secret } from '../../src/common/secret.js'
import { ageCipher } from '../../src/store/age.js'
import { commandStore } from '../../src/store/command-store.js'
import { fileStore } from '../../src/store/file-store.js'
import { secretsManagerStore } from '../../src/store/secrets-manager/secrets-manager-store.js'
import type { Store } from '../../src/store/store.js'
import { awsContext } from '../helpers/aws-context.js'
import { startSecretsServer } from '../helpers/secrets-server.js'
import {
  APP,
  idOf,
  MemoryStore,
  NO_WAITS,
  passwordsOf,
  STORE_IDENTITY,
  STORE_RECIPIENT,
  stateOf,
  versionOf,
} from '../helpers/stores.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
const server = await startSecretsServer()
Object.assign(process.env, server.env)
afterAll(() => server.stop())

const OTHER = 'CU:other' as UserKey
let families = 0

/** Each creates an empty store, and returns a function that opens it as a new process would. */
const KINDS: Record<string, () => Promise<() => Store>> = {
  file: async () => {
    const path = join(await newFolder(), 'store.age')
    const box = await ageCipher({
      recipients: [STORE_RECIPIENT],
      identity: new Secret(STORE_IDENTITY),
    })
    return () => fileStore(path, box)
  },
  command: async () => {
    const path = join(await newFolder(), 'document')
    return () =>
      commandStore(
        `touch ${path}; [ $LOCKSTEP_STORE_ACTION = read ] && exec cat ${path}; cat > ${path}`,
      )
  },
  secretsmanager: async () => {
    const family = `family${++families}`
    for (const name of ['app', 'other'])
      await server.client().send(new CreateSecretCommand({ Name: `${family}/${name}` }))
    return () =>
      secretsManagerStore('{family}/{user}', {
        aws: awsContext(),
        client: server.client(),
        region: 'eu-west-1',
        profile: null,
        family,
        users: [APP, OTHER],
        clock: NO_WAITS,
      })
  },
  memory: async () => {
    const store = new MemoryStore()
    return () => store
  },
}

describe.each(Object.entries(KINDS))('the %s store', (kind, create) => {
  test('a store moves a password from pending to current to previous, and each step can be repeated', async () => {
    const open = await create()
    const store = open()
    await store.checkWritable([APP])
    const steps = [
      [() => store.put(APP, 'current', versionOf('old'), null), { current: 'old' }],
      [() => store.put(APP, 'pending', versionOf('new'), null), { pending: 'new', current: 'old' }],
      [
        () => store.promote(APP, idOf('new'), idOf('old')),
        { pending: 'new', current: 'new', previous: 'old' },
      ],
      [() => store.discard(APP, idOf('new')), { current: 'new', previous: 'old' }],
    ] as const
    for (const [step, passwords] of steps) {
      expect([await step(), await step()]).toEqual([true, true])
      expect(await passwordsOf(open())).toEqual(passwords)
    }
  })

  test('a store keeps the versions of two alternating users in one secret, and moves the label back', async () => {
    const open = await create()
    const ofOther = versionOf('new', { user: OTHER, standby: APP })
    await open().put(APP, 'current', versionOf('old'), null)
    await open().put(APP, 'current', ofOther, idOf('old'))
    expect((await open().read(APP)).current).toEqual(ofOther)

    const revert = (replaces: string) => open().revert(APP, idOf('old'), idOf(replaces))
    expect([await revert('another'), await revert('new'), await revert('new')]).toEqual([
      false,
      true,
      true,
    ])
    expect(await open().read(APP)).toEqual({
      pending: null,
      current: versionOf('old'),
      previous: ofOther,
    })
  })

  test('a store returns every field of a version, whatever the case of the name', async () => {
    const open = await create()
    const version = versionOf('a', {
      password: null,
      restores: idOf('b'),
      record: { users: ['CU:app'], held: null },
    })
    await open().put(APP, 'pending', version, null)
    expect(await open().read('CU:APP' as UserKey)).toEqual({
      pending: version,
      current: null,
      previous: null,
    })
  })

  test('a store changes nothing if another version has the label', async () => {
    const open = await create()
    const [store, rival] = [open(), open()]
    await store.put(APP, 'current', versionOf('old'), null)
    await store.put(APP, 'pending', versionOf('mine'), null)
    expect(await rival.put(APP, 'pending', versionOf('theirs'), idOf('mine'))).toBe(true)
    expect([
      await store.put(APP, 'pending', versionOf('a'), idOf('mine')),
      await store.put(APP, 'pending', versionOf('b'), null),
      await store.put(APP, 'current', versionOf('c'), null),
      await store.promote(APP, idOf('theirs'), null),
      await store.promote(APP, idOf('mine'), idOf('old')),
      await store.discard(APP, idOf('mine')),
    ]).toEqual(Array(6).fill(false))
    expect(await passwordsOf(store)).toEqual({ pending: 'theirs', current: 'old' })
  })

  test("a store doesn't restore a pending version that another process has discarded", async () => {
    const open = await create()
    const store = open()
    await store.put(APP, 'pending', versionOf('a'), null)
    await open().discard(APP, idOf('a'))
    expect(await store.put(APP, 'pending', versionOf('b'), idOf('a'))).toBe(false)
    expect(await passwordsOf(store)).toEqual({})
  })

  test('a store accepts exactly one of several simultaneous changes to a label', async () => {
    const open = await create()
    // A command store can only guarantee this within one process.
    const shared = kind === 'command' ? open() : null
    const names = ['a', 'b', 'c']
    const wins = await Promise.all(
      names.map((name) => (shared ?? open()).put(APP, 'pending', versionOf(name), null)),
    )
    expect(wins.filter(Boolean)).toHaveLength(1)
    expect(await passwordsOf(open())).toEqual({ pending: names[wins.indexOf(true)] })
  })

  test('a store keeps all simultaneous changes to different users', async () => {
    const store = (await create())()
    await Promise.all([
      store.put(APP, 'pending', versionOf('a'), null),
      store.put(OTHER, 'current', versionOf('b'), null),
    ])
    expect([await passwordsOf(store), await passwordsOf(store, OTHER)]).toEqual([
      { pending: 'a' },
      { current: 'b' },
    ])
    expect(await store.find(OTHER, idOf('a'))).toBeNull()
  })

  test("a store replaces its state by compare-and-set, and finds the earlier one's ending", async () => {
    const open = await create()
    expect(await open().readState(APP)).toBeNull()
    expect(await open().putState(APP, stateOf('first'), null)).toBe(true)
    expect(await open().putState(APP, stateOf('rival'), null)).toBe(false)
    expect(await open().putState(APP, stateOf('second'), idOf('first'))).toBe(true)

    const state = await open().readState(APP)
    expect(state?.kept?.[0]?.passwords.map((password) => password?.reveal())).toEqual([
      'TEST-SECRET-second',
      undefined,
    ])
    expect((await open().findState(APP, idOf('first')))?.ending).toBe('first')
    expect(await open().findState(APP, 'short')).toBeNull()
    expect(await passwordsOf(open())).toEqual({})
  })
})
