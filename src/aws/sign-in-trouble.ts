import { NoAccess } from './no-access.js'
import type { Profiles } from './profiles.js'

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
