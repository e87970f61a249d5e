import { expect, test } from '@jest/globals'
import * as z from 'zod'
import { Secrets } from '../../../src/simulator/aws/secrets.js'
import { SWITCHES } from '../../../src/simulator/core/switches.js'

const account = '111122223333'
let now = 0
let secrets: Secrets

test('a promoted replica is listed for a while, and only the others follow the old primary', () => {
  createReplicated()
  secrets.promote(secretIn('eu'))
  put('two')
  expect(read('eu')).toBe('one')
  expect(read('ap')).toBe('two')
  expect(statusOf('eu')).toBe('InSync')
  now += 1000
  expect(statusOf('eu')).toBe('unlisted')
})

test('a replica that was promoted during an outage stays listed', () => {
  createReplicated()
  secrets.setLost('us', true)
  secrets.promote(secretIn('eu'))
  secrets.setLost('us', false)
  now += 1000
  expect(statusOf('eu')).toBe('InSync')
})

test('a replica in a lost Region catches up when that is back', () => {
  createReplicated()
  secrets.setLost('eu', true)
  put('two')
  expect(read('eu')).toBe('one')
  secrets.setLost('eu', false)
  expect(read('eu')).toBe('two')
})

test('a stale read returns the labels from before a change, for a while', () => {
  createReplicated()
  secrets.setReadLag('us', 500)
  put('two')
  expect(read('us')).toBe('one')
  now += 500
  expect(read('us')).toBe('two')
})

test('removing a Region deletes its copy, even a promoted one that is still listed', () => {
  createReplicated()
  secrets.promote(secretIn('eu'))
  secrets.removeRegions(secretIn('us'), ['eu', 'ap'])
  expect(read('eu')).toBe('missing')
  expect(read('ap')).toBe('missing')
  expect(() => secrets.removeRegions(secretIn('us'), ['eu'])).toThrow("isn't replicated")
})

/** Starts with a secret in the Region `us` whose version `one` is replicated to `eu` and `ap`. */
function createReplicated(): void {
  secrets = new Secrets(z.object(SWITCHES).parse({}), () => now)
  secrets.replicate(secrets.create({ account, region: 'us' }, 'app'), ['eu', 'ap'])
  put('one')
}

function secretIn(region: string) {
  return secrets.get({ account, region }, 'app')
}

function put(versionId: string): void {
  const version = { versionId, value: { SecretString: '' }, createdAt: 0 }
  secrets.write(secretIn('us'), (versions) => versions.put(version, ['AWSCURRENT']))
}

function read(region: string): string | undefined {
  if (secrets.list({ account, region }).length === 0) return 'missing'
  return secrets.visibleVersions(secretIn(region)).versionWithLabel('AWSCURRENT')
}

function statusOf(region: string): string {
  return secretIn('us').replicas.get(region)?.status ?? 'unlisted'
}
