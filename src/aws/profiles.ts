import { parseKnownFiles } from '@smithy/core/config'
import { nearest } from '../common/text.js'
import { NoAccess } from './failure.js'

export type Profile = Readonly<Record<string, string | undefined>>

/** The sections of the AWS config and credentials files, by name. */
type Profiles = Readonly<Record<string, Profile>>

/** Reads both files. The SDK caches them. */
export const readProfiles = (): Promise<Profiles> => parseKnownFiles({})

/** Null if neither a flag nor a variable names a profile. */
export const selectedProfile = (named: string | null, env = process.env): string | null =>
  named ?? (env['AWS_DEFAULT_PROFILE'] || env['AWS_PROFILE'] || null)

/** As in the AWS CLI, keys in the environment override `AWS_PROFILE`, but not a named profile. */
export const usesEnvironmentKeys = (named: string | null): boolean =>
  named === null &&
  Boolean(process.env['AWS_ACCESS_KEY_ID'] && process.env['AWS_SECRET_ACCESS_KEY'])

/** The profile that the credentials come from, if it has a name. */
export const signInProfile = (named: string | null): string | null =>
  usesEnvironmentKeys(named) ? null : selectedProfile(named)

/** The profile's settings apply even if the keys come from the environment. */
export const settingsOf = async (named: string | null, env = process.env): Promise<Profile> =>
  (await readProfiles())[selectedProfile(named, env) ?? 'default'] ?? {}

/** @param usedBy the profile that has it as `source_profile` */
export const unknownProfile = (name: string, profiles: Profiles, usedBy?: string): NoAccess => {
  const names = Object.keys(profiles).filter(
    (section) => !/^(sso-session|services)\./.test(section),
  )
  const similar = nearest(name, names)
  return new NoAccess({ reason: 'unknown-profile', profile: name, usedBy: usedBy ?? null, similar })
}
