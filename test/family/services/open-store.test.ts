import { join } from 'node:path'
import { beforeEach, expect, test } from '@jest/globals'
import { generateIdentity } from 'age-encryption'
import { formatPurpose } from '../../../src/cli/catalog/secrets.js'
import { openStore } from '../../../src/family/services/open-store.js'
import type { StoreUse } from '../../../src/family/services/services.js'
import { parseSettings, type SettingsText } from '../../../src/family/settings.js'
import { secretSources } from '../../helpers/aws-context.js'
import { operatorErrorOf, shownParts, wordingInto } from '../../helpers/errors.js'
import {
  APP,
  passwordsOf,
  STORE_IDENTITY,
  STORE_RECIPIENT,
  versionOf,
} from '../../helpers/stores.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()
const [RIGHT, WRONG] = ['TEST-SECRET-rïght', 'TEST-SECRET-wrong']
const PROMPT = { 'store-passphrase': 'prompt' }
const VARIABLE = { 'store-passphrase': 'env:SECRET' }
const KEYS = { 'store-recipient': [STORE_RECIPIENT], 'store-identity': 'env:SECRET' }

let path: string
/** The questions and notes so far. */
let screen: string[]
beforeEach(async () => {
  path = join(await newFolder(), 'store.age')
  screen = []
})

/** @param answers what a person enters in turn; the first is also the variable `SECRET` */
const open = (text: SettingsText, answers: string[], use: Partial<StoreUse> = {}) =>
  openStore(
    parseSettings({ store: `file:${path}`, ...text }),
    { users: [APP], mayCreate: true, ...use },
    secretSources({
      env: { SECRET: answers[0] },
      notify: wordingInto(screen),
      ask: async (purpose) => {
        screen.push(formatPurpose(purpose))
        return answers.shift() ?? ''
      },
    }),
  )

test('a prompt asks for a new passphrase, and again after a wrong one', async () => {
  await (await open(PROMPT, [RIGHT])).put(APP, 'current', versionOf('old'), null)
  expect(await passwordsOf(await open(PROMPT, [WRONG, RIGHT]))).toEqual({ current: 'old' })
  expect(screen).toEqual([
    'store.age will be a new store. Without its passphrase, its passwords are lost.',
    'passphrase of the new store',
    'passphrase of the store',
    `this passphrase doesn't open file:${path}`,
    'passphrase of the store',
  ])
})

test('a wrong passphrase is final after three prompts, or at once if it comes from a variable', async () => {
  await (await open(KEYS, [STORE_IDENTITY])).put(APP, 'current', versionOf('old'), null)
  for (const [text, left] of [[PROMPT, 1] as const, [VARIABLE, 4] as const]) {
    const answers = Array(4).fill(WRONG)
    expect(await operatorErrorOf(() => open(text, answers))).toMatchObject({
      code: 'STORE_LOCKED',
      exitCode: 3,
    })
    expect(answers).toHaveLength(left)
  }
})

test('nothing is asked if the store is missing and must exist, or if prompts are off', async () => {
  await expect(open(PROMPT, [], { mayCreate: false })).rejects.toMatchObject({
    code: 'STORE_MISSING',
  })
  await expect(open(PROMPT, [], { mayPrompt: false })).rejects.toMatchObject({ code: 'STORE_KEYS' })
  expect(screen).toEqual([])
})

test.each<[string, SettingsText, string[]]>([
  ['needs --store-identity', { 'store-recipient': [STORE_RECIPIENT] }, []],
  ['not both', { ...KEYS, ...PROMPT }, []],
  ["doesn't take a passphrase", { store: 'command:true', ...PROMPT }, []],
  ['fewer than 12', VARIABLE, ['TEST-SECRET']],
  ['U+200B', VARIABLE, [`${RIGHT}\u200b`]],
  ['another passphrase each time', { 'store-passphrase': 'command:echo TEST-SECRET-$$' }, []],
  [
    "isn't a valid age recipient",
    { ...KEYS, 'store-recipient': [STORE_IDENTITY] },
    [STORE_IDENTITY],
  ],
  ["isn't a valid age identity", KEYS, [RIGHT]],
  ["doesn't belong to any --store-recipient", KEYS, [await generateIdentity()]],
])('unusable keys are a usage error that says "%s" and shows no key', async (reason, text, answers) => {
  const error = await operatorErrorOf(() => open(text, answers))
  expect(error).toMatchObject({
    code: 'STORE_KEYS',
    exitCode: 2,
    message: expect.stringContaining(reason),
  })
  expect(shownParts(error)).not.toMatch(/TEST-SECRET|AGE-SECRET-KEY-1\w/)
})

test('without a person, a file store needs a setting for its key', async () => {
  const settings = parseSettings({ store: `file:${path}` })
  const use = { users: [APP], mayCreate: true }
  expect(
    await operatorErrorOf(() => openStore(settings, use, secretSources({ env: {} }))),
  ).toMatchObject({
    code: 'STORE_KEYS',
    exitCode: 2,
    message: 'the store needs a passphrase or a key',
  })
})
