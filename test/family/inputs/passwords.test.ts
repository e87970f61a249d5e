import { expect, test } from '@jest/globals'
import { Secret } from '../../../src/common/secret.js'
import {
  fetchCurrentPasswords,
  fetchNewPasswords,
  formsByUser,
} from '../../../src/family/inputs/passwords.js'
import { parseSettings } from '../../../src/family/settings.js'
import { generatePassword } from '../../../src/secrets/password.js'

const { users: USERS = [] } = parseSettings({ user: ['CU:app', 'CU:batch'] })

/** Each fetch returns another password. */
const counting = () => {
  let fetches = 0
  const resolve = async () => new Secret(`TEST-fetch-${++fetches}`)
  return { secrets: { resolve }, generatePassword }
}

const newPasswords = async (...texts: string[]) => {
  const settings = parseSettings({ 'new-password': texts })
  const forms = formsByUser('new-password', settings.newPasswords, USERS)
  const passwords = [...(await fetchNewPasswords(forms, counting())).values()]
  return passwords.map((password) => (password instanceof Secret ? password.reveal() : password))
}

test('current passwords may name only some users, since the store may have the others', async () => {
  const { currentPasswords } = parseSettings({ 'current-password': 'crypto-user:APP=env:OLD' })
  const forms = formsByUser('current-password', currentPasswords, USERS)
  expect([...(await fetchCurrentPasswords(forms, counting())).keys()]).toEqual(['CU:app'])
})

test('a prompt for all users asks once, but generate makes a password for each', async () => {
  expect(await newPasswords('prompt')).toEqual(['TEST-fetch-1', 'TEST-fetch-1'])
  expect(new Set(await newPasswords('generate')).size).toBe(2)
})

test('new passwords may be versions of the store, also for one user', async () => {
  expect(await newPasswords('store:v-0', 'CU:batch=store:v-1')).toEqual([
    { versionId: 'v-0' },
    { versionId: 'v-1' },
  ])
})
