import { readFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { familyNamed, readFamilies, refuseSharedClusters } from '../../../src/cli/families/families.js'
import { jsonSchema } from '../../../src/cli/families/family-schema.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { projectPath } from '../../helpers/lockstep.js'

const SOURCE = 'us-east-1/cluster-aaaaaaaaaaa'
const OTHER = 'eu-west-1/cluster-bbbbbbbbbbb'

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'lockstep-families-'))
})
afterAll(() => rm(folder, { recursive: true }))

const file = async (...lines: string[]): Promise<string> => {
  const path = join(folder, 'lockstep.yaml')
  await writeFile(path, lines.join('\n'))
  return path
}
/** What is said of a file, without the folder. */
const complaint = async (...lines: string[]): Promise<string> => {
  const path = await file(...lines)
  const { code, message } = await operatorErrorOf(async () => refuseSharedClusters(await readFamilies(path)))
  expect(code).toBe('BAD_FAMILIES')
  return message.replaceAll(`${folder}/`, '')
}
const FAMILY = ['version: 1', 'families:', '  payments:', `    source: ${SOURCE}`]

test.each([
  'yes: true',
  'dry-run: true',
  'retry-admin: true',
  'no-rollback: true',
  'skip: hsm-a',
  'reason: x',
])('the file rejects %s, which is consent for one run', async (line) =>
  expect(await complaint(...FAMILY, `    ${line}`)).toContain('is no key'))

test('the published schema is the one that is checked by', () => {
  const published = JSON.parse(readFileSync(projectPath('docs', 'lockstep.schema.json'), 'utf8'))
  expect(published).toEqual(JSON.parse(JSON.stringify(jsonSchema())))
})

describe('a family', () => {
  test('has what the defaults say, unless it says it itself, with paths that hold everywhere', async () => {
    const path = await file(
      ...['version: 1', 'defaults:', '  admin: admin', '  store: file:common.age', '  every: 90d'],
      ...[
        '  admin-password: [prompt, "cluster-bbbbbbbbbbb=file:secrets/eu.txt"]',
        '  approver-key: alice=keys/alice.pem',
      ],
      ...['  before-change: ./drain file:not-a-path', 'families:', '  payments:', `    source: ${SOURCE}`],
      ...['    store: file:own.age', '    lockout-limit: 8'],
    )
    const { settings, everyMs } = await familyNamed('payments', path)
    expect(settings).toEqual({
      source: SOURCE,
      admin: 'admin',
      store: `file:${folder}/own.age`,
      'admin-password': ['prompt', `cluster-bbbbbbbbbbb=file:${folder}/secrets/eu.txt`],
      'approver-key': `alice=${folder}/keys/alice.pem`,
      'before-change': './drain file:not-a-path',
      'lockout-limit': 8,
    })
    expect(everyMs).toBe(90 * 86_400_000)
  })

  test('that does not exist is told with the ones that do', async () => {
    const { code, message, next } = await operatorErrorOf(async () => familyNamed('paymets', await file(...FAMILY)))
    expect({ code, message }).toEqual({
      code: 'UNKNOWN_FAMILY',
      message: `${folder}/lockstep.yaml has no family "paymets"`,
    })
    expect(next).toEqual(['did you mean payments?', 'families: payments'])
  })
})

describe('a mistake in the file is told with its place', () => {
  test.each<[string, string[], string]>([
    [
      'a slip in a key',
      [...FAMILY, '    adimn: admin'],
      ':5:5 families.payments.adimn: is no key there; did you mean admin?',
    ],
    ['a slip at the top', [...FAMILY, 'defaluts: {}'], ':5:1 defaluts: is no key there; did you mean defaults?'],
    [
      'no source',
      ['version: 1', 'families:', '  payments:', '    user: CU:app'],
      ':3:3 families.payments.source: it has no source cluster',
    ],
    [
      'a cluster that is none',
      ['version: 1', 'families:', '  payments:', '    source: cluster-1'],
      ':4:5 families.payments.source: "cluster-1" does not name a cluster',
    ],
    [
      'a word that is none of several',
      [...FAMILY, '    rollout: sinc'],
      ':5:5 families.payments.rollout: Invalid option',
    ],
    [
      'a number that is too large',
      [...FAMILY, '    lockout-limit: 900'],
      ':5:5 families.payments.lockout-limit: Too big',
    ],
    ['no YAML', [...FAMILY, '   - x'], ':5:1 it: is no YAML: '],
    ['another version', ['version: 2', 'families: {}'], ':1:1 version: Invalid input: expected 1'],
    [
      'one of a list',
      [...FAMILY, '    destination:', `      - ${OTHER}`, '      - nowhere'],
      ':7:9 families.payments.destination.1: "nowhere" does not name a cluster',
    ],
  ])('%s', async (_, lines, words) => {
    expect(await complaint(...lines)).toContain(`lockstep.yaml${words}`)
  })

  test('a password that stands there is refused and not repeated', async () => {
    const words = await complaint(...FAMILY, '    admin-password: TEST-hunter2', '    new-password: [TEST-hunter3]')
    expect(words).toContain(":5:5 families.payments.admin-password: --admin-password doesn't accept the secret itself")
    expect(words).toContain(":6:20 families.payments.new-password.0: --new-password doesn't accept")
    expect(words).not.toContain('hunter')
  })

  test('a cluster in two families with different others', async () => {
    const words = await complaint(...FAMILY, `    destination: ${OTHER}`, '  other:', `    source: ${OTHER}`)
    expect(words).toContain('families.other: cluster-bbbbbbbbbbb is also in payments')
  })

  test('two families of the same clusters have different users, and are right', async () => {
    const both = await readFamilies(await file(...FAMILY, '  batch:', `    source: ${SOURCE}`))
    expect(() => refuseSharedClusters(both)).not.toThrow()
  })
})
