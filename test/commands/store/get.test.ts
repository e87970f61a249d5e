import { readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from '@jest/globals'
import type { UserKey } from '../../../src/common/hsm-user.js'
import { Secret } from '../../../src/common/secret.js'
import { ageCipher } from '../../../src/store/age.js'
import { fileStore } from '../../../src/store/file-store.js'
import { lockstep } from '../../helpers/lockstep.js'
import { run } from '../../helpers/run-command.js'
import { APP, idOf, STORE_IDENTITY, STORE_RECIPIENT, versionOf } from '../../helpers/stores.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const identity = new Secret(STORE_IDENTITY)
process.env['KEY'] = STORE_IDENTITY
let folder: string
let out: string

beforeEach(async () => {
  folder = await newFolder()
  out = join(folder, 'password')
  const store = fileStore(
    join(folder, 'store.age'),
    await ageCipher({ recipients: [STORE_RECIPIENT], identity }),
  )
  await store.put(APP, 'current', versionOf('old'), null)
  await store.put(APP, 'pending', versionOf('new'), null)
})

const get = async (to: string, ...words: string[]) => {
  const store = [`--store=file:${folder}/store.age`, '--store-identity=env:KEY']
  // The runner splits unquoted words at spaces.
  const { stdout, stderr, exitCode } = await run([
    'store',
    'get',
    ...words,
    ...store,
    '--to',
    `"${to}"`,
    '--json',
  ])
  expect(stdout + stderr).not.toContain('TEST-SECRET')
  const json = JSON.parse(stdout)
  return { json, stderr, ending: [exitCode, json.error?.code] }
}

test("store get writes the only user's current password to a private file, and warns of the rotation", async () => {
  const { json, stderr } = await get(`file:${out}`)
  expect(json).toMatchObject({
    user: 'CU:app',
    label: 'current',
    versionId: idOf('old'),
    to: `file:${out}`,
  })
  expect(stderr).toContain('A rotation is in progress')
  expect([await readFile(out, 'utf8'), (await stat(out)).mode & 0o777]).toEqual([
    'TEST-SECRET-old',
    0o600,
  ])
})

test('store get --label pending sends that password to the stdin of a command', async () => {
  const { ending, stderr } = await get(`command:cat > ${out}`, '--label=pending', '--user=CU:APP')
  expect([ending, stderr, await readFile(out, 'utf8')]).toEqual([
    [0, undefined],
    '',
    'TEST-SECRET-new',
  ])
})

test('store get replaces a file only with --force, and makes it private', async () => {
  await writeFile(out, 'kept', { mode: 0o644 })
  expect([(await get(`file:${out}`)).ending, await readFile(out, 'utf8')]).toEqual([
    [3, 'FILE_EXISTS'],
    'kept',
  ])
  await get(`file:${out}`, '--force')
  expect([await readFile(out, 'utf8'), (await stat(out)).mode & 0o777]).toEqual([
    'TEST-SECRET-old',
    0o600,
  ])
})

test('store get --force neither replaces the store nor follows a broken link', async () => {
  await symlink(join(folder, 'elsewhere'), out)
  for (const path of [join(folder, 'store.age'), out]) {
    expect((await get(`file:${path}`, '--force')).ending).toEqual([3, 'TO_UNWRITABLE'])
  }
  expect(await readdir(folder)).toEqual(['password', 'store.age'])
})

test("store get FAMILY copies the password only if it's for that family's clusters", async () => {
  const family = (id: string) => ({
    source: `us-east-1/cluster-${id.repeat(11)}`,
    user: ['CU:app'],
  })
  const file = join(folder, 'lockstep.yaml')
  await writeFile(
    file,
    JSON.stringify({ version: 1, families: { ours: family('a'), theirs: family('b') } }),
  )
  expect((await get(`file:${out}`, 'theirs', `--file=${file}`)).ending).toEqual([3, 'NOT_IN_STORE'])
  expect((await get(`file:${out}`, 'ours', `--file=${file}`)).ending).toEqual([0, undefined])
})

test.each([
  ['command:true', '--label=previous', 3, 'NOT_IN_STORE'],
  ['command:true', '--user=CU:other', 3, 'NOT_IN_STORE'],
  ['command:cat; exit 9', '--label=current', 3, 'TO_COMMAND'],
  ['file:/missing/password', '--label=current', 3, 'TO_UNWRITABLE'],
  ['stdout', '--label=current', 2, 'TO_MALFORMED'],
  ['file:-', '--label=current', 2, 'TO_MALFORMED'],
])('store get --to %j %s exits with %i, %s', async (to, flag, exitCode, code) => {
  expect((await get(to, flag)).ending).toEqual([exitCode, code])
})

test('store get FAMILY with several users advises the command for one of them', async () => {
  const file = join(folder, 'lockstep.yaml')
  const payments = { source: 'us-east-1/cluster-aaaaaaaaaaa', user: ['CU:app', 'CU:batch'] }
  await writeFile(file, JSON.stringify({ version: 1, families: { payments } }))
  const { json, ending } = await get(`file:${out}`, 'payments', `--file=${file}`)
  expect(ending).toEqual([2, 'FLAG_MISSING'])
  expect(json.error.next[0].command).toMatch(/^lockstep store get payments .* --user CU:app$/)
})

test.each([
  '--user=CU:other',
  '--user=CU:app --user=CU:other --alternate',
  '--user=CU:other --user=CU:app --alternate',
])('store get %s finds the password of the second of two alternating users', async (flags) => {
  const store = fileStore(
    join(folder, 'store.age'),
    await ageCipher({ recipients: [STORE_RECIPIENT], identity }),
  )
  await store.put(
    APP,
    'current',
    { ...versionOf('second'), user: 'CU:other' as UserKey, standby: APP },
    idOf('old'),
  )
  const { json } = await get(`file:${out}`, ...flags.split(' '))
  expect(json).toMatchObject({ user: 'CU:other', versionId: idOf('second') })
})

test("a signal after the command got the password doesn't claim that nothing changed", async () => {
  const store = [`--store=file:${folder}/store.age`, '--store-identity=env:KEY']
  const to = `--to=command:cat >${out}; kill -TERM $PPID; while kill -0 $PPID; do :; done`

  const { exitCode, stderr } = await lockstep(['store', 'get', ...store, to], {
    env: { KEY: STORE_IDENTITY, HOME: folder },
  })

  expect(stderr).toContain('interrupted; the password may have been copied')
  expect(exitCode).toBe(130)
})
