import { isSecretHook } from '../../domain/notification/notify-form.js'
import { shellWord } from '../../domain/shell-word.js'

/** How lockstep was called. For `status` and reports, `flags` are those of the rotation's last run. */
export interface CommandLine {
  /** For example `rotate start`. */
  readonly command: string
  readonly family: string | null
  /** The flags that were typed, as words. */
  readonly flags: readonly string[]
}

/** By flag: the values that replace the typed ones, `true` for a switch, or `false` to drop it. */
export type FlagChanges = Readonly<Record<string, string | readonly string[] | boolean>>

const AWS = ['file', 'region', 'profile', 'role-arn', 'accounts', 'endpoint-url']
const STORE = ['store', 'store-passphrase', 'store-recipient', 'store-identity']
const HSMS = [...AWS, 'response-timeout']
const CLUSTERS = ['source', 'destination', 'utility']
/** They find the secret on a machine without the journal: by its user, in the source's Region. */
const SECRET = ['source', 'destination', 'user']
const WRITING = [
  ...SECRET,
  ...HSMS,
  ...STORE,
  ...['admin', 'admin-password', 'retry-admin', 'lockout-limit', 'lock', 'skip', 'reason', 'ticket', 'wait-for-drain'],
  ...['approver', 'approver-key', 'admin-mfa', 'user-mfa', 'wait-for-approval', 'allow-self-approval'],
  ...['before-change', 'after-change', 'notify', 'notify-secret'],
]
const FORWARD = [...WRITING, 'create-missing', 'bake-time', 'pause-before']
const NEW_ROTATION = ['plan', 'rollout', 'new-password', 'current-password', 'no-rollback']

/** The typed flags that carry over to another command. `--yes` isn't one: it answered a different question. */
const CARRIED_OVER: Readonly<Record<string, readonly string[]>> = {
  'rotate start': [...FORWARD, ...CLUSTERS, ...NEW_ROTATION],
  'rotate resume': FORWARD,
  'rotate rollback': WRITING,
  'rotate status': [...AWS, ...STORE, ...SECRET],
  'users list': [...HSMS, ...CLUSTERS],
  'users verify': [...HSMS, ...CLUSTERS, 'lockout-limit', 'lock'],
  'users sync': [...HSMS, ...CLUSTERS, 'lockout-limit', 'lock'],
  'store get': [...AWS, ...STORE],
}

/** Whether people or scripts read the next command isn't known. */
const OUTPUT = ['json', 'events']

interface Flag {
  readonly name: string
  readonly values: string[]
}

const parseFlags = (words: readonly string[]): readonly Flag[] => {
  const flags: Flag[] = []
  for (const word of words) {
    const [, name, value] = /^--([a-z][a-z-]*)(?:=(.*))?$/s.exec(word === '-y' ? '--yes' : word) ?? []
    if (name === undefined) flags.at(-1)?.values.push(word)
    else flags.push({ name, values: value === undefined ? [] : [value] })
  }
  return flags
}

/** The values that were typed for a flag. */
export const typedValues = (line: CommandLine, flag: string): readonly string[] =>
  parseFlags(line.flags).flatMap(({ name, values }) => (name === flag ? values : []))

/** A command that can be pasted, with the family and those typed flags that it accepts. */
export const formatCommand = (line: CommandLine, command: string, changes: FlagChanges = {}): string => {
  const isRepeated = ({ name }: Flag) =>
    command === line.command ? !OUTPUT.includes(name) : (CARRIED_OVER[command] ?? []).includes(name)
  const repeated = parseFlags(line.flags).filter(
    (flag) => isRepeated(flag) && !(flag.name in changes) && !flag.values.some(isSecretHook),
  )
  const changed = Object.entries(changes).flatMap(([name, change]): Flag[] => {
    if (typeof change === 'boolean') return change ? [{ name, values: [] }] : []
    return [change].flat().map((value) => ({ name, values: [value] }))
  })
  const flags = [...repeated, ...changed].flatMap(({ name, values }) => [`--${name}`, ...values])
  const family = line.family === null ? [] : [line.family]
  return ['lockstep', command, ...[...family, ...flags].map(shellWord)].join(' ')
}
