import { escape as percentEncode } from 'node:querystring'
import { applyEdits, type Edit, type Node, parseTree } from 'jsonc-parser'
import { sameName } from '../../common/hsm-user.js'
import { Secret } from '../../common/secret.js'

// A secret is shared with other tools, so lockstep edits its text in place. Parsing and printing it
// again would reorder keys, round big numbers and change escapes. Every text here is a JSON object.

/** What an application logs in with. */
export interface SecretLogin {
  /** Without `CU:`. */
  readonly name: string
  readonly password: Secret | null
}

/** Two keys that have a login together. */
interface LoginKeys {
  readonly name: string
  readonly password: string
}

const OWN_KEYS: LoginKeys = { name: 'username', password: 'password' }
/** AWS's samples for Java read these. */
const JCE_KEYS: LoginKeys = { name: 'HSM_USER', password: 'HSM_PASSWORD' }
const LOGIN_KEYS = [OWN_KEYS, JCE_KEYS]

/** The keys from which applications take `user:password`. */
const PIN_KEY = /^((cloud)?hsm_|pkcs11_)?pin$/i

const PASSWORD_KEY = /password|pin$/i

const METADATA_KEY = 'lockstep'

/** Tools on Windows begin a text with a byte order mark. A space in its place keeps all offsets. */
export const blankMark = (text: string): string => text.replace(/^\ufeff/, ' ')

/** The login in a text. Null if it names no user. */
export const readLogin = (text: string): SecretLogin | null => {
  const root = parse(text)
  const keys = loginKeysOf(root)
  const name = stringAt(root, keys.name)
  if (name === undefined) return null
  const password = stringAt(root, keys.password)
  return { name, password: password ? new Secret(password) : null }
}

/** The key that has a PIN of this user. Its name is one of a few, so it can be shown. */
export const findPinKey = (text: string, name: string): string | undefined => {
  const root = parse(text)
  return membersOf(root)
    .map(([key]) => key)
    .filter((key) => PIN_KEY.test(key))
    .find((key) => sameName(readPin(stringAt(root, key) ?? '')?.name ?? '', name))
}

/**
 * Puts another login into a text. Every value that is an old password or PIN follows, and all else
 * stays as it is. A text that had no password also gets the key `pin`.
 * @param olds the logins that the text may have
 * @param metadata the value of the key `lockstep`
 */
export const replaceLogin = (
  text: string,
  olds: readonly SecretLogin[],
  login: SecretLogin,
  metadata?: string,
): string => {
  const root = parse(text)
  const keys = loginKeysOf(root)
  const { name, password } = login
  const isNew = !stringAt(root, keys.password)
  const required = new Map([[keys.password, password?.reveal() ?? '']])
  if (isNew || !sameName(stringAt(root, keys.name) ?? '', name)) required.set(keys.name, name)
  if (isNew && password !== null && memberOf(root, 'pin') === undefined)
    required.set('pin', pinOf(name, password))
  if (metadata !== undefined) required.set(METADATA_KEY, metadata)

  const changes = password === null ? new Map() : followers(root, olds, name, password)
  for (const [key, node] of membersOf(root)) {
    if (required.has(key)) changes.set(node, required.get(key))
  }
  const missing = [keys.name, keys.password, 'pin', METADATA_KEY]
    .filter((key) => required.has(key) && memberOf(root, key) === undefined)
    .map((key) => formatMember(key, required.get(key)))
  return applyEdits(text, [...editsOf(changes), appending(root, missing)])
}

/**
 * The top-level keys that would still contain an old password after `replaceLogin`, as in a URL. A
 * key whose own name contains one is returned as an empty string.
 */
export const keysThatKeep = (text: string, olds: readonly SecretLogin[]): readonly string[] => {
  const spellings = olds
    .map(({ password }) => password?.reveal())
    .filter((password) => password !== undefined)
    .flatMap((password) => [password, percentEncode(password)])
  const isIn = (value: unknown) => spellings.some((old) => String(value ?? '').includes(old))
  const containsOld = ({ value, children = [] }: Node): boolean =>
    isIn(value) || children.some(containsOld)
  const after = parse(replaceLogin(text, olds, { name: '-', password: new Secret('-') }, ''))
  return membersOf(after)
    .filter(([key, value]) => isIn(key) || containsOld(value))
    .map(([key]) => (isIn(key) ? '' : key))
}

/**
 * Finds the keys that give an application another login for one of these users than the text's own.
 * @returns those keys, and the text in which they agree
 */
export const alignKeys = (text: string, names: readonly string[]) => {
  const root = parse(text)
  const { name = '', password = null } = readLogin(text) ?? {}
  if (password === null) return { keys: [], text }
  const isKnown = (other: string) => names.some((known) => sameName(known, other))
  const jceName = stringAt(root, JCE_KEYS.name) ?? name
  const spelled = (other: string) => (sameName(other, name) ? other : name)

  const rightValue = (key: string, value: string): string => {
    if (key === JCE_KEYS.name && isKnown(value)) return spelled(value)
    if (key === JCE_KEYS.password && isKnown(jceName)) return password.reveal()
    const pin = PIN_KEY.test(key) ? readPin(value) : null
    return pin !== null && isKnown(pin.name) ? pinOf(spelled(pin.name), password) : value
  }
  const wrong = membersOf(root).filter(
    ([key, { type, value }]) => type === 'string' && rightValue(key, value) !== value,
  )
  const changes = new Map(wrong.map(([key, node]) => [node, rightValue(key, node.value)]))
  return { keys: wrong.map(([key]) => key), text: applyEdits(text, editsOf(changes)) }
}

