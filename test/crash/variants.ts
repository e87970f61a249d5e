import { QUORUM_AND_MFA } from '../helpers/signers.js'
import { BATCH_USER, type SiteOptions, USER } from '../helpers/site.js'

export type Command = 'start' | 'resume' | 'rollback'

/** What happens on host A. In a race, host B starts in the same instant. */
export type Story = `${'kill' | 'sleep'} ${Command | 'rollback after the end'}` | 'race start'

/** One kind of rotation. */
export interface Variant {
  readonly name: string
  readonly site: SiteOptions
  readonly users: readonly string[]
  readonly store: 'file' | 'secretsmanager'
  readonly lock?: boolean
  /** The first user is in use, and the second is the standby. */
  readonly alternate?: boolean
  readonly stories: readonly Story[]
}

const FILE = {
  users: [USER],
  store: 'file',
  stories: ['kill start', 'kill resume', 'kill rollback'],
} as const
const SECRETS = {
  site: { fleet: { secrets: ['hsm/app_crypto', 'hsm/app_batch'] } },
  store: 'secretsmanager',
} as const

/** The slowest come first, so that parallel variants end at about the same time. */
export const VARIANTS: readonly Variant[] = [
  {
    ...SECRETS,
    name: 'two users, Secrets Manager',
    users: [USER, BATCH_USER],
    stories: ['kill start', 'kill rollback', 'sleep start', 'sleep rollback', 'race start'],
  },
  {
    ...SECRETS,
    name: '--alternate',
    users: [USER, BATCH_USER],
    alternate: true,
    stories: [
      'kill start',
      'kill rollback',
      'kill rollback after the end',
      'sleep start',
      'sleep rollback after the end',
    ],
  },
  {
    ...SECRETS,
    name: '--lock',
    users: [USER],
    lock: true,
    stories: ['kill start', 'kill rollback', 'sleep start', 'race start'],
  },
  { ...FILE, name: 'quorum and MFA', site: QUORUM_AND_MFA, stories: ['kill start'] },
  { ...FILE, name: 'cmu', site: { utility: 'cmu' } },
  { ...FILE, name: 'cloudhsm-cli', site: { source: 2 } },
]
