import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { OLD_PASSWORD } from '../helpers/families.js'
import {
  keyFlags,
  openssl,
  QUORUM_AND_MFA,
  signingFlags,
  startApprovers,
} from '../helpers/signers.js'
import { endOf, openSite, USER } from '../helpers/site.js'
import { expectCompleted, expectRolledBack } from './expectations.js'

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s', (utility) => {
  test('a quorum and MFA are signed by people for a start, and by programs for its rollback', async () => {
    await using site = await openSite({ ...QUORUM_AND_MFA, utility, source: 2 })
    const { dir } = site.fleet
    const requests = join(site.folder, 'requests')
    const people = await startApprovers(requests, dir)
    const paused = await site.start([
      ...signingFlags(dir, () => `dir:${requests}`),
      '--pause-before=finalize',
    ])
    await people.leave()
    expect(endOf(paused)).toBe('4 paused PAUSE_REQUESTED')
    expect(people.signed).toEqual(
      expect.arrayContaining(['admin login', 'alice set-password', 'bob set-password']),
    )
    expect(await site.passwords()).toBe('new new new')

    await expectRolledBack(site, await site.rollback(signingFlags(dir)))
    expect((await site.hsmStates()).flatMap(({ openApprovals }) => openApprovals ?? [])).toEqual([])
  })

  test('a user keeps its MFA through a rotation', async () => {
    const user = { type: 'CU', name: 'app_crypto', password: OLD_PASSWORD, mfaKey: 'generate' }
    await using site = await openSite({ utility, users: [user] })
    const { dir } = site.fleet
    const signing = [
      `--user-mfa=${USER}=${openssl(dir, 'app_crypto')}`,
      ...keyFlags(dir, ['app_crypto']),
    ]
    await expectCompleted(site, await site.start(signing))
    expect(endOf(await site.startWithoutOld(['--new-password=generate']))).toBe(
      '3 refused USER_NEEDS_MFA',
    )
  })
})

test('a start without signers names the flags of the quorum and of MFA at once', async () => {
  await using site = await openSite(QUORUM_AND_MFA)
  const { error } = (await site.start()).json
  expect(error.next[0].text).toMatch(/--approver .*--admin-mfa .*--approver-key /)
})
