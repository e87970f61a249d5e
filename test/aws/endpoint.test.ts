import { beforeEach, expect, test } from '@jest/globals'
import nock from 'nock'
import { clockAhead } from '../../src/aws/clock.js'
import { endpointOf } from '../../src/aws/endpoint.js'
import { findProvider } from '../../src/aws/provider.js'
import { awsContext } from '../helpers/aws-context.js'
import { awsEnvironment } from '../helpers/aws-environment.js'
import { useNock } from '../helpers/nock.js'

useNock()
const configure = awsEnvironment()

beforeEach(() =>
  configure(`
[profile own]\nendpoint_url = http://profile\nservices = mine
[services mine]\ncloudhsm_v2 =\n  endpoint_url = http://services
[profile ignoring]\nendpoint_url = http://profile\nignore_configured_endpoint_urls = true
[profile local]\nendpoint_url = http://127.0.0.1:4566
[profile fips]\nuse_fips_endpoint = true`),
)

const GENERAL = { AWS_ENDPOINT_URL: 'http://general' }
const SPECIFIC = {
  ...GENERAL,
  AWS_ENDPOINT_URL_CLOUDHSM_V2: 'http://hsm',
  AWS_ENDPOINT_URL_SNS: 'http://sns',
}
const IGNORED = { ...SPECIFIC, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }

test.each([
  [{ profile: 'own' }, {}, ['http://services', 'http://profile']],
  [{ profile: null }, { AWS_PROFILE: 'own' }, ['http://services', 'http://profile']],
  [{ profile: 'own' }, GENERAL, ['http://general', 'http://general']],
  [{ profile: 'own' }, SPECIFIC, ['http://hsm', 'http://sns']],
  [{ profile: 'own', endpointUrl: 'http://flag' }, GENERAL, ['http://flag', 'http://flag']],
  [{ profile: 'own', endpointUrl: 'http://flag' }, SPECIFIC, ['http://flag', 'http://sns']],
  [{ profile: 'own' }, IGNORED, [undefined, undefined]],
  [{ profile: 'ignoring' }, GENERAL, [undefined, undefined]],
  [{ profile: 'own', endpointUrl: 'http://flag' }, IGNORED, ['http://flag', 'http://flag']],
])('with %j and %j, the endpoints of CloudHSM and SNS are %j', async (access, env, expected) => {
  expect([
    await endpointOf('cloudhsm_v2', access, env),
    await endpointOf('sns', access, env),
  ]).toEqual(expected)
})

test.each([
  [400, { 'x-lockstep-simulator': 'true' }, 'simulator'],
  [400, {}, 'aws'],
  [502, {}, null],
])('a loopback endpoint that answers %d with %j counts as %s', async (status, headers, provider) => {
  nock('http://127.0.0.1:4566').get('/').reply(status, '', headers)
  expect(await findProvider({ profile: 'local' })).toBe(provider)
})

test("AWS isn't asked whether it's the simulator, also at a custom endpoint", async () => {
  expect(await findProvider({ profile: null })).toBe('aws')
  expect(await findProvider({ profile: null, endpointUrl: 'https://vpce-1.example.com' })).toBe(
    'aws',
  )
})

test.each([
  ['cloudhsmv2-fips.us-east-1.amazonaws.com', 'fips', 'us-east-1', {}],
  ['cloudhsmv2.us-east-1.api.aws', null, 'us-east-1', { AWS_USE_DUALSTACK_ENDPOINT: 'true' }],
  ['cloudhsmv2.cn-north-1.amazonaws.com.cn', null, 'cn-north-1', {}],
  ['hsm.example.com', 'fips', 'us-east-1', { AWS_ENDPOINT_URL: 'https://hsm.example.com' }],
])("AWS's clock is read from %s if CloudHSM is called there", async (host, profile, region, env) => {
  Object.assign(process.env, env)
  const date = new Date(Date.now() + 3_600_000).toUTCString()
  nock(`https://${host}`).get('/').reply(404, '', { date })
  expect(Math.round((await clockAhead(awsContext().signIn, { profile, region })) / 60_000)).toBe(60)
})
