import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { explainError } from '../../../src/cli/advice/advise.js'
import { formatJsonSchema } from '../../../src/cli/families/json-schema.js'
import { readFamilies, readFamily } from '../../../src/family/file/read-families.js'
import { lineOf } from '../../helpers/command-line.js'
import { operatorErrorOf, shownParts } from '../../helpers/errors.js'
import { projectPath } from '../../helpers/lockstep.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const SOURCE = 'us-east-1/cluster-aaaaaaaaaaa'
const CLONE = 'eu-west-1/cluster-bbbbbbbbbbb'
const FAMILY = ['version: 1', 'families:', '  payments:', `    source: ${SOURCE}`]

const newFolder = tempFolders()
let folder: string
beforeAll(async () => {
  folder = await newFolder()
})

const file = async (lines: readonly string[]): Promise<string> => {
  const path = join(folder, 'lockstep.yaml')
  await writeFile(path, lines.join('\n'))
  return path
}
/** Throws the first mistake of the file, or of any of its families. */
const check = async (path: string) => {
  const { families } = await readFamilies({ file: path })
  for (const { name } of families) await readFamily(name, { file: path })
}
const START = lineOf('rotate start', [], null)

/** The error as `rotate start` reports it. */
const reportOf = async (work: () => unknown) =>
  explainError((await operatorErrorOf(work)).thrown, START).report

/** The message and its sentences, without the file's path. */
const mistakesIn = async (lines: readonly string[]): Promise<string> => {
  const path = await file(lines)
  const { code, message, next } = await reportOf(() => check(path))
  expect(code).toBe('BAD_FAMILIES')
  const sentences = next.filter(({ command }) => command === null).map(({ text }) => text)
  return [message, ...sentences].join(' ').replaceAll(`${path}:`, '')
}

test('the published schema of lockstep.yaml is the one that lockstep checks', () => {
  const published = readFileSync(projectPath('docs', 'lockstep.schema.json'), 'utf8')
  expect(JSON.parse(published)).toEqual(JSON.parse(formatJsonSchema(START.flagsOf('rotate start'))))
})

test("a family overrides the defaults, and its paths are relative to the file's folder", async () => {
  const path = await file([
    ...[...FAMILY, '    store: file:own.age', '    lockout-limit: 8'],
    ...['defaults:', '  admin: admin', '  store: file:common.age', '  every: 90d'],
    '  admin-password: [prompt, "cluster-bbbbbbbbbbb=file:secrets/eu.txt"]',
    '  approver-key: alice=keys/alice.pem',
  ])
  expect(await readFamily('payments', { file: path })).toEqual({
    name: 'payments',
    source: { region: 'us-east-1', clusterId: 'cluster-aaaaaaaaaaa' },
    everyMs: 90 * 86_400_000,
    admins: [{ cluster: null, value: { type: 'CO', name: 'admin' } }],
    store: { kind: 'file', path: `${folder}/own.age` },
    adminPasswords: [
      { cluster: null, value: { kind: 'prompt' } },
      {
        cluster: { clusterId: 'cluster-bbbbbbbbbbb' },
        value: { kind: 'file', path: `${folder}/secrets/eu.txt` },
      },
    ],
    approverKeys: [{ name: 'alice', path: `${folder}/keys/alice.pem` }],
    lockoutLimit: 8,
  })
})

test.each([
  './drain file:not-a-path',
  './drain --config=file:app.yaml --out=dir:logs',
  'file:drain',
])('the command %j stays as it is, wherever lockstep.yaml has it', async (command) => {
  const path = await file([
    ...FAMILY,
    `    before-change: ${command}`,
    `    after-change: ${command}`,
    `    store: command:${command}`,
    `    admin-password: command:${command}`,
    `    new-password: CU:app=command:${command}`,
    `    approver: alice=command:${command}`,
    `    notify: command:${command}`,
  ])
  expect(await readFamily('payments', { file: path })).toMatchObject({
    beforeChange: command,
    afterChange: command,
    store: { command },
    adminPasswords: [{ cluster: null, value: { command } }],
    newPasswords: [{ value: { command } }],
    approvers: [{ value: { signer: { value: command } } }],
    notify: [{ command }],
  })
})

test.each([
  ['AWS_ENDPOINT_URL', 'endpoint-url: https://vpce.example.com', 'endpointUrl'],
  ['LOCKSTEP_STORE_PASSPHRASE', 'store-passphrase: prompt', 'storePassphrase'],
])("%s overrides the family's %s", async (variable, line, field) => {
  const path = await file([...FAMILY, `    ${line}`])
  const read = (env: NodeJS.ProcessEnv) => readFamily('payments', { file: path, env })
  expect(await read({})).toHaveProperty(field)
  expect(await read({ [variable]: 'http://127.0.0.1:4566' })).not.toHaveProperty(field)
})

test('a misspelled family is refused with the corrected command', async () => {
  const path = await file(FAMILY)
  expect(await reportOf(() => readFamily('paymets', { file: path }))).toMatchObject({
    code: 'UNKNOWN_FAMILY',
    next: [{ text: 'It has payments.' }, { command: 'lockstep rotate start payments' }],
  })
})

test('a missing families file is refused with the command that writes it', async () => {
  const path = join(folder, 'missing.yaml')
  const { code, next } = await reportOf(() => readFamily('payments', { file: path }))
  expect(code).toBe('FAMILIES_MISSING')
  expect(next.at(-1)?.command).toBe(`lockstep families init --file ${path}`)
})

test.each([
  'yes',
  'dry-run',
  'retry',
  'no-rollback',
  'skip',
  'reason',
])('lockstep.yaml rejects %s, which is consent for one run', async (key) => {
  expect(await mistakesIn([...FAMILY, `    ${key}: true`])).toContain(
    `5: ${key} can't be set in this file`,
  )
})

