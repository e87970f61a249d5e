import { isIPv6 } from 'node:net'
import { getOrCreate } from '../core/collections.js'

/**
 * The patterns that identify a customer, each with a function that returns its placeholder.
 * `number` counts the different values of a pattern from 1.
 */
const RULES: readonly [RegExp, (number: number, match: string) => string][] = [
  [/\barn:aws[^\s"']*/g, (number) => `[arn-${number}]`],
  [/\b[a-z]+:\/\/[^\s"']+/g, (number) => `[url-${number}]`],
  // A path can have the name of a person or a company. Those of AWS's package are the same
  // everywhere.
  [/(?<=^|[\s"'=(])\/(?!opt\/cloudhsm\/)[\w.@-]+(?:\/[\w.@-]+)+/g, (number) => `/path/${number}`],
  [/(?<=serial[-_ ]?number"? {0,40}: {0,40}"?)[\w.-]+/gi, (number) => `serial-${number}`],
  [/(?<=\b(?:cluster|hsm|backup)-)[a-z\d]{11,}\b/gi, (number) => String(number).padStart(17, '0')],
  [/(?<=\b(?:sg|vpce?|subnet|eni|i)-)[\da-f]{8,}\b/g, (number) => String(number)],
  [/\b[\da-f]{64}\b/g, (number) => `sha256-${number}`],
  [/(?<!\d)\d{12}(?!\d)(?<!0x[\da-f]+)/g, (number) => `[account-${number}]`],
  [/\bip(?:-\d{1,3}){4}\b/g, (number) => `host-${number}`],
  [/(?<![\w.-])(?:[\w-]+\.){2,}[a-z]{2,}\b/gi, (number) => `host-${number}.example`],
  // These two ranges are reserved for documentation (RFC 5737 and RFC 3849).
  [/(?<![\d.])(?:\d{1,3}\.){3}\d{1,3}(?!\d)/g, (number) => `192.0.2.${number}`],
  [
    /\b[\da-f]{4}(?::[\da-f]{0,4}){2,7}(?<!:)/gi,
    (number, match) => (isIPv6(match) ? `2001:db8::${number}` : match),
  ],
]

/**
 * Returns a function that replaces accounts, addresses, IDs and the like in a text. A value always
 * gets the same placeholder, and one that the drivers can parse, so that the dialog can still be
 * replayed.
 */
export function createAnonymizer(): (text: string) => string {
  const rules = RULES.map(([pattern, placeholder]) => {
    const placeholders = new Map<string, string>()
    return (text: string) =>
      text.replace(pattern, (match) =>
        getOrCreate(placeholders, match, () => placeholder(placeholders.size + 1, match)),
      )
  })
  return (text) => rules.reduce((result, apply) => apply(result), text)
}
