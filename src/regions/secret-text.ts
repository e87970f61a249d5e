// Reads and replaces the login in an application's secret, and leaves the rest of its text alone.
import { applyEdits, type Edit, visit } from 'jsonc-parser'
import { LockstepError, parseJson, tryOrNull } from '../common/errors.js'
import { type HsmUserRef, sameName } from '../common/hsm-user.js'
import { isTypable, LOGIN_KEYS, type Login, withoutUserName } from '../common/password.js'
import { encodingsOf } from '../common/redactor.js'
import { Secret } from '../common/secret.js'

/** Keys that mean a user, such as `username`, `HSM_USER` or `cuName`. */
const USER_KEY = /(user|login|(^|[_.-])cu)[_.-]?(name|id)?$/i
const PIN_KEY = /(pin|password)$/i

// A PIN's groups are the user, the colon and the password. Source for the URI: RFC 7512, section 2.3.
const WHOLE_PIN = /(?<=^\s*)(\w+)(:)(.*\S)(?=\s*$)/g
const PIN_IN_URI = /(?<=pin-value=)(\w+)(:|%3A)([^&;\s"']+)/gi

/** How a kind of secret holds a login. */
export interface SecretFormat {
  readonly parse: typeof parseSecretText
  readonly update: typeof updateSecretText
}

/** The format of what applications read. */
export const APPLICATION_FORMAT: SecretFormat = { parse: parseSecretText, update: updateSecretText }

/** One value of a secret, and where it stands in the text. A nested one has a key such as `hsm.pin`. */
interface Value extends Omit<Edit, 'content'> {
  readonly key: string
  readonly text: string
}

/** A change of the login in a secret that any of `users` may be in. */
interface LoginChange {
  readonly users: readonly HsmUserRef[]
  readonly old: Login | null
  readonly next: Login
}

/**
 * Reads the login that a secret gives to applications: its username and password, or else its PIN.
 * @param label names the secret in errors, which never quote its text
 * @returns null if the secret is empty
 * @throws {LockstepError} `SECRET_UNUSABLE`
 */
export function parseSecretText(
  text: Secret,
  users: readonly HsmUserRef[],
  label: string,
): Login | null {
  const json = parseObject(text.reveal())
  if (json && Object.keys(json).length === 0) return null
  const { pairs, pins } = findLogins(valuesOf(text.reveal()))
  const statedName = json?.['username'] ?? json?.['HSM_USER'] ?? json?.['user']
  const ownPins = pins.filter(({ name }) => sameName(String(statedName ?? name), name))
  for (const { name, password } of [...pairs, ...ownPins]) {
    const user = users.find((candidate) => sameName(candidate.name, name))
    if (user === undefined) continue
    const login = { user, password: new Secret(withoutUserName(password, user)) }
    if (isTypable(login.password)) return login
    throw new LockstepError('SECRET_UNUSABLE', `${label} has a password that no HSM could have`)
  }
  const fault =
    pairs.length + pins.length > 0 ? 'names another user' : 'has no username and password, or PIN'
  const { name } = users[0] ?? {}
  throw new LockstepError('SECRET_UNUSABLE', `${label} ${fault}`, {
    hints: [
      `lockstep understands {"username": "${name}", "password": "..."} and ${name}:PASSWORD.`,
    ],
  })
}

/**
 * Puts another login into a secret's text. The rest stays byte for byte, since printing JSON anew would
 * reorder keys and round big numbers.
 * @returns also the keys of the values that keep the old password, in a form that can't be replaced
 */
export function updateSecretText(
  text: Secret | null,
  { users, old, next }: LoginChange,
): { text: Secret; leftovers: string[] } {
  if (text === null || old === null) {
    const username = next.user.name
    const password = next.password.reveal()
    const filled = JSON.stringify({ username, password, pin: `${username}:${password}` })
    return { text: new Secret(filled), leftovers: [] }
  }
  const values = valuesOf(text.reveal())
  const isJson = parseObject(text.reveal()) !== null
  const oldForms = encodingsOf(old.password.reveal())
  const edits: Edit[] = []
  const leftovers: string[] = []
  for (const value of values) {
    const { updated, kept } = follow(value, values, { users, old, next })
    if (updated !== value.text)
      edits.push({ ...value, content: isJson ? JSON.stringify(updated) : updated })
    if (oldForms.some((form) => kept.includes(form))) leftovers.push(value.key)
  }
  return { text: new Secret(applyEdits(text.reveal(), edits)), leftovers }
}

/** Parses a JSON object, or returns null. A blank text counts as `{}`. */
export function parseObject(text: string): Record<string, unknown> | null {
  // Trimming also removes a byte order mark.
  const trimmed = text.trim() || '{}'
  return trimmed.startsWith('{') ? (parseJson(trimmed) as Record<string, unknown> | null) : null
}

/** Lists the values of a JSON object. Any other text is one value, which can only be a PIN. */
function valuesOf(text: string): Value[] {
  if (parseObject(text) === null) return [{ key: 'pin', text, offset: 0, length: text.length }]
  const values: Value[] = []
  visit(text, {
    onLiteralValue(value, offset, length, _line, _column, path) {
      if (value !== null)
        values.push({ key: path().join('.'), text: String(value), offset, length })
    },
  })
  return values
}

/** Returns the logins that a secret has as two values, and those that it has as a PIN. */
function findLogins(values: readonly Value[]) {
  const pairs = LOGIN_KEYS.flatMap((keys) => {
    const [name, password] = keys.map((key) => textOf(key, values))
    return name === undefined || password === undefined ? [] : { name, password }
  })
  const pins = values.flatMap((value) => {
    const pattern = pinPatternOf(value) ?? (values.length === 1 ? WHOLE_PIN : null)
    return [...(pattern ? value.text.matchAll(pattern) : [])].map(([, name = '', , found = '']) => {
      const decoded = pattern === PIN_IN_URI ? tryOrNull(() => decodeURIComponent(found)) : null
      return { name, password: decoded ?? found }
    })
  })
  return { pairs, pins }
}

/** Returns a value's new text, and what that keeps of the old one. */
function follow(
  value: Value,
  values: readonly Value[],
  { users, old, next }: LoginChange & { readonly old: Login },
): { updated: string; kept: string } {
  const { key, text } = value
  const password = next.password.reveal()

  function isOurs(name: string): boolean {
    return users.some((user) => sameName(user.name, name))
  }

  /** A name that stays keeps the case that it has in the secret. */
  function rename(name: string): string {
    return sameName(name, next.user.name) ? name : next.user.name
  }

  const [nameKey] = LOGIN_KEYS.find((keys) => keys.some((one) => one === key)) ?? []
  if (key === nameKey ? isOurs(text) : USER_KEY.test(key) && sameName(text, old.user.name))
    return { updated: rename(text), kept: '' }

  const pattern = pinPatternOf(value) ?? patternOfPin(old)
  const kept = text.replace(pattern, (pin, name) => (isOurs(name) ? '' : pin))
  if (kept !== text) {
    const updated = text.replace(pattern, (pin, name, colon, found) => {
      const mustEncode = pattern === PIN_IN_URI && found !== password
      const written = mustEncode ? encodeURIComponent(password).replaceAll("'", '%27') : password
      return isOurs(name) ? rename(name) + colon + written : pin
    })
    return { updated, kept }
  }

  // A password beside another user's name is that user's, even if it's the same one.
  const owner = nameKey && key !== nameKey ? textOf(nameKey, values) : undefined
  const isPassword = owner === undefined ? text === old.password.reveal() : isOurs(owner)
  return isPassword ? { updated: password, kept: '' } : { updated: text, kept: text }
}

/** A URI or a key may say that a value has a PIN. That one follows even if another tool has outdated it. */
function pinPatternOf({ key, text }: Value): RegExp | null {
  if (text.includes('pin-value=')) return PIN_IN_URI
  return PIN_KEY.test(key) ? WHOLE_PIN : null
}

/** Matches exactly this login's PIN, anywhere in a text. */
function patternOfPin({ password }: Login): RegExp {
  const escaped = password.reveal().replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')
  return new RegExp(`\\b(\\w+)(:)(${escaped})(?!\\w)`, 'g')
}

function textOf(key: string, values: readonly Value[]): string | undefined {
  return values.findLast((value) => value.key === key)?.text
}
