import { createHash } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, jest, test } from '@jest/globals'
import nock from 'nock'
import { NoAccess } from '../../src/aws/failure.js'
import { credentialsFor, type Identity } from '../../src/aws/sign-in/credentials.js'
import { nocked } from '../helpers/nocked.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { asTerminal } from '../helpers/terminal.js'

nocked()

const prompt = jest.fn<() => Promise<string>>()
jest.unstable_mockModule('@inquirer/password', () => ({ default: prompt }))

const ACCOUNT = 'arn:aws:iam::111122223333'
const makeFolder = tempFolders()
const saved = { ...process.env }
let home: string

beforeEach(async () => {
  home = await makeFolder()
  for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) delete process.env[name]
  Object.assign(process.env, { HOME: home, AWS_CONFIG_FILE: join(home, 'config'), AWS_EC2_METADATA_DISABLED: 'true' })
})
afterAll(() => {
  process.env = saved
})

const configure = (text: string) => writeFile(join(home, 'config'), text)
const signIn = (profile: string | null, more: Partial<Identity> = {}) => credentialsFor({ profile, ...more })()
const trouble = async (profile: string | null): Promise<Pick<NoAccess, 'message' | 'advice'>> => {
  const error: unknown = await signIn(profile).catch((thrown) => thrown)
  if (!(error instanceof NoAccess)) throw new Error(`no NoAccess: ${error}`)
  expect(JSON.stringify([error.message, error.advice])).not.toContain('TEST-SECRET')
  return { message: error.message, advice: error.advice }
}
const KEYS = 'aws_access_key_id = AKIATESTTESTTESTTEST\naws_secret_access_key = TEST-SECRET-keys\n'

describe('a profile that gives no credentials says what mends just that', () => {
  test('a sign-in that expired, or was not begun: of the profile that has it, not of the one that was asked', async () => {
    await configure(`
[profile hsm]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = people
[profile people]\nsso_session = work\nsso_account_id = 111122223333\nsso_role_name = Operator
[sso-session work]\nsso_region = eu-west-1\nsso_start_url = https://people.example.com/start
[profile console]\nlogin_session = ${ACCOUNT}:user/me\nregion = eu-west-1`)
    expect(await trouble('hsm')).toEqual({
      message: 'the SSO session of profile "people" was not begun yet, or is not valid any more',
      advice: ['aws sso login --profile people'],
    })
    const cache = join(home, '.aws/sso/cache')
    await mkdir(cache, { recursive: true })
    const token = { accessToken: 'TEST-SECRET-token', expiresAt: '2020-01-01T00:00:00Z' }
    await writeFile(join(cache, `${createHash('sha1').update('work').digest('hex')}.json`), JSON.stringify(token))
    expect((await trouble('people')).message).toBe('the SSO session of profile "people" has expired')
    expect(await trouble('console')).toEqual({
      message: 'the login session of profile "console" was not begun yet, or is not valid any more',
      advice: ['aws login --profile console'],
    })
  })

  test('one that is not there, by name or as a source, and some that name each other', async () => {
    await configure(`
[profile prod]\n${KEYS}
[profile lost]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = prdo
[profile one]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = two
[profile two]\nrole_arn = ${ACCOUNT}:role/Hsm\nsource_profile = one`)
    expect(await trouble('Prod')).toEqual({
      message: 'there is no profile "Prod" in the shared AWS configuration',
      advice: ['did you mean prod?', 'aws configure list-profiles'],
    })
    expect((await trouble('lost')).message).toContain(
      'no profile "prdo" in the shared AWS configuration, and profile "lost"',
    )
    expect((await trouble('one')).message).toBe('profiles name each other as source_profile: one -> two -> one')
    process.env['AWS_PROFILE'] = 'prodd'
    expect((await trouble(null)).advice[0]).toBe('did you mean prod?')
  })

  test('a credential_process: how it ended and its last words, or what is wrong with its keys', async () => {
    const keys = (more: object) =>
      JSON.stringify({ Version: 1, AccessKeyId: 'AKIATEST', SecretAccessKey: 'TEST-SECRET-keys', ...more })
    await writeFile(
      join(home, 'fails.sh'),
      'echo first >&2\necho "vault is sealed, token=TEST-SECRET-1 as $*" >&2\nexit 7\n',
    )
    await writeFile(join(home, 'old.sh'), `echo '${keys({ Expiration: '2020-01-01T00:00:00Z' })}'`)
    await writeFile(join(home, 'other.sh'), 'echo TEST-SECRET-no-json')
    const names = ['fails', 'old', 'other']
    await configure(
      names
        .map((name) => `[profile ${name}]\ncredential_process = sh ${home}/${name}.sh --password TEST-SECRET-2`)
        .join('\n'),
    )
    const found = await Promise.all(names.map(trouble))
    expect(found.map(({ message }) => message)).toEqual([
      'the credential_process of profile "fails" ended with status 7: vault is sealed, token=[secret] as --password [secret]',
      'the credential_process of profile "old" handed out keys that expired at 2020-01-01T00:00:00.000Z',
      'the credential_process of profile "other" printed no JSON',
    ])
    expect(found[0]?.advice).toEqual([
      'run by hand what credential_process of profile "fails" names; it must print its keys as JSON',
    ])
  })
})

describe('a profile with an MFA device', () => {
  const sts = (code: string) =>
    nock(/sts\..*amazonaws\.com/).post(
      '/',
      (sent: Record<string, string>) => sent['TokenCode'] === code && sent['SerialNumber'] === `${ACCOUNT}:mfa/me`,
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
    return asTerminal(80, work)
  }

  test('takes one code, and every client of the run shares its session', async () => {
    const answered = sts('123456').reply(200, session)
    const all = await typing('123456', () =>
      Promise.all(['eu-west-1', 'us-east-1'].map((region) => credentialsFor({ profile: 'hsm' }, { region })())),
    )
    expect(all.map(({ accessKeyId }) => accessKeyId)).toEqual(['ASIATESTTESTTESTTEST', 'ASIATESTTESTTESTTEST'])
    expect([answered.isDone(), prompt.mock.calls.length]).toEqual([true, 1])
  })

  test('whose code AWS refuses, or that gets none, says so', async () => {
    const said = 'MultiFactorAuthentication failed with invalid MFA one time pass code.'
    sts('654321').reply(
      403,
      `<ErrorResponse><Error><Code>AccessDenied</Code><Message>${said}</Message></Error></ErrorResponse>`,
    )
    expect(await typing('654321', () => trouble('hsm'))).toEqual({
      message: said,
      advice: [expect.stringContaining('with the next code')],
    })
    expect((await typing('TEST-SECRET-1', () => trouble('other'))).message).toContain('must have six digits')
  })
})
