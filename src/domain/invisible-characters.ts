/** Those that come along when a password is copied from a page, a chat or a table. */
const NAMES: Readonly<Record<string, string>> = {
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
  const kind = NAMES[character] ?? (/\p{Zs}/u.test(character) ? 'an unusual blank' : 'an invisible character')
  return `${kind} (U+${code}) as character ${[...text.slice(0, found.index)].length + 1}`
}
