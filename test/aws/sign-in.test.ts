import { createHash } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, jest, test } from '@jest/globals'
import nock from 'nock'
import { NoAccess } from '../../src/aws/failure.js'
import { SignIn } from '../../src/aws/sign-in/credentials.js'
import { StsRegions } from '../../src/aws/sign-in/sts-regions.js'
import { Secret } from '../../src/common/secret.js'
import { clearSettings } from '../helpers/aws-environment.js'
import { wordedFailure } from '../helpers/aws-failure.js'
import { useNock } from '../helpers/nock.js'
import { tempFolders } from '../helpers/temp-folder.js'

useNock()

const prompt = jest.fn<() => Promise<string>>()

const ACCOUNT = 'arn:aws:iam::111122223333'
const makeFolder = tempFolders()
const saved = { ...process.env }
let home: string
let aws: SignIn

beforeEach(async () => {
  home = await makeFolder()
  aws = new SignIn()
  clearSettings()
  Object.assign(process.env, {
    HOME: home,
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_EC2_METADATA_DISABLED: 'true',
  })
})
afterAll(() => {
  process.env = saved
})

const configure = (text: string) => writeFile(join(home, 'config'), text)
const signIn = (profile: string | null) => aws.credentialsFor({ profile })()
const failureOf = async (profile: string | null) => {
  const error: unknown = await signIn(profile).catch((thrown) => thrown)
  if (!(error instanceof NoAccess)) throw new Error(`no NoAccess: ${error}`)
  const { message, advice } = wordedFailure(error)
  expect(JSON.stringify([error.message, message, advice])).not.toContain('TEST-SECRET')
  return { message, advice }
}
const KEYS = 'aws_access_key_id = AKIATESTTESTTESTTEST\naws_secret_access_key = TEST-SECRET-keys\n'

describe('a profile without working credentials', () => {
  test('a missing or expired session is reported for the profile that has it, with the login command', async () => {
    await configure(`
[profile hsm]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = people
[profile people]\nsso_session = work\nsso_account_id = 111122223333\nsso_role_name = Operator
[sso-session work]\nsso_region = eu-west-1\nsso_start_url = https://people.example.com/start
[profile console]\nlogin_session = ${ACCOUNT}:user/me\nregion = eu-west-1`)
    expect(await failureOf('hsm')).toEqual({
      message: 'the SSO session of profile "people" is missing or invalid',
      advice: [{ text: 'Sign in', command: 'aws sso login --profile people' }],
    })
    const cache = join(home, '.aws/sso/cache')
    await mkdir(cache, { recursive: true })
    const token = { accessToken: 'TEST-SECRET-token', expiresAt: '2020-01-01T00:00:00Z' }
    await writeFile(
      join(cache, `${createHash('sha1').update('work').digest('hex')}.json`),
      JSON.stringify(token),
    )
    expect((await failureOf('people')).message).toBe(
      'the SSO session of profile "people" has expired',
    )
    expect(await failureOf('console')).toEqual({
      message: 'the login session of profile "console" is missing or invalid',
      advice: [{ text: 'Sign in', command: 'aws login --profile console' }],
    })
  })

  test('an unknown profile, an unknown source_profile and a loop are each named', async () => {
    await configure(`
[profile prod]\n${KEYS}
[profile lost]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = prdo
[profile one]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = two
[profile two]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = one`)
    expect(await failureOf('Prod')).toEqual({
      message: `profile "Prod" doesn't exist`,
      advice: [
        'Did you mean prod?',
        expect.objectContaining({ command: 'aws configure list-profiles' }),
      ],
    })
    expect((await failureOf('lost')).message).toContain('source_profile "prdo" of profile "lost"')
    expect((await failureOf('one')).message).toBe('source_profile has a loop: one -> two -> one')
    process.env['AWS_PROFILE'] = 'prodd'
    expect((await failureOf(null)).advice[0]).toBe('Did you mean prod?')
  })

  test('a failed credential_process is reported with its exit code and last line, without secrets', async () => {
    const keys = (more: object) =>
      JSON.stringify({
        Version: 1,
        AccessKeyId: 'AKIATEST',
        SecretAccessKey: 'TEST-SECRET-keys',
        ...more,
      })
    await writeFile(
      join(home, 'fails.sh'),
      'echo first >&2\necho "vault is sealed, token=TEST-SECRET-1 as $*" >&2\nexit 7\n',
    )
    await writeFile(join(home, 'old.sh'), `echo '${keys({ Expiration: '2020-01-01T00:00:00Z' })}'`)
    await writeFile(join(home, 'other.sh'), 'echo TEST-SECRET-no-json')
    const names = ['fails', 'old', 'other']
    await configure(
      names
        .map(
          (name) =>
            `[profile ${name}]\ncredential_process = sh ${home}/${name}.sh --password TEST-SECRET-2`,
        )
        .join('\n'),
    )
    const found = await Promise.all(names.map(failureOf))
    expect(found.map(({ message }) => message)).toEqual([
      'the credential_process of profile "fails" exited with code 7: vault is sealed, token=[secret] as --password [secret]',
      'the credential_process of profile "old" printed keys that expired at 2020-01-01T00:00:00.000Z',
      'the credential_process of profile "other" printed no JSON with "Version": 1',
    ])
    expect(found[0]?.advice).toEqual([
      'Run its command yourself. It must print credentials as JSON.',
    ])
  })
})