/** Whether a text has a key that the other lacks, or has another value in it. */
export const addsTo = (text: string, other: string): boolean => {
  const sourceOf = (from: string, node: Node | undefined) =>
    node && from.slice(node.offset, node.offset + node.length)
  const ofOther = parse(other)
  return membersOf(parse(text)).some(
    ([key, node]) => sourceOf(text, node) !== sourceOf(other, memberOf(ofOther, key)),
  )
}

/** Gives a text the keys that the other one has for logins, if it lacks them. */
export const withLoginKeysOf = (text: string, other: string): string => {
  const root = parse(text)
  const isForLogins = (key: string) =>
    PIN_KEY.test(key) || LOGIN_KEYS.some((keys) => [keys.name, keys.password].includes(key))
  const lost = membersOf(parse(other))
    .filter(([key, { type }]) => type === 'string' && isForLogins(key) && !memberOf(root, key))
    .map(([key, { value }]) => formatMember(key, value))
  return applyEdits(text, [appending(root, lost)])
}

const formatMember = (key: string, value: string | undefined): string =>
  `${JSON.stringify(key)}:${JSON.stringify(value)}`

const parse = (text: string): Node => parseTree(blankMark(text)) as Node

const membersOf = ({ type, children = [] }: Node): (readonly [key: string, value: Node])[] =>
  type === 'object'
    ? children.map(({ children: [key, value] = [] }) => [key?.value, value as Node])
    : []

/** As for `JSON.parse`, the last of two equal keys counts. */
const memberOf = (object: Node, key: string): Node | undefined =>
  membersOf(object).findLast(([name]) => name === key)?.[1]

const stringAt = (object: Node, key: string): string | undefined => {
  const node = memberOf(object, key)
  return node?.type === 'string' ? node.value : undefined
}

const loginKeysOf = (root: Node): LoginKeys => {
  const named = LOGIN_KEYS.filter((keys) => stringAt(root, keys.name) !== undefined)
  return named.find((keys) => stringAt(root, keys.password)) ?? named[0] ?? OWN_KEYS
}

const pinOf = (name: string, password: Secret): string => `${name}:${password.reveal()}`

const readPin = (value: string): SecretLogin | null => {
  const colon = value.indexOf(':')
  if (colon < 0) return null
  return { name: value.slice(0, colon), password: new Secret(value.slice(colon + 1)) }
}

/** The new value of each string, at any depth, that is part of an old login. */
const followers = (root: Node, olds: readonly SecretLogin[], name: string, password: Secret) => {
  const isOldPassword = (value: string | undefined) =>
    value !== undefined && olds.some((old) => old.password?.reveal() === value)
  const isOldName = (value: string) => olds.some((old) => sameName(old.name, value))
  const spelled = (old: string) => (sameName(old, name) ? old : name)

  const follow = (key: string | null, value: string): string => {
    // If the password is the user's name, only the key tells which of the two is meant.
    const mayBeName = isOldName(value) && !PASSWORD_KEY.test(key ?? '')
    if (isOldPassword(value) && !mayBeName) return password.reveal()
    const pin = readPin(value)
    const isOldPin = pin !== null && isOldName(pin.name) && isOldPassword(pin.password?.reveal())
    return isOldPin ? pinOf(spelled(pin.name), password) : value
  }
  /** Next to another password, the same name is an account of another system. */
  const followName = (object: Node, keys: LoginKeys, value: string): string => {
    const beside = stringAt(object, keys.password)
    const isOurs = isOldPassword(beside) || (object === root && beside === undefined)
    return isOurs && isOldName(value) ? spelled(value) : value
  }

  const changes = new Map<Node, string>()
  const visit = (parent: Node, key: string | null, node: Node): void => {
    if (node.type === 'string') {
      const keys = LOGIN_KEYS.find((keys) => keys.name === key)
      changes.set(node, keys ? followName(parent, keys, node.value) : follow(key, node.value))
    }
    if (node.type === 'array') for (const item of node.children ?? []) visit(node, null, item)
    for (const [name, value] of membersOf(node)) visit(node, name, value)
  }
  visit(root, null, root)
  return changes
}

/** A value that stays keeps its escapes. One inside a value that is replaced needs no edit. */
const editsOf = (changes: ReadonlyMap<Node, string>): Edit[] => {
  const isInChanged = ({ parent }: Node): boolean =>
    parent !== undefined && (changes.has(parent) || isInChanged(parent))
  return [...changes]
    .filter(([node, value]) => node.value !== value && !isInChanged(node))
    .map(([{ offset, length }, value]) => ({ offset, length, content: JSON.stringify(value) }))
}

const appending = (root: Node, members: readonly string[]): Edit => {
  const last = root.children?.at(-1)
  if (last === undefined) return { offset: root.offset + 1, length: 0, content: members.join(',') }
  const content = members.map((member) => `,${member}`).join('')
  return { offset: last.offset + last.length, length: 0, content }
}
