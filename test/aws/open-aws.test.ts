import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { rootCertificates } from 'node:tls'
import { inspect } from 'node:util'
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals'
import nock from 'nock'
import { type Aws, type AwsScope, fetchCallerOrUnknown } from '../../src/aws/aws.js'
import { describeClusters } from '../../src/aws/cloudhsm.js'
import { describeCredentialSource, isTransient } from '../../src/aws/errors.js'
import { openAws } from '../../src/aws/open-aws.js'
import { findEndpoint } from '../../src/aws/profiles.js'
import { proxyFor } from '../../src/aws/proxy.js'
import { AwsSecret } from '../../src/aws/secret.js'
import { Secret } from '../../src/core/text/secret.js'
import { discoverClusters } from '../../src/discovery/discover.js'
import { startCluster } from '../../src/dr/failover/cold-start.js'
import { openFamily } from '../../src/family/context/family.js'
import { parseSettings } from '../../src/family/settings/settings-file.js'
import { errorOf } from '../assertions/errors.js'
import { RecordingIo } from '../harness/io.js'
import { A, settingsOf } from '../world/layout.js'
import { at, listenOnLoopback, startAwsBehindProxy, useAwsEnvironment } from './stand-ins.js'

const EU = at('eu-west-1')
const ROLE = 'arn:aws:iam::111122223333:role/Hsm'
const PERSON = 'arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Hsm_0123/alex@example.com'
const KEYS = '[profile keys]\naws_access_key_id = PROFILE\naws_secret_access_key = TEST-SECRET-keys'
const MFA = `[profile mfa]\nrole_arn = ${ROLE}\nsource_profile = keys\nmfa_serial = device`
const home = useAwsEnvironment()
let io: RecordingIo
let aws: Aws

beforeEach(() => {
  reopenAws()
  if (!nock.isActive()) nock.activate()
})
afterEach(() => {
  jest.useRealTimers()
  nock.cleanAll()
  nock.restore()
})

/** Replaces `aws` with a new one, whose prompts get these answers. */
function reopenAws(...answers: string[]): void {
  io = new RecordingIo(answers)
  aws = openAws(io)
}

/** Signs in, and returns the ID of the access key that a scope's requests are signed with. */
async function accessKeyIdFor(scope: AwsScope): Promise<string> {
  const client = await aws.secretsManager(scope)
  return (await client.config.credentials()).accessKeyId
}

/**
 * Mocks a Region's STS, which grants access keys whose ID is the Region's name.
 * @returns a list to which each request for keys is added
 */
function mockSts(region: string, expiration = '2999-01-01T00:00:00Z') {
  const requests: Record<string, string | undefined>[] = []
  nock(`https://sts.${region}.amazonaws.com`)
    .persist()
    .post('/')
    .reply(200, function (_, body) {
      const request = Object.fromEntries(new URLSearchParams(String(body)))
      const signedBy = /Credential=([\w-]+)/.exec(this.req.headers['authorization'] ?? '')?.[1]
      const action = request['Action']
      if (action === 'GetCallerIdentity')
        return `<${action}Response><${action}Result><Arn>${PERSON}</Arn></${action}Result></${action}Response>`
      requests.push({ ...request, signedBy })
      return `<${action}Response><${action}Result><Credentials><AccessKeyId>${region}</AccessKeyId>
        <SecretAccessKey>x</SecretAccessKey><Expiration>${expiration}</Expiration>
        </Credentials></${action}Result></${action}Response>`
    })
  return requests
}

function inMinutes(minutes: number): string {
  return new Date(Date.now() + minutes * 60_000).toISOString()
}

function mockStsError(region: string, status: number, code: string, message = 'no'): void {
  nock(`https://sts.${region}.amazonaws.com`)
    .persist()
    .post('/')
    .reply(
      status,
      `<ErrorResponse><Error><Code>${code}</Code><Message>${message}</Message></Error></ErrorResponse>`,
    )
}