test('keys in the environment override AWS_PROFILE but not --profile, as in the AWS CLI', async () => {
  await configure(`[profile prod]\n${KEYS}`)
  Object.assign(process.env, {
    AWS_PROFILE: 'prod',
    AWS_ACCESS_KEY_ID: 'AKIAENV',
    AWS_SECRET_ACCESS_KEY: 'x',
  })
  expect((await signIn(null)).accessKeyId).toBe('AKIAENV')
  expect((await signIn('prod')).accessKeyId).toBe('AKIATESTTESTTESTTEST')
  delete process.env['AWS_ACCESS_KEY_ID']
  expect((await signIn(null)).accessKeyId).toBe('AKIATESTTESTTESTTEST')
})

test('a GovCloud role is assumed in GovCloud if no Region is configured', async () => {
  await configure(`[default]\n${KEYS}`)
  const sts = nock('https://sts.us-gov-west-1.amazonaws.com').post('/').reply(403, '')
  const roleArn = 'arn:aws-us-gov:iam::111122223333:role/Hsm'
  await expect(aws.credentialsFor({ profile: null, roleArn })()).rejects.toThrow(NoAccess)
  expect(sts.isDone()).toBe(true)
})

describe('a profile with an MFA device', () => {
  const sts = (code: string) =>
    nock(/sts\..*amazonaws\.com/).post(
      '/',
      (sent: Record<string, string>) =>
        sent['TokenCode'] === code && sent['SerialNumber'] === `${ACCOUNT}:mfa/me`,
    )
  const session = `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><Credentials>
    <AccessKeyId>ASIATESTTESTTESTTEST</AccessKeyId><SecretAccessKey>TEST-SECRET-role</SecretAccessKey>
    <SessionToken>token</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials>
    </AssumeRoleResult></AssumeRoleResponse>`
  const role = (name: string) =>
    `[profile ${name}]\nrole_arn = ${ACCOUNT}:role/${name}\nsource_profile = keys\nmfa_serial = ${ACCOUNT}:mfa/me\n`
  beforeEach(() => configure(`[profile keys]\n${KEYS}${role('hsm')}${role('other')}`))

  const typing = <T>(code: string, work: () => Promise<T>) => {
    prompt.mockReset().mockResolvedValue(code)
    aws = new SignIn(async () => new Secret(await prompt()))
    return work()
  }

  test('one MFA code serves every client of a run', async () => {
    const answered = sts('123456').reply(200, session)
    const all = await typing('123456', () =>
      Promise.all(
        ['eu-west-1', 'us-east-1'].map((region) =>
          aws.credentialsFor({ profile: 'hsm', region })(),
        ),
      ),
    )
    expect(all.map(({ accessKeyId }) => accessKeyId)).toEqual([
      'ASIATESTTESTTESTTEST',
      'ASIATESTTESTTESTTEST',
    ])
    expect([answered.isDone(), prompt.mock.calls.length]).toEqual([true, 1])
  })

  test('a rejected or malformed MFA code is reported', async () => {
    const message = 'MultiFactorAuthentication failed with invalid MFA one time pass code.'
    sts('654321').reply(
      403,
      `<ErrorResponse><Error><Code>AccessDenied</Code><Message>${message}</Message></Error></ErrorResponse>`,
    )
    expect(await typing('654321', () => failureOf('hsm'))).toEqual({
      message: `AccessDenied: ${message}`,
      advice: [expect.stringContaining('with the next code')],
    })
    expect((await typing('TEST-SECRET-1', () => failureOf('other'))).message).toContain(
      'must have six digits',
    )
  })
})

