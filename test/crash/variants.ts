import { QUORUM_AND_MFA } from '../helpers/signers.js'
import { BATCH_USER, type SiteOptions, USER } from '../helpers/site.js'

export type Command = 'start' | 'resume' | 'rollback'

/** One kind of rotation. */
export interface Variant {
  readonly name: string
  readonly site: SiteOptions
  readonly users: readonly string[]
  readonly store: 'file' | 'secretsmanager'
  /** The commands that are killed. */
  readonly killed: readonly Command[]
}

const PLAIN = { site: {}, users: [USER], store: 'file', killed: ['start', 'resume', 'rollback'] } as const
const TWO_USERS = { ...PLAIN, users: [USER, BATCH_USER], killed: ['start', 'rollback'] } as const

/** The slowest come first, so that parallel rows end at about the same time. */
export const VARIANTS: readonly Variant[] = [
  {
    ...TWO_USERS,
    name: 'two users, Secrets Manager',
    site: { fleet: { secrets: ['hsm/app_crypto', 'hsm/app_batch'] } },
    store: 'secretsmanager',
  },
  { ...PLAIN, name: 'quorum and MFA', site: QUORUM_AND_MFA, killed: ['start'] },
  { ...PLAIN, name: 'cmu', site: { utility: 'cmu' } },
  { ...PLAIN, name: 'cloudhsm-cli', site: { source: 2 } },
]