describe('signing in', () => {
  test('keys in the environment override AWS_PROFILE, but not a named profile', async () => {
    await home.configure(KEYS)
    process.env['AWS_PROFILE'] = 'keys'
    expect(await accessKeyIdFor(EU)).toBe('ENVIRONMENT')
    expect(await accessKeyIdFor({ ...EU, profile: 'keys' })).toBe('PROFILE')
  })

  test.each([
    ['keys', 'PROFILE', 'AWS_PROFILE'],
    ['', 'OTHER', 'AWS_DEFAULT_PROFILE'],
  ])('beside AWS_DEFAULT_PROFILE, AWS_PROFILE=%s signs in as %s', async (AWS_PROFILE, id, variable) => {
    await home.configure(KEYS, KEYS.replace('keys]', 'other]').replace('PROFILE', 'OTHER'))
    Object.assign(process.env, { AWS_ACCESS_KEY_ID: '', AWS_DEFAULT_PROFILE: 'other', AWS_PROFILE })
    expect(await accessKeyIdFor(EU)).toBe(id)
    expect(describeCredentialSource(EU)).toContain(`The variable ${variable} `)
  })

  test.each([
    'unknown',
    'sso',
    'process',
    'default',
  ])('the unusable profile "%s" is named, without its secrets', async (profile) => {
    await home.configure(
      '[profile sso]\nsso_start_url = https://example.com\nsso_region = eu-west-1\nsso_account_id = 1\nsso_role_name = A',
      '[profile process]\ncredential_process = sh -c "echo TEST-SECRET-1 >&2 && false"',
    )
    const error = await errorOf(accessKeyIdFor({ ...EU, profile }))
    expect(error).toMatchObject({
      code: 'AWS_SIGN_IN_FAILED',
      message: expect.stringContaining(`"${profile}"`),
    })
    expect(inspect(error)).not.toContain('TEST-SECRET')
  })

  test("a profile that fails isn't replaced by the host's identity", async () => {
    await home.configure('[profile process]\ncredential_process = false')
    await writeFile(home.path('token'), 'token')
    Object.assign(process.env, {
      AWS_WEB_IDENTITY_TOKEN_FILE: home.path('token'),
      AWS_ROLE_ARN: ROLE,
    })
    mockSts('eu-west-1')
    expect(await accessKeyIdFor({ ...EU, profile: 'default' })).toBe('eu-west-1')
    expect((await errorOf(accessKeyIdFor({ ...EU, profile: 'process' }))).code).toBe(
      'AWS_SIGN_IN_FAILED',
    )
  })

  test('each role of a chain is assumed with the keys of the one before', async () => {
    await home.configure(
      KEYS,
      `[profile first]\nrole_arn = ${ROLE}1\nsource_profile = keys`,
      `[profile second]\nrole_arn = ${ROLE}2\nsource_profile = first`,
    )
    const requests = mockSts('eu-west-1')
    await accessKeyIdFor({ ...EU, profile: 'second', roleArn: `${ROLE}3` })
    expect(requests).toMatchObject([
      { RoleArn: `${ROLE}1`, signedBy: 'PROFILE' },
      { RoleArn: `${ROLE}2`, signedBy: 'eu-west-1' },
      { RoleArn: `${ROLE}3`, signedBy: 'eu-west-1' },
    ])
  })

  test.each([
    'source_profile = keys',
    'credential_source = Environment',
    'web_identity_token_file = /dev/null',
  ])("a role with %s doesn't need STS in the profile's Region", async (source) => {
    await home.configure(KEYS, '[profile role]', `role_arn = ${ROLE}`, 'region = us-east-1', source)
    process.env['AWS_REGION'] = 'us-east-1'
    mockSts('eu-west-1')
    expect(await accessKeyIdFor({ ...EU, profile: 'role' })).toBe('eu-west-1')
  })

  test.each([
    [503, 'Unavailable', 'AWS_UNREACHABLE'],
    [403, 'InvalidClientTokenId', 'AWS_SIGN_IN_FAILED'],
  ])('a Region whose STS answers %d fails, although another has assumed the role', async (status, code, result) => {
    mockSts('eu-west-1')
    mockStsError('eu-central-2', status, code)
    expect(await accessKeyIdFor({ ...EU, roleArn: ROLE })).toBe('eu-west-1')
    expect((await errorOf(accessKeyIdFor(at('eu-central-2', { roleArn: ROLE })))).code).toBe(result)
  })

  test.each([
    ['Signature expired', 'clock'],
    ['Signature not yet current', 'clock'],
    ['The request signature we calculated does not match', 'credentials'],
  ])('after "%s", the remedy is about the %s', async (message, cause) => {
    await home.configure(KEYS, `[profile role]\nrole_arn = ${ROLE}\nsource_profile = keys`)
    mockStsError('eu-west-1', 403, 'SignatureDoesNotMatch', message)
    const { code, remedy } = await errorOf(accessKeyIdFor({ ...EU, profile: 'role' }))
    expect(code).toBe('AWS_SIGN_IN_FAILED')
    expect(remedy?.instruction).toContain(cause)
  })

  test("a profile's role is assumed through the next Region if the first doesn't answer", async () => {
    await home.configure(KEYS, `[profile role]\nrole_arn = ${ROLE}\nsource_profile = keys`)
    mockStsError('us-east-1', 503, 'Unavailable')
    mockSts('eu-west-1')
    const keys = ['us-east-1', 'eu-west-1'].map((region) =>
      accessKeyIdFor(at(region, { profile: 'role' })),
    )
    const [us, eu] = await Promise.all(keys.map((key) => key.catch((error) => error.code)))
    expect({ us, eu }).toEqual({ us: 'AWS_UNREACHABLE', eu: 'eu-west-1' })
  })

  test("a search for clones needs no STS outside the family's Regions", async () => {
    const requests = mockSts('eu-west-1')
    nock(/cloudhsmv2/)
      .persist()
      .post('/')
      .reply(200, { Clusters: [] })
    const search = { scopes: [{ ...EU, roleArn: ROLE }], regions: [at('us-west-2').region] }
    expect((await discoverClusters(aws, search)).searched).toEqual(['eu-west-1', 'us-west-2'])
    expect(requests).toHaveLength(1)
  })

  test.each([
    ['111122223333:role/aws-reserved/AWSReservedSSO_Hsm_0123', 0],
    ['111122223333:role/AWSReservedSSO_Hsm', 1],
    ['444455556666:role/AWSReservedSSO_Hsm_0123', 1],
  ])("a role is assumed unless it's the caller's own: %s", async (role, count) => {
    const requests = mockSts('eu-west-1')
    await accessKeyIdFor({ ...EU, roleArn: `arn:aws:iam::${role}` })
    expect(requests).toHaveLength(count)
  })

  test('after STS has failed, only what needs the caller asks again', async () => {
    nock('https://sts.eu-west-1.amazonaws.com').post('/').reply(503)
    expect(await fetchCallerOrUnknown(aws, EU)).toBe('unknown')
    mockSts('eu-west-1')
    expect(await fetchCallerOrUnknown(aws, EU)).toBe('unknown')
    expect(await aws.fetchCallerArn(EU)).toBe(PERSON)
  })

  test("a role's session is named after the caller", async () => {
    const requests = mockSts('eu-west-1')
    await accessKeyIdFor({ ...EU, roleArn: ROLE })
    expect(requests).toMatchObject([{ RoleSessionName: 'lockstep-alex@example.com' }])
  })

  test.each([
    [{ profile: 'gone', profileFile: '/etc/lockstep.yaml' }, /^\/etc\/lockstep.yaml .*--profile/m],
    [{ profile: 'gone' }, /^--profile chooses/m],
    [{}, /^The variable AWS_PROFILE .*--profile/m],
  ])('a failed sign-in as %j says where the profile was chosen', async (identity, origin) => {
    Object.assign(process.env, { AWS_ACCESS_KEY_ID: '', AWS_PROFILE: 'gone' })
    expect((await errorOf(accessKeyIdFor({ ...EU, ...identity }))).message).toMatch(origin)
  })

  test("a family's role signs the calls for its clusters and its state", async () => {
    const keys = {
      source: 'eu-west-1/cluster-aaaaaaaaaaa',
      users: ['app'],
      state: 'secretsmanager:state',
      'role-arn': ROLE,
    }
    const file = parseSettings(JSON.stringify({ families: { main: keys } }), 'lockstep.yaml')
    const family = openFamily(file.family(), io)
    mockSts('eu-west-1')
    const [clusterCall, stateCall] = [/cloudhsmv2/, /secretsmanager/].map((host) =>
      nock(host)
        .matchHeader('authorization', /Credential=eu-west-1/)
        .post('/')
        .reply(400, {}),
    )
    await Promise.allSettled([
      family.listClusters(EU.region),
      family.states.backendOf(EU.region).read(),
    ])
    expect(clusterCall?.isDone()).toBe(true)
    expect(stateCall?.isDone()).toBe(true)
  })

  test('credentials are renewed before they expire', async () => {
    const requests = mockSts('eu-west-1', inMinutes(0.5))
    await aws.secretsManager({ ...EU, roleArn: ROLE })
    await aws.secretsManager({ ...EU, roleArn: ROLE })
    expect(requests).toHaveLength(2)
  })

  test('one MFA code serves all Regions', async () => {
    await home.configure(KEYS, MFA)
    reopenAws('123456')
    const requests = mockSts('eu-west-1')
    await Promise.all(
      ['eu-west-1', 'us-east-1'].map((region) => accessKeyIdFor(at(region, { profile: 'mfa' }))),
    )
    expect(requests).toMatchObject([{ TokenCode: '123456', SerialNumber: 'device' }])
  })

  test('a password at the MFA prompt is neither sent nor shown', async () => {
    await home.configure(KEYS, MFA)
    reopenAws('TEST-SECRET-1')
    const requests = mockSts('eu-west-1')
    expect(inspect(await errorOf(accessKeyIdFor({ ...EU, profile: 'mfa' })))).not.toContain(
      'TEST-SECRET',
    )
    expect(requests).toEqual([])
  })
})

