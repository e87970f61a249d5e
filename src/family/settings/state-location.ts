// The kinds of place in which a state can be kept, and how lockstep.yaml names them.

import { resolvePath } from '../../core/os/files.js'
import { splitKind } from './password-source.js'

/** What comes before the colon in the settings `state` and `admin-state`. */
export type StateKind = 'secretsmanager' | 'file'

/** Where a state is kept. `value` is the secret's name, or the folder's absolute path. */
export interface StateLocation {
  readonly kind: StateKind
  readonly value: string
}

interface StateKindRules {
  /** What may follow the colon, without anchors. */
  readonly valuePattern: RegExp
  /**
   * Whether the value is a path on this host, under which all Regions' states are kept. Otherwise
   * it's a name, which each Region looks up in its own account.
   */
  readonly isOnHost: boolean
  /** Whether it's a secret in Secrets Manager, which `init` creates. */
  readonly isAwsSecret: boolean
  /** Whether reading the state needs `state-key`, for which a person may be asked. */
  readonly needsStateKey: boolean
}

/** How the kinds of state differ. Ask this table instead of comparing a kind's name. */
export const STATE_KINDS: Record<StateKind, StateKindRules> = {
  secretsmanager: {
    valuePattern: /[\w/+=.@-]+/,
    isOnHost: false,
    isAwsSecret: true,
    needsStateKey: false,
  },
  file: { valuePattern: /.+/, isOnHost: true, isAwsSecret: false, needsStateKey: true },
}

/** The forms of a state's location, as errors list them. */
export const STATE_FORMS = 'file:DIR or secretsmanager:NAME, not an ARN'

const patterns = Object.entries(STATE_KINDS).map(
  ([kind, { valuePattern }]) => `${kind}:${valuePattern.source}`,
)

/** The syntax of a state's location. */
export const STATE_LOCATION_PATTERN = new RegExp(`^(${patterns.join('|')})$`)

/**
 * Parses a text that matches `STATE_LOCATION_PATTERN`.
 * @param folder the base of a relative path
 */
export function parseStateLocation(text: string, folder: string): StateLocation {
  const { kind, value } = splitKind<StateKind>(text)
  return { kind, value: STATE_KINDS[kind].isOnHost ? resolvePath(value, folder) : value }
}
