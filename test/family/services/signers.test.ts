import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { type ClusterRef, readClusterRef } from '../../../src/clusters/cluster.js'
import { readSigners } from '../../../src/family/services/signers.js'
import { parseSettings, type SettingsText } from '../../../src/family/settings.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { keysOf } from '../../helpers/rsa-keys.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const [EAST, WEST] = ['us-east-1/cluster-aaaaaaaaaaa', 'eu-west-1/cluster-bbbbbbbbbbb']
const [east, west] = [EAST, WEST].map((text) => readClusterRef(text)) as [ClusterRef, ClusterRef]
const ADMIN = { type: 'CO', name: 'admin' } as const
const APP = { type: 'CU', name: 'app' } as const
const NAMES = ['admin', 'alice', 'bob', 'app']

const newFolder = tempFolders()
let folder = ''
beforeAll(async () => {
  folder = await newFolder()
  for (const name of NAMES) await writeFile(join(folder, `${name}.pem`), keysOf(name).publicKey)
  await writeFile(join(folder, 'alice.key'), keysOf('alice').privateKey)
})

const read = (text: SettingsText) => {
  const keys = NAMES.map((name) => `${name}=${name}.pem`)
  return readSigners(parseSettings({ 'approver-key': keys, ...text }, { folder }), {
    clusters: [east, west],
    admins: [east, west].map((cluster) => ({ cluster, user: ADMIN })),
    users: [APP],
  })
}

test('a signer that is given for one cluster applies only there, and comes first', async () => {
  const open = await read({
    approver: ['alice=command:a', 'bob=command:b', `${WEST}=BOB=command:c`],
    'admin-mfa': [`${WEST}=command:d`],
    'user-mfa': ['CU:app=command:e'],
  })
  const approvals = open({
    rotationId: null,
    signal: new AbortController().signal,
    onEvent: async () => undefined,
  })
  const found = [east, west].map(({ clusterId }) => [
    approvals.approvers(clusterId, ADMIN),
    approvals.hasMfaSigner(clusterId, ADMIN),
    approvals.hasMfaSigner(clusterId, APP),
  ])
  expect(found).toEqual([
    [['alice', 'bob'], false, true],
    [['BOB', 'alice'], true, true],
  ])
})

test.each<[string, SettingsText]>([
  ['SIGNER_MALFORMED', { approver: ['alice=/media/stick'] }],
  ['SIGNER_TWICE', { approver: ['alice=command:a', 'Alice=command:b'] }],
  ['SIGNER_UNUSED', { 'admin-mfa': ['us-east-1/cluster-ccccccccccc=command:a'] }],
  ['SIGNER_UNUSED', { 'user-mfa': ['CU:other=command:a'] }],
  ['KEY_MISSING', { approver: ['carol=command:a'] }],
  ['KEY_TWICE', { 'approver-key': ['alice=alice.pem', 'alice=bob.pem'] }],
  ['KEY_SHARED', { 'approver-key': ['alice=alice.pem', 'bob=alice.pem'] }],
  ['KEY_IS_PRIVATE', { 'approver-key': ['alice=alice.key'] }],
])('%s is the usage error for %j', async (code, text) => {
  expect(await operatorErrorOf(() => read(text))).toMatchObject({ code, exitCode: 2 })
})
