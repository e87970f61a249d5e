import { userName } from '../../common/hsm-user.js'
import type { Notice, Problem } from '../../common/problems/problem.js'
import { isPlainId } from '../../common/schemas.js'
import { shellWord } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { awsCliAdvice } from './command-words.js'
import { type SayNotice, type Words, warning } from './row.js'
import { onSecret, settingOf } from './secret-advice.js'
import type { Situation } from './situation.js'

type NoLogin = Extract<Problem, { code: 'STORE_MALFORMED'; reason: 'no-login' }>

const MAX_KEYS = 5

/** Names keys of a secret. Other tools choose them, so only plain ones are shown. */
export const formatKeys = (keys: readonly string[]): string => {
  const shown = keys.filter(isPlainId).slice(0, MAX_KEYS)
  const names = shown.map((key) => `"${key}"`).join(', ')
  if (shown.length === keys.length) return names
  return shown.length === 0 ? 'a key of another tool' : `${names} and more`
}

/** Advice to repair, unless that is running. Without a family, only the operator knows its flags. */
export const toRepair = (text: string, situation: Situation): Advice | false => {
  const { command, family } = situation.line
  if (command === 'repair') return false
  if (family === null) return `${text}, run lockstep repair with the flags of your rotations.`
  return { text, command: situation.repair() }
}

/** What a claim means for applications, as a sentence. */
export const effectOfClaim = (hasPassword: boolean): string =>
  hasPassword
    ? 'Applications read a password there that the HSMs may not have.'
    : "Applications don't find the user's password there."

/** What keys that disagree with the password mean. The secret doesn't tell which is right. */
export const effectOfTwoLogins = (keys: readonly string[]): string => {
  const effect = 'An application that uses the wrong one locks the user.'
  if (!keys.includes('HSM_PASSWORD')) return effect
  return `${effect} If "password" is another system's, move it to another secret first.`
}

/** Introduces a repair of such keys, which would also overwrite the only login that works. */
export const OVERWRITE_SECOND_LOGIN =
  "If the secret's password is the right one, overwrite the other"

/** The warning of every command that reads a secret with a claim. */
export const wordsOfClaim: SayNotice<Extract<Notice, { code: 'SECRET_CHANGED' }>> = (
  { secret, hasPassword, hasPending },
  situation,
) => {
  const message = `another tool has changed the secret ${secret.name}\n${effectOfClaim(hasPassword)}`
  if (hasPending) return warning(message, 'If a rotation is open, it undoes that when it ends.')
  if (['repair', 'rotate start'].includes(situation.line.command)) return warning(message)
  return warning(
    `${message}\nThis command uses the password from before that change.`,
    toRepair('To keep the change if the clusters accept it, and else undo it', situation),
  )
}

/** For a secret that isn't JSON with a user's name. */
export const wordsOfNoLogin = (problem: NoLogin): Words => {
  const { secret, user, isBinary, content, pinKey } = problem
  if (pinKey !== null) {
    return [
      `the secret ${secret.id} has only a PIN of ${user}\nlockstep also needs "username" and "password". It then keeps "${pinKey}" up to date.`,
      rewrite(secret, 'Add them', addLogin(pinKey)),
    ]
  }
  const fault = isBinary ? 'is binary (SecretBinary), not text' : "isn't a JSON object"
  if (content === 'other' || (content === 'json' && !isBinary)) {
    const noUser = 'has neither "username" nor "HSM_USER"'
    return [
      `the secret ${secret.id} ${content === 'json' ? noUser : fault}`,
      `Check --${settingOf(problem)}. The secret must be empty, or JSON such as {"username": "${userName(user)}"}.`,
      onSecret(
        secret,
        'If it was overwritten, find its last good version',
        'list-secret-version-ids --include-deprecated',
      ),
    ]
  }
  const contains = {
    json: 'It contains JSON.',
    password: 'It may be a bare password.',
    pin: `It's a PIN of ${user}.`,
  }
  return [
    `the secret ${secret.id} ${fault}\n${contains[content]} lockstep needs JSON as text, with "username" and "password".`,
    'Applications that read the secret as it is must be changed to read that JSON.',
    convert(
      problem,
      content === 'password' ? `If it's the password of ${user}, convert it` : 'Convert it',
    ),
  ]
}

/** It adds to the text, since jq would round big numbers in the other keys. */
const addLogin = (pinKey: string): string => {
  const login = `ltrimstr("\\ufeff") | fromjson.${pinKey} | capture("(?<username>[^:]*):(?<password>.*)")`
  return `jq -j '.SecretString | (${login} | tojson | rtrimstr("}")) + "," + sub("^[^{]*[{]"; "")'`
}

const convert = ({ secret, user, isBinary, content }: NoLogin, text: string): Advice => {
  const source = isBinary ? '.SecretBinary | @base64d' : '.SecretString'
  const line = content === 'pin' ? 'rtrimstr("\\n") | sub("^[^:]*:"; "")' : 'rtrimstr("\\n")'
  const jq =
    content === 'json'
      ? `jq -j '${source}'`
      : `jq -cj --arg user ${shellWord(userName(user))} '${source} | ${line} | {username: $user, password: ., pin: ($user + ":" + .)}'`
  return rewrite(secret, text, jq)
}

/**
 * The password only passes through pipes. If the read fails, nothing comes out of jq, and AWS
 * refuses an empty value.
 */
const rewrite = (secret: NoLogin['secret'], text: string, jq: string): Advice => {
  const onIt = (action: string) =>
    awsCliAdvice(
      text,
      `secretsmanager ${action} --secret-id ${shellWord(secret.id)}`,
      secret.access,
    )
  const get = onIt('get-secret-value --output json')
  const put = onIt('put-secret-value --secret-string file:///dev/stdin')
  return { text: put.text, command: `${get.command} | ${jq} | ${put.command}` }
}
