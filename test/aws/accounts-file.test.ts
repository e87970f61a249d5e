import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { readAccounts } from '../../src/aws/accounts-file.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
const write = async (text: string): Promise<string> => {
  const path = join(await newFolder(), 'accounts.yaml')
  await writeFile(path, text)
  return path
}

test('an accounts file becomes targets', async () => {
  const roleArn = 'arn:aws:iam::111122223333:role/HsmReader'
  const accounts = await write(
    `accounts:\n  - profile: prod\n    regions: [eu-west-1]\n  - {roleArn: "${roleArn}", externalId: x1}\n`,
  )
  expect(await readAccounts(accounts)).toEqual([
    { profile: 'prod', regions: ['eu-west-1'] },
    { profile: null, regions: [], roleArn, externalId: 'x1' },
  ])
})

test.each([
  ['accounts: [{regions: [Ireland]}]', 'Region "Ireland"'],
  ['accounts: [{profile: a}, {roleArn: HsmReader}]', 'accounts[1].roleArn "HsmReader"'],
  ['accounts: [{externalId: x1}]', 'accounts[0].externalId'],
  ['accounts: [{profile: 7}]', 'accounts[0].profile 7'],
  ['others: []', 'accounts'],
  ['accounts: [', 'YAML'],
])('the accounts file %j is refused because of %s', async (text, what) => {
  const accounts = await write(text)
  const error = await operatorErrorOf(() => readAccounts(accounts))
  expect(error).toMatchObject({ exitCode: 2, message: `invalid ${what} in ${accounts}` })
})

test('a missing accounts file is refused', async () => {
  const accounts = join(await newFolder(), 'absent.yaml')
  expect(await operatorErrorOf(() => readAccounts(accounts))).toMatchObject({
    code: 'ACCOUNTS_UNREADABLE',
    exitCode: 2,
  })
})
