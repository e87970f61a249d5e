import { expect, test } from '@jest/globals'
import * as z from 'zod'
import { Secrets } from '../../../src/simulator/aws/secrets.js'
import { SWITCHES, type Switches } from '../../../src/simulator/switches.js'

/** A secret in the Region `us` whose version `one` is replicated to `eu` and `ap`. */
function open(switches: Partial<Switches> = {}) {
  let now = 0
  const secrets = new Secrets(z.object(SWITCHES).parse(switches), () => now)
  const owner = (region: string) => ({ account: '111122223333', region })
  const at = (region: string) => secrets.get(owner(region), 'app')
  const put = (region: string, versionId: string) =>
    secrets.write(at(region), 'put', (versions) =>
      versions.put({ versionId, value: { SecretString: '' }, createdAt: 0 }, ['AWSCURRENT']),
    )
  secrets.replicate(
    secrets.create(owner('us'), 'app'),
    [{ region: 'eu', kmsKeyId: 'alias/eu' }, { region: 'ap' }],
    false,
  )
  put('us', 'one')
  return {
    secrets,
    at,
    put,
    wait: () => {
      now += 1000
    },
    promote: (region: string) => secrets.promote(at(region)),
    remove: (from: string, region: string) => secrets.removeRegions(at(from), [region]),
    overwrite: (from: string, region: string) => secrets.replicate(at(from), [{ region }], true),
    status: (from: string, region: string) =>
      at(from).replicas.get(region)?.replication.status ?? 'unlisted',
    read: (region: string) =>
      secrets.list(owner(region)).length === 0
        ? 'missing'
        : at(region).versions.holderOf('AWSCURRENT'),
  }
}

test('a promoted replica is listed for a while, and only the others follow the old primary', () => {
  const { promote, put, read, status, overwrite, wait } = open()
  promote('eu')
  put('us', 'two')
  expect([read('eu'), read('ap')]).toEqual(['one', 'two'])
  expect(status('us', 'eu')).toBe('InSync')
  expect(() => overwrite('us', 'eu')).toThrow('already replicated')
  wait()
  expect(status('us', 'eu')).toBe('unlisted')
})

test.each([
  [{}, 'InSync'],
  [{ promotedListedAfterOutage: false }, 'unlisted'],
])('with %j, a replica that was promoted during an outage is then %s', (switches, result) => {
  const { secrets, promote, status, wait } = open(switches)
  secrets.setLost('us', true)
  promote('eu')
  secrets.setLost('us', false)
  wait()
  expect(status('us', 'eu')).toBe(result)
})

test('a replica in a lost Region catches up when that is back', () => {
  const { secrets, put, read, status } = open()
  secrets.setLost('eu', true)
  put('us', 'two')
  expect([read('eu'), status('us', 'eu')]).toEqual(['one', 'InProgress'])
  secrets.setLost('eu', false)
  expect([read('eu'), status('us', 'eu')]).toEqual(['two', 'InSync'])
})

test.each([
  [{}, 'missing'],
  [{ overwriteLeavesGap: false }, 'own'],
])('with %j, a secret is "%s" during an overwrite, and keeps its ARN but not its key', (switches, result) => {
  const { at, promote, put, overwrite, read, wait } = open({
    ...switches,
    addListedRegion: 'accept',
  })
  const { arn } = at('eu')
  promote('eu')
  put('eu', 'own')
  overwrite('us', 'eu')
  expect(read('eu')).toBe(result)
  wait()
  expect(read('eu')).toBe('one')
  expect(at('eu')).toMatchObject({ arn, kmsKeyId: 'alias/aws/secretsmanager' })
})

test.each([
  [{}, 'ap', 'Failed'],
  [{ overwritesOthersReplica: true }, 'ap', 'InSync'],
  [{}, 'us', 'Failed'],
  [{ overwritesPrimary: true }, 'us', 'InSync'],
  [{ overwritesPrimary: true, overwritesPromoted: false }, 'us', 'Failed'],
])('with %j, overwriting %s from a promoted replica turns %s', (switches, region, result) => {
  const { promote, overwrite, status, read, wait } = open(switches)
  promote('eu')
  overwrite('eu', region)
  expect(status('eu', region)).toBe('InProgress')
  wait()
  expect(status('eu', region)).toBe(result)
  expect(read(region)).toBe('one')
})

test.each([
  [{}, 'missing'],
  [{ removalDeletesPromoted: false }, 'one'],
])('with %j, removing a promoted copy that is still listed leaves it "%s"', (switches, result) => {
  const { promote, remove, read, wait } = open(switches)
  promote('eu')
  remove('us', 'eu')
  wait()
  expect(read('eu')).toBe(result)
})

test('a removed replica is deleted later, and adding its Region meanwhile fails', () => {
  const { remove, overwrite, read, status, wait } = open()
  remove('us', 'eu')
  expect(() => remove('us', 'eu')).toThrow("isn't replicated")
  overwrite('us', 'eu')
  expect(read('eu')).toBe('one')
  wait()
  expect([read('eu'), status('us', 'eu')]).toEqual(['missing', 'Failed'])
})

test('restoring a snapshot undoes a promotion and an overwrite', () => {
  const { secrets, promote, overwrite, put, read, wait } = open()
  const restore = secrets.snapshot()
  promote('eu')
  promote('ap')
  overwrite('eu', 'ap')
  restore()
  wait()
  put('us', 'two')
  expect([read('eu'), read('ap')]).toEqual(['two', 'two'])
})