test.each([
  ['    adimn: admin', '5: unknown key "adimn" Did you mean "admin"?'],
  ['defaluts: {}', '5: unknown key "defaluts" Did you mean "defaults"?'],
  ['admin: admin', '5: admin must be indented below a family'],
  ['  admin: admin', '5: admin must have indented keys below it'],
  ['    current-password: secretsmanager:a/{user}', '5: current-password has a placeholder'],
  ['    admin-password: secretsmanager:a#{user}', '5: admin-password has a placeholder'],
  ['    admin-password: secretsmanager:{famly}', '5: admin-password has a placeholder'],
  ['    store: file:{family}.age', '5: store has a placeholder'],
  ['    user:', '5: user is empty'],
  ['    user: []', '5: user is empty'],
  ['    admin-password: 123456', '5: admin-password must be text'],
  ['    store: [a, b]', '5: store takes one value, not a list'],
  [
    '    rollout: fast',
    "5: rollout doesn't accept that value Use one-region-at-a-time or all-at-once.",
  ],
  ['    lockout-limit: 900', '5: lockout-limit must be at most 50'],
  ['    every: 90', '5: every must be a time with a unit'],
  ['    create-missing: yes', '5: create-missing must be true or false'],
  [`    destination:\n      - ${CLONE}\n      - nowhere`, "7: destination doesn't name a cluster"],
  ['  other:\n    user: CU:app', '5: families.other.source is missing'],
  [`  other:\n    sorce: ${CLONE}`, '6: unknown key "sorce"'],
  [`  my family:\n    source: ${CLONE}`, `5: "my family" can't name a family`],
  ['   - x', '5: invalid YAML'],
  [`    source: ${CLONE}`, '5: invalid YAML'],
  [
    `    destination: ${CLONE}\n  other:\n    source: ${CLONE}`,
    '6: other shares cluster-bbbbbbbbbbb with payments',
  ],
])('lockstep.yaml with %j is refused with the line and the reason', async (line, expected) => {
  expect((await mistakesIn([...FAMILY, line])).slice(0, expected.length)).toBe(expected)
})

test('an empty lockstep.yaml is refused with the keys that it needs', async () => {
  expect(await mistakesIn([])).toBe('1: version is missing 1: families is missing')
})

test.each([
  'TEST-hunter2',
  '[TEST-hunter2]',
  '*TEST-hunter2',
  '|TEST-hunter2',
  '"a" TEST-hunter2',
  '{TEST-hunter2: 1}',
])("a password written as %s in lockstep.yaml is refused and isn't repeated", async (password) => {
  const text = await mistakesIn([...FAMILY, `    admin-password: ${password}`])
  expect(text).toMatch(/^5: /)
  expect(text).not.toContain('hunter')
  const error = await operatorErrorOf(() => check(join(folder, 'lockstep.yaml')))
  expect(shownParts(error)).not.toContain('hunter')
})

test('two families may have the same clusters', async () => {
  await expect(
    check(await file([...FAMILY, '  batch:', `    source: ${SOURCE}`])),
  ).resolves.toBeUndefined()
})

test.each([
  ['an unknown key', `source: ${CLONE}, adimn: admin`],
  ['a wrong value', `source: ${CLONE}, user: nobody`],
  ['no source', 'user: "CU:app"'],
  ['some of the clusters of an earlier one', `source: ${SOURCE}, destination: ${CLONE}`],
])('a family with %s stops no other', async (_, keys) => {
  const path = await file([...FAMILY, `  ledger: {${keys}}`, `  batch: {source: ${SOURCE}}`])
  expect((await readFamilies({ file: path })).families).toMatchObject([
    { name: 'payments', problem: null },
    { name: 'ledger', settings: null, problem: { code: 'BAD_FAMILIES', mistakes: [{ line: 5 }] } },
    { name: 'batch', problem: null },
  ])
})

test.each([
  ['a mistake in the defaults', 'defaults: {every: soon}'],
  ['a setting that is indented too little', '  before-change: ./drain'],
])('%s stops all families', async (_, line) => {
  const path = await file([...FAMILY, line])
  await expect(readFamilies({ file: path })).rejects.toMatchObject({ code: 'BAD_FAMILIES' })
})

test('a file without a family is refused', async () => {
  expect(await mistakesIn(['version: 1', 'families: {}'])).toBe('2: families is empty')
})

test('the variables of a family with a mistake count as secrets, also below a misspelled key', async () => {
  const path = await file([
    ...[...FAMILY, '  ledger:', '    admin-pasword: env:ADMIN'],
    '    new-password: [oops, "CU:app=env:NEXT"]',
    '    notify: webhook:env:HOOK_URL',
  ])
  const { secretVariables } = await readFamilies({ file: path })
  expect(secretVariables).toEqual(expect.arrayContaining(['ADMIN', 'NEXT', 'HOOK_URL']))
})

test("{family} is the family's name in every secret of Secrets Manager, but not in a command", async () => {
  const path = await file([
    ...[...FAMILY, 'defaults:', '  admin-password: secretsmanager:hsm/{family}#admin'],
    '  new-password: CU:app=secretsmanager:next#{family}',
    '  notify: webhook:secretsmanager:{family}',
    '  before-change: A=secretsmanager:{family} ./drain',
  ])
  expect(await readFamily('payments', { file: path })).toMatchObject({
    adminPasswords: [{ value: { id: 'hsm/payments', key: 'admin' } }],
    newPasswords: [{ value: { id: 'next', key: 'payments' } }],
    notify: [{ url: { id: 'payments' } }],
    beforeChange: 'A=secretsmanager:{family} ./drain',
  })
})