describe("while a Region's STS is down", () => {
  const ROLE = `role_arn = ${ACCOUNT}:role/Hsm\n`
  const refusal = (code: string) =>
    `<ErrorResponse><Error><Code>${code}</Code><Message>no</Message></Error></ErrorResponse>`
  const grant = (action: string, key: string) => `<${action}Response><${action}Result><Credentials>
    <AccessKeyId>${key}</AccessKeyId><SecretAccessKey>TEST-SECRET-role</SecretAccessKey>
    </Credentials></${action}Result></${action}Response>`
  const NEVER_MS = 600_000

  /** A Region's keys have its name as their ID. It returns the requests so far. */
  const serve = (regions: Record<string, 'grants' | 'silent' | [number, string]>) => {
    const requests: string[] = []
    for (const [region, answer] of Object.entries(regions)) {
      nock(`https://sts.${region}.amazonaws.com`)
        .persist()
        .post('/')
        .reply(async (_, body) => {
          const action = new URLSearchParams(body as string).get('Action') ?? ''
          requests.push(`${region} ${action}`)
          if (answer === 'silent') return new Promise<never>(() => {})
          return answer === 'grants'
            ? [200, grant(action, region)]
            : [answer[0], refusal(answer[1])]
        })
    }
    const patienceMs = Object.values(regions).includes('silent') ? 20 : NEVER_MS
    const sts = new StsRegions(['us-gov-west-1', ...Object.keys(regions)], patienceMs)
    aws = new SignIn(async () => new Secret('123456'), sts)
    return requests
  }

  beforeEach(async () => {
    process.env['AWS_MAX_ATTEMPTS'] = '1'
    await writeFile(join(home, 'token'), 'TEST-SECRET-token')
    await configure(`
[profile keys]\n${KEYS}
[profile role]\n${ROLE}source_profile = keys
[profile mfa]\n${ROLE}source_profile = keys\nmfa_serial = ${ACCOUNT}:mfa/me
[profile host]\n${ROLE}credential_source = Environment
[profile web]\n${ROLE}web_identity_token_file = ${home}/token`)
  })

  test.each(['role', 'host', 'web'])('the profile "%s" signs in at the next one', async (name) => {
    Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'AKIAENV', AWS_SECRET_ACCESS_KEY: 'x' })
    serve({ 'us-east-1': 'silent', 'eu-west-1': 'grants' })
    expect((await signIn(name)).accessKeyId).toBe('eu-west-1')
  })

  test('a web identity in the environment signs in at the next one', async () => {
    process.env['AWS_WEB_IDENTITY_TOKEN_FILE'] = join(home, 'token')
    process.env['AWS_ROLE_ARN'] = `${ACCOUNT}:role/Hsm`
    serve({ 'us-east-1': 'silent', 'eu-west-1': 'grants' })
    expect((await signIn(null)).accessKeyId).toBe('eu-west-1')
  })

  test('an MFA code goes only to the Region that answers', async () => {
    const requests = serve({ 'us-east-1': 'silent', 'eu-west-1': 'grants' })
    await signIn('mfa')
    expect(requests.filter((line) => line.endsWith('AssumeRole'))).toEqual(['eu-west-1 AssumeRole'])
  })

  test('a chain of roles asks a Region that fails or is turned off only once', async () => {
    const requests = serve({
      'us-east-1': [503, 'ServiceUnavailable'],
      'us-west-2': [403, 'RegionDisabledException'],
      'eu-west-1': 'grants',
    })
    await aws.credentialsFor({ profile: 'role', roleArn: `${ACCOUNT}:role/Next` })()
    const regions = requests.map((line) => line.split(' ')[0])
    expect(regions).toEqual(['us-east-1', 'us-west-2', 'eu-west-1', 'eu-west-1'])
  })

  test.each([
    ['first', { 'us-east-1': [403, 'AccessDenied'], 'eu-west-1': 'grants' }],
    ['next', { 'us-east-1': 'silent', 'eu-west-1': [403, 'AccessDenied'] }],
  ] as [
    string,
    Parameters<typeof serve>[0],
  ][])('a refusal by the %s Region is final', async (_, regions) => {
    serve(regions)
    await expect(signIn('role')).rejects.toMatchObject({ why: { reason: 'role-denied' } })
  })

  test("if all Regions fail, the error is the first one's", async () => {
    serve({ 'us-east-1': [503, 'ServiceUnavailable'], 'eu-west-1': [500, 'InternalFailure'] })
    expect((await failureOf('role')).message).toContain('ServiceUnavailable')
  })
})
