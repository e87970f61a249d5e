/** Those that come along when a password is copied from a page, a chat or a table. */
const CHARACTER_NAMES: Readonly<Record<string, string>> = {
  '\t': 'a tab',
  '\n': 'a line end',
  '\r': 'a carriage return',
  '\x1b': 'an escape',
  '\x7f': 'a delete',
  '\u00a0': 'a non-breaking blank',
  '\u00ad': 'a soft hyphen',
  '\u200b': 'a zero width space',
  '\u200c': 'a zero width non-joiner',
  '\u200d': 'a zero width joiner',
  '\u2028': 'a line separator',
  '\u202f': 'a narrow non-breaking blank',
  '\u2060': 'a word joiner',
  '\u3000': 'an ideographic blank',
  '\ufeff': 'a byte order mark',
  '\ufffd': 'a character that was lost in another encoding',
}

/** Characters that are invisible or look like a space, except the space itself. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800\ufffd]|(?! )\p{Zs}/u

/**
 * Names the first invisible character of a text and its place, and shows nothing else of it; null where there is none.
 */
export const invisibleIn = (text: string): string | null => {
  const found = INVISIBLE.exec(text)
  if (found === null) return null
  const [character] = found
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  const kind = CHARACTER_NAMES[character] ?? (/\p{Zs}/u.test(character) ? 'an unusual blank' : 'an invisible character')
  return `${kind} (U+${code}) as character ${[...text.slice(0, found.index)].length + 1}`
}

/** A value that was given instead of a password. */
export interface Mistake {
  /** Continues `the password of …`, and shows nothing of the value. */
  readonly looks: string
  /** What to do, as a command or one plain instruction. */
  readonly instead: string
}

/** In characters: a form shows at the head, and the wrong file may be long. */
const LOOKED_AT = 1024
const ALONE = 'name what holds the password alone'

/** What names of variables that hold a password are made of; in one case at a time, or chance would hit them. */
const HINTS = 'PASS|SECRET|OFFICER|ADMIN|HSM_|OLD_|NEW_|_PW|_PIN'
const NAMES = [
  `[A-Z0-9_]*(?:${HINTS})[A-Z0-9_]*`,
  `[a-z0-9_]*(?:${HINTS.toLowerCase()})[a-z0-9_]*`,
  '[A-Z_]{8,}',
  '[a-z_]{8,}',
].join('|')
/** Words as people put passwords together, or so many letters and digits that no sign among them is no chance. */
const PLAIN = '(?:(?:[A-Z]{2,}(?![A-Z])|[A-Z]?[a-z]{2,}(?![a-z]))[-_]?)+[0-9]*|[A-Za-z0-9_-]{20,}'

/**
 * What people paste, export or mount by mistake. Each pattern is so narrow that fewer than one in a million passwords
 * drawn from all printable characters has it: what is only likely is not refused.
 */
const FORMS: readonly (Mistake & { readonly form: RegExp })[] = [
  { looks: 'is a key or a certificate in PEM format', instead: ALONE, form: /^-----BEGIN [A-Z ]+-----/m },
  { looks: 'is an age identity', instead: 'name that with --store-identity', form: /^AGE-SECRET-KEY-1/m },
  {
    looks: 'has the form KEY=value, as a line of an env file',
    instead: 'give the value alone: load the file, then env:KEY',
    form: new RegExp(`^(?:export |set )?["']?(?:${NAMES}|[Pp]assword)["']?(?:=|: | = )\\S{7}`, 'm'),
  },
  {
    looks: 'is the name of a variable, or a command, that no shell has replaced',
    instead: 'give env:NAME or command:CMD, which need no shell, or take away the single quotes around it',
    form: new RegExp(
      `^(?:\\$(?:${NAMES}|[Ee]nv:\\w+)|\\$\\{[A-Za-z_]\\w*(?::[-?=+].*)?\\}|\\$\\((?:<|\\S+ ).+\\)|%[A-Z_]{4,}%|\\{\\{.+\\}\\})$`,
    ),
  },
  {
    looks: 'says where a password comes from, and is none',
    instead: 'give that to the flag itself, not to what the flag names',
    form: /^(?:prompt|(?:.+=)?(?:env|file|command|secretsmanager):\S.*)$/,
  },
  { looks: 'is an ARN', instead: 'secretsmanager:ARN reads the secret behind it', form: /^arn:aws[a-z-]*:/ },
  {
    looks: 'is the address of a secret, not the secret',
    instead: "command:CMD with the program that reads it, e.g. 'command:op read op://…'",
    form: /^(?:vault:|(?:https?|op|ssm|s3|file):\/\/)/,
  },
  { looks: 'is what a page shows in its place', instead: 'copy it with the button for that', form: /^([*•●])\1+$/ },
  { looks: 'is a placeholder', instead: ALONE, form: /^<.*(?:pass|secret).*>$/i },
  {
    looks: 'is in quotes, like a value in an env file or in JSON',
    instead: 'give it without them; jq -r prints it so',
    form: new RegExp(`^(?:(["'])(?=.{8})(?:${PLAIN})\\1|[“”„‘‚«].*[“”‘’»])$`),
  },
]

/**
 * Tells what a text is that cannot be a password; null where it may be one.
 * @param name of the user it is for
 */
export const mistakeIn = (text: string, name: string): Mistake | null => {
  if (isJsonObject(text)) {
    return { looks: 'is a JSON document', instead: 'take one value out of it: command:jq -r .KEY FILE' }
  }
  // A shorter name and a colon stand at the head of some passwords by chance.
  if (name.length >= 3 && new RegExp(`^(?:\\w+:)?${name.replace(/\W/g, '\\$&')}:`, 'i').test(text)) {
    return {
      looks: 'has the form NAME:password, as CLOUDHSM_PIN has it',
      instead: 'give only the part after the colon',
    }
  }
  const found = FORMS.find(({ form }) => form.test(text.slice(0, LOOKED_AT)))
  if (found !== undefined) return found
  const lines = text.split(/\r\n|\r(?=.)|\n/).length
  if (lines > 1) return { looks: `has ${lines} lines`, instead: `${ALONE}, or take its line: command:head -n 1 FILE` }
  if (/^ | $/.test(text)) return { looks: `${text.endsWith(' ') ? 'ends' : 'begins'} with a blank`, instead: ALONE }
  return null
}

/** Whether quotes around a text may be a part of it: then it is no mistake for sure. */
export const isPerhapsQuoted = (text: string): boolean => /^(["'`]).+\1$/.test(text)

const isJsonObject = (text: string): boolean => {
  if (!/^\s*[{[]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
