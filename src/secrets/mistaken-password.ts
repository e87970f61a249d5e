import { parseJson } from '../common/errors.js'

/** Characters that pages, chats and spreadsheets add to a copied password. */
const CHARACTER_NAMES: Readonly<Record<string, string>> = {
  '\t': 'a tab',
  '\n': 'a line break',
  '\r': 'a carriage return',
  '\u00a0': 'a non-breaking space',
  '\u200b': 'a zero-width space',
  '\ufeff': 'a byte order mark',
}

/** Characters that are invisible or look like a space, except the space itself. */
const INVISIBLE =
  /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800\ufffd]|(?! )\p{Zs}/u

/** Names the first invisible character and its position, and shows nothing else of the text. */
export const invisibleIn = (text: string): string | null => {
  const found = INVISIBLE.exec(text)
  if (found === null) return null
  const [character] = found
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  const kind = CHARACTER_NAMES[character] ?? 'an invisible character'
  return `${kind} (U+${code}) at position ${[...text.slice(0, found.index)].length + 1}`
}

/** A value that was given instead of a password. */
export interface Mistake {
  /** Continues "the password …", and shows nothing of the value. */
  readonly reason: string
  readonly advice: string
}

/** The wrong file may be long, and each pattern shows near the start. */
const CHECKED_LENGTH = 1024
const ONLY_PASSWORD = 'Provide only the password.'

/** Parts of variable names. Mixed case doesn't count, because random passwords would match it. */
const HINTS = 'PASS|SECRET|OFFICE|ADMIN|HSM_|OLD_|NEW_|_PW|_PIN'
const NAMES = [
  `[A-Z0-9_]*(?:${HINTS})[A-Z0-9_]*`,
  `[a-z0-9_]*(?:${HINTS.toLowerCase()})[a-z0-9_]*`,
  '[A-Z_]{8,}',
  '[a-z_]{8,}',
].join('|')
/** A password made of words, or one so long that having no punctuation is no accident. */
const PLAIN = '(?:(?:[A-Z]{2,}(?![A-Z])|[A-Z]?[a-z]{2,}(?![a-z]))[-_]?)+[0-9]*|[A-Za-z0-9_-]{20,}'

/**
 * What people paste, export or mount by mistake. Each pattern matches fewer than one in a million
 * random passwords, so that no real password is refused.
 */
const FORMS: readonly (Mistake & { readonly form: RegExp })[] = [
  {
    reason: 'is a key or a certificate in PEM format',
    advice: ONLY_PASSWORD,
    form: /^-----BEGIN [A-Z ]+-----/m,
  },
  {
    reason: 'is an age identity',
    advice: 'Use it with --store-identity.',
    form: /^AGE-SECRET-KEY-/m,
  },
  {
    reason: 'has the form KEY=value',
    advice: 'Load the env file, then use env:KEY.',
    form: new RegExp(`^(?:export |set )?["']?(?:${NAMES}|[Pp]assword)["']?(?:=|: | = )\\S{7}`, 'm'),
  },
  {
    reason: "is a variable or command that wasn't expanded",
    advice: 'Remove the single quotes around it, or use env:NAME or command:CMD.',
    form: new RegExp(
      `^(?:\\$(?:${NAMES}|[Ee]nv:\\w+)|\\$\\{[A-Za-z_]\\w*(?::[-?=+].*)?\\}|\\$\\((?:<|\\S+ ).+\\)|%[A-Z_]{4,}%|\\{\\{.+\\}\\})$`,
    ),
  },
  {
    reason: 'names a source of passwords',
    advice: 'Pass that value to the flag itself.',
    form: /^(?:prompt|(?:.+=)?(?:env|file|command|secretsmanager):\S.*)$/,
  },
  {
    reason: 'is an ARN',
    advice: 'To read that secret, use secretsmanager:ARN.',
    form: /^arn:aws[a-z-]*:/,
  },
  {
    reason: 'is the address of a secret',
    advice: "Use the program that reads it, for example 'command:op read op://…'.",
    form: /^(?:vault:|(?:https?|op|ssm|s3|file):\/\/)/,
  },
  { reason: 'is masked', advice: 'Reveal the password, then copy it again.', form: /^([*•●])\1+$/ },
  { reason: 'is a placeholder', advice: ONLY_PASSWORD, form: /^<.*(?:pass|secret).*>$/i },
  {
    reason: 'is in quotes',
    advice: 'Remove them. With jq, add -r.',
    form: new RegExp(`^(?:(["'])(?=.{8})(?:${PLAIN})\\1|[“”„‘‚«].*[“”‘’»])$`),
  },
]

/**
 * Says why a text can't be a password. Null if it may be one.
 * @param name the user's
 */
export const mistakeIn = (text: string, name: string): Mistake | null => {
  if (/^\s*[{[]/.test(text) && parseJson(text) !== null) {
    return {
      reason: 'is a JSON document',
      advice: 'Extract the password, for example with command:jq -r .KEY FILE.',
    }
  }
  // Random passwords can begin with a shorter name and a colon.
  if (
    name.length >= 3 &&
    new RegExp(`^(?:\\w+:)?${name.replace(/\W/g, '\\$&')}:`, 'i').test(text)
  ) {
    return {
      reason: 'has the form NAME:password',
      advice: 'Unlike in CLOUDHSM_PIN, provide only the part after the colon.',
    }
  }
  const found = FORMS.find(({ form }) => form.test(text.slice(0, CHECKED_LENGTH)))
  if (found !== undefined) return found
  const lines = text.split(/\r\n|\r(?=.)|\n/).length
  if (lines > 1) return { reason: `has ${lines} lines`, advice: ONLY_PASSWORD }
  if (/^ | $/.test(text))
    return {
      reason: `${text.endsWith(' ') ? 'ends' : 'begins'} with a space`,
      advice: ONLY_PASSWORD,
    }
  return null
}
