import { nearest } from '../common/text.js'
import { NoAccess } from './failure.js'

/** Profiles of the shared AWS configuration, by name, as the SDK reads them. */
export type Profiles = Readonly<Record<string, Readonly<Record<string, string | undefined>>>>

/** The profile that counts where `named` is null. */
export const profileName = (named: string | null, env: NodeJS.ProcessEnv = process.env): string =>
  named ?? (env['AWS_PROFILE'] || 'default')

/** @param by who names it, where it is another profile */
export const unknownProfile = (name: string, profiles: Profiles, by?: string): NoAccess => {
  // The sections of sign-in sessions and services stand beside the profiles.
  const names = Object.keys(profiles).filter((one) => !/^(sso-session|services)\./.test(one))
  return new NoAccess(
    `there is no profile "${name}" in the shared AWS configuration${by === undefined ? '' : `, and profile "${by}" names it as source_profile`}`,
    [...nearest(name, names).map((one) => `did you mean ${one}?`), 'aws configure list-profiles'],
  )
}
