import { fromIni, fromTemporaryCredentials } from '@aws-sdk/credential-providers'
import { within } from './call.js'
import { fromCredentialProcess } from './credential-process.js'
import type { Credentials } from './credentials.js'
import type { AwsHttpHandler } from './http-handler.js'
import { mfaCode } from './mfa-code.js'
import { NoAccess } from './no-access.js'
import { type Profiles, unknownProfile } from './profiles.js'
import { signInTrouble } from './sign-in-trouble.js'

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
