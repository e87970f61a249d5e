import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { familyNamed, readFamilies, refuseOverlaps } from '../../../src/cli/families/families.js'
import { jsonSchema } from '../../../src/cli/families/family-schema.js'
import { operatorErrorOf } from '../../helpers/errors.js'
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
const check = async (path: string) => refuseOverlaps(path, await readFamilies(path))
const named = (family: string, path: string) =>
  familyNamed({ command: 'rotate start', family, flags: [] }, path)

/** The message and its sentences, without the file's path. */
const mistakesIn = async (lines: readonly string[]): Promise<string> => {
  const path = await file(lines)
  const { code, message, next } = await operatorErrorOf(() => check(path))
  expect(code).toBe('BAD_FAMILIES')
  return [message, ...next.filter((step) => typeof step === 'string')]
    .join(' ')
    .replaceAll(`${path}:`, '')
}

test('the published schema of lockstep.yaml is the one that lockstep checks', () => {
  const published = JSON.parse(readFileSync(projectPath('docs', 'lockstep.schema.json'), 'utf8'))
  expect(published).toEqual(JSON.parse(JSON.stringify(jsonSchema())))
})

test("a family overrides the defaults, and its paths are relative to the file's folder", async () => {
  const path = await file([
    ...[...FAMILY, '    store: file:own.age', '    lockout-limit: 8'],
    ...['defaults:', '  admin: admin', '  store: file:common.age', '  every: 90d'],
    '  admin-password: [prompt, "cluster-bbbbbbbbbbb=file:secrets/eu.txt"]',
    '  approver-key: alice=keys/alice.pem',
    '  before-change: ./drain file:not-a-path',
  ])
  const { settings, everyMs } = await named('payments', path)
  expect(everyMs).toBe(90 * 86_400_000)
  expect(settings).toEqual({
    source: SOURCE,
    admin: 'admin',
    store: `file:${folder}/own.age`,
    'admin-password': ['prompt', `cluster-bbbbbbbbbbb=file:${folder}/secrets/eu.txt`],
    'approver-key': `alice=${folder}/keys/alice.pem`,
    'before-change': './drain file:not-a-path',
    'lockout-limit': 8,
  })
})

test('a misspelled family is refused with the corrected command', async () => {
  expect(await operatorErrorOf(async () => named('paymets', await file(FAMILY)))).toMatchObject({
    code: 'UNKNOWN_FAMILY',
    next: ['It has payments.', { command: 'lockstep rotate start payments' }],
  })
})

test('a missing families file is refused with the command that writes it', async () => {
  const path = join(folder, 'missing.yaml')
  const { code, next } = await operatorErrorOf(() => named('payments', path))
  expect([code, next.at(-1)]).toMatchObject([
    'FAMILIES_MISSING',
    { command: `lockstep families init payments --file ${path}` },
  ])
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
  ['    user:', '5: user is empty'],
  ['    user: []', '5: user is empty'],
  ['    admin-password: 123456', '5: admin-password must be text'],
  ['    store: [a, b]', '5: store takes one value, not a list'],
  ['    rollout: fast', `5: rollout can't be "fast" Use one-region-at-a-time or all-at-once.`],
  ['    lockout-limit: 900', '5: lockout-limit must be at most 50, not 900'],
  ['    every: 90', '5: every must be a time with a unit'],
  ['    create-missing: yes', '5: create-missing must be true or false'],
  [`    destination:\n      - ${CLONE}\n      - nowhere`, '7: "nowhere" '],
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
})

test('two families may have the same clusters', async () => {
  await expect(
    check(await file([...FAMILY, '  batch:', `    source: ${SOURCE}`])),
  ).resolves.toBeUndefined()
})