describe('the credentials of a hook', () => {
  /** Signs in as a lockstep would that gets these variables, and returns its key. */
  function keyInHook(variables: NodeJS.ProcessEnv, scope: AwsScope): Promise<string> {
    Object.assign(process.env, variables)
    reopenAws()
    return accessKeyIdFor(scope)
  }

  test("a hook keeps the shell's credentials if lockstep uses those too", async () => {
    expect(await aws.variablesForHook(EU)).toEqual({})
  })

  test("a role's keys replace the shell's profile, whose CA bundle stays", async () => {
    await writeFile(home.path('ca.pem'), rootCertificates[0] ?? '')
    await home.configure(KEYS, `ca_bundle = ${home.path('ca.pem')}`)
    process.env['AWS_PROFILE'] = 'keys'
    mockSts('eu-west-1')
    const variables = await aws.variablesForHook({ ...EU, roleArn: ROLE })
    expect({ ...process.env, ...variables }).toMatchObject({
      AWS_ACCESS_KEY_ID: 'eu-west-1',
      AWS_PROFILE: undefined,
      AWS_CA_BUNDLE: home.path('ca.pem'),
    })
  })

  test.each([
    'use_fips_endpoint',
    'use_dualstack_endpoint',
  ])("a hook gets the profile's %s, unless the shell overrides it", async (setting) => {
    const variable = `AWS_${setting.toUpperCase()}`
    const scope = { ...EU, profile: 'keys' }
    await home.configure(KEYS, `${setting} = true`)
    expect(await aws.variablesForHook(scope)).toHaveProperty(variable, 'true')
    process.env[variable] = 'false'
    expect(await aws.variablesForHook(scope)).toHaveProperty(variable, 'false')
  })

  test("a hook doesn't get the profile's false, which would override its own profile", async () => {
    await home.configure(KEYS, 'use_fips_endpoint = false', 'use_dualstack_endpoint = false')
    expect(await aws.variablesForHook({ ...EU, profile: 'keys' })).toMatchObject({
      AWS_USE_FIPS_ENDPOINT: undefined,
      AWS_USE_DUALSTACK_ENDPOINT: undefined,
    })
  })

  test.each([
    ['lockstep.yaml', { profile: 'mfa' }],
    ['AWS_PROFILE', {}],
  ])('a lockstep in the hook needs no second MFA code for the profile of %s', async (_, identity) => {
    await home.configure(KEYS, MFA)
    Object.assign(process.env, { AWS_ACCESS_KEY_ID: '', AWS_PROFILE: 'mfa' })
    reopenAws('123456')
    const requests = mockSts('eu-west-1', inMinutes(15))
    const scope = { ...EU, ...identity }
    await aws.secretsManager(scope)
    await aws.renewAwsCredentials(scope)
    expect(await keyInHook(await aws.variablesForHook(scope), scope)).toBe('eu-west-1')
    expect(requests).toHaveLength(1)
  })

  test("a lockstep in the hook doesn't take them for those of another identity", async () => {
    await home.configure(KEYS)
    mockSts('eu-west-1')
    const variables = await aws.variablesForHook({ ...EU, roleArn: ROLE })
    expect(await keyInHook(variables, { ...EU, profile: 'keys' })).toBe('PROFILE')
  })

  test.each([
    [29, 2],
    [31, 1],
  ])('if they last %d minutes, a stage begins with sign-in number %d', async (minutes, signIns) => {
    const requests = mockSts('eu-west-1', inMinutes(minutes))
    await aws.renewAwsCredentials({ ...EU, roleArn: ROLE })
    expect(requests).toHaveLength(signIns)
  })

  test("keys in the environment can't be renewed, but a role that they have assumed outlasts them", async () => {
    process.env['AWS_CREDENTIAL_EXPIRATION'] = new Date(Date.now() + 600_000).toISOString()
    mockSts('eu-west-1', inMinutes(60))
    expect(await aws.renewAwsCredentials(EU)).toBeLessThanOrEqual(600_000)
    expect(await aws.renewAwsCredentials({ ...EU, roleArn: ROLE })).toBe(Infinity)
  })

  test('a sign-in that STS throttles is worth repeating', async () => {
    process.env['AWS_MAX_ATTEMPTS'] = '1'
    mockStsError('eu-west-1', 400, 'Throttling')
    expect(isTransient(await errorOf(aws.variablesForHook({ ...EU, roleArn: ROLE })))).toBe(true)
  })

  test('a hook gets the profile itself if that gives only short credentials', async () => {
    await home.configure(KEYS, `[profile short]\nrole_arn = ${ROLE}\nsource_profile = keys`)
    mockSts('eu-west-1', inMinutes(15))
    const variables = await aws.variablesForHook({ ...EU, profile: 'short' })
    expect({ ...process.env, ...variables }).toMatchObject({
      AWS_ACCESS_KEY_ID: undefined,
      AWS_PROFILE: 'short',
    })
  })

  test.each([
    ['a role', { ...EU, roleArn: ROLE }],
    ['a profile', { ...EU, profile: 'short' }],
  ])('those of %s stay in use if they cannot be renewed', async (_, scope) => {
    await home.configure(KEYS, `[profile short]\nrole_arn = ${ROLE}\nsource_profile = keys`)
    mockSts('eu-west-1', inMinutes(20))
    await accessKeyIdFor(scope)
    nock.cleanAll()
    mockStsError('eu-west-1', 403, 'ExpiredToken')
    expect((await errorOf(aws.renewAwsCredentials(scope))).code).toBe('AWS_SIGN_IN_FAILED')
    expect(await aws.variablesForHook(scope)).toMatchObject({ AWS_ACCESS_KEY_ID: 'eu-west-1' })
  })
})

