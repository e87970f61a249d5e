// A host whose date is wrong must not get past AWS's rejection, although the SDK could.

import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import nock from 'nock'
import { describeClusters } from '../../src/aws/cloudhsm.js'
import { WrongDateError } from '../../src/aws/errors.js'
import { openAws } from '../../src/aws/open-aws.js'
import { errorOf } from '../assertions/errors.js'
import { RecordingIo } from '../harness/io.js'
import { EU, US } from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld } from '../world/world.js'
import { at, useAwsEnvironment } from './stand-ins.js'

const HOUR_MS = 3_600_000
const FROM_AWS = { 'x-amzn-RequestId': 'c6104cbe-af31-11e0-8154-cbc7ccf896c7' }

useAwsEnvironment()
beforeEach(() => {
  process.env['AWS_MAX_ATTEMPTS'] = '2'
  nock.disableNetConnect()
})
afterEach(() => {
  nock.cleanAll()
  nock.enableNetConnect()
})

/** Lists clusters. The first answer is a rejection whose date is so many hours ahead. */
function listAfterRejection(hours: number, headers: Record<string, string>) {
  const date = new Date(Date.now() + hours * HOUR_MS).toUTCString()
  const rejection = { __type: 'InvalidSignatureException', message: 'Signature expired' }
  nock(/cloudhsmv2/)
    .post('/')
    .reply(400, rejection, { ...headers, date })
    .post('/')
    .reply(200, { Clusters: [] })
  return describeClusters(openAws(new RecordingIo()), at(EU))
}

test.each([25, -25])("a host refuses to run if AWS's date is %d hours ahead", async (hours) => {
  const { code, text } = await errorOf(listAfterRejection(hours, FROM_AWS))
  expect(code).toBe('AWS_SIGN_IN_FAILED')
  expect(text.headline).toContain('clock')
})

test.each([
  ['the clock is less than a day off', 23, FROM_AWS],
  ["the answer has no request ID, like a proxy's", 25, {}],
])('the SDK repeats the request if %s', async (_, hours, headers) => {
  expect(await listAfterRejection(hours, headers)).toEqual([])
})

test('a failover with a wrong date records nothing, although it could write the state', async () => {
  const world = await rotatedWorld()
  await world.run((family) => {
    const error = new WrongDateError('AWS_SIGN_IN_FAILED', 'wrong date')
    jest.spyOn(family, 'listClusters').mockRejectedValue(error)
    return failOverOne(family, { lost: [US], confirm: world.confirm })
  })
  expect(world.state(EU)?.outages).toEqual([])
})
