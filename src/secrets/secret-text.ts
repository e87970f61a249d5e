import { Secret } from '../common/secret.js'
import type { SecretUse } from './secret-source.js'

/** A line as `pass` has them below the password, e.g. `user: admin`, or none. */
const NOTE = /^(?!.*(?:pass|pin|secret))(?:\w[\w .-]*:.*)?$/i

/** The secret in a text: its first line without the line end, or all of it; null where that is empty. */
export const secretIn = (text: string, use: SecretUse): Secret | null => {
  const [first = '', ...rest] = text.split(/\r?\n/)
  const whole =
    use.wholeText === true || (use.ofUser === true && first !== '' && !rest.every((line) => NOTE.test(line)))
  const secret = whole ? text : first
  return secret === '' ? null : new Secret(secret)
}