test("a printed command names a role's secret by its ARN, so that it can't reach another account's", () => {
  const secret = new AwsSecret(aws, { ...EU, roleArn: ROLE }, 'hsm/app')
  expect(secret.awsCommand('restore-secret').text).toContain(
    '--secret-id arn:aws:secretsmanager:eu-west-1:111122223333:secret:hsm/app',
  )
})

describe('endpoints', () => {
  test("custom endpoints have the AWS CLI's order, also for a named profile", async () => {
    await home.configure(
      '[profile vpc]\nendpoint_url = https://profile\nservices = own',
      '[services own]\nsts =\n  endpoint_url = https://services',
    )
    const vpc = { profile: 'vpc' }
    expect(await findEndpoint('cloudhsm_v2', vpc)).toBe('https://profile')
    expect(await findEndpoint('sts', vpc)).toBe('https://services')
    process.env['AWS_ENDPOINT_URL'] = 'https://variable'
    expect(await findEndpoint('sts', vpc)).toBe('https://variable')
    process.env['AWS_ENDPOINT_URL_STS'] = 'https://sts'
    expect(await findEndpoint('sts', vpc)).toBe('https://sts')
    process.env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] = 'true'
    expect(await findEndpoint('sts', vpc)).toBeUndefined()
  })

  test("a profile's FIPS setting applies, except to a custom endpoint", async () => {
    await home.configure(KEYS, 'use_fips_endpoint = true')
    for (const host of ['cloudhsmv2-fips.eu-west-1.amazonaws.com', 'vpce.example.com']) {
      nock(`https://${host}`).post('/').reply(200, { Clusters: [] })
      expect(await describeClusters(aws, { ...EU, profile: 'keys' })).toEqual([])
      process.env['AWS_ENDPOINT_URL'] = 'https://vpce.example.com'
    }
  })

  test("CreateHsm isn't sent again after a server's error, whatever AWS_MAX_ATTEMPTS says", async () => {
    await home.configure(KEYS)
    process.env['AWS_MAX_ATTEMPTS'] = '3'
    const Clusters = [
      { ClusterId: A, State: 'ACTIVE', SubnetMapping: { 'eu-west-1a': 'subnet-1' } },
    ]
    const actions: string[] = []
    nock(/cloudhsmv2/)
      .persist()
      .post('/')
      .reply(function () {
        actions.push(String(this.req.headers['x-amz-target']).replace(/.*\./, ''))
        return actions.length === 1 ? [200, { Clusters }] : [500, {}]
      })
    const settings = settingsOf({ clusters: [{ region: EU.region, hsms: 0 }] })
    const cluster = { ...settings.members[0], profile: 'keys' }
    const family = openFamily({ ...settings, members: [cluster] }, io, { services: { aws } })
    expect((await startCluster(family, cluster)).error?.code).toBe('AWS_UNREACHABLE')
    expect(actions).toEqual(['DescribeClusters', 'CreateHsm'])
  })

  test("without ListRegions, the partition's Regions are searched", async () => {
    nock(/account/)
      .post('/listRegions')
      .reply(403, {})
    nock(/cloudhsmv2/)
      .persist()
      .post('/')
      .reply(200, { Clusters: [] })
    const { searched } = await discoverClusters(aws, { scopes: [at('us-gov-east-1')] })
    expect(searched).toEqual(['us-gov-east-1', 'us-gov-west-1'])
  })

  test("an endpoint is the simulator only if it says so, and one that doesn't answer is an error", async () => {
    expect(await aws.isSimulated(EU)).toBe(false)
    nock.restore()
    using endpoint = await listenOnLoopback(
      createServer(({ url }, response) => {
        if (url === '/unreachable') response.destroy()
        else response.writeHead(404, url === '/sim' ? { 'x-lockstep-simulator': '1' } : {}).end()
      }),
    )
    const answers: Record<string, unknown> = {}
    for (const path of ['sim', 'other', 'unreachable']) {
      process.env['AWS_ENDPOINT_URL'] = `${endpoint.url}/${path}`
      answers[path] = await aws.isSimulated(EU).catch((error) => error.code)
    }
    expect(answers).toEqual({ sim: true, other: false, unreachable: 'AWS_UNREACHABLE' })
  })
})

