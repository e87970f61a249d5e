import { describe, expect, test } from '@jest/globals'
import { besidesTheGiven, withoutTheirs } from '../../src/cli/whose-settings.js'
import type { Settings } from '../../src/domain/settings.js'

const EU = 'eu-west-1/cluster-bbbbbbbbbbb'

describe('what is given for one leaves the others standing', () => {
  test.each<[string, string, string[], string | string[], string[] | null]>([
    ['a cluster', 'officer-password', [`${EU}=env:EU`], 'prompt', [`${EU}=env:EU`, 'prompt']],
    [
      'a cluster that is said by its ID alone',
      'officer',
      ['cluster-bbbbbbbbbbb=eva'],
      ['admin', `${EU}=old`],
      ['cluster-bbbbbbbbbbb=eva', 'admin'],
    ],
    [
      'a user, however it is written',
      'new-password',
      ['crypto-user:APP=env:A'],
      ['CU:app=env:B', 'generate'],
      ['crypto-user:APP=env:A', 'generate'],
    ],
    ['all clusters', 'officer', ['second'], ['admin', `${EU}=eva`], null],
    ['a command with an equals sign', 'officer-password', ['command:get a=b'], 'prompt', null],
    ['a signer, of whom each is named', 'approver', ['dave=packet:x'], 'alice=packet:x', null],
  ])('%s', (_, name, given, known, whole) => {
    expect(besidesTheGiven(name, { [name]: given }, { [name]: known })).toEqual(whole)
  })
})

describe("somebody else's password is not taken from the defaults", () => {
  const known: Settings = {
    officer: 'admin',
    'officer-password': 'env:ADMIN',
    'officer-mfa': 'packet:/stick',
    user: ['CU:app', 'CU:batch'],
    'current-password': ['env:OLD', 'CU:batch=env:BATCH'],
    'new-password': 'generate',
  }
  const left = (given: object) => {
    const {
      'officer-password': officer,
      'officer-mfa': factor,
      'current-password': current,
    } = withoutTheirs(known, {
      ...given,
    })
    const listed = (setting: unknown) => (setting === undefined ? undefined : [setting].flat())
    return { officer: listed(officer), factor: listed(factor), current: listed(current) }
  }
  const WHOLE = { officer: ['env:ADMIN'], factor: ['packet:/stick'], current: ['env:OLD', 'CU:batch=env:BATCH'] }

  test.each<[string, object, object]>([
    ['nobody else is named', {}, WHOLE],
    ['the same people are named', { officer: ['admin'], user: ['crypto-user:APP', 'CU:batch'] }, WHOLE],
    ['one of the users is named', { user: ['CU:app'] }, { ...WHOLE, current: ['env:OLD'] }],
    ['another officer', { officer: ['second'] }, { ...WHOLE, officer: undefined, factor: undefined }],
    [
      'another officer on one cluster',
      { officer: [`${EU}=eva`] },
      { ...WHOLE, officer: ['env:ADMIN', `${EU}=prompt`] },
    ],
    ['another user', { user: ['CU:other'] }, { ...WHOLE, current: undefined }],
  ])('%s', (_, given, expected) => {
    expect(left(given)).toEqual(expected)
    expect(withoutTheirs(known, { ...given })['new-password']).toEqual('user' in given ? ['generate'] : 'generate')
  })

  test('a file without officers says passwords of whoever is named', () => {
    const { officer: _, ...others } = known
    expect(withoutTheirs(others, { officer: ['second'] })['officer-password']).toBe('env:ADMIN')
  })

  test('an officer of all clusters takes the place of one with a password of his own', () => {
    const two = { officer: ['admin', `${EU}=eva`], 'officer-password': ['env:ADMIN', `${EU}=env:EVA`] }
    expect(withoutTheirs(two, { officer: ['admin'] })['officer-password']).toEqual(['env:ADMIN'])
  })

  test("a password that is typed with the officer of one cluster is that officer's", () => {
    const given = { officer: [`${EU}=eva`], 'officer-password': ['env:EVA'] }
    const left = withoutTheirs(known, given)
    expect(besidesTheGiven('officer-password', given, left)).toEqual([`${EU}=env:EVA`, 'env:ADMIN'])
  })
})

test("--leave-out removes a family's cluster, and a destination replaces a skipped source", () => {
  const [us, ap] = ['us-east-1/cluster-aaaaaaaaaaa', 'ap-south-1/cluster-ccccccccccc']
  const without = (...clusters: string[]) =>
    withoutTheirs({ source: us, destination: [EU, ap] }, { 'leave-out': clusters })
  expect(without('cluster-bbbbbbbbbbb')).toEqual({ source: us, destination: [ap] })
  expect(without(us)).toEqual({ source: EU, destination: [ap] })
  expect(withoutTheirs({ source: us, destination: [EU, ap] }, { source: ap, 'leave-out': [us] })).toEqual({
    source: ap,
    destination: [EU],
  })
  expect(without(EU, ap)).toEqual({ source: us })
})
