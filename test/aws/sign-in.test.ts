import { createHash } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, jest, test } from '@jest/globals'
import nock from 'nock'
import { NoAccess } from '../../src/aws/failure.js'
import { SignIn } from '../../src/aws/sign-in/credentials.js'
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
