import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals'
import { ApiFailure } from '../../../src/aws/failure.js'
import {
  AwsCloudHsmApi,
  type CallLimits,
} from '../../../src/clusters/cloudhsm-api/aws-cloudhsm-api.js'
import type { ClusterId, RegionName } from '../../../src/common/ids.js'
import { secretSource } from '../../../src/secrets/secret-source.js'
import { type AwsBehindProxy, startAwsBehindProxy } from '../../helpers/aws-behind-proxy.js'
import { awsContext, secretSources } from '../../helpers/aws-context.js'
import { clearSettings } from '../../helpers/aws-environment.js'
import { wordedFailure } from '../../helpers/aws-failure.js'
import { startAwsServer } from '../../helpers/aws-fixtures.js'
import { openTable } from '../../helpers/lock-tables.js'
import { projectPath } from '../../helpers/lockstep.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const PROGRAM = projectPath('bin/run.js')
const EU = 'eu-west-1' as RegionName
const LOGIN = 'operator:TEST-SECRET-p@ss'
const makeFolder = tempFolders()
const saved = { ...process.env }
let home: string
let aws: AwsBehindProxy

const proxyUrl = (login = 'operator:TEST-SECRET-p%40ss@') => `http://${login}127.0.0.1:${aws.port}`

beforeAll(async () => {
  home = await makeFolder()
  aws = await startAwsBehindProxy(home, { login: LOGIN })
  await mkdir(join(home, '.aws/sso/cache'), { recursive: true })
  await writeFile(
    join(home, '.aws/config'),
    `[default]\nca_bundle = ${aws.caFile}
[profile people]\nsso_session = work\nsso_account_id = 111122223333\nsso_role_name = Operator
[profile hsm]\nrole_arn = arn:aws:iam::111122223333:role/Hsm\nsource_profile = people\nregion = eu-west-1
[sso-session work]\nsso_region = eu-west-1\nsso_start_url = https://people.example.com/start\n`,
  )
  const token = createHash('sha1').update('work').digest('hex')
  const session = { accessToken: 'TEST-SECRET-token', expiresAt: '2999-01-01T00:00:00Z' }
  await writeFile(join(home, `.aws/sso/cache/${token}.json`), JSON.stringify(session))
})
beforeEach(() => {
  clearSettings()
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: 'AKIATESTTESTTESTTEST',
    AWS_SECRET_ACCESS_KEY: 'TEST-SECRET-key',
    AWS_REGION: EU,
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_CA_BUNDLE: aws.caFile,
    HTTPS_PROXY: proxyUrl(),
  })
  aws.asked.length = 0
  aws.refuseWith = null
})
afterAll(async () => {
  process.env = saved
  await aws?.[Symbol.asyncDispose]()
})

describe('a proxy with its own CA', () => {
  test('SSO, AssumeRole and CloudHSM calls all use the proxy', async () => {
    const env = {
      PATH: process.env['PATH'],
      HOME: home,
      LOCKSTEP_STATE_DIR: home,
      HTTPS_PROXY: proxyUrl(),
    }
    const argv = [PROGRAM, 'clusters', 'list', '--profile', 'hsm', '--region', EU, '--json']
    const { stdout, stderr } = await promisify(execFile)(process.execPath, argv, {
      env: { ...env, AWS_CA_BUNDLE: aws.caFile },
    })
    expect([JSON.parse(stdout).problems, stderr]).toEqual([[], ''])
    expect(aws.asked).toEqual(
      ['portal.sso', 'sts', 'cloudhsmv2'].map(
        (name) => `CONNECT ${name}.eu-west-1.amazonaws.com:443`,
      ),
    )
  })

  test('Secrets Manager and DynamoDB calls use the proxy', async () => {
    const use = { kind: 'current-password', users: [] } as const
    const secret = await secretSource(secretSources()).resolve(
      {
        kind: 'secretsmanager',
        id: `arn:aws:secretsmanager:${EU}:111122223333:secret:x`,
        key: null,
      },
      use,
    )
    expect(secret.reveal()).toBe('TEST-SECRET-behind-proxy')
    expect(
      await openTable(`${EU}/locks`, process.env).get('cluster-aaaaaaaaaaa' as ClusterId),
    ).toBeNull()
    expect(aws.asked.map((line) => line.split(/[ .]/)[1])).toEqual(['secretsmanager', 'dynamodb'])
  })
})

