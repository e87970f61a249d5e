import { isIPv6 } from 'node:net'

/** A part of a text that mustn't be shown. Equal values get the same placeholder. */
export interface Found {
  readonly from: number
  readonly to: number
  readonly kind: string
  readonly value: string
}

type Patterns = readonly (readonly [kind: string, pattern: RegExp])[]

/** These look like host names, but are files, key attributes and HSM types. */
const NO_HOST = /^attr\.|\.(?:cfg|crt|json|key|log|medium|pem|rs|sig|so|txt)$/i

/** These paths are the same on every host. */
const COMMON_PATH =
  /^\/(?:opt\/cloudhsm\/\w+\/(?:cloudhsm|customerCA\.)|(?:usr\/)?(?:s?bin|lib\d*)\/|dev\/)/

/** What its form gives away, wherever it is. The first group is the value. */
const BY_FORM: Patterns = [
  ['arn', /\b(arn:aws[^\s"']+)/dg],
  ['path', /(?<![\w)])([/~][\w.-]+\/[^\s"':\\]+)/dg],
  ['cluster', /(cluster-[a-z\d]{11,})/dgi],
  ['hsm', /(hsm-[a-z\d]{11,})/dgi],
  ['id', /\b((?:eni|vpc|subnet|sg|i)-[\da-f]{8,}|backup-[a-z\d]{11,})/dgi],
  ['id', /\b([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})\b/dgi],
  ['host', /(?<![\w.-])((?:[\w-]{1,63}\.){1,9}[a-z]{2,24}|ip(?:-\d{1,3}){4})(?![\w-])/dgi],
  [
    'ipv6',
    /(?<![a-z\d])((?:[\da-f]{0,4}:){2,8}(?:(?:\d{1,3}\.){3}\d{1,3}|[\da-f]{1,5})?)(?!\w)/dgi,
  ],
  ['ipv4', /(?<!\d)((?:\d{1,3}\.){3}\d{1,3})/dg],
  ['account', /\b(\d{12})\b/dg],
  // Shorter ones are error codes.
  ['hex', /\b(0x[\da-f]{9,}|[\da-f]{16,}|(?:[\da-f]{2}[ :]){7,}[\da-f]{2})\b/dgi],
  ['data', /((?=[a-z+/]{0,80}[\d=])[a-z\d+/]{32,}=*)/dgi],
]

/** What only the words around it give away. */
const BY_PLACE: Patterns = [
  ['user', /--username[ =](\w+)/dg],
  ['cluster', /cluster-id[ =](cluster-\w+)/dg],
  ['label', /(?:[-.]label[ =])([^\s<]+)/dg],
  ['user', /(?<![\w.-])([\w.-]+)@\w/dg],
  ['host', /\w@([\w.-]+)/dg],
  ['serial', /\bserial[ _-]?(?:number|no)?"? *[:=] *([\w.-]+)/dgi],
  // Rust's debug output, JSON inside a string, and a certificate's subject
  ['user', /\buser_?name(?:\\")?: *\\?"([^\n"\\]+)/dg],
  ['label', /\blabel(?:\\")?: *\\?"([^\n"\\]+)/dg],
  ['subject', /\b(?:CN|OU?|L|ST) ?= ?([^\r\n,/"\\]+)/dg],
  // sudo and ssh
  ['user', /\[sudo\] password for ([\w.-]+)/dg],
  ['host', /(?:host(?:name)? '|(?:resolve|connect to) host(?:name)? )([\w.-]+)/dg],
  ['host', /Connection to ([\w.-]+) closed/dg],
  // CMU
  ['user', /\b(?:loginHSM|changePswd|createUser|getToken|delToken) (?:[A-Z]+|\d+) (\w+)/dg],
  ['user', /^[ \t]*\d+[ \t]+[A-Z]{2,5}[ \t]+(\S+)/dgm],
  ['user', /(?:^User:|^Approver-\d+:|Logged in as ') *(\w+)/dgm],
  ['host', /\bserver (?:'|\d+\()([^\n')]+)/dgi],
  ['host', /Connection to server ([^\s(]+)/dg],
]

/** A string in JSON, with its key or as an item of a list. It may be cut off. */
const JSON_STRING = /(?:"([\w -]+)" *:|[[,])\s*"((?:[^"\\\n]|\\.)+)(?:"(?! *:)|$)/dgm

/** Only the strings of these keys are shown, so a field that is new to us is hidden. */
const SHOWN_KEYS =
  /^(?:data|message|error|reason|role|locked|status|strategy|service|vendor|model|fips-state|key-type|class|curve|next_token|\w+-coverage|(?:hard|firm)ware-[\w-]+)$/
const SHOWN_VALUES = /^(?:true|false|0x|\d{1,3})$/
const KIND_OF_KEY = new Map([
  ['username', 'user'],
  ['label', 'label'],
  ['serial-number', 'serial'],
  ['key-reference', 'key'],
])

/** Finds addresses and IDs. */
export const findByForm = (text: string): Found[] =>
  findAll(text, BY_FORM).filter(({ kind, value }) => {
    // A port or a colon may follow an address.
    if (kind === 'ipv6') return value !== '::' && [value, value.replace(/:\d*$/, '')].some(isIPv6)
    if (kind === 'path') return !COMMON_PATH.test(value)
    return kind !== 'host' || !NO_HOST.test(value)
  })

/** Finds names and other values in the places where the utilities print them. */
export const findByPlace = (text: string): Found[] => {
  const strings = [...text.matchAll(JSON_STRING)].flatMap((match) => {
    const [, key = '', value = ''] = match
    const kind = KIND_OF_KEY.get(key)
    const isShown = kind === undefined && (SHOWN_KEYS.test(key) || SHOWN_VALUES.test(value))
    return isShown ? [] : [foundIn(match, 2, kind ?? 'value')]
  })
  return [...strings, ...findAll(text, BY_PLACE)]
}

/** Finds the first group of each pattern, which needs the flags `d` and `g`. */
export const findAll = (text: string, patterns: Patterns): Found[] =>
  patterns.flatMap(([kind, pattern]) =>
    [...text.matchAll(pattern)].map((match) => foundIn(match, 1, kind)),
  )

const foundIn = (match: RegExpExecArray, group: number, kind: string): Found => {
  const [from = 0, to = 0] = match.indices?.[group] ?? []
  return { from, to, kind, value: match[group] ?? '' }
}