describe('a proxy and a CA bundle', () => {
  async function startProxy(password = 'TEST-SECRET-p%40ss') {
    nock.restore()
    const proxy = await startAwsBehindProxy(home.path('ca.pem'), 'me:TEST-SECRET-p@ss')
    process.env['HTTPS_PROXY'] = `http://me:${password}@127.0.0.1:${proxy.proxyPort}`
    return proxy
  }

  test("the sign-in and the calls use the proxy and the profile's CA bundle", async () => {
    using proxy = await startProxy()
    await home.configure(
      `[profile sso]\nca_bundle = ${home.path('ca.pem')}\nsso_session = work\nsso_account_id = 1\nsso_role_name = A`,
      '[sso-session work]\nsso_region = us-east-2\nsso_start_url = https://example.com',
    )
    const cache = home.path('.aws/sso/cache')
    await mkdir(cache, { recursive: true })
    const token = JSON.stringify({ accessToken: 'x', expiresAt: '2999-01-01T00:00:00Z' })
    await writeFile(`${cache}/${createHash('sha1').update('work').digest('hex')}.json`, token)
    await describeClusters(aws, { ...EU, profile: 'sso' })
    expect(proxy.tunnels).toEqual([
      'portal.sso.us-east-2.amazonaws.com:443',
      'cloudhsmv2.eu-west-1.amazonaws.com:443',
    ])
  })

  test("a proxy's refusal is reported as the proxy's, without its password", async () => {
    using _proxy = await startProxy('TEST-SECRET-wrong')
    const error = await errorOf(describeClusters(aws, EU))
    expect(error).toMatchObject({
      code: 'AWS_FAILED',
      message: expect.stringMatching(/proxy.*407/),
    })
    expect(inspect(error)).not.toContain('TEST-SECRET')
  })

  test.each([
    '/',
    '\\',
    '?',
    '#',
  ])('a password with a plain %s is refused, and not shown as a port', async (character) => {
    using _proxy = await startProxy(`54321${character}TEST-SECRET`)
    const error = await errorOf(describeClusters(aws, EU))
    expect(error.code).toBe('USAGE')
    expect(inspect(error)).not.toMatch(/54321|TEST-SECRET/)
  })

  test.each([
    ['TEST-p%2F%5C%3F%23ss', 'TEST-p/\\?#ss'],
    ['TEST-p@s:s', 'TEST-p@s:s'],
    ['TEST-100%', 'TEST-100%'],
  ])('the password %s reaches the proxy, also with a / after the port', async (written, meant) => {
    nock.restore()
    using proxy = await startAwsBehindProxy(home.path('ca.pem'), `me:${meant}`)
    process.env['HTTPS_PROXY'] = `http://me:${written}@127.0.0.1:${proxy.proxyPort}/`
    process.env['AWS_CA_BUNDLE'] = home.path('ca.pem')
    expect(await describeClusters(aws, EU)).toEqual([])
  })

  test.each([
    ['a call', EU],
    ['a sign-in', { ...EU, roleArn: ROLE }],
  ])('%s blames the Region if a proxy says 503, but not if it says 401 or is down', async (_, scope) => {
    nock.restore()
    using proxy = await listenOnLoopback(createServer())
    let status = 503
    proxy.server.on('connect', (_request, socket) => socket.end(`HTTP/1.1 ${status} No\r\n\r\n`))
    process.env['HTTPS_PROXY'] = proxy.url
    expect((await errorOf(describeClusters(aws, scope))).code).toBe('AWS_UNREACHABLE')
    status = 401
    expect((await errorOf(describeClusters(aws, scope))).code).toBe('AWS_FAILED')
    proxy.server.close()
    expect((await errorOf(describeClusters(aws, scope))).code).toBe('AWS_FAILED')
  })

  test.each([
    ['amazonaws.com', true],
    ['localhost, .AMAZONAWS.com', true],
    ['sts.amazonaws.com:443', true],
    ['sts.amazonaws.com:8443', false],
    ['aws.com,', false],
  ])('NO_PROXY=%s exempts sts.amazonaws.com: %s', (NO_PROXY, isExempt) => {
    Object.assign(process.env, { NO_PROXY, HTTPS_PROXY: 'proxy:3128' })
    expect(proxyFor('sts.amazonaws.com') === null).toBe(isExempt)
  })
})