describe('connections to AWS', () => {
  const listClusters = async (endpointUrl?: string, limits: Partial<CallLimits> = {}) => {
    const place = { region: EU, profile: null, named: true }
    const region = await new AwsCloudHsmApi({
      signIn: awsContext().signIn,
      regions: [EU],
      limits: { attempts: 1, ...limits },
    }).open(place, endpointUrl)
    return region.describeClusters().finally(() => region.close())
  }
  const failure = async (endpointUrl?: string, limits: Partial<CallLimits> = {}) => {
    const error: unknown = await listClusters(endpointUrl, limits).then(
      () => null,
      (thrown) => thrown,
    )
    if (!(error instanceof ApiFailure)) throw new Error(`no ApiFailure: ${error}`)
    expect(JSON.stringify([error.message, String(error.cause), error.stack])).not.toContain(
      'TEST-SECRET',
    )
    return wordedFailure(error)
  }
  const HOST = 'cloudhsmv2.eu-west-1.amazonaws.com'

  test('a plain HTTP request goes to the proxy in absolute form, unless NO_PROXY matches', async () => {
    await using plain = await startAwsServer({ [EU]: { Clusters: [], Backups: [] } })
    process.env['HTTP_PROXY'] = proxyUrl()
    expect(await listClusters(plain.url)).toEqual([])
    process.env['NO_PROXY'] = '127.0.0.0/8'
    expect(await listClusters(plain.url)).toEqual([])
    expect(aws.asked).toEqual([`POST ${plain.url}/`])
  })

  test('the time limit of a request also ends a response that stops in its body', async () => {
    const server = createServer((_, response) => response.write('{'))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
    try {
      expect(await failure(`http://${host}`, { callMs: 200, placeMs: 10_000 })).toMatchObject({
        kind: 'unreachable',
        message: expect.stringContaining(host),
      })
    } finally {
      server.closeAllConnections()
      server.close()
    }
  })

  test('a proxy that rejects the login is named, with and without a tunnel', async () => {
    const expected = {
      kind: 'unreachable',
      advice: [expect.stringContaining(`http://USER:PASSWORD@127.0.0.1:${aws.port}`)],
    }
    process.env['HTTPS_PROXY'] = proxyUrl('operator:TEST-SECRET-old@')
    const name = `the proxy http://127.0.0.1:${aws.port}`
    const refused = 'rejected the login (HTTP 407)'
    expect(await failure()).toEqual({ ...expected, message: `${name} (HTTPS_PROXY) ${refused}` })
    process.env['http_proxy'] = proxyUrl('')
    const message = `${name} (http_proxy) requires a login (HTTP 407)`
    expect(await failure('http://hsm.example.com')).toEqual({ ...expected, message })
  })

  test('a proxy that refuses AWS, or is down, is named with the command that bypasses it', async () => {
    const bypass = { text: 'Or bypass the proxy', command: `export NO_PROXY=${HOST}` }
    aws.refuseWith = 403
    expect(await failure()).toEqual({
      kind: 'unreachable',
      message: `the proxy http://127.0.0.1:${aws.port} (HTTPS_PROXY) refused ${HOST} (HTTP 403)`,
      advice: ['Allow it there.', bypass],
    })
    process.env['HTTPS_PROXY'] = '127.0.0.1:9'
    expect(await failure()).toEqual({
      kind: 'unreachable',
      message: `can't reach ${HOST} through the proxy http://127.0.0.1:9 (HTTPS_PROXY): connect ECONNREFUSED 127.0.0.1:9`,
      advice: ['Check HTTPS_PROXY.', bypass],
    })
  })

  test('an untrusted certificate is refused until AWS_CA_BUNDLE or ca_bundle has its CA', async () => {
    delete process.env['AWS_CA_BUNDLE']
    expect(await failure()).toMatchObject({
      kind: 'unreachable',
      message: expect.stringContaining(`certificate of ${HOST}`),
      advice: [expect.stringMatching(/^Set AWS_CA_BUNDLE/)],
    })
    process.env['AWS_CONFIG_FILE'] = join(home, '.aws/config')
    expect(await listClusters()).toEqual([])
    process.env['AWS_CA_BUNDLE'] = join(home, 'nowhere.pem')
    expect(await failure()).toMatchObject({
      message: `the CA bundle ${home}/nowhere.pem doesn't exist`,
      advice: ['Correct AWS_CA_BUNDLE, or remove it.'],
    })
  })
})
