import { expect, test } from '@jest/globals'
import nock from 'nock'
import { keepApart } from '../../src/store/keep-apart.js'
import { awsContext } from '../helpers/aws-context.js'
import { awsEnvironment } from '../helpers/aws-environment.js'
import { useNock } from '../helpers/nock.js'
import { APP, MemoryStore, versionOf } from '../helpers/stores.js'

useNock()
awsEnvironment()

const AWS = { profile: null }

/** A store for clusters on AWS, and for others behind an endpoint that answers like this. */
const openWith = (status: number, headers = {}) => {
  nock('http://127.0.0.1:4566').get('/').reply(status, '', headers)
  const identities = [AWS, { ...AWS, endpointUrl: 'http://127.0.0.1:4566' }]
  return keepApart(new MemoryStore(), { aws: awsContext(), identities, secret: null, users: [APP] })
}

test("an endpoint that doesn't answer leaves the decision to the others, because its Region may be lost", async () => {
  const store = await openWith(502)
  await store.put(APP, 'current', versionOf('first'), null)
  expect((await store.read(APP)).current?.provider).toBe('aws')
})

test('profiles that lead to both AWS and the simulator are refused', async () => {
  await expect(openWith(400, { 'x-lockstep-simulator': 'true' })).rejects.toMatchObject({
    code: 'ENDPOINTS_MIXED',
  })
})
