import { applyEdits, type Edit, visit } from 'jsonc-parser'
import { LockstepError, parseJson } from '../common/errors.js'
import { type HsmUserRef, sameName } from '../common/hsm-user.js'
import { isTypable, type Login } from '../common/password.js'
import { Secret } from '../common/secret.js'

/** The keys of a user's name and password. AWS's samples for Java read the second pair. */
const LOGIN_KEYS = [
  ['username', 'password'],
  ['HSM_USER', 'HSM_PASSWORD'],
] as const

/** How a kind of secret holds a login. */
export interface SecretFormat {
  readonly parse: typeof parseSecretText
  readonly update: typeof updateSecretText
}

/** The format of what applications read. */
export const APPLICATION_FORMAT: SecretFormat = { parse: parseSecretText, update: updateSecretText }

/**
 * Reads the login that a secret gives to applications, or null if it's empty.
 * @param label names the secret in errors, which never quote its text
 * @throws {LockstepError} `SECRET_UNUSABLE`
 */
export function parseSecretText(
  text: Secret,
  users: readonly HsmUserRef[],
  label: string,
): Login | null {
  function unusable(fault: string): LockstepError {
    return new LockstepError('SECRET_UNUSABLE', `${label} ${fault}`, {
      hints: [`It must be {} or have {"username": "${users[0]?.name}", "password": "..."}.`],
    })
  }
  const json = parseObject(text.reveal())
  if (json === null) throw unusable("isn't a JSON object: a bare password or PIN can't be used")
  if (Object.keys(json).length === 0) return null
  const pairs = LOGIN_KEYS.filter((keys) => keys.every((key) => typeof json[key] === 'string'))
  for (const [nameKey, passwordKey] of pairs) {
    const user = users.find(({ name }) => sameName(name, String(json[nameKey])))
    if (user === undefined) continue
    const password = new Secret(String(json[passwordKey]))
    if (!isTypable(password)) throw unusable('has a password that no HSM could have')
    return { user, password }
  }
  throw unusable(pairs.length > 0 ? "is another user's" : 'lacks a username or a password')
}

/**
 * Puts another login into a secret's text. Each value that is the old password or PIN follows. The
 * rest stays byte for byte, since printing JSON anew would reorder keys and round big numbers.
 * @returns also the top-level keys that still contain the old password, for example in a URL
 */
export function updateSecretText(
  text: Secret | null,
  old: Login | null,
  next: Login,
): { text: Secret; leftovers: string[] } {
  const username = next.user.name
  const password = next.password.reveal()
  const pin = `${username}:${password}`
  if (text === null || old === null) {
    return { text: new Secret(JSON.stringify({ username, password, pin })), leftovers: [] }
  }
  // A name keeps the case that it has in the secret.
  const isSameUser = sameName(old.user.name, username)
  const oldPassword = old.password.reveal()
  const oldPinStart = `${old.user.name}:`.toLowerCase()
  const json = parseObject(text.reveal()) ?? {}
  const ownKeys = new Map<string, string>()
  for (const [nameKey, passwordKey] of LOGIN_KEYS) {
    if (!sameName(String(json[nameKey]), old.user.name)) continue
    ownKeys.set(passwordKey, password)
    if (!isSameUser) ownKeys.set(nameKey, username)
  }

  /** Returns a value's replacement, or undefined if it stays. */
  function follow(path: string, value: string): string | undefined {
    if (ownKeys.has(path)) return ownKeys.get(path)
    if (value === oldPassword) return password
    if (!value.toLowerCase().startsWith(oldPinStart)) return undefined
    // A PIN is outdated already if another tool has changed only the password.
    const isPin = /^(\w+_)?pin$/i.test(path) || value.slice(oldPinStart.length) === oldPassword
    if (!isPin) return undefined
    return isSameUser ? value.slice(0, oldPinStart.length) + password : pin
  }

  const edits: Edit[] = []
  const leftovers = new Set<string>()
  visit(text.reveal(), {
    onLiteralValue(value, offset, length, _line, _column, path) {
      if (typeof value !== 'string') return
      const followed = follow(path().join('.'), value)
      if (followed === value) return
      if (followed) edits.push({ offset, length, content: JSON.stringify(followed) })
      else if (value.includes(oldPassword)) leftovers.add(String(path()[0]))
    },
  })
  return { text: new Secret(applyEdits(text.reveal(), edits)), leftovers: [...leftovers] }
}

/** Parses a JSON object, or returns null. A blank text counts as `{}`. */
export function parseObject(text: string): Record<string, unknown> | null {
  // Trimming also removes a byte order mark.
  const trimmed = text.trim() || '{}'
  return trimmed.startsWith('{') ? (parseJson(trimmed) as Record<string, unknown> | null) : null
}
