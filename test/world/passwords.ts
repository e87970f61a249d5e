import { Secret } from '../../src/common/secret.js'

/** Every password of the world begins with this, so that a search finds all of them. */
export const PASSWORD_MARK = 'TEST-pw-'

/** Tests and HSMs know passwords by short names, such as `old` and `new`. */
export const secretOf = (name: string): Secret => new Secret(PASSWORD_MARK + name)

export const nameOf = (password: Secret): string => password.reveal().slice(PASSWORD_MARK.length)
