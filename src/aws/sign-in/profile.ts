import { fromIni, fromTemporaryCredentials } from '@aws-sdk/credential-providers'
import { EXIT, OperatorError } from '../../common/errors.js'
import { askOnTerminal, fromPrompt } from '../../host/terminal/prompt.js'
import { NoAccess } from '../failure.js'
import type { AwsHttpHandler } from '../http/handler.js'
import { type Profiles, unknownProfile } from '../profiles.js'
import { within } from '../timeout.js'
import { fromCredentialProcess } from './credential-process.js'
import type { Credentials } from './credentials.js'

/** What signing in needs. */
export interface SignIn {
  readonly profiles: Profiles
  readonly handler: AwsHttpHandler
  readonly stsEndpoint: string | undefined
  /** Of the Security Token Service, where the profile names none. */
  readonly region: string | undefined
  readonly stepMs: number
}

/** As `AssumeRole` takes them. */
interface Role {
  readonly RoleArn: string
  readonly RoleSessionName: string
  readonly ExternalId?: string | undefined
  readonly DurationSeconds?: number
  readonly SerialNumber?: string
  readonly TokenCode?: string
}

/**
 * Credentials as a profile describes them. The steps from one `source_profile` to the next are made here, so that what
 * fails is told of the profile it fails in; each profile by itself is left to the SDK.
 * @param through the profiles that led here
 * @throws {NoAccess} with what mends it
 */
export const fromProfile = async (name: string, by: SignIn, through: readonly string[] = []): Promise<Credentials> => {
  const data = by.profiles[name]
  if (data === undefined) throw unknownProfile(name, by.profiles, through.at(-1))
  const { role_arn: RoleArn, source_profile: source, credential_process: command } = data
  const hasKeys = data['aws_access_key_id'] !== undefined && data['aws_secret_access_key'] !== undefined
  // keys that stand beside a role are what the role is assumed with
  if (RoleArn !== undefined && source !== undefined && !(hasKeys && through.length > 0)) {
    if (through.includes(name)) throw inCircles([...through.slice(through.indexOf(name)), name])
    const own = await fromProfile(source, by, [...through, name])
    const device = data['mfa_serial']
    const role = {
      RoleArn,
      RoleSessionName: data['role_session_name'] || 'lockstep',
      ExternalId: data['external_id'],
      DurationSeconds: Number(data['duration_seconds'] || 3600),
      ...(device && { SerialNumber: device, TokenCode: await mfaCode(device) }),
    }
    return assumeRole(own, role, { ...by, region: data['region'] ?? by.region })
  }
  if (command !== undefined && !hasKeys && data['web_identity_token_file'] === undefined) {
    return fromCredentialProcess(name, command, by.stepMs)
  }
  const load = fromIni({ profile: name, clientConfig: { requestHandler: by.handler } })
  return within(by.stepMs, () => load()).catch((error: Error) => {
    throw by.handler.failure ?? signInTrouble(error, name, data)
  })
}

/** @throws {NoAccess} */
export const assumeRole = (own: Credentials, role: Role, by: SignIn): Promise<Credentials> => {
  const { TokenCode: code, ...params } = role
  const load = fromTemporaryCredentials({
    masterCredentials: own,
    params,
    ...(code !== undefined && { mfaCodeProvider: async () => code }),
    clientConfig: {
      requestHandler: by.handler,
      ...(by.region && { region: by.region }),
      ...(by.stsEndpoint && { endpoint: by.stsEndpoint }),
    },
  })
  return within(by.stepMs, () => load()).catch((error: Error) => {
    const { name, message } = error
    const advice = /MultiFactorAuthentication/.test(message)
      ? ['Try again with the next code. AWS accepts each one once, and for half a minute.']
      : name === 'AccessDenied'
        ? [
            `allow sts:AssumeRole on ${role.RoleArn}, and have its trust policy name who you are: aws sts get-caller-identity`,
          ]
        : []
    throw by.handler.failure ?? new NoAccess(message, advice, { name, cause: error })
  })
}

const inCircles = (names: readonly string[]): NoAccess =>
  new NoAccess(`profiles name each other as source_profile: ${names.join(' -> ')}`, [
    `have one of them name a profile with credentials of its own, in ${process.env['AWS_CONFIG_FILE'] || '~/.aws/config'}`,
  ])

/** Why a profile gave no credentials though AWS was reached, with what mends just that. */
export const signInTrouble = (error: Error, name: string, data: Profiles[string]): NoAccess => {
  const has = (prefix: string) => Object.keys(data).some((key) => key.startsWith(prefix))
  const as = (text: string, ...advice: string[]) => new NoAccess(text, advice, { cause: error })
  const said = error.message.replace(/\s+/g, ' ').trim()
  if (has('role_arn') || has('web_identity_token_file'))
    return new NoAccess(said, [], { name: error.name, cause: error })
  if (has('sso_')) {
    if (/Forbidden|No access/i.test(said)) {
      return as(
        `the sign-in of profile "${name}" has no access to ${data['sso_role_name']} in account ${data['sso_account_id']}: ${said}`,
        `correct sso_account_id and sso_role_name: aws configure sso --profile ${name}`,
      )
    }
    if (/aws sso login|expired|Unauthorized|session token/i.test(said)) {
      const why = /expired|cannot refresh/i.test(said) ? 'has expired' : 'was not begun yet, or is not valid any more'
      return as(`the SSO session of profile "${name}" ${why}`, `aws sso login --profile ${name}`)
    }
    return as(said, `aws configure sso --profile ${name}`)
  }
  if (has('login_session')) {
    if (/insufficient permissions/i.test(said)) return as(said, 'allow signin:CreateOAuth2Token to who signs in')
    const why = /expired/i.test(said) ? 'has expired' : 'was not begun yet, or is not valid any more'
    return as(`the login session of profile "${name}" ${why}`, `aws login --profile ${name}`)
  }
  return as(said, `aws configure --profile ${name}`)
}

const SIGN_IN_FIRST =
  'eval "$(aws configure export-credentials --profile NAME --format env)"   then run without the profile'

/** Two profiles may need a code at the same time, and a terminal takes one question at a time. */
let asked: Promise<unknown> = Promise.resolve()

/**
 * Prompts for the code of an AWS MFA device.
 * @param device the profile's `mfa_serial`
 * @throws {NoAccess} there is no terminal, or the answer is not a code
 * @throws {OperatorError} `INTERRUPTED` at the prompt
 */
export const mfaCode = (device: string): Promise<string> => {
  const answer = asked.then(() => promptForCode(device))
  asked = answer.catch(() => undefined)
  return answer
}

const promptForCode = async (device: string): Promise<string> => {
  const what = `MFA code of ${device}`
  const answer = await fromPrompt({ flag: 'mfa_serial', what }, askOnTerminal).catch((error: unknown) => {
    if (!(error instanceof OperatorError) || error.exitCode === EXIT.interrupted) throw error
    throw new NoAccess(`can't read the ${what} from a terminal`, [SIGN_IN_FIRST])
  })
  const code = answer.reveal().trim()
  // AWS repeats a malformed code in its error, and it may be a password typed at the wrong prompt.
  if (!/^\d{6}$/.test(code)) throw new NoAccess(`the ${what} must have six digits`, [])
  return code
}
