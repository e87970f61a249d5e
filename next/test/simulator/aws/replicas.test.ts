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

test('a replica in a lost Region catches up when that is back', () => {
  const { secrets, put, read, status } = open()
  secrets.setLost('eu', true)
  put('us', 'two')
  expect([read('eu'), status('us', 'eu')]).toEqual(['one', 'InProgress'])
  secrets.setLost('eu', false)
  expect([read('eu'), status('us', 'eu')]).toEqual(['two', 'InSync'])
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