describe('an unreachable Region', () => {
  /** Starts a call, and returns once the endpoint has its request. */
  async function startCall(call: () => Promise<unknown> = () => describeClusters(aws, EU)) {
    nock.restore()
    const endpoint = await listenOnLoopback(createServer())
    process.env['AWS_ENDPOINT_URL'] = endpoint.url
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] })
    const result = call().catch((error) => error.code)
    const [, response] = await once(endpoint.server, 'request')
    return { ...endpoint, result, response }
  }

  test('a response that never ends is reported as a wait, and then fails', async () => {
    using call = await startCall()
    await new Promise((resolve) => call.response.write('{', resolve))
    await jest.advanceTimersByTimeAsync(10_000)
    expect(await call.result).toBe('AWS_UNREACHABLE')
    expect(io.events).toMatchObject([
      { type: 'wait-started', what: 'AWS in eu-west-1' },
      { type: 'wait-ended' },
    ])
  })

  test("a Region that has never answered isn't waited for twice", async () => {
    using call = await startCall()
    await jest.advanceTimersByTimeAsync(10_000)
    await call.result
    expect((await errorOf(describeClusters(aws, EU))).code).toBe('AWS_UNREACHABLE')
  })

  test('a Region that has answered is called again after a timeout', async () => {
    using call = await startCall()
    call.response.end('{"Clusters": []}')
    await call.result
    const second = errorOf(describeClusters(aws, EU))
    await once(call.server, 'request')
    await jest.advanceTimersByTimeAsync(10_000)
    await second
    call.server.once('request', (_, response) => response.end('{"Clusters": []}'))
    expect(await describeClusters(aws, EU)).toEqual([])
  })

  test("a search doesn't take a long list of backups for silence", async () => {
    using call = await startCall()
    call.response.end('{"Clusters": []}')
    await call.result
    let pages = 0
    call.server.on('request', (_, response) => {
      jest.advanceTimersByTime(3_000)
      const Clusters = [{ ClusterId: 'cluster-aaaaaaaaaaa', SourceBackupId: 'backup-aaaaaaaaaaa' }]
      const NextToken = ++pages > 1 && pages < 6 ? `page${pages}` : undefined
      response.end(JSON.stringify({ Clusters, Backups: [], NextToken }))
    })
    expect((await discoverClusters(aws, { scopes: [EU], regions: [] })).failures).toEqual([])
    expect(pages).toBe(7)
  })

  test('the first Ctrl-C ends the wait for AWS, without a retry', async () => {
    process.env['AWS_MAX_ATTEMPTS'] = '3'
    using call = await startCall()
    io.interrupt()
    jest.advanceTimersByTime(3_000)
    expect(await call.result).toBe('INTERRUPTED')
  })

  test.each([
    'before',
    'during',
  ])("Ctrl-C %s uninterrupted work doesn't end its slow call, but ends the next", async (when) => {
    if (when === 'before') io.interrupt()
    await aws.uninterrupted(async () => {
      using call = await startCall()
      io.interrupt()
      jest.advanceTimersByTime(9_000)
      call.response.end('{"Clusters": []}')
      expect(await call.result).toEqual([])
    })

    using next = await startCall()
    jest.advanceTimersByTime(3_000)
    expect(await next.result).toBe('INTERRUPTED')
  })

  test("Ctrl-C doesn't end a slow write to a secret, such as a lease's release", async () => {
    const version = { id: 'version', text: new Secret('{}') }
    using call = await startCall(() => new AwsSecret(aws, EU, 'state').put(version))
    io.interrupt()
    jest.advanceTimersByTime(9_000)
    call.response.end('{}')
    expect(await call.result).toBe(true)
  })

  test('a call that begins after Ctrl-C still gets its answer', async () => {
    io.interrupt()
    using call = await startCall()
    jest.advanceTimersByTime(2_000)
    call.response.end('{"Clusters": []}')
    expect(await call.result).toEqual([])
  })
})
